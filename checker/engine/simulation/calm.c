/* The schedulers that turn on few faults, and aim them. `scheduler.py` explains each of them, and their rates. */

static const double COPIES = 0.3;            /* a duplicate is held back */
static const double QUICK_RESTARTS = 0.8;    /* a node restarts at once */
static const double RESTARTS = 0.3;          /* or else before a turn */

static int pick(Run *r, int limit)
{
    return draw(r) * limit;
}

static void partition(Run *r)
{
    int size = r->traits.size, count = chance(r, r->rates.whole) ? size : size / 2 + 1;
    if (chance(r, r->rates.alone)) count = 1 + pick(r, size / 2);
    r->group = only(r->driver);
    while (__builtin_popcountll(r->group) < count) r->group |= only(pick(r, size));
    if (!r->traits.is_lossy && chance(r, 0.5)) release_all(r);    /* no node will send these again */
}

/* Delivers a held message to a node, mostly a recent one. Returns false if there is none. */
static bool deliver_old(Run *r, int node)
{
    int old[r->held.length + 1], count = 0;
    for (int i = 0; i < r->held.length; i++)
        if (r->held.item[i].to == node) old[count++] = i;
    if (!count) return false;
    double age = draw(r);
    age *= draw(r);
    Message message = pop(&r->held, old[count - 1 - (int)(age * count)]);
    deliver(r, message, false);
    bool is_answered = collect(r) == 1 && r->due.item[r->due.length - 1].to == message.sender;
    if (r->rates.bridge && is_answered && is_up(r, message.sender)) {
        deliver(r, pop(&r->due, r->due.length - 1), false);
        collect(r);
    }
    return true;
}

/* Aims faults at a node that had this many timers before its last step. Returns true if it has sent anything. */
static bool react(Run *r, int node, int timers)
{
    int sent = collect(r);
    bool is_news = sent > 1 || timers != count_timers(r, node);
    if (sent && chance(r, r->rates.cut)) partition(r);
    if (sent && chance(r, r->rates.crash)) {
        ask(r, NODES_CRASH, node, 0);
        if (!is_up(r, node) && chance(r, QUICK_RESTARTS)) {
            ask(r, NODES_RESTART, node, 0);
            collect(r);
            is_news = true;
        }
    }
    double rate = is_news ? r->rates.release : r->rates.late;
    while (rate && chance(r, rate) && is_up(r, node) && deliver_old(r, node)) {}
    return sent;
}

/* Gives a node timeouts until one sends something. */
static void fire_timers(Run *r, int node)
{
    int count = count_timers(r, node), first = pick(r, count), timers[count + 1];
    for (int i = 0; i < count; i++) timers[i] = ask(r, NODES_GET_ITEM, (first + i) % count, 0);
    for (int i = 0; i < count; i++) {
        ask(r, NODES_FIRE, node, timers[i]);
        if (react(r, node, count)) return;
    }
}

/* Gives a node a request, or else timeouts. */
static void prod(Run *r, int node)
{
    int timers = count_timers(r, node);
    if ((!timers || chance(r, r->rates.request)) && ask(r, NODES_REQUEST, node, 0)) react(r, node, timers);
    else fire_timers(r, node);
}

static void settle(Run *r)
{
    bool needs_reaction = r->rates.aim || r->traits.is_ordered || r->traits.is_duplicating;
    for (int left = max_deliveries(r); left && r->due.length; left--) {
        if (r->rates.hurry && chance(r, r->rates.hurry)) return;
        Message message = pop(&r->due, r->rates.shuffle ? pick(r, r->due.length) : 0);
        if (crosses_partition(r, message) || !is_up(r, message.to)) {
            if (r->traits.is_lossy && chance(r, r->rates.loss)) lose(r, message);
            else hold(r, message);
        } else if (r->rates.hold && chance(r, r->rates.hold)) {
            hold(r, message);
        } else if (needs_reaction) {
            int timers = count_timers(r, message.to);
            deliver(r, message, r->traits.is_duplicating && chance(r, COPIES));
            react(r, message.to, timers);
        } else {
            deliver(r, message, false);
            collect(r);
        }
    }
}

static void play_calm(Run *r, const Options *options)
{
    int size = r->traits.size;
    r->driver = options->driver < 0 ? below(r, size) : options->driver;
    collect(r);
    partition(r);
    for (int turns = options->turns[below(r, options->turn_count)]; turns; turns--) {
        bool moves = chance(r, r->rates.move);
        if (moves) r->driver = (r->driver + 1 + pick(r, size - 1)) % size;
        if (moves || chance(r, r->rates.regroup)) partition(r);
        int node = chance(r, r->rates.noise) ? pick(r, size) : r->driver;
        for (int other = 0; other < size; other++)
            if (!is_up(r, other) && (other == node || chance(r, RESTARTS))) ask(r, NODES_RESTART, other, 0);
        if (chance(r, r->rates.other)) ask(r, NODES_TAKE_OTHER_STEP, 0, 0);
        collect(r);
        for (bool goes_on = true; goes_on && is_up(r, node); goes_on = chance(r, r->rates.burst)) prod(r, node);
        settle(r);
    }
}

/* -- a split -- */

static void take_split_turn(Run *r, int node, bool is_request)
{
    r->rates.request = is_request;
    ask(r, NODES_RESTART, node, 0);
    collect(r);
    prod(r, node);
    settle(r);
}

/* The node gets a request and some timeouts in a minority. Then the majority gets timeouts and requests. */
static void play_split(Run *r, int node, int sender)
{
    int nodes[MAX_NODES], chosen[MAX_NODES], followers = greatest(0, (r->traits.size - 1) / 2 - 1);
    sample(r, list_members(all_nodes(r) & ~only(node) & ~only(sender), nodes), followers, chosen);
    r->rates = (Rates){ .loss = 1, .aim = r->rates.aim };
    r->group = only(r->driver = node);
    for (int i = 0; i < followers; i++) r->group |= only(nodes[chosen[i]]);
    int count = list_members(all_nodes(r) & ~r->group, nodes);
    shuffle(r, nodes, count);
    int timeouts = below(r, 2) ? 6 : 4;
    for (int i = 0; i <= timeouts; i++) take_split_turn(r, node, !i);
    for (int i = 0; i < count; i++) take_split_turn(r, nodes[i], false);
    for (int i = 0; i < 2 * count; i++) take_split_turn(r, nodes[i / 2], i % 2);
    for (int i = 0; count && i < 2; i++) take_split_turn(r, nodes[count - 1], false);
}

/* -- a succession -- */

enum { TIMEOUTS = 4 };    /* that each leader gets to be elected and to replicate */

static const double CUT_SHORT[] = { 0.9, 0.8, 0.35 };    /* the first, second and any later leader is cut off */
static const double RETURNS = 0.7;                       /* the leader before the last returns */

/* Returns the highest serial number among the held messages, or 0. */
static int find_latest_held(const Run *r)
{
    int latest = 0;
    for (int i = 0; i < r->held.length; i++) latest = greatest(latest, r->held.item[i].serial);
    return latest;
}

/* A former leader may not stand again until it has heard of its successor, whose first message has no value yet. */
static void depose(Run *r, int successor, int since)
{
    for (int i = 0; i < r->held.length; i++)
        if (is_on_link(r->held.item[i], successor, r->driver) && r->held.item[i].serial > since) {
            release(r, r->held.item + i, 1, 1);
            return;
        }
}

/* The driver replicates over links that hold messages back, so its majority may get older entries without its own. */
static void catch_up(Run *r, uint64_t majority)
{
    r->group = majority, r->rates.hold = 0.25;
    for (int left = 1 + below(r, TIMEOUTS); left; left--) {
        fire_timers(r, r->driver);
        settle(r);
    }
    r->rates.hold = 0;
}

/* The driver is the first of the `majority`. */
static void reign(Run *r, const int *majority, int count, bool is_cut_short, bool may_catch_up)
{
    for (int i = 0; i < TIMEOUTS; i++) {
        r->group = as_set(majority, count);
        fire_timers(r, r->driver);
        settle(r);
        if (is_cut_short && ask(r, NODES_REQUEST, r->driver, 0)) {
            r->group = as_set(majority, 1 + below(r, greatest(1, count - 1)));
            collect(r);
            settle(r);
            if (may_catch_up) catch_up(r, as_set(majority, count));
            return;
        }
    }
    if (!chance(r, 0.5)) return;
    if (chance(r, 0.5)) r->group = all_nodes(r);
    ask(r, NODES_REQUEST, r->driver, 0);
    fire_timers(r, r->driver);
    settle(r);
}

static void play_succession(Run *r, const Options *options)
{
    int size = r->traits.size, previous = r->driver = below(r, size), since = 0, nodes[MAX_NODES];
    collect(r);
    for (int number = 0, reigns = options->turns[below(r, options->turn_count)]; number < reigns; number++) {
        bool returns = previous != r->driver && chance(r, RETURNS);
        int next = returns ? previous : (r->driver + 1 + below(r, greatest(1, size - 1))) % size;
        previous = r->driver, r->driver = nodes[0] = next;
        if (number > 1) depose(r, previous, since);
        since = find_latest_held(r);
        shuffle(r, nodes + 1, list_members(all_nodes(r) & ~only(next), nodes + 1));
        if (number == 1) put_last(r->group, nodes + 1, size - 1);    /* it must not hear of the first value */
        bool is_cut_short = chance(r, CUT_SHORT[least(number, 2)]);
        reign(r, nodes, size / 2 + 1, is_cut_short, number > 1);
    }
}

/* -- an isolation -- */

enum { MAX_BURST = 4 };    /* requests that a node gets in a row */

/* Gives the driver some requests, and timeouts while it accepts none. */
static void serve(Run *r)
{
    for (int requests = 1 + below(r, MAX_BURST), timeouts = TIMEOUTS; requests && timeouts;) {
        if (ask(r, NODES_REQUEST, r->driver, 0)) requests--, collect(r);
        else timeouts--, fire_timers(r, r->driver);
        settle(r);
    }
}

/* A node that is cut off gets requests, and after each some of the messages that were late before it was cut off. */
static void serve_isolated(Run *r, int node, int since)
{
    for (int left = 1 + below(r, MAX_BURST); left; left--) {
        ask(r, NODES_REQUEST, node, 0);
        for (int i = r->held.length - 1; i >= 0; i--) {
            if (i >= r->held.length || r->held.item[i].to != node || r->held.item[i].serial > since) continue;
            if (chance(r, 0.5)) deliver(r, pop(&r->held, i), false);
        }
        collect(r);
        settle(r);
    }
}

static void play_isolation(Run *r, const Options *options)
{
    int size = r->traits.size, nodes[MAX_NODES];
    r->driver = below(r, size);
    collect(r);
    for (int reigns = options->turns[below(r, options->turn_count)]; reigns && size > 1; reigns--) {
        int former = r->driver;
        r->group = all_nodes(r);
        serve(r);
        int since = find_latest_held(r);
        int count = list_members(all_nodes(r) & ~only(former), nodes);
        shuffle(r, nodes, count);
        r->driver = nodes[0], r->group = as_set(nodes, least(count, size / 2 + 1));
        serve(r);
        serve_isolated(r, former, since);
    }
}

/* -- entry points -- */

static void begin_run(Run *r, const Rates *rates)
{
    r->rates = *rates;
    r->group = r->due.length = r->held.length = 0;
}

static void play(Run *r, const Options *options)
{
    switch (options->scheduler) {
    case SCHEDULER_PARTITIONS: play_partitions(r, options); break;
    case SCHEDULER_CALM: play_calm(r, options); break;
    case SCHEDULER_SPLIT: play_split(r, options->driver, options->sender); break;
    case SCHEDULER_SUCCESSION: play_succession(r, options); break;
    case SCHEDULER_ISOLATION: play_isolation(r, options); break;
    }
}

static void try_to_play(Run *r, const Options *options)
{
    if (!_setjmp(r->landing)) play(r, options);
}

/* Takes one run of nodes that Python implements, with Python's random numbers. */
void play_in_python(
        const Options *options, const Rates *rates, const Traits *traits, void *functions, void *random, void *randrange)
{
    Run run = { .traits = *traits, .rates = *rates, .random = random, .randrange = randrange };
    PythonCalls nodes = { { call_python }, &run, functions };
    run.nodes = &nodes.calls;
    try_to_play(&run, options);
    free_run(&run);
}
