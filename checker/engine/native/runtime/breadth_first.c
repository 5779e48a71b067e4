/* Level-synchronous breadth-first search.
 *
 * Workers claim blocks of the frontier through an atomic cursor and keep them across barriers, so a
 * level can be interrupted after any state: to grow the table, to call the host, or to stop. A
 * level ends when the frontier is exhausted, all batches are flushed and the host has answered
 * everything. Verdicts are decided only then, so they do not depend on the number of workers.
 */

enum { SMALL_LEVEL = 32, LARGEST_BLOCK = 256 };

/* Publishes the counts of a worker for quorate_progress. */
static void worker_publish(Worker *w)
{
    uint64_t generated = 0;
    for (int i = 0; i <= ACTIONS; i++) generated += w->taken[i];
    STORE(w->shown_generated, generated);
    STORE(w->shown_stored, w->stored);
    STORE(w->shown_expanded, w->expanded);
}

static bool block_claim(Worker *w)
{
    Search *s = w->search;
    if (LOAD(s->cursor) >= s->level_end) return false;
    uint64_t from = ADD(s->cursor, s->block);
    if (from >= s->level_end) return false;
    w->position = from;
    w->block_end = from + s->block < s->level_end ? from + s->block : s->level_end;
    w->segment = segment_of(s, from);
    worker_publish(w);
    return true;
}

static void breadth_share(Worker *w)
{
    Search *s = w->search;
    table_adopt(w);
    if (!s->started) {
        if (w == s->workers && !initial_find(w)) s->initial_escaped = true;
    } else {
        w->depth = s->depth;
        batch_flush(w);
        while (w->position < w->block_end ? !halted(s) || s->partitioning : !halted(s) && block_claim(w))
            state_expand(w, state_numbered(s, w->position++, &w->segment));
    }
    batch_flush(w);
    worker_publish(w);
}

/* Collects the witnesses of all workers, and stops checking the properties that have one. */
static void witnesses_collect(Search *s)
{
    const struct { Kind kind; int count; } kinds[] = {
        { KIND_ALWAYS, ALWAYS }, { KIND_STEP, STEPS },
        { KIND_SOMETIMES, SOMETIMES }, { KIND_DEADLOCK, 1 }
    };
    for (uint64_t i = 0; i < s->options.workers; i++)
        for (int n = 0; n < WITNESSES; n++) {
            Witness *candidate = &s->workers[i].witnesses[n];
            if (candidate->depth && !witness_offer(&s->witnesses[n], candidate)) free(candidate->path);
            *candidate = (Witness){ .depth = 0 };
        }
    for (int k = 0; k < 4; k++)
        for (int p = 0; p < kinds[k].count; p++)
            if (s->witnesses[witness_number(kinds[k].kind, p)].depth)
                s->asked[kinds[k].kind] &= ~((uint64_t)1 << p);
    for (uint64_t i = 0; i < s->options.workers; i++)
        memcpy(s->workers[i].asked, s->asked, sizeof s->asked);
}

static bool something_violated(const Search *s)
{
    for (int n = 0; n < WITNESSES; n++)
        if (s->witnesses[n].depth && witness_violates(n)) return true;
    return false;
}

static void status_publish(Search *s, int status)
{
    pthread_mutex_lock(&s->status_lock);
    s->status = status;
    pthread_cond_broadcast(&s->status_changed);
    pthread_mutex_unlock(&s->status_lock);
}

/* Ends the search and publishes its results for the host. The level that was being expanded counts
 * as complete. */
static Step search_finish(Search *s, Reason reason)
{
    uint64_t before = s->positions;
    s->complete_depth = s->depth;
    witnesses_collect(s);
    if (!level_close(s)) reason = REASON_FAILED;
    if (s->positions > before && s->options.order == ORDER_BREADTH) s->depth++;
    uint64_t bytes = bytes_used(s);
    if (bytes > s->peak_bytes) s->peak_bytes = bytes;
    STORE(s->shown_depth, s->depth);
    STORE(s->shown_bytes, bytes);
    s->reason = reason;
    status_publish(s, STATUS_FINISHED);
    return STEP_DONE;
}

static Step search_pause(Search *s)
{
    STORE(s->shown_bytes, bytes_used(s));
    status_publish(s, STATUS_NEEDS_HOST);
    return STEP_DONE;
}

/* Ends a search because of a budget or a stop request. Pending escapes and queries are answered
 * first, because their states have been reached. A partitioned search is suspended instead, so that
 * it can be resumed. */
static Step search_cut(Search *s, Reason reason)
{
    if (s->partitioning) {
        s->partitioning->suspend_reason = reason;
        return search_pause(s);
    }
    if (!s->lists) return search_finish(s, reason);
    s->ending = reason;
    return search_pause(s);
}

/* True if part of the frontier is unexpanded or a batch is not flushed. */
static bool level_unfinished(const Search *s)
{
    bool left = s->cursor < s->level_end;
    for (uint64_t i = 0; i < s->options.workers; i++) {
        const Worker *w = &s->workers[i];
        left |= w->position < w->block_end || w->batched;
    }
    return left;
}

/* Publishes the range of the frontier for quorate_progress. */
static void level_publish(Search *s, uint64_t from)
{
    STORE(s->shown_from, from);
    STORE(s->shown_end, s->level_end);
}

/* Makes the states found during this level the new frontier. */
static Step level_next(Search *s)
{
    uint64_t from = s->positions;
    witnesses_collect(s);
    if (!level_close(s)) return search_finish(s, REASON_FAILED);
    if (s->positions > from) s->depth++;
    if (s->positions == from) return search_finish(s, REASON_EXHAUSTED);
    if (something_violated(s) && !s->options.keep_going) return search_finish(s, REASON_VIOLATED);
    if (s->depth == s->options.max_depth) return search_cut(s, REASON_DEPTH);
    if (bytes_used(s) > s->options.memory_bytes) return search_cut(s, REASON_MEMORY);
    arena_release(s, from);
    uint64_t share = (s->positions - from) / (8 * s->options.workers);
    s->block = share < 1 ? 1 : share > LARGEST_BLOCK ? LARGEST_BLOCK : share;
    s->level_end = s->positions;
    s->level_small = s->positions - from < SMALL_LEVEL;
    level_publish(s, from);
    STORE(s->cursor, from);
    STORE(s->shown_depth, s->depth);
    STORE(s->shown_bytes, bytes_used(s));
    if (s->partitioning && LOAD(s->partitioning->save)) return search_cut(s, REASON_SAVE);
    if (!s->options.level_states || stored_states(s) < s->options.level_states) return STEP_SHARE;
    if (s->partitioning) return search_cut(s, REASON_STATES);
    s->reason = s->ending = REASON_STATES; /* unless the host calls quorate_extend */
    return search_pause(s);
}

static Step breadth_decide(Search *s, Worker *w)
{
    halt_clear(s);
    s->level_small = false;
    if (s->failed) return search_finish(s, REASON_FAILED);
    if (s->initial_escaped) return search_finish(s, REASON_INITIAL_ESCAPED);
    s->started = true;
    s->solo = s->options.workers == 1;
    if (s->full) {
        bool enough = s->options.max_states && stored_states(s) >= s->options.max_states;
        Room room = make_room(s);
        if (room == ROOM_NONE) return search_cut(s, enough ? REASON_STATES : REASON_MEMORY);
        if (room == ROOM_GROWN) return STEP_REBUILD;
    }
    if (stop_requested(s)) return search_cut(s, REASON_STOPPED);
    if (s->partitioning && LOAD(s->partitioning->save_soon)) return search_cut(s, REASON_SAVE);
    if (s->lists >= LIST_LIMIT) return search_pause(s);
    if (level_unfinished(s)) return STEP_SHARE;
    if (s->lists) return search_pause(s);
    if (s->partitioning && s->partitioning->stepwise) return search_cut(s, REASON_LEVEL);
    return level_next(s);
}

static const Strategy breadth_first = { breadth_share, breadth_decide };
