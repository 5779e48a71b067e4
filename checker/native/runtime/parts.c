/* Parts: a search that keeps some of the states, and sends the others to the parts that keep them.
 *
 * A part is a range of shares (model.h). States for another part wait in an outbox, and leave in records: the packed
 * state, and the action that led to it in bits that no state uses. Records go to files that the host has opened for
 * appending, or wait until the host takes them. A state that was sent lately is not sent again.
 *
 * This file knows no order of search and no turns.
 */

enum {
    OUTBOX = 4096,                                /* records that go to a file at once */
    DEPARTURES = 64,                              /* successors between prefetch and outbox */
    SENT_BITS = 16,
    ACTION_BITS = 10,
    RECORD_WORDS = STATE_WORDS
                   + (STATE_WORDS * 64 - STATE_BITS < ACTION_BITS || ACTIONS >= 1 << ACTION_BITS)
};

typedef struct Outbox { uint64_t *records; size_t count, capacity; uint64_t sum; } Outbox;

/* What marks an empty place must be no state's mark: that of a state is the complement of its hash, and the state of
 * zeros has the hash 0. */
typedef struct Sent { uint64_t mark, words[STATE_WORDS]; } Sent;

static inline uint64_t part_of(const Division *d, uint64_t hash)
{
    return share_of(hash) * d->parts / SHARES;
}

/* The first share of a part. */
static uint64_t first_share(const Division *d, uint64_t part)
{
    return (part * SHARES + d->parts - 1) / d->parts;
}

static void record_write(uint64_t *record, const Entry *e)
{
    words_copy(record, e->words);
    if (RECORD_WORDS > STATE_WORDS) record[RECORD_WORDS - 1] = (uint64_t)e->action;
    else record[STATE_WORDS - 1] |= (uint64_t)e->action << (64 - ACTION_BITS);
}

/* Reads the state of a record; returns the action. */
static inline int record_read(const uint64_t *record, uint64_t *words)
{
    words_copy(words, record);
    if (RECORD_WORDS > STATE_WORDS) return (int)record[RECORD_WORDS - 1];
    uint64_t action = record[STATE_WORDS - 1] >> (64 - ACTION_BITS);
    words[STATE_WORDS - 1] ^= action << (64 - ACTION_BITS);
    return (int)action;
}

/* Writes all that waits in an outbox to its file; without one it goes on waiting. */
static void outbox_write(Worker *w, uint64_t part)
{
    Division *d = w->search->division;
    Outbox *box = &w->outboxes[part];
    const char *from = (const char *)box->records;
    size_t left = box->count * RECORD_WORDS * 8;
    if (d->files[part] < 0) return;
    while (left) {
        ssize_t written = write(d->files[part], from, left);
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) {
            STORE(d->error, written ? errno : ENOSPC);
            halt_for(w->search, &w->search->failed);
            break;
        }
        from += written;
        left -= (size_t)written;
    }
    ADD(d->counts[part], box->count);
    ADD(d->sums[part], box->sum);
    box->count = box->sum = 0;
}

static inline Sent *sent_place(const Worker *w, const Entry *e)
{
    return &w->sent[e->hash >> (64 - SENT_BITS)];
}

static inline void state_leaves(Worker *w, const Entry *e)
{
    Division *d = w->search->division;
    uint64_t part = part_of(d, e->hash);
    Outbox *box = &w->outboxes[part];
    Sent *sent = sent_place(w, e);
    if (sent->mark == ~e->hash && words_equal(sent->words, e->words)) return;
    sent->mark = ~e->hash;
    words_copy(sent->words, e->words);
    if (UNLIKELY(box->count == box->capacity)
        && !list_reserve(&box->records, &box->capacity, box->count + 1, RECORD_WORDS * 8)) {
        halt_for(w->search, &w->search->failed);
        return;
    }
    uint64_t *record = box->records + box->count++ * RECORD_WORDS;
    __builtin_prefetch((const void *)((uintptr_t)record + 2 * CACHE_LINE), 1, 3);
    record_write(record, e);
    box->sum += e->hash;
    if (box->count >= OUTBOX) outbox_write(w, part);
}

static __attribute__((noinline)) void departures_flush(Worker *w)
{
    for (uint32_t i = 0; i < w->departing; i++) state_leaves(w, &w->departures[i]);
    w->departing = 0;
}

/* Adds the entry behind the batch to the batch, or to the departures. The hash decides, so a branch would be
 * mispredicted half of the time. A step that changes nothing leads to a stored state, and goes nowhere. */
static __attribute__((noinline)) void successor_route(Worker *w, const Entry *e)
{
    if (w->state && words_equal(e->words, w->words)) return;
    bool stays = share_of(e->hash) - w->kept_from < w->kept_size;
    const void *needed[] = { sent_place(w, e), entry_line(w, e) };
    __builtin_prefetch(needed[stays], 1, 3);
    w->departures[w->departing] = *e;
    w->departing += !stays;
    w->batched += stays;
    if (w->batched == w->batch_limit) batch_flush(w);
    else if (w->departing == DEPARTURES) departures_flush(w);
}

static void outboxes_free(Worker *w)
{
    for (uint64_t part = 0; w->outboxes && part < w->search->division->parts; part++)
        free(w->outboxes[part].records);
    free(w->outboxes);
    free(w->departures);
    free(w->sent);
    w->outboxes = NULL;
    w->departures = NULL;
    w->sent = NULL;
}

static bool outboxes_make(Worker *w, uint64_t parts)
{
    w->outboxes = calloc(parts, sizeof(Outbox));
    w->sent = calloc((size_t)1 << SENT_BITS, sizeof(Sent));
    w->departures = calloc(DEPARTURES, sizeof(Entry));
    return w->outboxes && w->sent && w->departures;
}

/* Divides the states of a search that has not started into so many parts. All of them stay here at first. */
EXPORT int quorate_divide(Search *s, uint64_t parts)
{
    if (s->started || s->thread_count || s->division || !parts || parts > SHARES) return ERROR_STATE;
    if (s->options.order != ORDER_BREADTH) return ERROR_OPTIONS;
    s->division = calloc(1, sizeof(Division));
    if (!s->division) return ERROR_MEMORY;
    s->division->parts = parts;
    for (int i = 0; i < SHARES; i++) s->division->files[i] = -1;
    bool made = true;
    for (uint64_t i = 0; i < s->options.workers; i++) made &= outboxes_make(&s->workers[i], parts);
    s->fixed_bytes += sizeof(Division)
                      + s->options.workers * ((sizeof(Sent) << SENT_BITS) + DEPARTURES * sizeof(Entry)
                                              + parts * (sizeof(Outbox) + 2 * OUTBOX * RECORD_WORDS * 8));
    return made ? ERROR_NONE : ERROR_MEMORY;
}

/* Says which parts stay here from now on: those from one number up to another. */
EXPORT int quorate_keep(Search *s, uint64_t from, uint64_t to)
{
    const Division *d = s->division;
    if (!d || from > to || to > d->parts) return ERROR_STATE;
    for (uint64_t i = 0; i < s->options.workers; i++) {
        s->workers[i].kept_from = first_share(d, from);
        s->workers[i].kept_size = first_share(d, to) - first_share(d, from);
    }
    return ERROR_NONE;
}

/* Says where the records for a part go from now on: a file that is open for appending, or -1 for nowhere. The counts
 * of this part begin again. */
EXPORT int quorate_parcel_file(Search *s, uint64_t part, int file)
{
    if (!s->division || part >= s->division->parts) return ERROR_STATE;
    s->division->files[part] = file;
    s->division->counts[part] = s->division->sums[part] = 0;
    return ERROR_NONE;
}

/* Sends all that still waits. Returns 0, or the system's error if a parcel could not be written. */
EXPORT int quorate_send(Search *s)
{
    for (uint64_t i = 0; i < s->options.workers; i++)
        for (uint64_t part = 0; part < s->division->parts; part++)
            outbox_write(&s->workers[i], part);
    return s->division->error;
}

/* How many records wait in outboxes. */
EXPORT uint64_t quorate_waiting(Search *s)
{
    uint64_t count = 0;
    for (uint64_t i = 0; i < s->options.workers; i++)
        for (uint64_t part = 0; part < s->division->parts; part++) count += s->workers[i].outboxes[part].count;
    return count;
}

/* How many records were written for a part; `sum` gets the sum of their hashes. */
EXPORT uint64_t quorate_sent(Search *s, uint64_t part, uint64_t *sum)
{
    *sum = s->division->sums[part];
    return s->division->counts[part];
}

/* Copies the records that wait for a part, of all workers, and forgets them; with NULL it only counts them. */
EXPORT uint64_t quorate_collect(Search *s, uint64_t part, uint64_t *records)
{
    uint64_t count = 0;
    for (uint64_t i = 0; i < s->options.workers; i++) {
        Outbox *box = &s->workers[i].outboxes[part];
        if (records) {
            memcpy(records + count * RECORD_WORDS, box->records, box->count * RECORD_WORDS * 8);
            count += box->count;
            box->count = box->sum = 0;
        } else {
            count += box->count;
        }
    }
    return count;
}

EXPORT uint64_t quorate_record_words(void)
{
    return RECORD_WORDS;
}
