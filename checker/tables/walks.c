/* Takes random walks on a bounded network. This file also has the entry point of the breadth-first search.
 *
 * Each walk draws its own rates of losses, partitions and each type of event, because bugs need different mixes
 * (Groce et al., "Swarm testing", ISSTA 2012). A partition lasts until the next one. It only decides which messages
 * are lost or late, so every walk is a trace that the breadth-first search could find too.
 */

enum { MAX_IDLE_WALKS = 1000 }; /* consecutive walks without a step, after which the walks give up */
enum { LEFT = 1, RIGHT = 2, BRIDGE = LEFT | RIGHT }; /* the sides of a partition that a node can reach */

/* Mirrored in `engine.py`. */
typedef struct { uint64_t seed; Word length, checks_initial; } Walks;

typedef struct {
    Bounded *b;
    uint64_t random;
    Word weights[CHOICE_TYPES];                  /* that of DELIVERY counts for each message, and any other once */
    Word loss_rate, partition_rate, bridge_rate; /* in 64ths */
    bool delays;                                 /* a partition holds messages back, instead of losing them */
    Word sides[MAX_BOUNDED_NODES];
    Word last_node;  /* the last one to change */
    bool is_waiting; /* it has just changed, and lost a message */
    Words sent; /* every message of this walk, if the network may deliver any of them again */
    Word world[1 + MAX_WORLD];
} Walk;

static inline Word draw(Walk *w, Word limit) {
    w->random = w->random * 6364136223846793005u + 1442695040888963407u;
    return (w->random >> 32) * limit >> 32;
}

static inline bool is_cut(const Walk *w, Word packet) { return !(w->sides[packet >> 4 & 15] & w->sides[receiver(packet)]); }

static inline bool remembers_messages(const Walk *w) {
    return w->b->links.network.is_duplicating && w->b->links.network.transport == UNORDERED;
}

static void draw_rates(Walk *w) {
    for (Word type = 0; type < CHOICE_TYPES; type++) w->weights[type] = 1 << draw(w, 4);
    w->weights[DELIVERY] = 16 << draw(w, 4);
    w->partition_rate = (Word[]){0, 6, 12, 18}[draw(w, 4)];
    w->loss_rate = (Word[]){0, 0, 4, 16}[draw(w, 4)];
    w->bridge_rate = 16 * draw(w, 3);
    w->delays = !draw(w, 4);
    for (Word node = 0; node < w->b->tables.nodes; node++) w->sides[node] = LEFT;
}

/* Heals the network, or cuts off a minority. That often includes the node that has just acted, such as a leader. */
static void draw_partition(Walk *w) {
    const Word nodes = w->b->tables.nodes;
    for (Word node = 0; node < nodes; node++) w->sides[node] = draw(w, 64) < w->bridge_rate ? BRIDGE : LEFT;
    if (!draw(w, 4)) return;
    w->sides[draw(w, 2) ? w->last_node : draw(w, nodes)] = RIGHT;
    for (Word others = nodes > 4 ? draw(w, (nodes - 1) / 2) : 0; others--;) w->sides[draw(w, nodes)] = RIGHT;
}

static Word draw_losses(Walk *w, const Successor *next) {
    Word lost = 0;
    for (Word open = next->losable; open; open &= open - 1) {
        bool is_dropped = !w->delays && is_cut(w, next->packets[next->waiting + __builtin_ctz(open)]);
        if (is_dropped || draw(w, 64) < w->loss_rate) lost |= open & -open;
    }
    return lost;
}

/* Finds an old message that changes a node. Most do not, so drawing them blindly would rarely meet the one that does. */
static bool find_copy(Walk *w, Word node, Choice *choice) {
    List world = w->world + 1;
    Tables *t = &w->b->tables;
    for (Word first = draw(w, w->sent.length), i = 0; i < w->sent.length; i++) {
        *choice = (Choice){w->sent.at[(first + i) % w->sent.length], world[t->nodes + 1], COPY};
        if (receiver(choice->event) != node) continue;
        Word outcome = *outcomes_of_choice(&w->b->links, world, *choice);
        if (outcome != NONE && t->outcomes.at[outcome][TARGET] != world[node]) return true;
    }
    return false;
}

static inline bool is_open(const Walk *w, Choice choice) { return choice.type > COPY || !is_cut(w, choice.event); }

/* Draws a type of choice first, so that a type with many members does not crowd out the others. May choose nothing. */
static bool draw_choice(Walk *w, Choice *choice) {
    const Links *l = &w->b->links;
    /* The node may now be waiting for a reply that cannot come, and mistake an old one for it. */
    if (w->is_waiting && draw(w, 2) && find_copy(w, w->last_node, choice)) return true;
    w->is_waiting = false;
    Word counts[CHOICE_TYPES] = {0}, tickets[CHOICE_TYPES], total = 1, type = 0;
    for (Word i = 0; i < l->choices.length; i++) counts[l->choices.at[i].type] += is_open(w, l->choices.at[i]);
    if (remembers_messages(w)) counts[COPY] = w->sent.length;
    for (Word i = 0; i < CHOICE_TYPES; i++) total += tickets[i] = w->weights[i] * (i == DELIVERY ? counts[i] : counts[i] > 0);
    for (Word ticket = draw(w, total); type < CHOICE_TYPES && ticket >= tickets[type];) ticket -= tickets[type++];
    if (type == CHOICE_TYPES) return false;
    if (type == COPY && remembers_messages(w))
        return *choice = (Choice){w->sent.at[draw(w, w->sent.length)], w->world[2 + w->b->tables.nodes], COPY}, true;
    const Choice *member = l->choices.at;
    for (Word skipped = draw(w, counts[type]); member->type != type || !is_open(w, *member) || skipped--;) member++;
    return *choice = *member, true;
}

/* Completes a step. Its messages are lost at random, for lack of room, or in a partition that may begin just now. */
static Origin extend_walk(Walk *w, Successor *next) {
    Bounded *b = w->b;
    const Word node = receiver(next->event);
    const bool has_changed = next->event != NONE && world_of(next)[node] != w->world[1 + node];
    if (has_changed) w->last_node = node;
    if (has_changed && draw(w, 64) < w->partition_rate) draw_partition(w);
    Word lost = fit_network(&b->links, next, draw_losses(w, next));
    w->is_waiting = has_changed && lost;
    for (Word i = 0; i < next->sent && remembers_messages(w); i++) {
        Word packet = next->packets[next->waiting + i], k = 0;
        while (k < w->sent.length && w->sent.at[k] != packet) k++;
        if (k == w->sent.length) APPEND(&b->tables.pool, w->sent, packet);
    }
    memcpy(w->world, next->world, (1 + next->world[0]) * sizeof(Word));
    APPEND(&b->tables.pool, b->origins, origin_of(b, next, lost));
    b->depth = b->origins.length;
    return b->origins.at[b->parent = b->origins.length - 1];
}

/* Returns false if the only initial world has no event. */
static bool take_walk(Walk *w, const Walks *walks) {
    Bounded *b = w->b;
    Counters *counters = &b->tables.host->counters;
    const Word length = walks->length - draw(w, walks->length - walks->length / 4), index = draw(w, b->initial.length);
    List world = w->world + 1;
    Successor next;
    Choice choice;
    counters->walks++;
    b->origins.length = w->sent.length = w->last_node = 0;
    b->parent = NONE;
    draw_rates(w);
    begin_initial(&b->links, index, b->initial.at[index], &next);
    Origin first = extend_walk(w, &next);
    if (walks->checks_initial) check_world(b, world, first, NULL);
    for (Word attempt = 0; attempt / 4 < length && b->parent < length; attempt++) {
        tick(&b->tables, 1);
        list_choices(&b->links, world);
        if (!b->links.choices.length && !w->sent.length) break;
        if (!draw_choice(w, &choice)) {
            if (w->partition_rate) draw_partition(w);
            continue;
        }
        List outcomes = outcomes_of_choice(&b->links, world, choice);
        if (!take_choice(b, world, choice, outcomes[draw(w, length_of(outcomes))], &next)) continue;
        const bool is_news = world_of(&next)[b->tables.nodes] != world[b->tables.nodes];
        check_world(b, world, extend_walk(w, &next), &counters->generated);
        if (is_news) offer_sample(b, b->origins.at[b->parent]);
        enforce_limit(b, counters->generated);
    }
    offer_sample(b, b->origins.at[b->parent]);
    return b->parent || b->links.choices.length || first.lost || b->initial.length > 1;
}

static void take_walks(Bounded *b, const Walks *walks) {
    Walk w = {.b = b, .random = walks->seed};
    for (Word idle = 0; b->initial.length && idle <= MAX_IDLE_WALKS && take_walk(&w, walks);) idle = b->parent ? 0 : idle + 1;
}

/* -- the interface -- */

static enum Status try_bounded(Bounded *b, Host *host, const Walks *walks) {
    Tables *t = &b->tables;
    RETURN_ON_EXIT(t);
    open_tables(t, host);
    t->permutations = 1; /* a row that is derived by symmetry loses the order of its messages */
    open_trees(&b->trees, t);
    b->checks_steps = has_property(t, ACTIVE | ON_STEPS);
    for (List state; length_of(state = initial_state(t, b->initial.length));) APPEND(&t->pool, b->initial, state);
    if (walks) take_walks(b, walks);
    else search_breadth_first(b);
    return FINISHED;
}

/* `limit` counts the steps of walks, or the states if `walks` is NULL. */
int quorate_search_bounded(Host *host, const Network *network, const Walks *walks, uint64_t limit, Word takes_samples) {
    Bounded b = {.links = {.t = &b.tables, .network = *network}, .limit = limit, .takes_samples = takes_samples};
    enum Status status = try_bounded(&b, host, walks);
    release_all(&b.tables.pool);
    return status;
}
