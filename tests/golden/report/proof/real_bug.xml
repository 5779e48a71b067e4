<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="quorate" tests="2" failures="2" errors="0" time="1.250">
  <testsuite name="two-phase-commit (rms=2)" tests="2" failures="2" errors="0" skipped="0" time="1.250">
    <testcase classname="two-phase-commit" name="consistency (rms=2)" time="0.360">
      <failure type="violated" message="violated: a counterexample of 2 steps">violated: a counterexample of 2 steps
consistency of two-phase-commit (rms=2)

The meaning of consistency.

true: s.phase[a] is Phase.COMMITTED

counterexample of 2 steps
   0  an initial state
         phase     {rm1: WORKING, rm2: WORKING}
         decision  None
         heard     {}
         sent      {}
   1  rm_chooses_to_abort(rm1)
         phase[rm1]  WORKING &#8594; ABORTED
   2  rm_learns_commit(rm2)
         phase[rm2]  WORKING &#8594; COMMITTED</failure>
    </testcase>
    <testcase classname="two-phase-commit" name="committed_has_decision (rms=2)" time="0.720">
      <failure type="violated" message="violated: a counterexample of 1 step">violated: a counterexample of 1 step
committed_has_decision of two-phase-commit (rms=2)

The meaning of committed_has_decision.</failure>
    </testcase>
  </testsuite>
</testsuites>
