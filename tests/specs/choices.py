"""Runs the coroutines of a service without an event loop, under every sequence of choices."""

import contextvars
import types

from checker.lang.processes import scheduler


class Script:
    """A scheduler that follows a prefix of choices, and then takes first options. A call suspends its caller."""

    def __init__(self, prefix):
        self.prefix, self.taken, self.alternatives = prefix, [], []

    def choose(self, options, default):
        options, depth = list(options), len(self.taken)
        if depth >= len(self.prefix):
            self.alternatives += [[*self.taken, index] for index in range(1, len(options))]
        self.taken.append(self.prefix[depth] if depth < len(self.prefix) else 0)
        return options[self.taken[-1]]

    @types.coroutine
    def call(self, service, method, arguments, keywords, effect):
        yield
        return (yield from effect())

    @types.coroutine
    def wait(self, condition, label):
        """Suspend the caller while the condition is false, and pass the condition to the code that resumes it."""
        while not condition():
            yield condition


def outcomes(function, *arguments):
    """Yield the result of a function for each sequence of its calls of `choose`."""
    prefixes = [[]]
    while prefixes:
        script, context = Script(prefixes.pop()), contextvars.copy_context()
        context.run(scheduler.set, script)
        yield context.run(function, *arguments)
        prefixes += script.alternatives


def finish(coroutine):
    """Run a coroutine to its end, and return its result."""
    while True:
        try:
            coroutine.send(None)
        except StopIteration as end:
            return end.value
