-------------------------------- MODULE Paxos --------------------------------
(* The library's Paxos spec for TLC: the same variables, actions and         *)
(* invariants, under the same names.                                         *)
EXTENDS Integers, FiniteSets
CONSTANTS Acceptor, Value, MaxBallot, None
VARIABLES max_bal, max_vbal, max_val, msgs

Ballot == 0..MaxBallot
Quorum == {q \in SUBSET Acceptor : Cardinality(q) = Cardinality(Acceptor) \div 2 + 1}

OneA(b) == [type |-> "1a", bal |-> b]
OneB(a, b, mbal, mval) == [type |-> "1b", acc |-> a, bal |-> b, mbal |-> mbal, mval |-> mval]
TwoA(b, v) == [type |-> "2a", bal |-> b, val |-> v]
TwoB(a, b, v) == [type |-> "2b", acc |-> a, bal |-> b, val |-> v]
Sent(type) == {m \in msgs : m.type = type}

Init ==
    /\ max_bal = [a \in Acceptor |-> -1]
    /\ max_vbal = [a \in Acceptor |-> -1]
    /\ max_val = [a \in Acceptor |-> None]
    /\ msgs = {}

phase1a(b) ==
    /\ msgs' = msgs \cup {OneA(b)}
    /\ UNCHANGED <<max_bal, max_vbal, max_val>>

phase1b(a, b) ==
    /\ b > max_bal[a]
    /\ OneA(b) \in msgs
    /\ max_bal' = [max_bal EXCEPT ![a] = b]
    /\ msgs' = msgs \cup {OneB(a, b, max_vbal[a], max_val[a])}
    /\ UNCHANGED <<max_vbal, max_val>>

(* The highest votes that a quorum reports for ballot b, or {None} if it     *)
(* reports none. Empty until the whole quorum has answered.                  *)
LastVotes(b, quorum) ==
    LET answers == {m \in msgs : m.type = "1b" /\ m.bal = b /\ m.acc \in quorum}
        voted == {m \in answers : m.mbal >= 0}
    IN  IF {m.acc : m \in answers} # quorum THEN {}
        ELSE IF voted = {} THEN {None}
        ELSE {m \in voted : \A other \in voted : m.mbal >= other.mbal}

phase2a(b) ==
    /\ \A v \in Value : TwoA(b, v) \notin msgs
    /\ \E quorum \in Quorum : \E last \in LastVotes(b, quorum) :
        \E v \in IF last = None THEN Value ELSE {last.mval} :
            msgs' = msgs \cup {TwoA(b, v)}
    /\ UNCHANGED <<max_bal, max_vbal, max_val>>

phase2b(a, b, v) ==
    /\ b >= max_bal[a]
    /\ TwoA(b, v) \in msgs
    /\ max_bal' = [max_bal EXCEPT ![a] = b]
    /\ max_vbal' = [max_vbal EXCEPT ![a] = b]
    /\ max_val' = [max_val EXCEPT ![a] = v]
    /\ msgs' = msgs \cup {TwoB(a, b, v)}

Next ==
    \E b \in Ballot :
        \/ phase1a(b)
        \/ phase2a(b)
        \/ \E a \in Acceptor : phase1b(a, b) \/ \E v \in Value : phase2b(a, b, v)

Chosen == {v \in Value : \E quorum \in Quorum, b \in Ballot : \A a \in quorum : TwoB(a, b, v) \in msgs}

agreement == Cardinality(Chosen) <= 1

one_proposal_per_ballot == \A m, n \in Sent("2a") : m.bal = n.bal => m.val = n.val

votes_match_proposals == \A m \in Sent("2b") : TwoA(m.bal, m.val) \in msgs

last_vote_is_highest == \A m \in Sent("2b") : max_vbal[m.acc] >= m.bal
==============================================================================
