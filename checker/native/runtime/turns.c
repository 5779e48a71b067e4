/* Turns: how a divided search is emptied, filled again, and taken on by a level.
 *
 * The host keeps the states of all parts, on disk. In a turn it chooses some parts, and calls
 *
 *     quorate_keep, quorate_clear        the states of other parts are forgotten
 *     quorate_recall                     the states of these parts are there again, and the table is filled
 *     quorate_take                       for each parcel: states that others have found enter the table
 *     quorate_close                      what was new becomes a part of the level
 *     quorate_expand                     the level is expanded; successors stay, or leave for other parts
 *     quorate_drain, quorate_close       what found no room leaves as well
 *     quorate_deal                       the new states, part by part, to be saved
 *
 * Between these calls it waits, answers and settles as for every search. A turn may end anywhere: workers finish the
 * blocks that they hold, so that all states below one number are expanded, and none after it.
 */

enum { TAKEN_BLOCK = 4096 };

/* Why a search that waits for the host was set aside, REASON_NONE if it only asks something. The reason is forgotten. */
EXPORT int quorate_aside(Search *s)
{
    Reason reason = s->division ? s->division->aside : REASON_NONE;
    if (!reason) return REASON_NONE;
    s->division->aside = REASON_NONE;
    STORE(s->division->save, 0);
    STORE(s->division->save_soon, 0);
    return reason;
}

/* Asks for a pause: when the next level ends, or with `soon` after the blocks in hand. Any thread may call it. */
EXPORT void quorate_ask_save(Search *s, uint64_t soon)
{
    STORE(s->division->save, 1);
    if (soon) halt_for(s, &s->division->save_soon);
}

/* Settles what the host has answered, without going on. Returns how much there is to answer after that. */
EXPORT int64_t quorate_settle(Search *s)
{
    if (!s->joined || !answers_complete(s)) return ERROR_STATE;
    answers_settle(s);
    return (int64_t)s->lists;
}

/* What waits in batches because there is no room leaves for the part that it belongs to. */
EXPORT int quorate_drain(Search *s)
{
    for (uint64_t i = 0; i < s->options.workers; i++) {
        Worker *w = &s->workers[i];
        if (w->position < w->block_end) return ERROR_STATE;
        for (uint32_t j = 0; j < w->batched; j++) state_leaves(w, &w->batch[j]);
        w->batched = 0;
    }
    return ERROR_NONE;
}

/* Closes a level: what was stored since the last one gets its numbers. */
EXPORT int quorate_close(Search *s)
{
    return level_close(s) ? ERROR_NONE : ERROR_MEMORY;
}

/* Where a search stands: its depth, states with numbers, and how many of these are expanded. */
typedef struct Standing { uint64_t depth, numbered, expanded, stored; } Standing;

EXPORT void quorate_place(Search *s, Standing *standing)
{
    uint64_t cursor = LOAD(s->cursor);
    *standing = (Standing){ s->depth, s->positions, cursor < s->level_end ? cursor : s->level_end, stored_states(s) };
}

/* The numbers of the first states of all levels; returns how many levels there are. */
EXPORT uint64_t quorate_level_starts(Search *s, uint64_t *starts)
{
    for (size_t i = 0; starts && i < s->level_count; i++) starts[i] = s->levels[i];
    return s->level_count;
}

/* Copies states from a number on, those of each part together and in their order; `counts` says how many each part has,
 * and `sums` adds up their hashes. */
EXPORT int quorate_deal(Search *s, uint64_t from, uint64_t count, uint64_t *out, uint64_t *counts, uint64_t *sums)
{
    uint64_t starts[SHARES];
    uint16_t *parts = malloc(count * sizeof *parts + 1);
    if (!parts || from + count > s->positions) {
        free(parts);
        return parts ? ERROR_STATE : ERROR_MEMORY;
    }
    memset(counts, 0, s->division->parts * sizeof *counts);
    size_t first = count ? segment_of(s, from) : 0, segment = first;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t hash = words_hash(state_numbered(s, from + i, &segment));
        parts[i] = (uint16_t)part_of(s->division, hash);
        counts[parts[i]]++;
        sums[parts[i]] += hash;
    }
    for (uint64_t part = 0, before = 0; part < s->division->parts; before += counts[part++]) starts[part] = before;
    segment = first;
    for (uint64_t i = 0; i < count; i++)
        words_copy(out + starts[parts[i]]++ * STATE_WORDS, state_numbered(s, from + i, &segment));
    free(parts);
    return ERROR_NONE;
}

/* The sum of the hashes of some states, to compare with that of quorate_deal. */
EXPORT uint64_t quorate_sum(const uint64_t *words, uint64_t count)
{
    uint64_t sum = 0;
    for (uint64_t i = 0; i < count; i++) sum += words_hash(words + i * STATE_WORDS);
    return sum;
}

static void worker_clear(Worker *w)
{
    w->next_index = w->chunk_end = w->position = w->block_end = w->stored = 0;
    w->segment_count = w->batched = 0;
    w->room = 0;
    worker_show(w);
}

/* Forgets all states. Returns where the host may write so many, which quorate_recall then makes known; NULL if they are
 * too many for the memory that the search may use. */
EXPORT uint64_t *quorate_clear(Search *s, uint64_t states)
{
    Arena *arena = &s->arena;
    if (!s->division || (s->thread_count && !s->joined) || states + (s->options.workers + 2) * CHUNK > arena->capacity)
        return NULL;
    if (arena->file >= 0 && !arena_extend(arena, states)) return NULL;
    table_unmap(&s->table);
    for (uint64_t i = 0; i < s->options.workers; i++) worker_clear(&s->workers[i]);
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t kept = (states * STATE_WORDS * 8 + page - 1) / page * page;
    uint64_t used = arena->claimed * STATE_WORDS * 8;
    if (arena->file < 0 && used > kept) madvise((char *)arena->words + kept, used - kept, MADV_DONTNEED);
    arena->claimed = states;
    arena->advised = 0;
    s->segment_count = s->level_count = 0;
    s->positions = s->level_end = 0;
    level_show(s, 0);
    s->table_is_last = false;
    STORE(s->full, 0);
    STORE(s->exhausted, 0);
    return arena->words;
}

/* Fills the table from the arena. */
static void recall_share(Worker *w)
{
    table_rebuild(w->search);
}

static Step recall_decide(Search *s, Worker *w)
{
    (void)w;
    halt_clear(s);
    return search_cut(s, REASON_LEVEL);
}

static const Strategy recalling = { recall_share, recall_decide };

/* A table for the states that are there and those that are expected, as far as memory allows. */
static bool table_make(Search *s, uint64_t expected)
{
    uint64_t stored = stored_states(s), slots = s->table.slots_per_line;
    uint64_t wanted = (stored > expected ? stored : expected) * 100 / 70 / slots + FEWEST_LINES;
    uint64_t affordable = bytes_left(s) / (CACHE_LINE + slots * 8 / 10 * s->state_bytes);
    uint64_t lines = wanted < affordable ? wanted : affordable;
    if (lines * slots * 75 / 100 <= stored) return false;
    return table_map(&s->table, lines);
}

typedef struct Recalled { uint64_t depth, states, numbered, expanded, expected, levels; } Recalled;

/* Makes known the states that the host has written after quorate_clear. The first `numbered` of them are those of closed
 * levels, which begin at `starts`, and `expanded` of these are; the others were found since. ERROR_MEMORY: they are too
 * many. The host waits until the search is set aside. */
EXPORT int quorate_recall(Search *s, const Recalled *r, const uint64_t *starts)
{
    Worker *w = s->workers;
    if (!s->division || r->numbered > r->states || r->expanded > r->numbered) return ERROR_STATE;
    if (!list_reserve(&s->levels, &s->level_capacity, r->levels + 1, sizeof(uint64_t))
        || !list_reserve(&s->segments, &s->segment_capacity, 1, sizeof(Segment))
        || !list_reserve(&w->segments, &w->segment_capacity, 1, sizeof(Segment)))
        return ERROR_MEMORY;
    for (uint64_t i = 0; i < r->levels; i++) s->levels[i] = starts[i];
    s->level_count = r->levels;
    s->segments[0] = (Segment){ 0, r->numbered, 0 };
    s->segment_count = r->numbered != 0;
    w->segments[0] = (Segment){ r->numbered, r->states, 0 };
    w->segment_count = r->states > r->numbered;
    w->next_index = w->chunk_end = r->states;
    w->stored = r->states;
    worker_show(w);
    s->positions = s->level_end = r->numbered;
    STORE(s->cursor, r->expanded);
    s->depth = r->depth;
    s->started = true;
    if (!table_make(s, r->expected)) return ERROR_MEMORY;
    room_renew(s);
    STORE(s->part, 0);
    s->solo = s->options.workers == 1;
    s->strategy = &recalling;
    return threads_start(s);
}

/* Enters a block of the parcel. */
static void parcel_block(Worker *w, const Division *d)
{
    uint64_t sum = 0;
    while (w->position < w->block_end && !halted(w->search)) {
        Entry *e = &w->batch[w->batched];
        w->action = record_read(d->records + w->position++ * RECORD_WORDS, e->words);
        entry_complete(w, e);
        sum += e->hash;
        entry_enqueue(w, e);
    }
    ADD(w->search->division->taken_sum, sum);
}

static void taking_share(Worker *w)
{
    Search *s = w->search;
    Division *d = s->division;
    table_adopt(w);
    w->depth = s->depth;
    w->state = NULL;
    w->words = nowhere;
    w->leaves = true;
    batch_flush(w);
    while (!halted(s)) {
        if (w->position >= w->block_end) {
            uint64_t from = ADD(d->cursor, TAKEN_BLOCK), end = from + TAKEN_BLOCK;
            if (from >= d->record_count) break;
            w->position = from;
            w->block_end = end < d->record_count ? end : d->record_count;
        }
        parcel_block(w, d);
    }
    batch_flush(w);
    w->action = INITIAL;
    worker_show(w);
}

static Step taking_decide(Search *s, Worker *w)
{
    (void)w;
    halt_clear(s);
    s->solo = s->options.workers == 1;
    if (s->failed) return search_finish(s, REASON_FAILED);
    if (s->full) {
        Room room = make_room(s);
        if (room == ROOM_NONE) return search_cut(s, REASON_MEMORY);
        if (room == ROOM_GROWN) return STEP_REBUILD;
    }
    if (told_to_stop(s)) return search_cut(s, REASON_STOPPED);
    if (s->lists >= LIST_LIMIT) return search_pause(s);
    bool left = LOAD(s->division->cursor) < s->division->record_count;
    for (uint64_t i = 0; i < s->options.workers; i++)
        left |= s->workers[i].position < s->workers[i].block_end || s->workers[i].batched;
    if (left) return STEP_SHARE;
    return search_cut(s, REASON_LEVEL);
}

static const Strategy taking = { taking_share, taking_decide };

/* Takes in a parcel of states of a depth, which the host keeps until the search is set aside. If the reason is another
 * one than REASON_LEVEL, the parcel is to be taken again: what is known by then changes nothing. quorate_taken ends it. */
EXPORT int quorate_take(Search *s, uint64_t depth, const uint64_t *records, uint64_t count)
{
    Division *d = s->division;
    if (!d || !depth || (s->thread_count && !s->joined)) return ERROR_STATE;
    d->records = records;
    d->record_count = count;
    d->cursor = d->taken_sum = 0;
    s->depth = depth - 1;
    for (uint64_t i = 0; i < s->options.workers; i++) s->workers[i].position = s->workers[i].block_end = 0;
    s->strategy = &taking;
    return threads_start(s);
}

/* Ends the taking in of a parcel; returns the sum of its hashes. */
EXPORT uint64_t quorate_taken(Search *s)
{
    for (uint64_t i = 0; i < s->options.workers; i++) {
        s->workers[i].position = s->workers[i].block_end = 0;
        s->workers[i].batched = 0;
    }
    return s->division->taken_sum;
}

/* Expands all states with numbers that are not expanded, as those of a depth. With `levels` the search goes on to all
 * further ones: then all parts are here. */
EXPORT int quorate_expand(Search *s, uint64_t depth, uint64_t levels)
{
    if (!s->division || (s->thread_count && !s->joined)) return ERROR_STATE;
    if (LOAD(s->cursor) > s->level_end) STORE(s->cursor, s->level_end);   /* blocks that nobody found */
    uint64_t share = (s->positions - LOAD(s->cursor)) / (8 * s->options.workers);
    s->block = share < 1 ? 1 : share > LARGEST_BLOCK ? LARGEST_BLOCK : share;
    s->level_end = s->positions;
    level_show(s, LOAD(s->cursor));
    s->depth = depth;
    s->division->stepwise = !levels;
    s->strategy = &breadth_first;
    return threads_start(s);
}

/* Finds among some states the first in the order of the seed from which a step leads to what is stored as `target`; 0 if there is none. */
EXPORT int quorate_before(uint64_t symmetry, const uint64_t *target, const uint64_t *states, uint64_t count,
                          uint64_t seed, uint64_t *best)
{
    Hit hit = { .target = target };
    Worker *w = scratch_new(symmetry, hunt_found, &hit);
    const uint64_t *found = NULL;
    if (!w) return ERROR_MEMORY;
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t *words = states + i * STATE_WORDS;
        State state;
        if (found && words_compare_seeded(words, found, seed) >= 0) continue;
        state_unpack(words, &state);
        hit.met = false;
        successors_find(w, &state, words);
        w->escape_count = 0;
        if (hit.met) found = words;
    }
    if (found) words_copy(best, found);
    scratch_free(w);
    return found != NULL;
}

/* Copies a step that the host has offered: its depth, the state before and what the state after is stored as. Returns 0
 * behind the last one. */
EXPORT int quorate_offered(Search *s, uint64_t number, uint64_t *out)
{
    if (number >= s->offered_count) return 0;
    const Offered *edge = &s->offered[number];
    out[0] = edge->depth;
    words_copy(out + 1, edge->parent);
    words_copy(out + 1 + STATE_WORDS, edge->words);
    return 1;
}

/* Gives back a step that an earlier process had from its host. */
EXPORT int quorate_offered_before(Search *s, const uint64_t *step)
{
    if (!list_reserve(&s->offered, &s->offered_capacity, s->offered_count + 1, sizeof(Offered))) return ERROR_MEMORY;
    Offered *edge = &s->offered[s->offered_count++];
    edge->depth = step[0];
    words_copy(edge->parent, step + 1);
    words_copy(edge->words, step + 1 + STATE_WORDS);
    return ERROR_NONE;
}

/* Finds the initial states and no others; those of parts that are not here leave. */
EXPORT int quorate_begin(Search *s)
{
    if (!s->division) return ERROR_STATE;
    s->division->stepwise = true;
    return quorate_start(s);
}
