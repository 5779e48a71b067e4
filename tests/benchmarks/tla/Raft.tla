-------------------------------- MODULE Raft --------------------------------
(* The library's `raft` with one command, any number of crashes, and a      *)
(* network that is the set of all sent messages. An entry is its term.      *)
(* The timers of a server follow from its role.                             *)
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANTS Node, None, MaxTerm, MaxLog, MaxRequests
VARIABLES nodes, down, sent, requests, elections, committed

Symmetry == Permutations(Node)
Max(S) == CHOOSE x \in S : \A y \in S : x >= y
Min(S) == CHOOSE x \in S : \A y \in S : x <= y
IsMajority(S) == 2 * Cardinality(S) > Cardinality(Node)
TermAt(log, i) == IF i = 0 THEN 0 ELSE log[i]
LastTerm(log) == TermAt(log, Len(log))
IsAsFresh(term, length, log) == term > LastTerm(log) \/ (term = LastTerm(log) /\ length >= Len(log))

Follower(s) == [s EXCEPT !.role = "follower", !.votes = {}, !.next = [n \in Node |-> 1], !.match = [n \in Node |-> 0]]

AppendTo(me, s, peer) ==
    [type |-> "append", from |-> me, to |-> peer, term |-> s.term, commit |-> s.commit,
     previous |-> s.next[peer] - 1, previousTerm |-> TermAt(s.log, s.next[peer] - 1),
     entries |-> SubSeq(s.log, s.next[peer], Len(s.log))]
AppendToAll(me, s) == {AppendTo(me, s, peer) : peer \in Node \ {me}}
Reply(m, type, s, ok, index) == {[type |-> type, from |-> m.to, to |-> m.from, term |-> s.term, ok |-> ok, index |-> index]}

AdvanceCommit(me, s) ==
    LET IsCommitted(i) == s.log[i] = s.term /\ IsMajority({me} \cup {n \in Node : s.match[n] >= i})
    IN [s EXCEPT !.commit = Max({s.commit} \cup {i \in 1..Len(s.log) : IsCommitted(i)})]

Become(me, s, messages) ==
    /\ me \notin down
    /\ nodes' = [nodes EXCEPT ![me] = s]
    /\ sent' = sent \cup messages
    /\ IF s.role = "leader"
       THEN /\ elections' = elections \cup {<<s.term, me>>}
            /\ committed' = committed \cup
                   {[index |-> i, entry |-> s.log[i], term |-> s.term] : i \in (nodes[me].commit + 1)..s.commit}
       ELSE UNCHANGED <<elections, committed>>
    /\ UNCHANGED down

OnRequestVote(s, m) ==
    LET ok == m.term = s.term /\ s.vote \in {None, m.from} /\ IsAsFresh(m.lastTerm, m.length, s.log)
    IN Become(m.to, IF ok THEN [s EXCEPT !.vote = m.from] ELSE s, Reply(m, "vote", s, ok, 0))

OnVote(s, m) ==
    LET leader == [Follower(s) EXCEPT !.role = "leader", !.next = [n \in Node |-> Len(s.log) + 1]]
    IN IF s.role # "candidate" \/ m.term # s.term \/ ~m.ok THEN Become(m.to, s, {})
       ELSE IF IsMajority(s.votes \cup {m.from}) THEN Become(m.to, leader, AppendToAll(m.to, leader))
       ELSE Become(m.to, [s EXCEPT !.votes = @ \cup {m.from}], {})

OnAppend(s, m) ==
    LET last == m.previous + Len(m.entries)
        log == IF last <= Len(s.log) /\ SubSeq(s.log, m.previous + 1, last) = m.entries
               THEN s.log ELSE SubSeq(s.log, 1, m.previous) \o m.entries
    IN IF m.term < s.term THEN Become(m.to, s, Reply(m, "ack", s, FALSE, 0))
       ELSE IF m.previous > Len(s.log) \/ TermAt(s.log, m.previous) # m.previousTerm
       THEN Become(m.to, Follower(s), Reply(m, "ack", s, FALSE, 0))
       ELSE Become(m.to, [Follower(s) EXCEPT !.log = log, !.commit = Max({@, Min({m.commit, last})})],
                   Reply(m, "ack", s, TRUE, last))

OnAck(s, m) ==
    LET match == Max({s.match[m.from], m.index})
        matched == [s EXCEPT !.match[m.from] = match, !.next[m.from] = Max({@, match + 1})]
        refused == [s EXCEPT !.next[m.from] = Max({1, @ - 1})]
    IN IF s.role # "leader" \/ m.term # s.term THEN Become(m.to, s, {})
       ELSE IF m.ok THEN Become(m.to, AdvanceCommit(m.to, matched), {})
       ELSE Become(m.to, refused, {AppendTo(m.to, refused, m.from)})

Receive(m) ==
    LET s == IF m.term <= nodes[m.to].term THEN nodes[m.to]
             ELSE Follower([nodes[m.to] EXCEPT !.term = m.term, !.vote = None])
    IN CASE m.type = "request vote" -> OnRequestVote(s, m)
         [] m.type = "vote" -> OnVote(s, m)
         [] m.type = "append" -> OnAppend(s, m)
         [] m.type = "ack" -> OnAck(s, m)

Timeout(me) ==
    LET s == nodes[me]
    IN IF s.role = "leader" THEN Become(me, s, AppendToAll(me, s))
       ELSE /\ s.term < MaxTerm
            /\ Become(me, [Follower(s) EXCEPT !.term = @ + 1, !.vote = me, !.role = "candidate", !.votes = {me}],
                      {[type |-> "request vote", from |-> me, to |-> peer, term |-> s.term + 1,
                        length |-> Len(s.log), lastTerm |-> LastTerm(s.log)] : peer \in Node \ {me}})

Request(me) ==
    /\ nodes[me].role = "leader" /\ requests < MaxRequests /\ Len(nodes[me].log) < MaxLog
    /\ requests' = requests + 1
    /\ Become(me, AdvanceCommit(me, [nodes[me] EXCEPT !.log = Append(@, nodes[me].term)]), {})

CrashOrRestart(me) ==
    /\ down' = IF me \in down THEN down \ {me} ELSE down \cup {me}
    /\ nodes' = [nodes EXCEPT ![me] = [Follower(@) EXCEPT !.commit = 0]]
    /\ UNCHANGED <<sent, requests, elections, committed>>

Init ==
    /\ nodes = [me \in Node |-> [term |-> 0, vote |-> None, log |-> <<>>, role |-> "follower", commit |-> 0,
                                 votes |-> {}, next |-> [n \in Node |-> 1], match |-> [n \in Node |-> 0]]]
    /\ down = {} /\ sent = {} /\ requests = 0 /\ elections = {} /\ committed = {}

Next ==
    \/ \E m \in sent : Receive(m) /\ UNCHANGED requests
    \/ \E me \in Node : (Timeout(me) /\ UNCHANGED requests) \/ Request(me) \/ CrashOrRestart(me)

Holds(n, c) == c.index <= Len(nodes[n].log) /\ nodes[n].log[c.index] = c.entry

election_safety == \A x, y \in elections : x[1] = y[1] => x = y
leader_completeness == \A c \in committed, n \in Node : nodes[n].role = "leader" /\ nodes[n].term >= c.term => Holds(n, c)
state_machine_safety ==
    /\ \A c \in committed, n \in Node : nodes[n].commit >= c.index => Holds(n, c)
    /\ \A x, y \in committed : x.index = y.index => x.entry = y.entry
=============================================================================
