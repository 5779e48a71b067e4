"""Prefixes of a shared list behave as tuples do, whatever happens to the other prefixes."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from impl.prefixes import Prefix, share_a_list

PLACES = st.integers(-8, 8)
STEPS = st.lists(st.tuples(st.integers(0, 99), st.integers(0, 6) | st.lists(st.integers(0, 1), max_size=3)))


@given(STEPS, PLACES, st.builds(slice, *[st.none() | PLACES] * 2, st.sampled_from([None, 2, -1])))
def test_all_versions_stay_equal_to_their_tuples(steps, place, part):
    """Each step cuts or continues any earlier version."""
    versions = [(Prefix.of(()), ())]
    for which, change in steps:
        prefix, whole = versions[which % len(versions)]
        cuts = isinstance(change, int)
        versions.append(
            (prefix.first(change), whole[:change]) if cuts else (prefix + change, (*whole, *change))
        )
    for prefix, whole in versions:
        assert (tuple(prefix), len(prefix), prefix[part], hash(prefix)) == (
            whole,
            len(whole),
            whole[part],
            hash(whole),
        )
        assert all((prefix == other) is (prefix == its) is (whole == its) for other, its in versions)
        if -len(whole) <= place < len(whole):
            assert prefix[place] == whole[place]
        else:
            with pytest.raises(IndexError):
                prefix[place]


def test_only_a_second_continuation_is_a_copy():
    short = Prefix.of("ab")
    assert share_a_list(short, short + "c")
    assert not share_a_list(short, short + "d")
