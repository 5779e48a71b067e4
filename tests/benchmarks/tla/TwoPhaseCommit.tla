--------------------------- MODULE TwoPhaseCommit ---------------------------
(* specs/transactions/two_phase_commit.py for TLC: the same variables,      *)
(* actions and invariants, under the same names.                            *)
CONSTANT RM
VARIABLES phase, decision, heard, sent

Prepared(rm) == [type |-> "prepared", rm |-> rm]
Decided(outcome) == [type |-> "decided", outcome |-> outcome]

Init ==
    /\ phase = [rm \in RM |-> "working"]
    /\ decision = "none"
    /\ heard = {}
    /\ sent = {}

Decide(outcome) ==
    /\ decision = "none"
    /\ decision' = outcome
    /\ sent' = sent \cup {Decided(outcome)}
    /\ UNCHANGED <<phase, heard>>

Enter(rm, next) ==
    /\ phase' = [phase EXCEPT ![rm] = next]
    /\ UNCHANGED <<decision, heard>>

tm_receives_prepared(rm) ==
    /\ decision = "none"
    /\ Prepared(rm) \in sent
    /\ heard' = heard \cup {rm}
    /\ UNCHANGED <<phase, decision, sent>>

tm_commits == heard = RM /\ Decide("commit")

tm_aborts == Decide("abort")

rm_prepares(rm) == phase[rm] = "working" /\ Enter(rm, "prepared") /\ sent' = sent \cup {Prepared(rm)}

rm_chooses_to_abort(rm) == phase[rm] = "working" /\ Enter(rm, "aborted") /\ UNCHANGED sent

rm_learns_commit(rm) == Decided("commit") \in sent /\ Enter(rm, "committed") /\ UNCHANGED sent

rm_learns_abort(rm) == Decided("abort") \in sent /\ Enter(rm, "aborted") /\ UNCHANGED sent

Next ==
    \/ tm_commits
    \/ tm_aborts
    \/ \E rm \in RM :
        \/ tm_receives_prepared(rm)
        \/ rm_prepares(rm)
        \/ rm_chooses_to_abort(rm)
        \/ rm_learns_commit(rm)
        \/ rm_learns_abort(rm)

consistency == ~ \E a, b \in RM : phase[a] = "committed" /\ phase[b] = "aborted"

commit_validity == decision = "commit" => \A rm \in RM : Prepared(rm) \in sent

vars == <<phase, decision, heard, sent>>

Spec ==
    /\ Init /\ [][Next]_vars
    /\ WF_vars(tm_aborts)
    /\ WF_vars(\E rm \in RM : rm_learns_commit(rm))
    /\ WF_vars(\E rm \in RM : rm_learns_abort(rm))

termination == <>(\A rm \in RM : phase[rm] \in {"committed", "aborted"})
=============================================================================
