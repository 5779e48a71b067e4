/* Answers without a graph, for models that only go forwards: where each step leads to a state of
 * the next level.
 *
 * No behaviour of such a model goes round, so the value of a state (graph_questions.h) follows from
 * those of the next level. Levels are taken from the last one back, which for endgames is called
 * retrograde analysis. Each state is expanded once more, and no step is kept. The first step that
 * leads elsewhere or leaves the bounds, and the first action that generated code cannot run, end all
 * this; then the host makes the graph.
 *
 * Two tables of graph_table.c suffice: values are read from that of the next level, and written to
 * that of the level in hand. Where there are many levels, they are much smaller than a table of all
 * states, and the cache of the processor holds more of them.
 */

enum {
    WORTH_THREADS = 4 * GRAPH_BLOCK,              /* states of a level */
    LEVEL_SLOTS_FILLED = 4                        /* of a line: few states lie beyond their first line */
};

static inline uint64_t slot_value(uint64_t seen)
{
    return seen >> SLOT_KEY_BITS;
}

#if SYMMETRY
static int steps_compare(const void *a, const void *b)
{
    const GraphStep *one = a, *other = b;
    if (one->slot != other->slot) return one->slot < other->slot ? -1 : 1;
    return row_compare(one->marks, other->marks, MARK_WORDS);
}

/* How many of the steps of a state are the same edge as another, though they lead to another state
 * of the same orbit. */
static uint64_t edges_again(GraphStep *steps, size_t count)
{
    uint64_t again = 0;
    qsort(steps, count, sizeof *steps, steps_compare);
    for (size_t i = 1; i < count; i++)
        again += !steps_compare(&steps[i - 1], &steps[i]);
    return again;
}
#endif

/* Adds the value of the state to which a step leads; false if it is not known. */
static inline bool step_add(GraphCrew *c, GraphStep *step, uint64_t *through)
{
    const Graph *g = c->graph;
    if (!step->inside) return false;
    step->slot = table_slot(&g->table, step_stored(step), step->hash);
    if (step->slot == NO_SLOT) return false;
    value_add(g->questions, step->marks, slot_value(g->table.slots[step->slot]), through);
    c->seen.edges++;
    return true;
}

/* Finds the value of a state, after its steps; false if it cannot be known. */
static inline bool state_settle(GraphCrew *c, const GraphExpanded *state, GraphStep *steps,
                                size_t count)
{
    const Graph *g = c->graph;
    uint64_t through[GRAPH_GUARDS] = { 0 };
    bool known = !state->steps_escaped && !state->atoms_escaped;
    for (size_t i = 0; i < count; i++) known &= step_add(c, &steps[i], through);
    if (!known) return false;
#if SYMMETRY
    if (g->symmetry) c->seen.edges -= edges_again(steps, count);
#endif
    uint64_t value = value_of(g->questions, state->letter, through);
    table_enter(&g->level_table, state->words, state->hash, value);
    for (int word = 0; word < ATOM_WORDS; word++) {
        c->seen.some[word] |= state->letter[word];
        c->seen.not_all[word] |= ~state->letter[word];
    }
    return true;
}

/* Finds the values of the states in hand. */
static void values_settle(GraphCrew *c)
{
    GraphBatch *b = &c->batch;
    size_t from = 0;
    for (size_t i = 0; i < b->step_count; i++)
        if (b->steps[i].inside)
            table_look_ahead(&c->graph->table, step_stored(&b->steps[i]), b->steps[i].hash);
    for (size_t i = 0; i < b->state_count && !graph_ended(c->graph); i++) {
        const GraphExpanded *state = &b->states[i];
        if (!state_settle(c, state, b->steps + from, state->end - from))
            graph_end(c->graph, GRAPH_NOT_FORWARDS);
        from = state->end;
    }
    batch_clear(b);
}

/* --- who does what --------------------------------------------------------------------- */

/* The next states in hand that no thread has taken; false if there are none. */
static bool level_claim(Graph *g, uint64_t *from, uint64_t *to)
{
    *from = g->level_from + ADD(g->cursor, GRAPH_BLOCK);
    *to = *from + GRAPH_BLOCK < g->level_to ? *from + GRAPH_BLOCK : g->level_to;
    return *from < g->level_to && !graph_ended(g);
}

static void values_share(GraphCrew *c)
{
    Graph *g = c->graph;
    uint64_t from, to;
    while (level_claim(g, &from, &to)) {
        size_t segment = segment_of(g->search, from);
        for (uint64_t i = from; i < to && !graph_ended(g); i++) {
            GraphExpanded *state = batch_expand(c, i, state_numbered(g->search, i, &segment));
            state->hash = words_hash(state->words);
            table_ask_for(&g->level_table, state->hash);
            if (batch_is_full(&c->batch)) values_settle(c);
        }
        values_settle(c);
        ADD(g->done, to - from);
    }
}

static uint64_t level_lines(const Search *s, size_t level)
{
    return (level_end_of(s, level) - s->levels[level]) / LEVEL_SLOTS_FILLED + 1;
}

static bool level_tables_open(Graph *g)
{
    uint64_t most = 1;
    for (size_t level = 0; level < g->search->level_count; level++)
        if (level_lines(g->search, level) > most) most = level_lines(g->search, level);
    return graph_table_open(g, &g->table, most) && graph_table_open(g, &g->level_table, most);
}

/* Finds the values of a level, which is the next one afterwards. Threads share many states. */
static void level_settle(Graph *g, size_t level)
{
    graph_table_clear(&g->level_table, level_lines(g->search, level));
    g->level_from = g->search->levels[level];
    g->level_to = level_end_of(g->search, level);
    STORE(g->cursor, 0);
    if (g->level_to - g->level_from >= WORTH_THREADS) graph_run(g, values_share);
    else values_share(&g->crew[0]);
    GraphTable later = g->table;
    g->table = g->level_table;
    g->level_table = later;
}

static void value_begun(Worker *w, const State *t, Entry *e, int bound)
{
    GraphCrew *c = w->context;
    const GraphTable *table = &c->graph->table;
    uint64_t stored[STATE_WORDS];
    if (!successor_inside(t, bound)) return;
    words_stored(w->symmetry, e->words, stored);
    uint64_t slot = table_slot(table, stored, words_hash(stored));
    if (slot == NO_SLOT) graph_end(c->graph, GRAPH_NOT_FORWARDS);
    else c->seen.begun |= slot_value(table->slots[slot]);
}

/* Finds the values of all states, and joins those of the initial ones. */
static void values_find(Graph *g)
{
    for (size_t level = g->search->level_count; level-- > 0 && !graph_ended(g);)
        level_settle(g, level);
    if (graph_ended(g)) return;
    g->crew[0].worker->visit = value_begun;
    if (!initial_find(g->crew[0].worker)) graph_end(g, GRAPH_NOT_FORWARDS);
}

/* Joins what the threads have seen. */
static void seen_join(Graph *g)
{
    g->seen = (GraphSeen){ 0 };
    for (uint64_t i = 0; g->crew && i < g->crews; i++) {
        const GraphSeen *seen = &g->crew[i].seen;
        g->seen.begun |= seen->begun;
        g->seen.edges += seen->edges;
        for (int word = 0; word < ATOM_WORDS; word++) {
            g->seen.some[word] |= seen->some[word];
            g->seen.not_all[word] |= seen->not_all[word];
        }
    }
}

/* Answers questions in no more than so many bytes. `begun` gets the values of all initial states
 * together, `edges` how many the graph would have. Returns GRAPH_MADE; GRAPH_NOT_FORWARDS or
 * GRAPH_NO_ROOM if there is no answer, and the graph may be made instead; or GRAPH_STOPPED. */
EXPORT int quorate_graph_retrograde(Graph *g, uint64_t bytes, const GraphQuestions *questions,
                                    uint64_t *begun, uint64_t *edges)
{
    if (graph_ended(g)) return LOAD(g->why);
    g->budget = bytes;
    g->questions = questions;
    if (crews_make(g) && level_tables_open(g)) values_find(g);
    seen_join(g);
    graph_tidy(g);
    *begun = g->seen.begun;
    *edges = g->seen.edges;
    int why = LOAD(g->why);
    if (why != GRAPH_STOPPED) STORE(g->why, GRAPH_MADE);
    STORE(g->done, 0);
    return why;
}

/* Writes what is read off a stored state, for the host to compare with CPython: the state, its
 * letter, and its steps, each as the state after it and its marks. Returns how many steps there are:
 * call again with more capacity if it does not suffice. */
EXPORT int64_t quorate_graph_sample(Graph *g, uint64_t number, uint64_t *words, uint64_t *letter,
                                    uint64_t *steps, uint64_t capacity)
{
    GraphCrew *c = graph_new_array(g, 1, sizeof *c);
    int64_t count = ERROR_MEMORY;
    uint64_t line[8] = { 0 };                     /* nothing is looked up */
    g->table = (GraphTable){ g->search, line, 1, 0 };
    if (c && crew_make(g, c)) {
        size_t segment = segment_of(g->search, number);
        GraphExpanded *state = batch_expand(c, number, state_numbered(g->search, number, &segment));
        words_copy(words, state->words);
        memcpy(letter, state->letter, sizeof state->letter);
        count = (int64_t)c->batch.step_count;
        for (uint64_t i = 0; i < c->batch.step_count && i < capacity; i++) {
            words_copy(steps, c->batch.steps[i].after);
            memcpy(steps + STATE_WORDS, c->batch.steps[i].marks, MARK_WORDS * sizeof *steps);
            steps += STATE_WORDS + MARK_WORDS;
        }
    }
    if (c) crew_free(c);
    graph_drop_array(g, c, 1, sizeof *c);
    g->table = (GraphTable){ 0 };
    return count;
}
