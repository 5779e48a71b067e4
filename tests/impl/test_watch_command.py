"""`quorate kv watch` explains how to resume when no node answers."""

from impl.cluster.creation import make
from impl.services.store.client import StoreClient
from tests.impl.cluster_runs import run


def test_a_watch_without_an_answer_names_its_revision(tmp_path, monkeypatch):
    folder, begin = tmp_path / "cluster", StoreClient.__init__
    make(folder, ("n1",), "store")
    monkeypatch.setattr(
        StoreClient, "__init__", lambda *args, **kwargs: begin(*args, **kwargs, patience_s=0.1)
    )
    code, output = run("kv", "watch", "a", "--after", "7", cluster=folder)
    assert (code, output.splitlines()[-1]) == (3, "To resume without missing a change, use `--after 7`.")
