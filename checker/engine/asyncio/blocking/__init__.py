"""Checks a process that is a plain `def`. Other processes run at each of its calls of a service.

A blocked C call cannot be copied or unwound, and frameworks keep their connections in globals. So the function runs in a
forked interpreter of its own, the guest, which asks the checker for everything outside it. It is then a function of the
replies that it has had: `program` memoises that function, and presents it to the engine as a coroutine.

| module | job |
|---|---|
| `messages` | what a guest asks, and how that crosses a pipe |
| `forks` | starts and ends guests |
| `program` | the checker's side: the memoised requests, and the coroutine that serves them |
| `guest`, `process` | the guest's side: any confined function, and one that has a state and services |
| `plain_methods` | lets other processes run at a method of a service that is a plain `def` |
| `isolation`, `guest_loop` | what keeps a guest from the outside world, and its event loop for `asyncio.run` |
"""
