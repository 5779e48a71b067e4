from quorate import Model, Service, Shared, Size, Sort, always, frozen, process


class Writer(Sort): ...


class Bucket(Service):
    files: dict[int, list[Writer]] = {}

    async def put(self, number: int, rows: list[Writer]) -> None:
        self.files[number] = rows


class State(Shared):
    bucket: Bucket


@frozen
class Log(Model[State]):
    writers: Size[Writer] = 2

    async def write(self, s, number, rows):
        await s.bucket.put(number, rows)
        return len(rows)

    @process
    async def writer(self, s: State, me: Writer) -> None:
        count = await self.write(s, 1, [])
        await self.write(s, count + 2, [me])

    @always
    def small(self, s: State) -> bool:
        return all(len(rows) <= 1 for rows in s.bucket.files.values())
