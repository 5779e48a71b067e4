/* Questions about behaviours, as bits: whether a fair behaviour that an automaton accepts can begin
 * in a state.
 *
 * The host numbers the states of all automata that it asks about, their places, one after the other.
 * The value of a state of the model has a bit for each place: whether some behaviour from there is
 * fair, and accepted from that place on. This file knows no behaviour that goes round, only those
 * that come to an end: so a value follows from the state's letter and from the values of its
 * successors. `retrograde.py` mirrors the structures.
 */
#ifndef GRAPH_QUESTIONS_H
#define GRAPH_QUESTIONS_H

#include "../cycles/graph_view.h"
#include "letters.h"

enum { GRAPH_GUARDS = 8 };                        /* guards of steps, at most */

/* An edge of an automaton, from place to place. */
typedef struct GraphMove { uint32_t state_guard, step_guard, from, to; } GraphMove;

/* One question. Its guards of states begin with one of all guards; `stays` has a row of places for
 * each set of guards that a letter may pass: those that accept it for ever, with no further step. */
typedef struct GraphProperty {
    uint64_t first_guard, guard_mask;
    const uint64_t *stays, *fair;                 /* `fair`: marks, as a row */
} GraphProperty;

typedef struct GraphQuestions {
    uint64_t count, move_count;
    const GraphProperty *asked;
    const GraphMove *moves;
    Guards state_guards, step_guards;             /* guard 0 of steps passes all of them */
} GraphQuestions;

static bool marks_meet(const uint64_t *marks, const uint64_t *others)
{
    uint64_t both = 0;
    for (int word = 0; word < MARK_WORDS; word++) both |= marks[word] & others[word];
    return both != 0;
}

/* Adds a successor: the places of its value, for each guard that the step to it passes. */
static inline void value_add(const GraphQuestions *q, const uint64_t *marks, uint64_t value,
                             uint64_t *through)
{
    through[0] |= value;
    for (uint64_t guard = 1; guard < q->step_guards.count; guard++)
        if (guard_passes(&q->step_guards, guard, marks)) through[guard] |= value;
}

/* The value of a state, after all its successors were added. */
static uint64_t value_of(const GraphQuestions *q, const uint64_t *letter, const uint64_t *through)
{
    uint64_t passed = 0, value = 0;
    for (uint64_t guard = 0; guard < q->state_guards.count; guard++)
        passed |= (uint64_t)guard_passes(&q->state_guards, guard, letter) << guard;
    for (uint64_t i = 0; i < q->count; i++) {
        const GraphProperty *one = &q->asked[i];
        if (marks_meet(letter + ATOM_WORDS, one->fair)) continue;     /* to stop here is unfair */
        value |= one->stays[passed >> one->first_guard & one->guard_mask];
    }
    for (uint64_t i = 0; i < q->move_count; i++) {
        const GraphMove *move = &q->moves[i];
        uint64_t taken = passed >> move->state_guard & through[move->step_guard] >> move->to & 1;
        value |= taken << move->from;
    }
    return value;
}

#endif
