"""Checks the safety of a `Cluster` on an unbounded network, with the table engine.

The network is the set of all messages that were ever sent. A lost message is one that is never delivered, and a
duplicate is a second delivery.

1. Tables. A step depends on one node's state and one event, so Python runs each handler once for each such pair,
   whatever timers are set. C searches over the numbers, and derives the other pairs of an orbit by symmetry.
2. Subsumption. More messages allow more steps, so only the maximal networks are kept. A step that only sends is taken
   at once.
3. Message classes. Two messages merge if they have the same result in every future state of their receiver, and one
   without any result disappears. Cheap passes learn those futures. A full pass counts only if its own steps refute none
   of its classes.
4. Boxes. A stored state has a *set* of local states for each node, and stands for their product. A step that tells no
   other node anything new only grows a set. The report calls a box a set of states.
5. Decision trees. A property is evaluated once for each combination of the fields that it really reads.

None of these changes which states of the nodes and the history are reachable.

A spec must meet these conditions, or it keeps the ordinary search:

- The network is not `fifo`, and there are at most 9 nodes and 10,000 commands. FIFO links grow slowly, so raise their
  bound. Checked: from the constants.
- Messages have no `max_delay`, and no property reads the countdown of a timer. Checked: from the constant, and on each read.
- There is no `@boundary`, and no action besides those of `Cluster`. Bound the types instead. Checked: from the class.
- Apart from `boots`, `begin_history`, `remember`, `may_fire` and `taken_off`, an override of `Cluster` only restricts
  it: `with_message` returns `w`, an action returns None, or either returns its `super()` call. The search ignores the
  restriction, and the replay obeys it. Checked: from the source.
- No code but a restriction reads `max_in_flight`. Properties and `remember` use `is` only with None, Booleans, classes,
  Enums and fields that hold identities. Checked: from the source.
- If `with_message` reads `max_in_flight`, the search also starts with the first messages that it drops. They fit their
  type, and no `@initial` method reads `in_flight`. Checked: from the source and the initial states.
- No handler fails, and no value outgrows a guessed bound, only because of a duplicate. A Lamport clock or a list of
  votes may; bound its type. Checked: on the reachable states.
- `may_fire` reads only `w.nodes[node]`. Checked: each call records its reads.
- Handlers and `remember` are pure and symmetric. Without symmetry, the search starts again. Checked: before a pass,
  every call that may have told identities apart is repeated under every permutation, and the values outside the state
  must be unchanged. Only for node classes can `frontend/identity_order` show that a call has not.
- Properties are symmetric. Checked: as usual, and on up to 10,000 permuted sets. The report says whether those were
  all; `--no-symmetry` needs no such condition.

Deadlock is not searched for. It is only ruled out if one node has a step of its own in each of its states.

Code that reads `self.crashes` gets the constant, even with any number of crashes. `--any-crashes` raises a constant of 0 to
1, so such code is first checked with 0. Replies to clients are lost only if the spec is `lossy`.

conditions                       what the spec must satisfy
direct_calls                     a fast path to the handlers of node classes
handlers, transitions            the rows of the tables, from the spec's handlers
shared, history                  the state outside the nodes, and what a step does to it
initial, fields                  the first messages; code that reads the network
symmetry                         permutations of the numbered values
tracking, conjuncts, properties  which fields a property reads
traces, replay                   from the engine's candidate to a behaviour of the model
search                           all of it together
"""
