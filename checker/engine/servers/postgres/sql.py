"""What the text of a statement says, by sqlglot. The effects of a statement are observed in the server instead."""

from __future__ import annotations

import logging
from collections.abc import Collection
from functools import cached_property, lru_cache
from itertools import groupby, pairwise
from typing import Any

import sqlglot
from sqlglot import TokenType, exp
from sqlglot.dialects.postgres import Postgres
from sqlglot.errors import SqlglotError
from sqlglot.tokens import Token  # type: ignore[attr-defined,unused-ignore]

BEGINS = frozenset({"begin", "start"})
ENDS = frozenset({"commit", "end", "rollback", "abort"})
MARKS = frozenset({"savepoint", "release"})
RESETS = frozenset({"reset", "discard"})
_SUPPORTED = BEGINS | ENDS | MARKS | {
    *("", "select", "values", "table", "with", "insert", "update", "delete", "merge", "call", "do", "explain", "lock"),
    *("set", "reset", "show", "discard", "prepare", "execute", "deallocate", "declare", "fetch", "move", "close"),
    *("notify", "unlisten"),
}  # fmt: skip
_CREATES_IF_MISSING = tuple(
    f"create {kind} if not exists"
    for kind in ("table", "unlogged table", "index", "unique index", "sequence")
)

TIMEOUTS = {"lock_timeout": ("55P03", "lock timeout"), "statement_timeout": ("57014", "statement timeout")}
"""The settings that can end a wait for a lock, with their errors."""

_REPLACED = {
    "current_timestamp": "now()",
    "localtimestamp": "now()::timestamp",
    "current_date": "now()::date",
}
"""Keywords that would read the real clock."""

_TIMERS = frozenset(
    {
        *TIMEOUTS,
        *(
            f"{name}_timeout"
            for name in ("deadlock", "transaction", "idle_session", "idle_in_transaction_session")
        ),
    }
)
"""Settings that would start a real timer."""

_STRINGS = (TokenType.STRING, TokenType.HEREDOC_STRING, TokenType.BYTE_STRING, TokenType.UNICODE_STRING)
_LOCAL = BEGINS | ENDS | MARKS | RESETS | {"", "set", "deallocate", "close", "unlisten"}
_CHANGES = frozenset({"insert", "update", "delete", "merge", "into", "for"})


class _Tokenizer(Postgres.Tokenizer):
    COMMANDS = set()  # noqa: RUF012 - or it would skip the rest of SHOW, DO and others


def _tokenize(sql: str) -> list[Any]:
    """Text that cannot be read counts as one unknown word, so that it is refused."""
    try:
        return _Tokenizer(dialect=Postgres()).tokenize(sql)
    except SqlglotError:
        return [Token(TokenType.VAR, "?")]


@lru_cache(maxsize=4096)
def split_statements(sql: str) -> tuple[str, ...]:
    """Return the statements of a simple query."""
    groups = groupby(_tokenize(sql), lambda token: token.token_type is TokenType.SEMICOLON)
    runs = [[*tokens] for is_separator, tokens in groups if not is_separator]
    return tuple(sql[run[0].start : run[-1].end + 1] for run in runs) if len(runs) > 1 else (sql,)


@lru_cache(maxsize=4096)
def virtualise(sql: str) -> str:
    """Replace whatever would use real time, also in the body of a function."""
    tokens, parts, start, is_update = _tokenize(sql), [], 0, False
    for index, token in enumerate(tokens):
        text, word = sql[token.start : token.end + 1], token.text.lower()
        end, previous = token.end + 1, tokens[index - 1].text.lower() if index else "set"
        # The SET of an UPDATE names a column.
        is_update = token.token_type is TokenType.UPDATE or (is_update and text != ";")
        if token.token_type is TokenType.HEREDOC_STRING and token.text:
            text = text.replace(token.text, virtualise(token.text))
        elif word in _REPLACED and text.lower() == word:
            text, following = _REPLACED[word], tokens[index + 1 : index + 4]
            if [each.text for each in following[::2]] == ["(", ")"]:  # a precision
                end = following[-1].end + 1
        elif word in _TIMERS and previous in ("set", "local", "session", "reset", "show") and not is_update:
            text = f"quorate.{word}"
        elif word in _TIMERS and tokens[index - 2].text.lower() in ("set_config", "current_setting"):
            text = f"'quorate.{word}'"
        if token.start >= start:
            parts += [sql[start : token.start], text]
            start = end
    return "".join(parts) + sql[start:]


class Statement:
    """One statement. `words` are its keywords and names, in lower case."""

    def __init__(self, sql: str) -> None:
        self.sql, self._tokens = sql, _tokenize(sql)
        self._ordered = [
            word
            for each in self._tokens
            if each.token_type not in _STRINGS
            for word in each.text.lower().split()
        ]
        self.words = frozenset(self._ordered)
        self.verb = next((word for word in self._ordered if word != "(" and word != ";"), "")

    @property
    def is_supported(self) -> bool:
        """True unless it has an effect that cannot be restored.

        A CREATE ... IF NOT EXISTS that does create a relation locks it in ACCESS EXCLUSIVE mode, which is refused then.
        """
        is_known = self.verb in _SUPPORTED or " ".join(self._ordered[:6]).startswith(_CREATES_IF_MISSING)
        return is_known and self.words.isdisjoint({"currval", "lastval"})

    @property
    def sets_session(self) -> bool:
        """True if it may leave something in its session after the transaction, other than an advisory lock."""
        is_local = not {"local", "transaction", "constraints"}.isdisjoint(self._ordered[1:2])
        return (
            (self.verb == "set" and not is_local)
            or self.verb in ("prepare", "do")
            or "set_config" in self.words
            or (self.verb == "declare" and ("with", "hold") in pairwise(self._ordered))
        )

    @property
    def may_set_as_body(self) -> bool:
        """True if a function with this body may change a setting, also by dynamic SQL."""
        starts = (
            b for a, b in pairwise([";", *self._ordered]) if a in (";", "begin", "then", "else", "loop")
        )
        return not {"set", "reset"}.isdisjoint(starts) or not self.words.isdisjoint(
            {"set_config", "execute", "?"}
        )

    @property
    def is_query(self) -> bool:
        """True if it only reads, unless through a view or a function."""
        return self.verb in ("select", "with", "values", "table", "show") and self.words.isdisjoint(_CHANGES)

    @property
    def tries_lock(self) -> bool:
        """True if it takes a snapshot, and then a lock for which it does not wait."""
        is_try = any(
            word in ("nowait", "locked") or word.startswith("pg_try_advisory") for word in self.words
        )
        return is_try and self.verb != "lock"

    def tries_lock_after_read(self, tables: Collection[str], opaque: Collection[str]) -> bool:
        """True if it may get a lock whose last holder has changed rows since the snapshot. Only a locked row is read again."""
        if not self.tries_lock or self.words.isdisjoint({*tables, *opaque}):
            return False
        if self._tree is None or any(
            word.startswith("pg_try_advisory") or word in opaque for word in self.words
        ):
            return True
        reads = (each for each in self._tree.find_all(exp.Table) if each.name.lower() in tables)
        others = (exp.Lock, exp.Update, exp.Delete, exp.Insert, exp.Schema)  # `OF`, and the target of a write
        return sum(not isinstance(each.parent, others) for each in reads) > 1

    @property
    def reads_real_time(self) -> bool:
        """True if it names the time in a way that `virtualise` cannot replace."""
        texts = {each.text.lower() for each in self._tokens if each.token_type in _STRINGS}
        return bool(texts & {"now", "today"} or self.words & {"current_time", "localtime", "timeofday"})

    @property
    def is_preparation(self) -> bool:
        """True if it only affects its own transaction."""
        return self.verb in BEGINS | MARKS or (self.verb == "set" and not self.sets_session)

    @cached_property
    def may_be_constant(self) -> bool:
        """True if it names no table but the catalogue's, and nothing that shows other sessions."""
        # Pools send this function, and a session that is not busy has no lock.
        words = self.words - {"pg_advisory_unlock_all"}
        if any(
            word.startswith(("pg_lock", "pg_stat", "pg_blocking")) or "advisory" in word for word in words
        ):
            return False
        if self.reads_real_time:
            return False
        if not self.is_query or "from" not in self.words:
            return self.is_query or self.verb in _LOCAL
        return self._tree is not None and all(
            each.name.startswith("pg_") for each in self._tree.find_all(exp.Table)
        )

    def depends_on_order(self, rows: int) -> bool:
        """True if the order of a table's rows may have decided a result with this number of distinct rows."""
        if self.verb in ("", "fetch", "declare"):  # only the declaration of a cursor shows its order
            return self.verb == "declare" and "order" not in self.words
        if rows < 2 and self.words.isdisjoint({"limit", "fetch"}):
            return False
        if (tree := self._tree) is None:
            return "order" not in self.words
        for query in tree.find_all(exp.Select, exp.SetOperation):
            has_columns = any(column.find(exp.Column, exp.Star) for column in query.selects)
            if (
                query.args.get("order")
                or not has_columns
                or query.find_ancestor(exp.Exists)
                or not query.find(exp.Table)
            ):
                continue
            limit = query.args.get("limit")
            count = limit and (limit.expression or limit.args.get("count"))
            least = int(count.name) if count and count.is_int else 1
            if (query is tree and (rows > 1 or (limit and rows >= least))) or (query is not tree and limit):
                return True
        return False

    @cached_property
    def _tree(self) -> Any:
        logger = logging.getLogger("sqlglot")
        was_disabled, logger.disabled = logger.disabled, True  # it warns of syntax that it does not know
        try:
            tree = sqlglot.parse_one(self.sql, dialect="postgres")
        except SqlglotError:
            return None
        finally:
            logger.disabled = was_disabled
        return None if isinstance(tree, exp.Command) else tree


read_statement = lru_cache(maxsize=4096)(Statement)
