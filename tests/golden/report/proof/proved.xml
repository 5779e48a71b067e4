<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="quorate" tests="3" failures="0" errors="0" time="1.250">
  <testsuite name="two-phase-commit (rms=2)" tests="3" failures="0" errors="0" skipped="0" time="1.250">
    <testcase classname="two-phase-commit" name="consistency (rms=2)" time="0.360">
      <system-out>proved for this size: inductive together with 2 lemmas</system-out>
    </testcase>
    <testcase classname="two-phase-commit" name="committed_has_decision (rms=2)" time="0.720">
      <system-out>proved for this size: inductive</system-out>
    </testcase>
    <testcase classname="two-phase-commit" name="lemma_1 (rms=2)" time="1.080">
      <system-out>proved for this size: inductive</system-out>
    </testcase>
  </testsuite>
</testsuites>
