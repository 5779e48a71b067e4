"""Values as text, in the notation of a spec: `Delete(Item(d1, 1))`. Parsing never evaluates anything."""

import ast
from contextlib import suppress
from enum import Enum
from io import StringIO
from itertools import islice
from tokenize import TokenError, generate_tokens
from types import NoneType
from typing import Any, Literal

from checker.lang import Bag, Map
from checker.lang.hints import members
from checker.lang.plain import build, field_names
from checker.lang.values import frozendict, order
from impl.codec import Malformed, is_any_record, is_sort, plain_type
from impl.services.generic.request_ids import is_request_id
from impl.services.generic.types import Types
from specs.store.tables import Table

MAX_TOKENS = 20_000
"""The most tokens in a text. Parsing blocks the node, so it must take far less time than an election timeout."""


def format_value(value: Any) -> str:
    """Format a value so that `parse_value` can read it. Sets are in canonical order."""
    if isinstance(value, Enum):
        return f"{type(value).__name__}.{value.name}"
    if is_any_record(type(value)):
        fields = (f"{name}={format_value(getattr(value, name))}" for name in field_names(type(value)))
        return f"{type(value).__name__}({', '.join(fields)})"
    if isinstance(value, Map | Table):
        entries = value.content if isinstance(value, Table) else value
        pairs = (f"{format_value(key)}: {format_value(entries[key])}" for key in sorted(entries, key=order))
        return f"{{{', '.join(pairs)}}}"
    if isinstance(value, dict | frozendict):
        return f"{{{', '.join(f'{format_value(key)}: {format_value(item)}' for key, item in value.items())}}}"
    if isinstance(value, list):
        return f"[{', '.join(map(format_value, value))}]"
    if isinstance(value, set) and not value:
        return "set()"
    if isinstance(value, set | frozenset | Bag):
        items = sorted(value.elements() if isinstance(value, Bag) else value, key=order)
        return f"{{{', '.join(map(format_value, items))}}}"
    if isinstance(value, tuple):
        return f"({', '.join(map(format_value, value))}{',' if len(value) == 1 else ''})"
    return repr(value)


def format_type(types: Types, hint: Any) -> str:
    """Format the valid values of a type, as in `Item(author=d1|d2, serial=1..3)`."""
    (cls, arguments), (low, high) = types.split(hint), types.limits(hint)
    if len(options := members(plain_type(hint))) > 1:
        return "|".join(format_type(types, option) for option in options)
    if is_any_record(cls):
        fields = (f"{name}={format_type(types, field)}" for name, field in _user_fields(types, hint).items())
        return f"{cls.__name__}({', '.join(fields)})"
    if cls is int and high is not None:
        return f"{low}..{high}"
    if cls is Literal or cls in (bool, NoneType) or is_sort(cls) or issubclass(cls, Enum):
        return "|".join(map(format_value, arguments or types.values(cls)))
    parts = ["..." if item is ... else format_type(types, item) for item in arguments]
    limit = "" if high is None else f" (at most {high})"
    if cls is tuple:
        return f"({', '.join(parts)}){limit}"
    return f"{{{': '.join(parts)}, ...}}{limit}" if parts else str(cls.__name__)


def parse_value(types: Types, text: str, hint: Any) -> Any:
    """Parse a value of the given type, and check it against the type's bounds.

    Raises:
        Malformed: if the text is not such a value.
    """
    try:
        tokens = generate_tokens(StringIO(text.strip()).readline) if len(text) > MAX_TOKENS else ()
        if any(islice(tokens, MAX_TOKENS, None)):
            raise Malformed(f"a request may have at most {MAX_TOKENS:,} values, commas and brackets")
        return _convert(types, ast.parse(text.strip(), mode="eval").body, hint)
    except Malformed:
        raise
    except (SyntaxError, TokenError, ValueError, RecursionError, MemoryError) as error:
        raise Malformed(f"`{text:.80}` cannot be parsed: {getattr(error, 'msg', error)}") from error


def _convert(types: Types, node: ast.expr, hint: Any) -> Any:
    cls, arguments = types.split(hint)
    if len(options := members(plain_type(hint))) > 1:
        for option in options:
            if _name_of(node) == getattr(types.split(option)[0], "__name__", ""):
                return _convert(types, node, option)  # its error is more precise than the union's
        for option in options:
            with suppress(Malformed):
                return _convert(types, node, option)
    elif is_any_record(cls):
        if _name_of(node) == cls.__name__:
            return _convert_record(types, node, plain_type(hint))
    elif cls in (tuple, list, frozenset, set, Bag, Map, dict, frozendict):
        if (value := _convert_collection(types, node, cls, arguments)) is not None:
            _, limit = types.limits(hint)
            if limit is None or (value.total() if cls is Bag else len(value)) <= limit:
                return value
    elif is_sort(cls) or (isinstance(cls, type) and issubclass(cls, Enum)):
        named = types.members_by_name(cls) if is_sort(cls) else cls.__members__
        if (name := ast.unparse(node).strip("'").removeprefix(f"{cls.__name__}.")) in named:
            return named[name]
    else:
        with suppress(ValueError, TypeError):
            value, (low, high) = ast.literal_eval(node), types.limits(hint)
            if cls is Literal and any(type(value) is type(each) and value == each for each in arguments):
                return value
            if type(value) is cls and (high is None or low <= value <= high):
                return value
    raise Malformed(f"expected {format_type(types, hint)}, not `{ast.unparse(node):.80}`")


def _name_of(node: ast.expr) -> str:
    """Return `Create` for `Create()`, `Create[str]()` and `Create`."""
    name = node.func if isinstance(node, ast.Call) else node
    name = name.value if isinstance(name, ast.Subscript) else name
    return name.id if isinstance(name, ast.Name) else ast.unparse(name)


def _user_fields(types: Types, record: Any) -> dict[str, Any]:
    """Return the fields that a client supplies: all but a command's own id. The id of an earlier request has no bounds."""
    is_command = plain_type(record) in map(plain_type, members(plain_type(types.command)))
    return {
        name: int if is_request_id(hint) else hint
        for name, hint in types.fields(plain_type(record)).items()
        if not (is_command and is_request_id(hint))
    }


def _convert_record(types: Types, node: ast.expr, hint: Any) -> Any:
    """A command's own id is read as 0, whether or not the text has one."""
    fields = _user_fields(types, hint)
    ids = dict.fromkeys(types.fields(hint).keys() - fields.keys(), 0)
    positional, keywords = (node.args, node.keywords) if isinstance(node, ast.Call) else ([], [])
    keywords = [each for each in keywords if each.arg not in ids]
    arguments = dict(zip(fields, positional, strict=False)) | {str(each.arg): each.value for each in keywords}
    if arguments.keys() != fields.keys() or len(positional) + len(keywords) != len(fields):
        raise Malformed(f"expected {format_type(types, hint)}, not `{ast.unparse(node):.80}`")
    values = ids | {name: _convert(types, arguments[name], fields[name]) for name in fields}
    return build(types.split(hint)[0], {name: values[name] for name in types.fields(hint)})


def _convert_collection(types: Types, node: ast.expr, cls: Any, arguments: tuple[Any, ...]) -> Any:
    """Return the collection that an expression denotes, or None if it has the wrong shape."""
    if isinstance(node, ast.Call) and _name_of(node) == cls.__name__ and len(node.args) <= 1:
        keywords = ast.Dict(
            [ast.Constant(each.arg) for each in node.keywords], [each.value for each in node.keywords]
        )
        if node.args and node.keywords:
            return None
        node = node.args[0] if node.args else keywords
    if cls in (Map, dict, frozendict):
        if not isinstance(node, ast.Dict):
            return None
        keys = [_convert(types, key, arguments[0]) for key in node.keys if key is not None]
        if len(keys) != len(node.values) or (
            cls is Map and sorted(keys, key=order) != types.values(arguments[0])
        ):
            return None
        return cls(zip(keys, (_convert(types, value, arguments[1]) for value in node.values), strict=True))
    if isinstance(node, ast.Dict) and not node.keys:
        node = ast.Tuple([])
    if not isinstance(node, ast.Tuple | ast.List | ast.Set):
        return None
    hints = arguments if cls is tuple and ... not in arguments else arguments[:1] * len(node.elts)
    if len(hints) != len(node.elts):
        return None
    return cls(_convert(types, item, hint) for item, hint in zip(node.elts, hints, strict=True))
