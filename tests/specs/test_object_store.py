"""`ObjectStore` has the conditions and errors of S3, and exposes the usual mistakes with them."""

import asyncio
from contextlib import suppress

import pytest
from quorate import (
    ConditionalRequestConflict,
    Model,
    NoSuchKey,
    ObjectStore,
    PreconditionFailed,
    Shared,
    Size,
    Sort,
    always,
    at_end,
    frozen,
    process,
)

from tests.one_search import check
from tests.specs.choices import finish, outcomes


class Writer(Sort):
    pass


class Bucket(Shared):
    s3: ObjectStore = ObjectStore(objects={"counter": {"n": 0}})


@frozen
class Increments(Model[Bucket]):
    writers: Size[Writer] = 2
    conditional: bool = True
    timeouts: int = 0

    @process
    async def writer(self, s: Bucket, me: Writer) -> None:
        while True:
            try:
                body, etag = await s.s3.get("counter")
                body["n"] += 1
                await s.s3.put("counter", body, if_match=etag if self.conditional else None)
                return
            except PreconditionFailed, TimeoutError:
                continue

    @at_end
    def is_correct(self, s: Bucket) -> bool:
        return s.s3.objects["counter"]["n"] == self.writers


class Election(Shared):
    s3: ObjectStore
    leaders: set[Writer]


@frozen
class RetriedCreate(Model[Election]):
    """After a lost reply, the retry fails because of the writer's own object."""

    writers: Size[Writer] = 2
    reads_back: bool = True
    timeouts: int = 1

    @process
    async def writer(self, s: Election, me: Writer) -> None:
        while True:
            try:
                try:
                    await s.s3.put("locks/leader", me, if_none_match="*")
                except PreconditionFailed:
                    assert await s.s3.list_keys("locks/") == {"locks/leader"}
                    if not self.reads_back or (await s.s3.get("locks/leader")).body != me:
                        return
                s.leaders.add(me)
                return
            except TimeoutError:
                continue

    @at_end
    def is_correct(self, s: Election) -> bool:
        return len(s.leaders) == 1


class Catalog(Shared):
    s3: ObjectStore = ObjectStore(objects={"current": None})


@frozen
class Commits(Model[Catalog]):
    """A commit times out, looks as if it had failed, is cleaned up, and then takes effect."""

    writers: Size[Writer] = 2
    cleans_up_if_unknown: bool = False
    timeouts: int = 1
    late: bool = True

    @process
    async def writer(self, s: Catalog, me: Writer) -> None:
        try:
            etag = await s.s3.head("current")
            await s.s3.put(("metadata", me), "snapshot")
            try:
                await s.s3.put("current", ("metadata", me), if_match=etag)
            except PreconditionFailed:
                await s.s3.delete(("metadata", me))
            except TimeoutError:
                if self.cleans_up_if_unknown and await s.s3.head("current") == etag:
                    await s.s3.delete(("metadata", me))
        except TimeoutError:
            pass

    @always
    def is_correct(self, s: Catalog) -> bool:
        return s.s3.objects["current"] is None or s.s3.objects["current"] in s.s3.objects


@pytest.mark.parametrize(
    ("model", "engine"),
    [(Increments(), "python"), (RetriedCreate(), "native"), (Commits(), "python")],
    ids=repr,
)
def test_a_correct_model_passes(model, engine):
    assert check(model, engine=engine).has_passed


@pytest.mark.parametrize(
    "model",
    [
        Increments(conditional=False),
        Increments(writers=1, timeouts=1),
        RetriedCreate(reads_back=False),
        Commits(cleans_up_if_unknown=True),
    ],
    ids=repr,
)
def test_a_mistake_is_found(model):
    assert [violation.name for violation in check(model, engine="python").violated] == ["is_correct"]


OTHER_ETAG = asyncio.run(ObjectStore().put("a", "other"))


@pytest.mark.parametrize(
    ("request_", "error"),
    [
        (lambda s3: s3.get("missing"), NoSuchKey),
        (lambda s3: s3.head("missing"), NoSuchKey),
        (lambda s3: s3.put("missing", 1, if_match=OTHER_ETAG), NoSuchKey),
        (lambda s3: s3.delete("missing", if_match="*"), NoSuchKey),
        (lambda s3: s3.put("a", 1, if_match=OTHER_ETAG), PreconditionFailed),
        (lambda s3: s3.put("a", 1, if_none_match="*"), PreconditionFailed),
        (lambda s3: s3.delete("a", if_match=OTHER_ETAG), PreconditionFailed),
        (lambda s3: s3.put("a", 1, if_none_match=OTHER_ETAG), ValueError),
        (lambda s3: s3.put("a", 1, if_match=OTHER_ETAG, if_none_match="*"), ValueError),
    ],
)
def test_a_failed_request_changes_nothing(request_, error):
    store = ObjectStore(objects={"a": None})
    with pytest.raises(error):
        asyncio.run(request_(store))
    assert store.objects == {"a": None}


def test_an_etag_depends_only_on_the_body():
    async def run(s3):
        etag = await s3.put("a", [1])
        assert await s3.put("a", [2]) != etag
        await s3.delete("a", if_match="*")
        await s3.delete("a")
        await s3.put("a", [1], if_none_match="*")
        stored = await s3.get("a")
        stored.body.append(2)
        assert stored.etag == await s3.head("a") == etag
        await s3.delete("a", if_match=etag)
        assert s3.objects == {}

    asyncio.run(run(ObjectStore()))


@pytest.mark.parametrize(
    ("prefix", "keys"),
    [
        ("", {"a/1", "ab", ("a", 1)}),
        ("a", {"a/1", "ab"}),
        ("a/", {"a/1"}),
        (("a",), {("a", 1)}),
        ("b", set()),
    ],
)
def test_keys_are_listed_by_prefix(prefix, keys):
    assert asyncio.run(ObjectStore(objects={"a/1": 0, "ab": 0, ("a", 1): 0}).list_keys(prefix)) == keys


def test_only_a_conditional_write_can_conflict():
    def write(conflicts, condition):
        store = ObjectStore(conflicts=conflicts)
        try:
            finish(store.put("a", 1, if_none_match=condition))
        except ConditionalRequestConflict:
            assert store == ObjectStore(conflicts=conflicts - 1)
        return "a" in store.objects

    assert set(outcomes(write, 1, "*")) == {True, False}
    assert set(outcomes(write, 0, "*")) == set(outcomes(write, 1, None)) == {True}


class ContendedBucket(Shared):
    s3: ObjectStore = ObjectStore(objects={"counter": {"n": 0}}, conflicts=1)


@frozen
class Create(Model[Bucket]):
    @process
    async def writer(self, s: Bucket) -> None:
        with suppress(ConditionalRequestConflict):
            await s.s3.put("new", {"n": 1}, if_none_match="*")


@frozen
class CreateWithConflicts(Model[ContendedBucket]):
    @process
    async def writer(self, s: ContendedBucket) -> None:
        with suppress(ConditionalRequestConflict):
            await s.s3.put("new", {"n": 1}, if_none_match="*")


@frozen
class Overwrite(Model[Bucket]):
    @process
    async def writer(self, s: Bucket) -> None:
        await s.s3.put("new", {"n": 1})
        await s.s3.delete("new")


@pytest.mark.parametrize("engine", ["python", "asyncio"])
@pytest.mark.parametrize(
    ("model", "warns"), [(Create, True), (CreateWithConflicts, False), (Overwrite, False)]
)
def test_a_missing_409_is_reported_for_a_conditional_write(model, warns, engine):
    result = check(model(), engine=engine)
    assert result.exit_code == (3 if warns else 0)
    assert any("409" in warning for warning in result.warnings) == warns


def test_an_etag_may_be_a_key():
    async def store_by_content():
        bucket = ObjectStore()
        etag = await bucket.put("draft", 1)
        await bucket.put(etag, 1)
        return await bucket.get(etag)

    assert asyncio.run(store_by_content()).body == 1
