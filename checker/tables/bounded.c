/* Searches a system on a bounded network, breadth first or by random walks. */

enum { MAX_IDLE_WALKS = 1000 }; /* consecutive walks without a step, after which the walks give up */

/* Mirrored in `engine.py`. */
typedef struct { uint64_t seed; Word length, checks_initial; } Walks;

/* The last step of a trace. `parent` is the index of the step before it, or NONE. */
typedef struct { Word parent, event, outcome, lost; } Origin;

typedef struct {
    Tables tables;
    Trees trees;
    Links links;
    VECTOR(List) initial;
    Lists worlds;
    VECTOR(Origin) origins; /* of each stored world, or of each world of the current walk */
    Word parent;            /* the index of the world whose steps are being taken */
    bool checks_steps;
    uint64_t limit, depth, generated, random;
} Bounded;

static inline Origin origin_of(const Bounded *b, const Successor *next, Word lost) {
    return (Origin){b->parent, next->event, next->outcome, lost};
}

static inline void enforce_limit(Bounded *b, uint64_t count) {
    Tables *t = &b->tables;
    if (count >= b->limit) longjmp(t->exit, STATE_LIMIT);
    if (count < t->host->alarm) return;
    t->host->alarm = UINT64_MAX;
    call_host(t, ALARM, t->stack.length);
}

/* -- properties -- */

/* The fast path of `holds` for a single step. False if the property fails, or if its tree lacks a leaf. */
static bool is_known_to_hold(Trees *trees, Word parent, Word value, List before, List after) {
    for (Word branch; (branch = memo_get(&trees->children, parent, value)) != HOLDS; parent = branch) {
        if (branch == NONE || branch == FAILS) return false;
        Word read = trees->branches.at[branch].read, slot = slot_of(read);
        if (slot == FORK) {
            for (Word conjunct = 0; conjunct < (read >> 5 & 255); conjunct++)
                if (!is_known_to_hold(trees, branch, conjunct, before, after)) return false;
            break;
        }
        value = read_field(trees->t, read, (Word[]){before[slot], after[slot]});
    }
    return true;
}

/* Returns the next property after `property` that has these flags and fails, or NONE. */
static Word find_violation(Bounded *b, Word property, Word flags, List before, List after) {
    Tables *t = &b->tables;
    while (++property < t->host->property_count) {
        if (!has_flags(t, property, flags) || is_known_to_hold(&b->trees, 2 + property, 0, before, after)) continue;
        Product product = {{0}};
        for (Word slot = 0; slot <= t->nodes; slot++) product.slots[slot] = single_pair(t, before[slot], after[slot]);
        if (!holds(&b->trees, property, &product)) return property;
    }
    return NONE;
}

/* Sends Python the steps, NONE, the index of an initial state, and the losses. Both lists start with the last step. */
static void report_trace(Bounded *b, Word property, Origin last) {
    Tables *t = &b->tables;
    if (!has_flags(t, property, ACTIVE)) return;
    Word base = t->stack.length;
    push(t, property);
    Origin at = last;
    for (; at.parent != NONE; at = b->origins.at[at.parent]) {
        push(t, at.event);
        if (at.outcome == NONE) push(t, 0);
        else push_counted(t, t->outcomes.at[at.outcome]);
    }
    push_pair(t, NONE, at.outcome);
    for (at = last; at.parent != NONE; at = b->origins.at[at.parent]) push(t, at.lost);
    push(t, at.lost);
    call_host(t, TRACE, base); /* without a poll, whose limits would drop the violation */
}

/* Checks a world, which counts as covered only after its properties have been evaluated. */
static void check_world(Bounded *b, List world, Origin origin, uint64_t *counter) {
    Counters *counters = &b->tables.host->counters;
    Word property = find_violation(b, FAILURES, ACTIVE, world, world);
    if (counter) ++*counter;
    if (counters->depth < b->depth) counters->depth = b->depth;
    for (; property != NONE; property = find_violation(b, property, ACTIVE, world, world)) report_trace(b, property, origin);
}

/* Begins a step and checks it. True if it leads to a world inside the bounds. */
static inline bool take_choice(Bounded *b, List world, Choice choice, Word outcome, Successor *next) {
    enum Place place = begin_successor(&b->links, world, choice, outcome, next);
    if (place == FAILED) {
        report_trace(b, FAILURES, origin_of(b, next, fit_network(&b->links, next, 0)));
    } else if (place == BEYOND || (place == INSIDE && b->checks_steps)) {
        Word flags = ACTIVE | (place == BEYOND ? ON_BEYOND : ON_STEPS);
        for (Word property = FAILURES; (property = find_violation(b, property, flags, world, world_of(next))) != NONE;)
            report_trace(b, property, origin_of(b, next, fit_network(&b->links, next, 0)));
    }
    return place == INSIDE;
}

/* -- breadth-first search -- */

/* Visits the world for each superset of `lost` that adds only messages of `open`. At least `kept` messages survive. */
static void visit_losses(Bounded *b, Successor *next, Word open, Word lost, Word kept) {
    Tables *t = &b->tables;
    for (; open; lost |= open & -open, open &= open - 1)
        if (kept < b->links.network.in_flight) visit_losses(b, next, open & (open - 1), lost, kept + 1);
    tick(t, 1);
    if (!fill_network(&b->links, next, lost)) return;
    b->generated++;
    List world = world_of(next);
    if (intern(&t->pool, &b->worlds, world, length_of(world)) < b->origins.length) return;
    APPEND(&t->pool, b->origins, origin_of(b, next, lost));
    t->host->counters.stored++;
    check_world(b, world, origin_of(b, next, lost), &t->host->counters.states);
}

static void visit_successors(Bounded *b, Successor *next) {
    visit_losses(b, next, next->losable, 0, b->links.network.transport == TCP ? 0 : next->waiting);
}

static void search_breadth_first(Bounded *b) {
    Counters *counters = &b->tables.host->counters;
    Successor next;
    b->parent = NONE;
    b->depth = 1;
    for (Word i = 0; i < b->initial.length; i++) {
        begin_initial(&b->links, i, b->initial.at[i], &next);
        visit_successors(b, &next);
    }
    b->generated = b->parent = 0;
    for (Word level_end = 0; b->parent < b->worlds.length; counters->expanded = ++b->parent) {
        enforce_limit(b, counters->states);
        if (b->parent == level_end) {
            b->depth++;
            level_end = b->worlds.length;
        }
        List world = b->worlds.at[b->parent];
        list_choices(&b->links, world);
        for (Word i = 0; i < b->links.choices.length; i++) {
            Choice choice = b->links.choices.at[i];
            EACH(outcome, outcomes_of_choice(&b->links, world, choice))
                if (take_choice(b, world, choice, outcome, &next)) visit_successors(b, &next);
        }
        counters->generated = b->generated;
    }
}

/* -- random walks -- */

static inline Word draw(Bounded *b, Word limit) {
    b->random = b->random * 6364136223846793005u + 1442695040888963407u;
    return (b->random >> 32) * limit >> 32;
}

static inline Word draw_index(Bounded *b, Word count) { return count == 1 ? 0 : draw(b, count); }

static Word draw_losses(Bounded *b, const Successor *next, Word sixteenths) {
    Word lost = 0;
    for (Word open = next->losable; open; open &= open - 1)
        if (draw(b, 16) < sixteenths) lost |= open & -open;
    return lost;
}

static Choice draw_choice(Bounded *b, Word other_weight) {
    enum { DELIVERY_WEIGHT = 8 };
    const Word deliveries = b->links.deliveries, tickets = DELIVERY_WEIGHT * deliveries;
    Word ticket = draw(b, tickets + other_weight * (b->links.choices.length - deliveries));
    return b->links.choices.at[ticket < tickets ? ticket / DELIVERY_WEIGHT : deliveries + (ticket - tickets) / other_weight];
}

static Origin extend_walk(Bounded *b, const Successor *next, Word lost, Word *world) {
    memcpy(world, next->world, sizeof next->world);
    APPEND(&b->tables.pool, b->origins, origin_of(b, next, lost));
    b->depth = b->origins.length;
    return b->origins.at[b->parent = b->origins.length - 1];
}

/* Returns false if the only initial world has no event. */
static bool take_walk(Bounded *b, const Walks *walks) {
    Counters *counters = &b->tables.host->counters;
    /* Each walk has its own rates, because bugs need different mixes of losses, timers and deliveries. */
    Word loss_rate = 1 + draw(b, 6), other_weight = 1 + draw(b, 4), index = draw_index(b, b->initial.length);
    Word current[1 + MAX_WORLD];
    List world = current + 1;
    Successor next;
    counters->walks++;
    b->origins.length = 0;
    b->parent = NONE;
    begin_initial(&b->links, index, b->initial.at[index], &next);
    Origin first = extend_walk(b, &next, fit_network(&b->links, &next, draw_losses(b, &next, loss_rate)), current);
    if (walks->checks_initial) check_world(b, world, first, NULL);
    for (Word attempt = 0; attempt / 2 < walks->length && b->parent < walks->length; attempt++) {
        tick(&b->tables, 1);
        list_choices(&b->links, world);
        if (!b->links.choices.length) return b->parent || first.lost || b->initial.length > 1;
        Choice choice = draw_choice(b, other_weight);
        List outcomes = outcomes_of_choice(&b->links, world, choice);
        if (!take_choice(b, world, choice, outcomes[draw_index(b, length_of(outcomes))], &next)) continue;
        Word lost = draw_losses(b, &next, loss_rate);
        if (!fill_network(&b->links, &next, lost)) continue;
        check_world(b, world, extend_walk(b, &next, lost, current), &counters->generated);
        enforce_limit(b, counters->generated);
    }
    return true;
}

static void take_walks(Bounded *b, const Walks *walks) {
    b->random = walks->seed;
    for (Word idle = 0; b->initial.length && idle <= MAX_IDLE_WALKS && take_walk(b, walks);) idle = b->parent ? 0 : idle + 1;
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
int quorate_search_bounded(Host *host, const Network *network, const Walks *walks, uint64_t limit) {
    Bounded b = {.links = {.t = &b.tables, .network = *network}, .limit = limit};
    enum Status status = try_bounded(&b, host, walks);
    release_all(&b.tables.pool);
    return status;
}
