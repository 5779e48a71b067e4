/* What all schedulers share: random numbers, calls of Python, and the messages that are due or held back.
 *
 * This library is called with the interpreter's lock held, and has no state of its own. If a Python
 * function raises, the run ends at once, and the exception reaches the caller.
 */
#include "calls.h"

enum { MAX_HELD = 48 };    /* messages that a lossy network holds back */

/* The functions of CPython's stable ABI that are needed, so that no header must be installed. */
static struct {
    void *(*call)(void *function, const char *format, ...);
    void *(*get_item)(void *tuple, intptr_t index);
    long long (*as_integer)(void *number);
    double (*as_double)(void *number);
    void (*release)(void *object);
    void *(*no_memory)(void);
    void *none;
} python;

void bind_python(void *const *addresses)
{
    memcpy(&python, addresses, sizeof python);
}

typedef struct {
    Message *item;
    int length, capacity;
} List;

typedef struct {
    jmp_buf landing;
    Calls *nodes;
    Traits traits;
    Rates rates;
    void *random, *randrange;    /* methods of a Python generator; if null, `seed` is the generator */
    uint64_t seed;
    int driver;
    uint64_t group;              /* the nodes on the driver's side of the partition */
    List due, held, earlier, stale, candidates;
} Run;

[[noreturn]] static void end_run(Run *r)
{
    _longjmp(r->landing, 1);
}

static void free_run(Run *r)
{
    List *lists[] = { &r->due, &r->held, &r->earlier, &r->stale, &r->candidates };
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) free(lists[i]->item);
}

/* -- Python -- */

typedef struct {
    Calls calls;
    Run *run;
    void *functions;
} PythonCalls;

static int64_t take_integer(Run *r, void *result)
{
    if (!result) end_run(r);
    int64_t value = result == python.none ? 0 : python.as_integer(result);
    python.release(result);
    return value;
}

static int64_t call_python(Calls *calls, int function, int first, int second)
{
    PythonCalls *self = (PythonCalls *)calls;
    return take_integer(self->run, python.call(python.get_item(self->functions, function), "ii", first, second));
}

/* -- random numbers -- */

/* SplitMix64 (Steele, Lea and Flood, 2014). */
static uint64_t draw_bits(Run *r)
{
    uint64_t z = r->seed += UINT64_C(0x9e3779b97f4a7c15);
    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return z ^ z >> 31;
}

static double draw(Run *r)
{
    if (!r->random) return (int64_t)(draw_bits(r) >> 11) * 0x1p-53;
    void *result = python.call(r->random, nullptr);
    if (!result) end_run(r);
    double value = python.as_double(result);
    python.release(result);
    return value;
}

static bool chance(Run *r, double probability)
{
    return draw(r) < probability;
}

static int below(Run *r, int limit)
{
    if (!r->random) return (draw_bits(r) >> 32) * limit >> 32;
    return take_integer(r, python.call(r->randrange, "i", limit));
}

/* Draws `count` different numbers below `limit`. */
static void sample(Run *r, int limit, int count, int *chosen)
{
    int pool[limit + 1];
    for (int i = 0; i < limit; i++) pool[i] = i;
    for (int i = 0; i < count; i++) {
        int at = below(r, limit - i);
        chosen[i] = pool[at];
        pool[at] = pool[limit - i - 1];
    }
}

static void shuffle(Run *r, int *items, int length)
{
    for (int i = length - 1; i > 0; i--) {
        int at = below(r, i + 1), item = items[at];
        items[at] = items[i];
        items[i] = item;
    }
}

static int least(int a, int b)
{
    return a < b ? a : b;
}

static int greatest(int a, int b)
{
    return a > b ? a : b;
}

/* -- lists of nodes and of messages -- */

static uint64_t all_nodes(const Run *r)
{
    return only(r->traits.size) - 1;
}

static int list_members(uint64_t set, int *members)
{
    int count = 0;
    for (; set; set &= set - 1) members[count++] = __builtin_ctzll(set);
    return count;
}

static uint64_t as_set(const int *members, int count)
{
    uint64_t set = 0;
    for (int i = 0; i < count; i++) set |= only(members[i]);
    return set;
}

/* Moves the members of a set to the end of a list, and keeps the order otherwise. */
static void put_last(uint64_t set, int *nodes, int count)
{
    int last[MAX_NODES], kept = 0, moved = 0;
    for (int i = 0; i < count; i++) {
        if (has(set, nodes[i])) last[moved++] = nodes[i];
        else nodes[kept++] = nodes[i];
    }
    memcpy(nodes + kept, last, moved * sizeof *last);
}

static void insert(Run *r, List *list, int at, Message message)
{
    if (list->length == list->capacity) {
        int capacity = 2 * list->capacity + 64;
        Message *larger = realloc(list->item, capacity * sizeof message);
        if (!larger) python.no_memory(), end_run(r);
        *list = (List){ larger, list->length, capacity };
    }
    if (at < list->length) memmove(list->item + at + 1, list->item + at, (list->length - at) * sizeof message);
    list->item[at] = message;
    list->length++;
}

static void append(Run *r, List *list, Message message)
{
    insert(r, list, list->length, message);
}

static Message pop(List *list, int at)
{
    Message message = list->item[at];
    memmove(list->item + at, list->item + at + 1, (--list->length - at) * sizeof message);
    return message;
}

/* -- the nodes -- */

static int64_t ask(Run *r, int function, int first, int second)
{
    return r->nodes->call(r->nodes, function, first, second);
}

static bool is_up(Run *r, int node)
{
    return ask(r, NODES_IS_UP, node, 0);
}

static int count_timers(Run *r, int node)
{
    return ask(r, NODES_LIST_TIMERS, node, 0);
}

/* Makes the new messages due, and returns their number. */
static int collect(Run *r)
{
    int count = ask(r, NODES_LIST_SENT, 0, 0);
    for (int i = 0; i < count; i++) append(r, &r->due, unpack_message(ask(r, NODES_GET_ITEM, i, 0)));
    return count;
}

/* -- messages -- */

static bool is_on_link(Message message, int sender, int to)
{
    return message.sender == sender && message.to == to;
}

static bool crosses_partition(const Run *r, Message message)
{
    return has(r->group, message.sender) != has(r->group, message.to);
}

/* Moves the messages that one may not overtake to `earlier`, oldest first, and returns their number. */
static int take_earlier(Run *r, Message message)
{
    List *lists[] = { &r->held, &r->due }, *earlier = &r->earlier;
    earlier->length = 0;
    for (int i = 0; r->traits.is_ordered && i < 2; i++) {
        for (int at = lists[i]->length - 1; at >= 0; at--) {
            Message other = lists[i]->item[at];
            if (!is_on_link(other, message.sender, message.to) || other.serial >= message.serial) continue;
            pop(lists[i], at);
            int place = 0;
            while (place < earlier->length && earlier->item[place].serial < other.serial) place++;
            if (place == earlier->length || earlier->item[place].serial != other.serial)
                insert(r, earlier, place, other);
        }
    }
    return earlier->length;
}

static void lose(Run *r, Message message)
{
    for (int i = 0, count = take_earlier(r, message); i < count; i++)
        ask(r, NODES_LOSE, r->earlier.item[i].serial, 0);
    ask(r, NODES_LOSE, message.serial, 0);
}

static void hold(Run *r, Message message)
{
    append(r, &r->held, message);
    if (r->traits.is_lossy && r->held.length > MAX_HELD) lose(r, pop(&r->held, below(r, MAX_HELD)));
}

/* If it `keeps` a copy, that is held back. */
static void deliver(Run *r, Message message, bool keeps)
{
    int count = take_earlier(r, message);
    bool are_lost = count && r->traits.is_lossy && chance(r, 0.7);
    for (int i = 0; i < count; i++) ask(r, are_lost ? NODES_LOSE : NODES_DELIVER, r->earlier.item[i].serial, false);
    ask(r, NODES_DELIVER, message.serial, keeps);
    if (keeps) hold(r, message);
}

/* Delivers up to `most` of some messages, if they are still held back. */
static void release(Run *r, const Message *messages, int length, int most)
{
    int count = least(most, length), positions[count + 1];
    Message chosen[count + 1];
    sample(r, length, count, positions);
    for (int i = 0; i < count; i++) chosen[i] = messages[positions[i]];
    for (int i = 0; i < count; i++) {
        int at = 0;
        while (at < r->held.length && r->held.item[at].serial != chosen[i].serial) at++;
        if (at < r->held.length && is_up(r, chosen[i].to)) deliver(r, pop(&r->held, at), false);
    }
}

/* Makes all held messages due, before the others. */
static void release_all(Run *r)
{
    for (int i = 0; i < r->due.length; i++) append(r, &r->held, r->due.item[i]);
    List all = r->held;
    r->held = r->due, r->due = all;
    r->held.length = 0;
}

/* Some protocols never fall silent, so a turn delivers at most this many messages. */
static int max_deliveries(const Run *r)
{
    return 12 * r->traits.size * r->traits.size;
}
