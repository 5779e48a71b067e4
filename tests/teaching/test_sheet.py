"""The text of an exercise."""

import re

from click.testing import CliRunner

from checker.cli.app import group


def test_a_trace_names_no_source_line_that_would_give_the_answer_away() -> None:
    result = CliRunner().invoke(group, ["exercise", "lost-patience"], catch_exceptions=False).output
    assert "resend_vote" in result
    assert not re.search(r":\d+$", result, re.MULTILINE)
