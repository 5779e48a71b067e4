/* Searches the product of real nodes, breadth first or by random walks. `model.py` defines the same system.
 *
 * This file knows no protocol. Nodes, bounds and properties are tables of integers, which start empty. When a row is
 * missing, `quorate_run` returns NEEDS_ROW; the caller supplies the row and calls it again, and the interrupted
 * expansion or step starts over. So there are no callbacks, and Python handles its own exceptions and signals.
 *
 * state   the local state of each node, the history, the usage of the bounds, then the packets in flight, padded with 0
 * event   number << 8 | sender << 4 | receiver. A packet is the event that delivers it. Number 0 is a TCP reset.
 */
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

typedef uint32_t Word;

enum { MAX_NODES = 9, MAX_IN_FLIGHT = 16, MAX_SENDS = 32, MAX_WIDTH = MAX_NODES + 2 + MAX_IN_FLIGHT };
enum { MAX_IDLE_WALKS = 1000 }; /* consecutive walks without a step, after which the walks give up */
enum Network { TCP, FIFO, UNORDERED };
enum Status { PAUSED, FINISHED, NEEDS_ROW, VIOLATED, OUT_OF_MEMORY };

enum Table {
    LOCAL,      /* local state -> its view, then its offers */
    ADMIT,      /* usage, offer -> pairs of an event and the next usage */
    TRANSITION, /* local state, event -> the fields below; empty if the node cannot take the event */
    RECORD,     /* history, observation -> the next history */
    SUMMARY,    /* history -> the part of it that invariants read */
    CHECK,      /* the view of each node, summary -> 1 if a property is violated, else 0 */
    TABLES
};
enum { NEXT_LOCAL, OBSERVATION, EMPTIES_INBOX, SENDS };

typedef struct { Word *words; uint64_t length, capacity; } Vector;

/* Records of `stride` words in insertion order, indexed by their first `width` words. Keys are compared in full. */
typedef struct {
    Vector records;
    uint64_t *slots; /* hash << 32 | index + 1, or 0 if free */
    uint64_t count, capacity;
    Word width, stride;
} Index;

/* What Python reads after each call. */
typedef struct {
    uint64_t states, expanded, generated, depth, walks;
    Word table, key[MAX_NODES + 1];
} Report;

typedef struct { Word event, usage; } Choice;

/* A step of which only the losses are still open. */
typedef struct {
    Word event, state[MAX_WIDTH];
    Word packets[MAX_IN_FLIGHT + MAX_SENDS]; /* `waiting` older ones, then the `sent` new ones */
    Word waiting, sent;
} Step;

typedef struct {
    Report report;
    Word nodes, in_flight, network, width;
    enum Status status;
    Index tables[TABLES]; /* a key, then the offset of its row in `rows` */
    Vector rows;          /* the length of each row, then its words */
    Vector choices, trace;
    Word root[MAX_WIDTH];

    Index visited; /* a state, then its parent, the event and the losses */
    uint64_t level_end, level, generated;

    Word walk_length, walker[MAX_WIDTH], attempts, loss_rate, local_weight, idle_walks;
    uint64_t random;
} Search;

static Word receiver(Word event) { return event & 15; }
static Word sender(Word event) { return event >> 4 & 15; }
static Word link_of(Word event) { return event & 255; }
static bool is_reset(Word event) { return event >> 8 == 0; }

static bool connects(Word packet, Word a, Word b) {
    return link_of(packet) == (a << 4 | b) || link_of(packet) == (b << 4 | a);
}

static bool stop(Search *s, enum Status status) {
    s->status = status;
    return false;
}

/* -- containers -- */

static bool append(Search *s, Vector *vector, const Word *words, uint64_t count) {
    if (vector->length + count > vector->capacity) {
        uint64_t capacity = vector->capacity + vector->capacity / 2 + count + 64;
        Word *larger = realloc(vector->words, capacity * sizeof(Word));
        if (!larger) return stop(s, OUT_OF_MEMORY);
        vector->words = larger;
        vector->capacity = capacity;
    }
    if (count) memcpy(vector->words + vector->length, words, count * sizeof(Word));
    vector->length += count;
    return true;
}

static Word hash_key(const Word *key, Word width) {
    uint64_t hash = 0;
    for (Word i = 0; i < width; i++) {
        hash = (hash ^ key[i]) * 0x9e3779b97f4a7c15u;
        hash ^= hash >> 29;
    }
    return hash * 0x9e3779b97f4a7c15u >> 32;
}

static Word *record_at(const Index *index, uint64_t number) { return index->records.words + number * index->stride; }

static Word *find(const Index *index, const Word *key) {
    if (!index->count) return NULL;
    Word hash = hash_key(key, index->width);
    for (uint64_t i = hash;; i++) {
        uint64_t slot = index->slots[i & (index->capacity - 1)];
        if (!slot) return NULL;
        if (slot >> 32 != hash) continue;
        Word *record = record_at(index, (Word)slot - 1), same = 0;
        while (same < index->width && record[same] == key[same]) same++;
        if (same == index->width) return record;
    }
}

static void place(uint64_t *slots, uint64_t capacity, uint64_t slot) {
    uint64_t i = slot >> 32;
    while (slots[i & (capacity - 1)]) i++;
    slots[i & (capacity - 1)] = slot;
}

/* Adds a record whose key is not in the index yet. */
static bool insert(Search *s, Index *index, const Word *record) {
    if (index->count >= INT32_MAX) return stop(s, OUT_OF_MEMORY);
    if (2 * index->count >= index->capacity) {
        uint64_t capacity = index->capacity ? 2 * index->capacity : 256;
        uint64_t *slots = calloc(capacity, sizeof *slots);
        if (!slots) return stop(s, OUT_OF_MEMORY);
        for (uint64_t i = 0; i < index->capacity; i++)
            if (index->slots[i]) place(slots, capacity, index->slots[i]);
        free(index->slots);
        index->slots = slots;
        index->capacity = capacity;
    }
    if (!append(s, &index->records, record, index->stride)) return false;
    place(index->slots, index->capacity, (uint64_t)hash_key(record, index->width) << 32 | ++index->count);
    return true;
}

/* Returns a row, whose length is at index -1, or NULL after asking for it. Rows move only between calls from Python. */
static const Word *lookup(Search *s, enum Table table, const Word *key) {
    const Index *index = &s->tables[table];
    const Word *record = find(index, key);
    if (record) return s->rows.words + record[index->width] + 1;
    s->report.table = table;
    memcpy(s->report.key, key, index->width * sizeof(Word));
    stop(s, NEEDS_ROW);
    return NULL;
}

/* -- the transition relation. A function that returns false has set `status`. -- */

static bool add_choice(Search *s, Word event, Word usage) { return append(s, &s->choices, (Word[]){event, usage}, 2); }

/* Fills `choices` with the deliveries, whose number goes to `deliveries`, then the resets and the local events. */
static bool list_choices(Search *s, const Word *state, Word *deliveries) {
    const Word usage = state[s->nodes + 1], *packets = state + s->nodes + 2;
    s->choices.length = 0;
    Word count = 0;
    for (; count < s->in_flight && packets[count]; count++) {
        Word packet = packets[count], previous = count ? packets[count - 1] : 0;
        bool blocked = s->network == UNORDERED ? packet == previous : count && link_of(packet) == link_of(previous);
        if (!blocked && !add_choice(s, packet, usage)) return false;
    }
    *deliveries = s->choices.length / 2;
    for (Word i = 0; i < count && s->network == TCP; i++) {
        Word a = sender(packets[i]), b = receiver(packets[i]), first = 0;
        while (!connects(packets[first], a, b)) first++;
        if (first == i && !add_choice(s, link_of(packets[i]), usage)) return false;
    }
    for (Word node = 0; node < s->nodes; node++) {
        const Word *local = lookup(s, LOCAL, state + node);
        if (!local) return false;
        for (Word i = 1; i < local[-1]; i++) {
            const Word *admitted = lookup(s, ADMIT, (Word[]){usage, local[i]});
            if (!admitted || !append(s, &s->choices, admitted, admitted[-1])) return false;
        }
    }
    return true;
}

/* Lets the node handle the event. `enabled` becomes false if it cannot. */
static bool begin_step(Search *s, const Word *state, Choice choice, Step *step, bool *enabled) {
    const Word event = choice.event, node = receiver(event), *row = NULL;
    memcpy(step->state, state, (s->nodes + 1) * sizeof(Word));
    step->state[s->nodes + 1] = choice.usage;
    step->event = event;
    step->waiting = step->sent = 0;
    *enabled = true;
    if (!is_reset(event)) {
        if (!(row = lookup(s, TRANSITION, (Word[]){state[node], event}))) return false;
        if (!(*enabled = row[-1] > 0)) return true;
        step->state[node] = row[NEXT_LOCAL];
        step->sent = row[-1] - SENDS;
        if (row[OBSERVATION]) {
            const Word *history = lookup(s, RECORD, (Word[]){state[s->nodes], row[OBSERVATION]});
            if (!history) return false;
            step->state[s->nodes] = *history;
        }
    }
    bool delivered = false;
    for (const Word *packet = state + s->nodes + 2; packet < state + s->width && *packet; packet++) {
        if (*packet == event && !delivered) {
            delivered = true;
            continue;
        }
        bool dropped = row ? row[EMPTIES_INBOX] && receiver(*packet) == node : connects(*packet, sender(event), node);
        if (!dropped) step->packets[step->waiting++] = *packet;
    }
    for (Word i = 0; i < step->sent; i++) step->packets[step->waiting + i] = row[SENDS + i];
    return true;
}

/* True if the step's `i`th message can be named as lost. With TCP, the first to a peer stands for the connection. */
static bool is_losable(const Search *s, const Step *step, Word i) {
    const Word *sent = step->packets + step->waiting;
    for (Word earlier = 0; earlier < i && s->network == TCP; earlier++)
        if (receiver(sent[earlier]) == receiver(sent[i])) return false;
    return true;
}

/* Writes the packets that survive the bit set `lost` to the step's state. Returns false if they exceed the bound. */
static bool fill_network(const Search *s, Step *step, Word lost) {
    Word *packets = step->state + s->nodes + 2, count = 0, node = receiver(step->event), reset_peers = 0;
    const Word sort_key = s->network == UNORDERED ? ~0u : 255; /* a stable sort by link keeps each link's order */
    for (Word i = 0; i < step->sent && s->network == TCP; i++)
        if (lost >> i & 1) reset_peers |= 1u << receiver(step->packets[step->waiting + i]);
    for (Word i = 0; i < step->waiting + step->sent; i++) {
        Word packet = step->packets[i];
        if (i >= step->waiting && lost >> (i - step->waiting) & 1) continue;
        if (sender(packet) == node && reset_peers >> receiver(packet) & 1) continue;
        if (receiver(packet) == node && reset_peers >> sender(packet) & 1) continue;
        if (count == s->in_flight) return false;
        Word at = count++;
        for (; at > 0 && (packets[at - 1] & sort_key) > (packet & sort_key); at--) packets[at] = packets[at - 1];
        packets[at] = packet;
    }
    while (count < s->in_flight) packets[count++] = 0;
    return true;
}

static bool check(Search *s, const Word *state, bool *violated) {
    Word key[MAX_NODES + 1];
    const Word *row;
    for (Word i = 0; i <= s->nodes; i++) {
        if (!(row = lookup(s, i < s->nodes ? LOCAL : SUMMARY, state + i))) return false;
        key[i] = *row;
    }
    if (!(row = lookup(s, CHECK, key))) return false;
    *violated = *row;
    return true;
}

/* -- breadth-first search -- */

/* Stores a state unless it is known. After a violation, `trace` holds the path to it, last step first. */
static bool visit(Search *s, const Word *state, Word event, Word lost) {
    if (find(&s->visited, state)) return true;
    bool violated;
    if (!check(s, state, &violated)) return false;
    Word record[MAX_WIDTH + 3];
    memcpy(record, state, s->width * sizeof(Word));
    memcpy(record + s->width, (Word[]){s->report.expanded, event, lost}, 3 * sizeof(Word));
    if (!insert(s, &s->visited, record)) return false;
    s->report.states = s->visited.count;
    s->report.depth = s->level + 1;
    if (!violated) return true;
    for (uint64_t number = s->visited.count - 1; number > 0;) {
        const Word *origin = record_at(&s->visited, number) + s->width;
        if (!append(s, &s->trace, origin + 1, 2)) return false;
        number = origin[0];
    }
    return stop(s, VIOLATED);
}

/* Visits the successor for each set of losses among the messages from the `i`th on. `kept` earlier ones survive. */
static bool visit_losses(Search *s, Step *step, Word i, Word lost, Word kept) {
    bool overflows = s->network != TCP && step->waiting + kept > s->in_flight;
    if (overflows || (i == step->sent && !fill_network(s, step, lost))) return true;
    if (i == step->sent) {
        s->generated++;
        return visit(s, step->state, step->event, lost);
    }
    if (!visit_losses(s, step, i + 1, lost, kept + 1)) return false;
    return !is_losable(s, step, i) || visit_losses(s, step, i + 1, lost | 1u << i, kept);
}

static bool expand_next(Search *s) {
    if (!s->visited.count) return visit(s, s->root, 0, 0);
    if (s->report.expanded == s->visited.count) return stop(s, FINISHED);
    if (s->report.expanded == s->level_end) {
        s->level++;
        s->level_end = s->visited.count;
    }
    Word state[MAX_WIDTH], deliveries;
    memcpy(state, record_at(&s->visited, s->report.expanded), s->width * sizeof(Word));
    if (!list_choices(s, state, &deliveries)) return false;
    s->generated = 0; /* an expansion that starts over must not count twice */
    for (uint64_t i = 0; i < s->choices.length; i += 2) {
        Step step;
        bool enabled;
        if (!begin_step(s, state, (Choice){s->choices.words[i], s->choices.words[i + 1]}, &step, &enabled)) return false;
        if (enabled && !visit_losses(s, &step, 0, 0, 0)) return false;
    }
    s->report.generated += s->generated;
    s->report.expanded++;
    return true;
}

/* -- random walks -- */

static Word draw(uint64_t *random, Word limit) {
    *random = *random * 6364136223846793005u + 1442695040888963407u;
    return (*random >> 32) * limit >> 32;
}

/* Each walk has its own rates, because bugs need different mixes of losses, timers and deliveries. */
static void begin_walk(Search *s) {
    memcpy(s->walker, s->root, sizeof s->root);
    s->idle_walks = s->trace.length ? 0 : s->idle_walks + 1;
    s->trace.length = 0;
    s->attempts = 2 * s->walk_length;
    s->loss_rate = 1 + draw(&s->random, 6);    /* of 16 */
    s->local_weight = 1 + draw(&s->random, 4); /* a delivery has 8 */
    s->report.walks++;
}

static bool walk_one_step(Search *s) {
    if (!s->attempts || s->trace.length == 2 * s->walk_length) begin_walk(s);
    if (s->idle_walks > MAX_IDLE_WALKS) return stop(s, FINISHED);
    Word deliveries;
    if (!list_choices(s, s->walker, &deliveries)) return false;
    Word others = s->choices.length / 2 - deliveries;
    if (!deliveries && !others) {
        s->attempts = 0;
        return s->trace.length > 0 || stop(s, FINISHED);
    }
    uint64_t random = s->random; /* a step that starts over must draw the same numbers */
    Word ticket = draw(&random, 8 * deliveries + s->local_weight * others), lost = 0;
    Word chosen = ticket < 8 * deliveries ? ticket / 8 : deliveries + (ticket - 8 * deliveries) / s->local_weight;
    Step step;
    bool enabled, violated = false;
    Choice choice = {s->choices.words[2 * chosen], s->choices.words[2 * chosen + 1]};
    if (!begin_step(s, s->walker, choice, &step, &enabled)) return false;
    for (Word i = 0; i < step.sent; i++)
        if (is_losable(s, &step, i) && draw(&random, 16) < s->loss_rate) lost |= 1u << i;
    if (enabled && fill_network(s, &step, lost)) {
        if (!check(s, step.state, &violated) || !append(s, &s->trace, (Word[]){step.event, lost}, 2)) return false;
        memcpy(s->walker, step.state, s->width * sizeof(Word));
        s->report.generated++;
        if (s->trace.length / 2 >= s->report.depth) s->report.depth = s->trace.length / 2 + 1;
    }
    s->random = random;
    s->attempts--;
    return !violated || stop(s, VIOLATED);
}

/* -- the interface -- */

/* `root` has no packets. `walk_length` is 0 for a breadth-first search. Returns NULL if there is no memory. */
Search *quorate_new(Word nodes, Word in_flight, Word network, const Word *root, Word walk_length, uint64_t seed) {
    Search *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    *s = (Search){.nodes = nodes, .in_flight = in_flight, .network = network, .walk_length = walk_length, .random = seed};
    s->width = nodes + 2 + in_flight;
    memcpy(s->root, root, (nodes + 2) * sizeof(Word));
    const Word widths[TABLES] = {[LOCAL] = 1, [ADMIT] = 2, [TRANSITION] = 2, [RECORD] = 2, [SUMMARY] = 1, [CHECK] = nodes + 1};
    for (int table = 0; table < TABLES; table++) s->tables[table] = (Index){.width = widths[table], .stride = widths[table] + 1};
    s->visited = (Index){.width = s->width, .stride = s->width + 3};
    return s;
}

void quorate_free(Search *s) {
    for (int table = 0; table <= TABLES; table++) {
        Index *index = table < TABLES ? &s->tables[table] : &s->visited;
        free(index->records.words);
        free(index->slots);
    }
    free(s->rows.words);
    free(s->choices.words);
    free(s->trace.words);
    free(s);
}

Report *quorate_report(Search *s) { return &s->report; }

/* Searches until it has `limit` states, or its walks that many steps. `row` answers the last NEEDS_ROW, if any. */
int quorate_run(Search *s, uint64_t limit, const Word *row, Word length) {
    if (s->status == NEEDS_ROW) {
        Index *index = &s->tables[s->report.table];
        Word record[MAX_NODES + 2];
        memcpy(record, s->report.key, index->width * sizeof(Word));
        record[index->width] = s->rows.length;
        if (s->rows.length + length >= UINT32_MAX) return OUT_OF_MEMORY;
        if (!append(s, &s->rows, &length, 1) || !append(s, &s->rows, row, length) || !insert(s, index, record)) return s->status;
    }
    s->status = PAUSED;
    if (s->walk_length)
        while (s->report.generated < limit && walk_one_step(s)) continue;
    else
        while (s->report.states < limit && expand_next(s)) continue;
    return s->status;
}

/* Returns the number of steps to the violation. */
uint64_t quorate_trace_length(const Search *s) { return s->trace.length / 2; }

/* Returns the event and the losses of the `i`th step to the violation. */
const Word *quorate_trace_step(const Search *s, uint64_t i) {
    return s->trace.words + (s->walk_length ? 2 * i : s->trace.length - 2 * i - 2);
}
