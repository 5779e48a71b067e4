/* Expansion: one state in, all its successors out, and what escapes on the way.
 *
 * This file knows neither where the state came from nor where the successors go.
 */

/* Puts the actions from `from` up to `to` of the state in hand onto the list for the host. */
static void escape_note(Worker *w, int from, int to)
{
    Search *s = w->search;
    size_t needed = w->escape_count + (size_t)(to - from);
    if (!list_reserve(&w->escapes, &w->escape_capacity, needed, sizeof(Escape))) {
        if (s) halt_for(s, &s->failed);
        return;
    }
    for (int action = from; action < to; action++) {
        Escape *escaped = &w->escapes[w->escape_count++];
        *escaped = (Escape){ .depth = w->depth, .index = w->index, .action = action,
                             .any = true, .leaves = true };
        words_copy(escaped->words, w->words);
        w->escaped++;
    }
    if (s && ADD(s->lists, (uint64_t)(to - from)) >= LIST_LIMIT) STORE(s->halt, 1);
}

/* The running action has escaped: what it has counted is taken back, and the next one may begin.
 * An escape before the first action concerns them all. */
static MAYBE_UNUSED void action_take_back(Worker *w)
{
    w->taken[w->action] = w->taken_before;
    memset(w->pending, 0, sizeof w->pending);
    w->hits = 0;
    if (!w->state) {
        w->escaped++;
        return;
    }
    bool none_began = w->action == INITIAL;
    escape_note(w, none_began ? 0 : w->action, none_began ? ACTIONS : w->action + 1);
    w->first = none_began ? ACTIONS : w->action + 1;
}

static void expansion_begin(Worker *w, const State *s, const uint64_t *words)
{
    w->state = s;
    w->words = words;
    w->action = INITIAL;
    w->taken_before = w->taken[INITIAL];
    w->any = false;
    w->leaves = !(w->asked[KIND_DEADLOCK] >> STUTTERING & 1);
    w->first = 0;
    w->escaped = 0;
}

/* Runs all actions of a state. The state must be unpacked. */
static inline void successors_find(Worker *w, const State *s, const uint64_t *words)
{
    expansion_begin(w, s, words);
#if CAN_ESCAPE
    Landing here;
    w->landing = &here;
    asking = w;
    if (LANDING_BEGIN(here)) action_take_back(w);
#endif
    if (w->first < ACTIONS) model_successors(w, w->state, w->first);
    action_settle(w);
}

/* The one state that everything begins with, where it is no initial state of the model: api.c. */
static uint64_t first_words[STATE_WORDS];
static bool first_given;

static void first_find(Worker *w)
{
    State s;
    state_unpack(first_words, &s);
    w->taken[INITIAL]++;
    found_initial(w, &s);
}

/* Runs the model's start. False: it escaped, or an initial state leaves a bound. */
static bool initial_find(Worker *w)
{
    expansion_begin(w, NULL, nowhere);
    w->depth = 0;
#if CAN_ESCAPE
    Landing here;
    w->landing = &here;
    asking = w;
    if (LANDING_BEGIN(here)) action_take_back(w);
    else
#endif
        if (first_given) first_find(w);
        else model_initial(w);
    action_settle(w);
    return w->escaped == 0;
}

/* No step leads from the state in hand to another one. What that makes of it is left to the host
 * while some of its actions are. */
static __attribute__((noinline, cold)) void state_rests(Worker *w, const State *s)
{
    if (!w->escaped) ask_rest(w, w->any ? STUTTERING : STUCK, s, w->words, w->depth);
    for (uint64_t i = 1; i <= w->escaped && i <= w->escape_count; i++) {
        Escape *escaped = &w->escapes[w->escape_count - i];
        escaped->any = w->any;
        escaped->leaves = false;
    }
}

/* Expands a state of the search. */
static inline void state_expand(Worker *w, const uint64_t *words)
{
    State s;
    state_unpack(words, &s);
    successors_find(w, &s, words);
    w->expanded++;
    if (UNLIKELY(!(w->any & w->leaves))) state_rests(w, &s);
}
