"""The budgets of the plan. They count states and steps, never seconds, so a verdict is the same on every machine."""

# -- the bounded search of a cluster with its own constants --

FIRST_STATES = 300_000
"""It stops after the level that reaches this many states, so that no other stage waits for it. That takes seconds."""

REACHABLE_STATES = 20_000_000
"""It goes on if its levels suggest that it ends within this many states, which take a few minutes."""

OPTIONAL_STATES = 1_500_000
"""The same if an unbounded network leaves only deadlock open, or a number seems to grow without end. That takes seconds."""

PYTHON_COST, ESCAPE_COST = 50, 2_000
"""What a state costs if the spec cannot be compiled, and a step that generated code leaves to CPython."""

# -- the simulator. Node classes take ten steps for each of these, or a hundred if they are compiled. --

STEPS = 40_000
"""The budget of the stage. Most deep bugs of consensus protocols appear within half of it."""

SUSPICION, IN_PLACE_SUSPICION = 5, 2
"""It is multiplied once a lemma is broken or the spec raises, since a violation is then likely; less for node classes."""

STEPS_PER_STATE, MIN_STEPS = 20, 10_000
"""A small model gets this many steps for each state of its search, and at least the second number."""

BRIEF_STEPS = 3_000
"""The budget of the runs that come before anything is compiled. They take about as long as the search in Python."""

COMPILED_STEPS, FIRST_STEPS = 5_000, 800
"""An instance whose share is at least the first number is compiled, once CPython has spent the second."""

LONG_RUNS, LONG_BOUNDS, LONG_REQUESTS = 4, 600, 150
"""The number of runs that are long enough to pass a threshold, and how far their bounds and requests are raised."""

HISTORY_STEPS, HISTORY_REQUESTS = 6_000, 24
"""The budget of the runs that record a long history for a consistency model, and the requests of each."""

FEWER_NODES_STEPS = 500, 4_000
"""The least and the most that each smaller size gets to show a violation that has been found with more nodes."""

NOVEL_STATES, NOVEL_STEPS, VARIANT_STEPS = 500, 1_500, 50_000
"""If some code has not run, a search for it gets these states and steps, and the runs of each variant get these steps."""

FAULT_STEPS = 4_000
"""The steps for a fault that the model does not mention. They decide only the advice."""

COMPARED_STEPS, MUTANT_STEPS = 10_000, 20_000
"""The budgets for one instance in `diff`, and for one mutant in `mutate`."""

WEIGHTS, NUMBERS_WEIGHT = {3: 4, 5: 4}, 0.5
"""How the steps are shared between the sizes, and each further range of numbers. Any other size has the weight 1."""

IN_PLACE_WEIGHTS = {3: 16, 5: 9}
"""The same for node classes. They take far more steps, so a small share serves the other sizes."""

# -- the unbounded network. Effort counts stored states and computed rows. --

MAX_EFFORT = 150_000
"""The effort of one search."""

CLAIMED_EFFORT = 450_000
"""The effort for a cluster's own instance, those that it declares, and the one with three nodes."""

DECIDING_EFFORT = 1_200_000
"""The effort for its own instance once the bounded search is out of reach, so that nothing else can give a pass."""

MIN_EFFORT, EFFORT_PER_STATE, RAISED_EFFORT = 10_000, 40, 60_000
"""That for raised bounds is in proportion to the first search. The last is its limit if any instance has three nodes,
or the spec declares some. A model whose own instance takes the first number counts as large.
"""

SMALL_STATES = 2_000
"""A first search of this many states earns the full budgets, so the stages can start before their number is known."""

# -- exhaustive searches of larger instances --

MULTIPLE, MIN_STATES = 4, 200_000
"""Together they may have this multiple of the first search's states, and at least the second number."""

MIN_PYTHON_STATES = 2_000
"""An instance that cannot be compiled gets at least this many."""

PROPORTION = 100
"""The multiple of the first search that an instance may have if it is slow, or its bounds are raised by more than one."""

PROPORTIONAL_STATES = 20_000
"""Such an instance may always have this many states if it is compiled, and else never more."""

COMPILATION_STATES = 40_000
"""The least that an instance costs if it is large enough to be compiled."""

UNCOMPILED_STATES = 25_000
"""An instance with processes is compiled only if running its coroutines gives more states. That takes about as long."""

ROUNDS = 4
"""Maximum amount by which a search raises a bound."""

SHARING_STATES = 50_000
"""The instances share one library if the first search has at most this many states. Wider types slow a search down."""

# -- instances beyond the claims of a spec, for `diff` and `prove` --

FURTHER_STATES, FURTHER_PYTHON_STATES = 200_000, 5_000
"""The budget of each, if it can be compiled and if not. The old version in a comparison gets twice that."""

MAX_PAIRS, PAIR_STATES = 6, 5_000
"""Maximum number of pairs of raised constants that are tried, and the estimated size above which a pair is left out."""

PROOF_STATES, PROOF_PYTHON_STATES = 100_000, 2_000
"""A failed proof has less for each, since it tries more sizes."""

# -- random walks --

WALK_MARGIN = 2
"""How much wider their bounds are than those of the largest exhaustive search."""

WALK_STEPS = {"native": 400_000, "python": 4_000}
"""Their budget on each engine. It is raised to the number of states of the first search."""

WALK_STEPS_PER_STATE, MIN_WALK_STEPS = 400, 50_000
"""A small model gets only this many steps for each state of its search, and at least the second number."""
