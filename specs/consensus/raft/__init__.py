"""Raft and its layers. Read `server.py`, which is figure 2 of the paper, and then `raft.py`, which has the properties."""

from specs.consensus.raft.commit_lemmas import RaftCommitLemmas as RaftCommitLemmas
from specs.consensus.raft.raft import *  # noqa: F403
from specs.consensus.raft.raft import __all__ as __all__
