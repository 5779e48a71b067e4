/* Searches a system on a network that loses, duplicates and reorders any number of messages.
 *
 * The network is the growing set of sent messages. checker/engine/network says why the reductions are exact.
 */

enum { MAX_IMAGES = 10000 }; /* boxes and evaluations to spend on checking that the properties are symmetric */

typedef struct { uint64_t count, next; } Candidates;

typedef struct {
    Tables tables;
    Trees trees;
    Memo edges;
    Futures futures[2];
    Pass pass;
    Lists checked; /* products on which every property holds */
    Words is_checked;
    Candidates *candidates; /* by property */
} Unbounded;

/* What is being checked: the image under `p` of a stored box, and the steps with one effect of `mover`, or NONE. */
typedef struct { Word number, p; Box box; Word mover, effect; } Subject;

static void undo_last_step(Cursor *cursor, const Subject *subject, List pair) {
    Sets *s = &cursor->pass->sets;
    EACH(view, members_of(s, subject->box.sets[subject->mover])) EACH_STEP(step, &s->views, view) {
        if (local_of(s, view) != pair[0] || target_local(&s->views, *step) != pair[1]) continue;
        if (effect_of(s->views.t, step->label) != subject->effect) continue;
        undo_step(cursor, view, *step);
        return;
    }
}

/* Sends Python a trace to the first member of a product. Neighbours have similar traces, so ever more are skipped. */
static void report_candidate(Unbounded *u, Word property, const Subject *subject, const Product *product) {
    Tables *t = &u->tables;
    Candidates *candidates = &u->candidates[property];
    if (!(t->host->properties[property] & ACTIVE) || ++candidates->count < candidates->next) return;
    candidates->next = candidates->count + candidates->count / 3;
    Cursor cursor = {.pass = &u->pass};
    for (Word node = 0; node < t->nodes; node++)
        EACH(view, members_of(&u->pass.sets, subject->box.sets[node]))
            if (local_of(&u->pass.sets, view) == list_at(t, product->slots[node])[0]) cursor.views[node] = view;
    Word base = t->stack.length;
    push(t, property);
    if (subject->mover != NONE) undo_last_step(&cursor, subject, list_at(t, product->slots[subject->mover]));
    push_trace(&cursor, subject->number, subject->p);
    run_query(t, CANDIDATE, base);
}

/* Checks the properties that have all of these flags. True if they hold. */
static bool check_product(Unbounded *u, const Subject *subject, const Product *product, Word flags) {
    bool result = true;
    for (Word property = FAILURES + 1; property < u->tables.host->property_count; property++) {
        Product part = *product;
        if (!has_flags(&u->tables, property, flags) || holds(&u->trees, property, &part)) continue;
        report_candidate(u, property, subject, &part);
        result = false;
    }
    return result;
}

/* The image of a box has the images of its steps, so Python applies no effect again. */
static Applied apply_in_image(Unbounded *u, const Subject *subject, Word effect) {
    Tables *t = &u->tables;
    Applied next = apply(t, u->pass.stored.at[subject->number].box.shared, image(t, EFFECT, effect, t->host->inverses[subject->p]));
    return (Applied){shared_image(t, next.shared, subject->p), next.place};
}

static void check_steps(Unbounded *u, Subject subject, Product product) {
    Tables *t = &u->tables;
    Word base = t->stack.length, set = subject.box.sets[subject.mover];
    EACH(label, labels_of(&u->pass.sets, set)) push(t, effect_of(t, label));
    EACH(effect, list_at(t, pop_sorted(t, base))) {
        Applied next = apply_in_image(u, &subject, effect);
        Word flags = ACTIVE | (next.place == BEYOND ? ON_BEYOND : ON_STEPS);
        if (next.place == DISABLED || (next.place != FAILED && !has_property(t, flags))) continue;
        subject.effect = effect;
        product.slots[subject.mover] = moving_pairs(&u->pass.sets, set, effect);
        product.slots[t->nodes] = single_pair(t, subject.box.shared, next.shared);
        if (next.place == FAILED) report_candidate(u, FAILURES, &subject, &product);
        else check_product(u, &subject, &product, flags);
    }
}

/* A step property is also checked from each state to itself, which covers the steps that change only the network. */
static void check_box(Unbounded *u, Word number, Word p) {
    Tables *t = &u->tables;
    Subject subject = {number, p, box_image(&u->pass, &u->pass.stored.at[number].box, p), NONE, 0};
    Product product = {{0}};
    for (Word node = 0; node < t->nodes; node++) product.slots[node] = idle_pairs(&u->pass.sets, subject.box.sets[node]);
    product.slots[t->nodes] = single_pair(t, subject.box.shared, subject.box.shared);
    Word key = intern(&t->pool, &u->checked, product.slots, t->nodes + 1);
    if (*cell(&t->pool, &u->is_checked, key) == NONE && check_product(u, &subject, &product, ACTIVE)) u->is_checked.at[key] = true;
    for (subject.mover = 0; subject.mover < t->nodes; subject.mover++) check_steps(u, subject, product);
}

/* Checks the other members of each orbit, in a scattered order, because a property may tell identities apart. */
static void check_images(Unbounded *u) {
    const uint64_t prime = 2147483647, boxes = u->pass.stored.length, total = boxes * (u->tables.permutations - 1);
    Counters *counters = &u->tables.host->counters;
    const uint64_t limit = counters->evaluations + MAX_IMAGES;
    for (uint64_t i = 0, at = 0; i < total && counters->images + counters->evaluations < limit; i++, at = (at + prime) % total) {
        if (u->pass.stored.at[at % boxes].is_covered) continue;
        check_box(u, (Word)(at % boxes), (Word)(1 + at / boxes));
        counters->images++;
    }
}

static void run_pass(Unbounded *u, Futures *futures, Word reductions, bool is_learning, uint64_t max_states) {
    Tables *t = &u->tables;
    Pass *pass = &u->pass;
    release_all(pool_of(pass));
    memset(pass, 0, sizeof *pass);
    pass->sets.views = (Views){.t = t, .futures = futures, .edges = &u->edges, .reductions = reductions, .pool.exit = &t->exit};
    pass->t = t;
    pass->is_learning = is_learning;
    pass->max_states = max_states;
    pass->depth = 1;
    Counters *counters = &t->host->counters;
    counters->states = counters->expanded = counters->generated = counters->depth = 0;
    counters->passes++;
    for (List state; length_of(state = initial_state(t, pass->parent)); pass->parent++, counters->generated++) settle_initial(pass, state);
    while (pass->queue.length) {
        Word number = dequeue(pass);
        Stored stored = pass->stored.at[number];
        if (is_covered(pass, &stored.box, number)) {
            pass->stored.at[number].is_covered = true;
            counters->states--;
            continue;
        }
        check_box(u, number, 0);
        pass->parent = number;
        pass->depth = stored.depth + 1;
        expand_box(pass, stored.box);
        counters->expanded++;
    }
}

/* Repeats passes until a full one has used no class that its own steps refute. */
static void run_passes(Unbounded *u, Word reductions, uint64_t max_states) {
    Tables *t = &u->tables;
    Futures *futures = &u->futures[0], *later = &u->futures[1];
    u->candidates = allocate(&t->pool, t->host->property_count * sizeof(Candidates), 0);
    build_futures(futures, t, &u->edges, reductions & CLASSES);
    for (bool is_learning = true;;) {
        size_t edges = u->edges.count;
        run_pass(u, futures, reductions, is_learning, max_states);
        bool is_stable = edges == u->edges.count;
        if (!is_stable) {
            Futures *used = futures;
            build_futures(later, t, &u->edges, used->merges);
            is_stable = !is_refuted(used, later);
            futures = later;
            later = used;
        }
        if (is_stable && !is_learning) break;
        is_learning &= !is_stable && u->edges.count > edges + edges / 8; /* the rest needs a full pass anyway */
    }
    check_images(u);
}

static enum Status try_unbounded(Unbounded *u, Host *host, Word reductions, uint64_t max_states) {
    RETURN_ON_EXIT(&u->tables);
    open_tables(&u->tables, host);
    open_trees(&u->trees, &u->tables);
    run_passes(u, reductions, max_states);
    return FINISHED;
}

int quorate_search_unbounded(Host *host, Word reductions, uint64_t max_states) {
    Unbounded *u = calloc(1, sizeof *u);
    if (!u) return OUT_OF_MEMORY;
    enum Status status = try_unbounded(u, host, reductions, max_states);
    release_all(pool_of(&u->pass));
    release_all(&u->futures[0].pool);
    release_all(&u->futures[1].pool);
    release_all(&u->tables.pool);
    free(u);
    return status;
}
