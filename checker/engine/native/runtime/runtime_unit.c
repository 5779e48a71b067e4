/* The runtime of quick builds, which knows no model; see linkage.h. It supports every feature, and
 * model_unit.c fills in those that a model lacks. */
#define RUNTIME_UNIT
#define HAS_BOUNDARY 1
#define HAS_FINAL 1
#define CAN_ESCAPE 1
#define LETTERS 1

#define STATE_WORDS model_shape.words
#define STATE_BITS model_shape.bits
#define ACTIONS model_shape.actions
#define BOUNDS model_shape.bounds
#define ALWAYS model_shape.always
#define STEPS model_shape.steps
#define SOMETIMES model_shape.sometimes
#define SYMMETRY model_shape.symmetry
#define ATOMS model_shape.atoms
#define MARKS model_shape.marks
#define IS_OPTIONAL_FAULT linked_is_optional_fault

#define state_unpack linked_unpack
#define state_pack linked_pack
#define model_initial linked_initial
#define model_successors linked_successors
#define model_always linked_always
#define model_affected linked_affected
#define model_step linked_step
#define model_sometimes linked_sometimes
#define model_inside linked_inside
#define model_final linked_final
#define model_canonical linked_canonical
#define model_atom linked_atom

#include "model.h"
#include "search.c"
#include "graph.c"
