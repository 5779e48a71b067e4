/* The steps of compiled node classes, for `network.c`. `compiled.py` defines the names in capitals before this file.
 *
 * Nothing here is trusted, so a loop over a set takes one order, and a value may leave its type. Generated code
 * escapes both for an exception and for a value that it cannot hold. CPython tells which it was by replaying the run.
 */

typedef struct {
    State state;
    int serial;
} Saved;

typedef struct {
    Calls calls;
    Worker worker;
    bool drops_errors, has_new_operations;
    int serial;
    State *now, *next, *consumed, states[3];    /* `consumed` is `now` without the event of a step */
    Saved forks[MAX_FORKS];
    PACKET packets[MAX_MESSAGES];
} Simulated;

static int commit(Simulated *s, bool is_changed)
{
    [[maybe_unused]] Worker *worker = &s->worker;
    State *before = s->now, *after = s->next;
    if (!(STEP_PROPERTIES(before, after))) return OUTCOME_SUSPECTED;
    if (!(BOUNDARY(after))) return OUTCOME_REFUSED;
    s->has_new_operations |= !HAS_SAME_OPERATIONS(before, after);
    s->now = after, s->next = before;
    return is_changed ? OUTCOME_CHANGED : OUTCOME_TAKEN;
}

static int finish_step(Simulated *s, const State *consumed, int node, const NODE_STEP *step, bool is_changed)
{
    [[maybe_unused]] Worker *worker = &s->worker;
    int sent = 0;
#ifdef LIST_PACKETS
    PACKETS packets;
    LIST_PACKETS(&packets, node, step);
    if (s->serial + packets.length >= MAX_MESSAGES) return OUTCOME_CUT;
    for (; sent < packets.length; sent++) s->packets[s->serial + 1 + sent] = packets.item[sent];
#endif
    APPLY_STEP(s->next, consumed, node, step);
    int outcome = commit(s, is_changed);
    s->serial += outcome == OUTCOME_REFUSED ? 0 : sent;
    return outcome;
}

static bool changes_node(const Simulated *s, int node, const NODE_STEP *step)
{
    return !ARE_EQUAL_NODES(&step->item_0, &s->now->nodes.at[node]);
}

static int take_step(Simulated *s, int function, int node, int value)
{
    [[maybe_unused]] Worker *worker = &s->worker;
    NODE_STEP step;
    switch (function) {
#ifdef ON_PACKET
    case STEP_DELIVER:
    case STEP_COPY:
    case STEP_OFFER: {
        ON_PACKET(&step, s->now, &s->packets[value]);
        bool is_changed = changes_node(s, node, &step);
        if (function == STEP_OFFER) return is_changed;
        if (!is_changed && !step.item_1.length && !REMEMBERS) return OUTCOME_IDLE;
        return finish_step(s, s->now, node, &step, is_changed);
    }
#endif
#ifdef RUN_TIMEOUT
    case STEP_FIRE:
        if (!MAY_FIRE(s->now, node, value)) return OUTCOME_REFUSED;
        RUN_TIMEOUT(&step, s->now, node, value);
        FIRED(s->consumed, s->now, node, value);
        return finish_step(s, s->consumed, node, &step, changes_node(s, node, &step));
#endif
#ifdef RUN_REQUEST
    case STEP_REQUEST: {
        RUN_REQUEST(&step, s->now, node, &COMMANDS[value]);
        bool is_changed = changes_node(s, node, &step);
        if (!is_changed && !step.item_1.length) return OUTCOME_REFUSED;
        WITH_REQUEST(s->consumed, s->now, node, &COMMANDS[value]);
        return finish_step(s, s->consumed, node, &step, is_changed);
    }
#endif
#ifdef APPLY_CRASH
    case STEP_CRASH:
        if (s->now->crashes >= CRASHES) return OUTCOME_REFUSED;
        APPLY_CRASH(s->next, s->now, node);
        return commit(s, false);
#endif
#ifdef UP
    case STEP_RESTART:
        RUN_START(&step, s->now, node);
        UP(s->consumed, s->now, node);
        return finish_step(s, s->consumed, node, &step, changes_node(s, node, &step));
#endif
#ifdef APPLY_DISK_LOSS
    case STEP_LOSE_DISK:
        if (s->now->disk_losses >= DISK_LOSS_LIMIT) return OUTCOME_REFUSED;
        APPLY_DISK_LOSS(s->next, s->now, node);
        return commit(s, false);
#endif
#ifdef APPLY_TICK
    case STEP_TICK:
        APPLY_TICK(s->next, s->now);
        *s->now = *s->next;
        return OUTCOME_TAKEN;
    case STEP_IS_DUE: return IS_DUE(&s->now->nodes.at[node], value);
    case STEP_FIND_OVERDUE:
        for (int other = 0; other < NODES; other++)
            if (IS_OVERDUE(&s->now->nodes.at[other])) return other;
        return -1;
#endif
    case STEP_CHECK: {
        /* A consistency model is slow, so it waits for the end of a run, unless that run is eager. */
        bool is_due = s->has_new_operations && (node || value);
        s->has_new_operations &= !is_due;
        return INVARIANTS(s->now) && (!is_due || (CONSISTENCY_MODELS(s->now))) ? OUTCOME_TAKEN : OUTCOME_SUSPECTED;
    }
    }
    return OUTCOME_REFUSED;
}

static int try_step(Simulated *s, int function, int node, int value)
{
    asking = &s->worker;
    if (!_setjmp(s->worker.landing)) return take_step(s, function, node, value);
    if (function == STEP_OFFER || function == STEP_IS_DUE) return true;    /* the step itself escapes again */
    if (function == STEP_FIND_OVERDUE) return -1;
    if (IS_DECLARED_BOUND[FIND_BROKEN_BOUND(s->now)]) return OUTCOME_CUT;
    return s->drops_errors ? OUTCOME_REFUSED : OUTCOME_ESCAPED;
}

static void reset(Simulated *s, int start)
{
    s->now = s->states, s->next = s->states + 1, s->consumed = s->states + 2;
    *s->now = STARTS[start];
    s->serial = FIRST_PACKETS_END[start + 1] - FIRST_PACKETS_END[start];
    memcpy(s->packets + 1, FIRST_PACKETS + FIRST_PACKETS_END[start], s->serial * sizeof *s->packets);
}

static int64_t call_compiled(Calls *calls, int function, int first, int second)
{
    Simulated *s = (Simulated *)calls;
    switch (function) {
    case STEP_GET_STATUS: return (int64_t)s->now->timers.at[first] << 1 | has(s->now->down, first);
    case STEP_COUNT_SENT: return s->serial;
    case STEP_COUNT_REQUESTS_LEFT: return REQUESTS - s->now->requests;
#ifdef LIST_PACKETS
    case STEP_GET_MESSAGE: {
        const PACKET *packet = &s->packets[second];
        return pack_message((Message){ second, TYPE_OF(packet), packet->sender, packet->to });
    }
#endif
    case STEP_RESET: reset(s, first), s->drops_errors = second; return 0;
    case STEP_SAVE: s->forks[first] = (Saved){ *s->now, s->serial }; return 0;
    case STEP_RESTORE: *s->now = s->forks[first].state, s->serial = s->forks[first].serial; return 0;
    case STEP_END: {
        bool has_news = s->worker.has_news;
        s->worker.has_news = false;
        return has_news ? OUTCOME_NOVEL : OUTCOME_TAKEN;
    }
    default: return try_step(s, function, first, second);
    }
}

size_t measure_steps(void)
{
    return sizeof(Simulated);
}

size_t measure_state(void)
{
    return sizeof(State);
}

void prepare_steps(Simulated *s)
{
    s->calls.call = call_compiled;
}

int locate_escape(const Simulated *s)
{
    return s->worker.line;
}

/* Packs the message of each event. Returns the number of events before the first whose message is outside its type. */
int pack_events(Simulated *s, const Event *events, int count, uint64_t *words)
{
    for (int i = 0; i < count; i++, words += PACKET_WORDS) {
        if (events[i].step != STEP_DELIVER && events[i].step != STEP_COPY) continue;
        if (IS_PACKET_OUTSIDE_TYPE(&s->packets[events[i].value])) return i;
        PACK(words, &s->packets[events[i].value]);
    }
    return count;
}
