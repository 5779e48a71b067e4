/* Turns the steps of node classes into the scheduler's nodes. It owns the messages, the clock and the log of events.
 *
 * In a haunted run, a node is offered old messages after each change of its state. A correct node ignores nearly
 * all of them, so the run goes on undisturbed, while a bug that needs one certain message many terms later gets it.
 *
 * A node that heeds a message from before its timers last changed may have been misled, since its timers change
 * when it takes on a new role. The run is saved there, and a split goes on from that point afterwards.
 */

enum {
    MAX_OFFERS = 6,       /* old messages that a node is offered at once */
    MIN_COST = 25,        /* of a run, in steps */
    OFFERS_PER_STEP = 3,  /* an ignored old message costs less than a step */
    MAX_TICKS = 1024,     /* more than any `max_delay` */
};

static const double EAGER_RUNS = 0.25;     /* evaluate invariants after each step, since the next may repair them */
static const double SPLIT_SHARE = 0.3;     /* the most that the splits get of all steps */
static const double CUT_SENDS = 0.3;       /* a crash keeps some messages of the last step from ever arriving */

enum { PENDING = 1, DELIVERED = 2 };

/* All that a fork must restore. The other arrays of a network only grow. */
typedef struct {
    int serial, pending, events;
    int received[MAX_IN_PLACE_NODES];    /* the length of each inbox */
    int epochs[MAX_IN_PLACE_NODES];      /* the serial number at which each node's set of timers last changed */
    int refused[MAX_IN_PLACE_NODES];     /* the last message whose step has raised */
    uint64_t timers[MAX_IN_PLACE_NODES], down;
    uint8_t marks[MAX_MESSAGES];
} Moment;

typedef struct {
    Moment moment;
    Message message;
    int epoch;
} Fork;

typedef struct {
    Calls calls;
    Calls *steps;
    Run run;
    Setup setup;
    Totals totals;
    bool is_eager, is_haunted, may_fork, is_unchecked;
    int spare_requests, checks, collected, step_began, oldest, ticks, fork_count, listed_node;
    Moment now;
    Fork forks[MAX_FORKS];    /* the latest ones, in a ring */
    int tick_serials[MAX_TICKS];
    Message messages[MAX_MESSAGES];
    int32_t inboxes[MAX_IN_PLACE_NODES][MAX_MESSAGES];    /* all that was ever sent */
    Event events[MAX_EVENTS];
} Network;

static int64_t ask_steps(Network *n, int function, int first, int second)
{
    return n->steps->call(n->steps, function, first, second);
}

[[noreturn]] static void stop(Network *n, int outcome)
{
    n->totals.outcome = outcome;
    end_run(&n->run);
}

static bool keeps_old_messages(const Network *n)
{
    return !n->run.traits.is_ordered && n->setup.max_delay < 0;
}

static void mark(Network *n, int serial, int marks)
{
    n->now.pending += (marks & PENDING) - (n->now.marks[serial] & PENDING);
    n->now.marks[serial] = marks;
}

static void drop(Network *n, int serial)
{
    mark(n, serial, n->now.marks[serial] & ~PENDING);
    if (n->setup.reports_losses) ask_steps(n, STEP_LOSE, 0, serial);
}

static void check(Network *n, bool is_last)
{
    if (!is_last && (!n->is_unchecked || ++n->checks % n->setup.check_period)) return;
    n->is_unchecked = false;
    bool is_short = n->setup.check_period == 1;    /* a long history is checked once, at its end */
    int outcome = ask_steps(n, STEP_CHECK, is_last, n->is_eager && is_short);
    if (outcome >= OUTCOME_CUT) stop(n, outcome);
}

static void read_node(Network *n, int node)
{
    int64_t status = ask_steps(n, STEP_GET_STATUS, node, 0);
    n->now.down = (n->now.down & ~only(node)) | (uint64_t)(status & 1) << node;
    n->now.timers[node] = status >> 1;
}

static void post(Network *n)
{
    n->step_began = n->now.serial;
    for (int left = ask_steps(n, STEP_COUNT_SENT, 0, 0) - n->now.serial; left; left--) {
        Message message = unpack_message(ask_steps(n, STEP_GET_MESSAGE, 0, ++n->now.serial));
        if (message.serial >= MAX_MESSAGES) stop(n, OUTCOME_TAKEN);
        n->messages[message.serial] = message;
        n->inboxes[message.to][n->now.received[message.to]++] = message.serial;
        n->now.marks[message.serial] = PENDING;
        n->now.pending++;
    }
}

/* Takes a step and logs it. A delivery that does nothing is left out, since the message may as well be late. */
static int take(Network *n, int function, int node, int value)
{
    int outcome = ask_steps(n, function, node, value);
    n->totals.steps++;
    if (outcome == OUTCOME_REFUSED || (outcome == OUTCOME_IDLE && keeps_old_messages(n))) return outcome;
    n->events[n->now.events++] = (Event){ function, node, value };
    if (outcome >= OUTCOME_CUT) stop(n, outcome);
    if (n->now.events == MAX_EVENTS) stop(n, OUTCOME_TAKEN);
    if (outcome == OUTCOME_IDLE || function == STEP_TICK) return outcome;
    uint64_t timers = n->now.timers[node];
    read_node(n, node);
    post(n);
    if (timers != n->now.timers[node]) n->now.epochs[node] = n->now.serial;
    n->is_unchecked = true;
    if (n->is_eager) check(n, false);
    return outcome;
}

static void fork_run(Network *n, Message message, int epoch)
{
    const Fork *last = &n->forks[(n->fork_count + MAX_FORKS - 1) % MAX_FORKS];
    if (n->fork_count && last->message.to == message.to && last->epoch == epoch) n->fork_count--;
    int slot = n->fork_count++ % MAX_FORKS;
    n->forks[slot] = (Fork){ n->now, message, epoch };
    ask_steps(n, STEP_SAVE, slot, 0);
}

static void haunt(Network *n, int node);

static bool act(Network *n, int function, int node, int value)
{
    int outcome = take(n, function, node, value);
    if (outcome == OUTCOME_CHANGED) haunt(n, node);
    return outcome != OUTCOME_REFUSED;
}

static int receive(Network *n, Message message, bool keeps)
{
    int epoch = n->now.epochs[message.to], marks = n->now.marks[message.serial];
    mark(n, message.serial, keeps ? DELIVERED | PENDING : DELIVERED);
    int outcome = take(n, keeps ? STEP_COPY : STEP_DELIVER, message.to, message.serial);
    if (outcome == OUTCOME_REFUSED) {
        mark(n, message.serial, marks & (keeps ? DELIVERED | PENDING : DELIVERED));
        n->now.refused[message.to] = message.serial;
    }
    if (outcome == OUTCOME_CHANGED && n->may_fork && message.serial < epoch - MIN_AGE) fork_run(n, message, epoch);
    return outcome;
}

/* Delivers an old message if it changes its receiver. A lost message may just have been slow. */
static bool offer(Network *n, int serial)
{
    if (n->now.marks[serial] & DELIVERED && !n->run.traits.is_duplicating) return false;
    n->totals.offers++;
    if (!ask_steps(n, STEP_OFFER, n->messages[serial].to, serial)) return false;
    receive(n, n->messages[serial], false);
    return true;
}

static void haunt(Network *n, int node)
{
    if (!n->is_haunted || has(n->now.down, node)) return;
    int refused = n->now.refused[node], count = n->now.received[node];
    n->now.refused[node] = 0;
    if (refused && offer(n, refused)) return;
    for (int left = least(MAX_OFFERS, count / 2); left; left--) {
        int serial = n->inboxes[node][below(&n->run, count)];
        if (n->now.serial - serial >= MIN_AGE && offer(n, serial)) return;
    }
}

static void deliver_pending(Network *n, int serial, bool keeps)
{
    Message message = n->messages[serial];
    if (!(n->now.marks[serial] & PENDING) || has(n->now.down, message.to)) return;
    if (receive(n, message, keeps) == OUTCOME_CHANGED) haunt(n, message.to);
}

/* -- time -- */

/* Lets one tick pass, if no timer is overdue. If a message holds time up, it arrives instead. */
static bool tick(Network *n)
{
    if (ask_steps(n, STEP_FIND_OVERDUE, 0, 0) >= 0) return false;
    if (n->setup.max_delay >= 0) {
        n->tick_serials[n->ticks % MAX_TICKS] = n->now.serial;
        int sent = n->ticks - n->setup.max_delay, last = sent < 0 ? 0 : n->tick_serials[sent % MAX_TICKS];
        for (; n->oldest <= last; n->oldest++) {
            if (!(n->now.marks[n->oldest] & PENDING)) continue;
            if (!n->run.traits.is_lossy && !has(n->now.down, n->messages[n->oldest].to)) {
                deliver_pending(n, n->oldest, false);
                return false;
            }
            drop(n, n->oldest);
        }
        n->ticks++;
    }
    return take(n, STEP_TICK, 0, 0) != OUTCOME_REFUSED;
}

/* Lets time pass until the timer may fire, or another one must. So it is as early as the drift allows, and all
 * others are as late. */
static void fire(Network *n, int node, int timer)
{
    check(n, false);
    while (has(n->setup.timed, timer) && !ask_steps(n, STEP_IS_DUE, node, timer)) {
        int overdue = ask_steps(n, STEP_FIND_OVERDUE, 0, 0), timers[64];
        if (overdue >= 0) {
            int count = list_members(n->now.timers[overdue] & n->setup.timed, timers);
            shuffle(&n->run, timers, count);
            while (count && !ask_steps(n, STEP_IS_DUE, overdue, timers[count - 1])) count--;
            if (!count) return;
            node = overdue, timer = timers[count - 1];
        } else if (!tick(n)) {
            return;
        }
    }
    if (has(n->now.timers[node], timer)) act(n, STEP_FIRE, node, timer);
}

/* -- the other functions of the scheduler's nodes -- */

static bool request(Network *n, int node)
{
    check(n, false);
    int commands = n->setup.commands;
    if (has(n->now.down, node) || ask_steps(n, STEP_COUNT_REQUESTS_LEFT, 0, 0) <= n->spare_requests) return false;
    for (int left = least(3, (commands + 2) / 3); left; left--)    /* a node may refuse some and accept others */
        if (act(n, STEP_REQUEST, node, below(&n->run, commands))) return true;
    return false;
}

/* On an unordered network, the messages that a crash cuts off are as good as late for ever. */
static void crash(Network *n, int node)
{
    if (has(n->now.down, node)) return;
    check(n, false);
    int first = n->step_began + 1, last = n->now.serial;
    if (!act(n, STEP_CRASH, node, 0)) return;
    if (!n->run.traits.is_lossy && keeps_old_messages(n) && chance(&n->run, CUT_SENDS))
        for (int serial = first; serial <= last; serial++)
            if (n->messages[serial].sender == node && chance(&n->run, 0.5))
                mark(n, serial, n->now.marks[serial] & ~PENDING);
    if (chance(&n->run, DISK_LOSSES)) act(n, STEP_LOSE_DISK, node, 0);
}

static void take_other_step(Network *n)
{
    if (n->setup.timed) tick(n);
    if (!n->setup.has_others) return;
    check(n, false);
    if (take(n, STEP_TAKE_OTHER, 0, n->now.events) == OUTCOME_REFUSED) return;
    for (int node = 0; node < n->run.traits.size; node++) read_node(n, node);
    for (int serial = 1; serial <= n->now.serial; serial++)
        if (n->now.marks[serial] & PENDING && !ask_steps(n, STEP_IS_PENDING, 0, serial)) mark(n, serial, DELIVERED);
}

static int64_t call_network(Calls *calls, int function, int first, int second)
{
    Network *n = (Network *)calls;
    switch (function) {
    case NODES_LIST_SENT: {
        int count = n->now.serial - n->collected;
        if (count && n->now.pending > MAX_IN_FLIGHT) stop(n, OUTCOME_TAKEN);
        n->listed_node = -1 - n->collected, n->collected = n->now.serial;
        return count;
    }
    case NODES_LIST_TIMERS: return __builtin_popcountll(n->now.timers[n->listed_node = first]);
    case NODES_GET_ITEM: {
        if (n->listed_node < 0) return pack_message(n->messages[first - n->listed_node]);
        uint64_t timers = n->now.timers[n->listed_node];
        while (first--) timers &= timers - 1;
        return __builtin_ctzll(timers);
    }
    case NODES_IS_UP: return !has(n->now.down, first);
    case NODES_REQUEST: return request(n, first);
    case NODES_FIRE: fire(n, first, second); break;
    case NODES_DELIVER: deliver_pending(n, first, second); break;
    case NODES_LOSE: drop(n, first); break;
    case NODES_CRASH: crash(n, first); break;
    case NODES_RESTART: return has(n->now.down, first) && act(n, STEP_RESTART, first, 0);
    case NODES_TAKE_OTHER_STEP: take_other_step(n); break;
    }
    return 0;
}

/* -- whole runs -- */

static void boot(Network *n)
{
    memset(&n->now, 0, offsetof(Moment, marks));
    n->checks = n->collected = n->ticks = n->fork_count = 0, n->oldest = 1;
    n->is_eager = chance(&n->run, EAGER_RUNS), n->is_unchecked = true;
    n->may_fork = keeps_old_messages(n) && !n->setup.is_prefix, n->spare_requests = n->setup.spare_requests;
    n->is_haunted = keeps_old_messages(n) && n->setup.is_haunted;
    ask_steps(n, STEP_RESET, n->totals.start = below(&n->run, n->setup.starts), n->setup.drops_errors);
    for (int node = 0; node < n->run.traits.size; node++) read_node(n, node);
    post(n);
}

/* The messages that are in flight at a fork arrive only as old ones. */
static void resume(Network *n, int slot)
{
    n->now = n->forks[slot].moment;
    n->collected = n->step_began = n->now.serial;
    n->may_fork = false, n->is_haunted = true, n->spare_requests = 0;
    ask_steps(n, STEP_RESTORE, slot, 0);
}

/* Takes a run, or the split in a slot. Returns false if the caller has something to examine. */
static bool take_run(Network *n, const Options *options, const Rates *rates, int slot)
{
    int64_t steps = n->totals.steps, offers = n->totals.offers;
    n->totals.outcome = OUTCOME_REFUSED;    /* it stays so if Python raises */
    begin_run(&n->run, rates);
    if (!_setjmp(n->run.landing)) {
        if (slot < 0) boot(n), play(&n->run, options);
        else resume(n, slot), play_split(&n->run, n->forks[slot].message.to, n->forks[slot].message.sender);
        n->totals.outcome = OUTCOME_TAKEN;
    }
    if (n->totals.outcome == OUTCOME_TAKEN || n->totals.outcome == OUTCOME_CUT) {
        n->totals.outcome = OUTCOME_REFUSED;
        if (!_setjmp(n->run.landing)) check(n, true), stop(n, ask_steps(n, STEP_END, 0, 0));
    }
    int64_t cost = n->totals.steps - steps + (n->totals.offers - offers) / OFFERS_PER_STEP;
    n->totals.cost += slot < 0 && cost < MIN_COST ? MIN_COST : cost;
    n->totals.split_cost += slot < 0 ? 0 : cost;
    n->totals.events = n->now.events;
    return n->totals.outcome == OUTCOME_TAKEN || n->totals.outcome == OUTCOME_CUT;
}

static void take_runs(Network *n, const Options *options, const Rates *rates)
{
    for (int left = n->setup.runs; left; left--) {
        n->totals.runs++;
        if (!take_run(n, options, rates, -1)) return;
        /* A split overwrites the messages and events after its fork, so the latest comes first. */
        for (int fork = n->fork_count - 1; fork >= 0 && fork >= n->fork_count - MAX_FORKS; fork--)
            if (n->totals.split_cost < SPLIT_SHARE * n->totals.cost && !take_run(n, options, rates, fork % MAX_FORKS))
                return;
    }
}

size_t measure_network(void)
{
    return sizeof(Network);
}

/* Takes runs of compiled `steps`, or else of Python `functions`. Returns the events of the last, and adds to `totals`. */
const Event *play_in_place(
        Network *n, const Options *options, const Rates *rates, const Traits *traits, const Setup *setup,
        Totals *totals, Calls *steps, void *functions)
{
    PythonCalls interpreted = { { call_python }, &n->run, functions };
    n->calls.call = call_network;
    n->steps = steps ? steps : &interpreted.calls;
    n->run = (Run){ .nodes = &n->calls, .traits = *traits, .seed = setup->seed };
    n->setup = *setup, n->totals = *totals;
    take_runs(n, options, rates);
    free_run(&n->run);
    *totals = n->totals;
    return n->events;
}
