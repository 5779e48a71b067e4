/* The scheduler in which a driver takes turns within a changing group. `scheduler.py` explains its rates. */

enum {
    PATIENCE = 3,         /* further turns for a patient driver */
    MAX_ISOLATION = 7,    /* further turns for one whose group has shrunk, which piles up requests */
    MAX_FLUSHED = 12,     /* messages that arrive in one flush */
};

typedef struct {
    Run *run;
    int previous, patience, isolation, broadcasts_left;
    bool is_deaf;
} Partitions;

static void choose_group(Partitions *p, int peers)
{
    Run *r = p->run;
    int others[MAX_NODES], chosen[MAX_NODES], count = list_members(all_nodes(r) & ~only(r->driver), others);
    sample(r, count, peers, chosen);
    bool is_apart = r->rates.apart && __builtin_popcountll(r->group) > peers && chance(r, r->rates.apart);
    if (is_apart) sample(r, count, count, chosen);
    for (int i = 0; i < (is_apart ? count : peers); i++) chosen[i] = others[chosen[i]];
    if (is_apart) put_last(r->group, chosen, count);
    r->group = only(r->driver) | as_set(chosen, peers);
    p->is_deaf = chance(r, r->rates.deaf);
}

/* Lists the latest held message to the driver of each sender and type. */
static void list_stale(Run *r)
{
    List *stale = &r->stale;
    stale->length = 0;
    for (int i = 0; i < r->held.length; i++) {
        Message message = r->held.item[i];
        if (message.to != r->driver) continue;
        int at = 0;
        while (at < stale->length && (stale->item[at].sender != message.sender || stale->item[at].type != message.type))
            at++;
        if (at == stale->length) append(r, stale, message);
        else stale->item[at] = message;
    }
}

/* Chooses a new group. Most are bare majorities, since bugs hide in how quorums intersect. */
static void move(Partitions *p)
{
    Run *r = p->run;
    int size = r->traits.size, members[MAX_NODES];
    if (chance(r, r->rates.swap)) {
        int next = p->previous;
        if (next == r->driver || !chance(r, r->rates.pair))
            next = (r->driver + 1 + below(r, greatest(1, size - 1))) % size;
        p->previous = r->driver, r->driver = next;
        p->patience = chance(r, r->rates.patient) ? PATIENCE : 0;
    }
    list_stale(r);
    p->broadcasts_left = chance(r, r->rates.shrink) ? 2 : 0;
    p->isolation = 0;
    int any = below(r, size), peers = below(r, 3) < 2 ? size / 2 : any;
    choose_group(p, chance(r, r->rates.wide) ? size - 1 : peers);
    int count = list_members(r->group, members);
    if (chance(r, r->rates.reboot)) ask(r, NODES_CRASH, members[below(r, count)], 0);
    for (int i = 0; i < count; i++)
        if (!is_up(r, members[i])) ask(r, NODES_RESTART, members[i], 0);
    if (!r->traits.is_lossy) release_all(r);    /* a partition then only delays */
}

static void inject_faults(Partitions *p, int node)
{
    Run *r = p->run;
    if (chance(r, r->rates.crash)) {
        ask(r, NODES_CRASH, node, 0);
        if (!is_up(r, node) && chance(r, 0.7)) ask(r, NODES_RESTART, node, 0);
    }
    if (chance(r, r->rates.cut)) move(p);
}

/* Collects the new messages, and shrinks the group if they are the driver's second broadcast. */
static void count_broadcast(Partitions *p)
{
    Run *r = p->run;
    uint64_t receivers = 0;
    for (int sent = collect(r); sent; sent--) {
        Message message = r->due.item[r->due.length - sent];
        if (message.sender == r->driver) receivers |= only(message.to);
    }
    if (__builtin_popcountll(receivers) < 2 || --p->broadcasts_left) return;
    int majority = r->traits.size / 2, any = below(r, majority + 1);
    choose_group(p, below(r, 2) ? any : majority - 1);
    p->isolation = below(r, MAX_ISOLATION + 1);
}

/* Delivers one of the last two held messages in the other direction. */
static void release_answer(Run *r, Message message)
{
    r->candidates.length = 0;
    for (int i = r->held.length - 1; i >= 0 && r->candidates.length < 2; i--)
        if (is_on_link(r->held.item[i], message.to, message.sender)) insert(r, &r->candidates, 0, r->held.item[i]);
    release(r, r->candidates.item, r->candidates.length, 1);
}

/* Delivers a held message of the same type, since the receiver may be waiting for just that. */
static void release_echo(Run *r, Message message)
{
    r->candidates.length = 0;
    for (int i = 0; i < r->held.length; i++)
        if (r->held.item[i].to == message.to && r->held.item[i].type == message.type)
            append(r, &r->candidates, r->held.item[i]);
    release(r, r->candidates.item, r->candidates.length, 1);
}

static void settle_group(Partitions *p)
{
    Run *r = p->run;
    for (int left = max_deliveries(r); left; left--) {
        count_broadcast(p);
        if (!r->due.length || chance(r, r->rates.hurry)) return;
        Message message = pop(&r->due, chance(r, r->rates.shuffle) ? below(r, r->due.length) : 0);
        bool is_unheard = p->is_deaf && message.to == r->driver && message.sender != r->driver;
        if (crosses_partition(r, message) || is_unheard || !is_up(r, message.to) || chance(r, r->rates.hold)) {
            if (r->traits.is_ordered && r->traits.is_lossy && chance(r, r->rates.drop)) lose(r, message);
            else hold(r, message);
            if (chance(r, r->rates.answer)) release_answer(r, message);
            continue;
        }
        bool is_copied = chance(r, r->rates.hold) || chance(r, message.to == r->driver ? r->rates.copy : r->rates.spare);
        deliver(r, message, r->traits.is_duplicating && is_copied);
        if (chance(r, r->rates.echo)) release_echo(r, message);
        inject_faults(p, message.to);
    }
}

static void fire_in_group(Run *r, int node)
{
    int count = count_timers(r, node);
    if (!count) return;
    int timer = ask(r, NODES_GET_ITEM, below(r, count), 0);
    ask(r, NODES_FIRE, node, timer);
    if (!chance(r, r->rates.noise)) return;
    for (int other = 0; other < r->traits.size; other++) {
        if (other == node || !has(r->group, other)) continue;
        int left = count_timers(r, other);
        while (left && ask(r, NODES_GET_ITEM, left - 1, 0) != timer) left--;
        if (left) ask(r, NODES_FIRE, other, timer);
    }
}

static void play_partitions(Run *r, const Options *options)
{
    Partitions p = { .run = r, .previous = r->driver = below(r, r->traits.size) };
    move(&p);
    for (int turns = options->turns[below(r, options->turn_count)]; turns; turns--) {
        p.patience--, p.isolation--;
        if (p.patience < 0 && p.isolation < 0 && chance(r, r->rates.move)) move(&p);
        if (chance(r, r->rates.other)) ask(r, NODES_TAKE_OTHER_STEP, 0, 0);
        if (chance(r, r->rates.hold)) release(r, r->held.item, r->held.length, 1);
        int node = chance(r, r->rates.noise) ? below(r, r->traits.size) : r->driver;
        if (is_up(r, node)) {
            if (chance(r, r->rates.request) && ask(r, NODES_REQUEST, node, 0)) p.patience = 0;
            else fire_in_group(r, node);
            inject_faults(&p, node);
        }
        settle_group(&p);
        if (chance(r, r->rates.flush)) release(r, r->stale.item, r->stale.length, MAX_FLUSHED);
    }
}
