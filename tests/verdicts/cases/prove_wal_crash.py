"""SlateDB issue 352: GC deletes the WAL file that fences a stalled writer."""

from dataclasses import dataclass, replace

from quorate import Model, Service, Shared, Size, Sort, always, frozen, process


class Writer(Sort): ...


class Fenced(Exception): ...


@dataclass(frozen=True)
class Manifest:
    epoch: int = 0
    last_compacted: int = 0
    l0: frozenset[Writer] = frozenset()


class Bucket(Service):
    manifest: Manifest = Manifest()
    wal: dict[int, list[Writer]] = {}
    boundary: int = 0

    async def read_manifest(self) -> Manifest:
        return self.manifest

    async def cas_manifest(self, old: Manifest, new: Manifest) -> None:
        if self.manifest != old:
            raise Fenced
        self.manifest = new

    async def list_wal(self) -> dict[int, list[Writer]]:
        return self.wal

    async def put_if_absent(self, wal_id: int, rows: list[Writer]) -> None:
        if wal_id in self.wal:
            raise Fenced
        self.wal[wal_id] = rows

    async def delete(self, wal_id: int) -> None:
        self.wal.pop(wal_id, None)

    async def get_boundary(self) -> int:
        return self.boundary

    async def advance_boundary(self, wal_id: int) -> None:
        self.boundary = max(self.boundary, wal_id)


class Db:
    def __init__(self, bucket, manifest, next_id, memtable, check_boundary):
        self.bucket = bucket
        self.manifest = manifest
        self.next_id = next_id
        self.memtable = memtable
        self.check_boundary = check_boundary

    @classmethod
    async def open(cls, bucket, check_boundary):
        old = await bucket.read_manifest()
        wal = await bucket.list_wal()
        new = replace(old, epoch=old.epoch + 1)
        await bucket.cas_manifest(old, new)
        rows = {row for i, rows in wal.items() if i > new.last_compacted for row in rows}
        db = cls(bucket, new, max([new.last_compacted, *wal]) + 1, rows, check_boundary)
        await db.write([])  # the fence
        return db

    async def write(self, rows):
        await self.bucket.put_if_absent(self.next_id, rows)
        if self.check_boundary and self.next_id <= await self.bucket.get_boundary():
            raise Fenced
        self.memtable.update(rows)
        self.next_id += 1

    async def flush(self):
        new = replace(self.manifest, last_compacted=self.next_id - 1, l0=self.manifest.l0 | self.memtable)
        await self.bucket.cas_manifest(self.manifest, new)
        self.manifest = new


class State(Shared):
    bucket: Bucket
    acked: set[Writer] = set()


@frozen
class Before(Model[State]):
    writers: Size[Writer] = 2
    boundary: bool = False

    @process
    async def writer(self, s: State, me: Writer) -> None:
        try:
            db = await Db.open(s.bucket, self.boundary)
            await db.write([me])
            s.acked.add(me)
            await db.flush()
        except Fenced:
            pass

    @process
    async def gc(self, s: State) -> None:
        manifest = await s.bucket.read_manifest()
        if self.boundary:
            await s.bucket.advance_boundary(manifest.last_compacted - 1)
        for wal_id in sorted(await s.bucket.list_wal()):
            if wal_id < manifest.last_compacted:
                await s.bucket.delete(wal_id)

    @always
    def acked_writes_are_recoverable(self, s: State) -> bool:
        m = s.bucket.manifest
        recovered = set(m.l0)
        for wal_id, rows in s.bucket.wal.items():
            if wal_id > m.last_compacted:
                recovered.update(rows)
        return s.acked <= recovered


@frozen
class After(Before):
    boundary: bool = True
