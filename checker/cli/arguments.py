"""Arguments that may begin with a hyphen: values, amounts and names that users have, and not options.

The rule it keeps: what stands in the place of an argument is that argument, and whatever is neither that nor an option of
the command is refused.  The first argument is the exception.  Two hyphens there are more likely a slip in an option, so such a
name has to come after `--`; and where the first argument may be left out, so does a name with one hyphen.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from difflib import get_close_matches

import click

from checker.cli.streams import Command

HYPHENS = (
    "What follows the first argument is taken as it is, also if it begins with a hyphen, as -5 and --help do, unless it is one "
    "of the options above.  After `--` nothing is an option: so write `--` before a name like --this."
)


class Taking(Command):
    """A command whose arguments may begin with a hyphen."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Put options before `--`, and arguments after it."""
        options, arguments = self._sorted(ctx, deque(args))
        return super().parse_args(ctx, [*options, "--", *arguments] if arguments else options)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Say how arguments are told from options."""
        formatter.write_paragraph()
        with formatter.indentation():
            formatter.write_text(HYPHENS)

    def _sorted(self, ctx: click.Context, rest: deque[str]) -> tuple[list[str], list[str]]:
        """The options in what was written, each with its value, and the arguments."""
        places = [each for each in self.params if isinstance(each, click.Argument)]
        flags = dict(self._flags())
        options: list[str] = []
        arguments: list[str] = []
        while rest:
            word = rest.popleft()
            name, given, _ = word.partition("=")
            missing = len(places) - len(arguments)
            if word == "--" and (not arguments or not missing or len(rest) == missing):
                arguments += rest
                break
            if name in flags:
                options.append(word)
                if not flags[name] and not given and rest:
                    options.append(rest.popleft())
            elif not word.startswith("-") or word == "-":
                arguments.append(word)
            elif not arguments and self._looks_like_option(ctx, word, places[0]):
                if word not in self.get_help_option_names(ctx):
                    raise self._unknown(ctx, name, flags, places[0])
                options.append(word)
            elif missing:
                arguments.append(word)
            else:
                raise self._unknown(ctx, name, flags)
        return options, arguments

    def _unknown(
        self, ctx: click.Context, name: str, flags: Iterable[str], place: click.Argument | None = None
    ) -> click.UsageError:
        """What is said of a word that is no option, in the place of an argument or after all of them."""
        near = get_close_matches(name, flags, 1)
        advice = f".  Is it {near[0]}?" if near else ""
        if place is not None:
            advice = advice or "."
            advice += f"  If it is {place.make_metavar(ctx)}, write `--` before it, and options before that"
        return click.UsageError(f"there is no option `{name}` here{advice}", ctx)

    def _flags(self) -> Iterator[tuple[str, bool]]:
        """The names of the options, and whether each stands for itself."""
        for option in self.params:
            if isinstance(option, click.Option):
                for name in (*option.opts, *option.secondary_opts):
                    yield name, option.is_flag

    def _looks_like_option(self, ctx: click.Context, word: str, first: click.Argument) -> bool:
        """Whether a word in the place of the first argument is no name."""
        return word.startswith("--") or word in self.get_help_option_names(ctx) or not first.required
