"""Reads and writes `cluster.toml`, the configuration that all nodes of a cluster share.

    service = "store"

    [nodes.alpha]
    peers = "10.0.0.1:7100"      # where the other nodes reach it
    clients = "10.0.0.1:7200"    # where clients do

The same folder holds the certificates, the client token and a subfolder for each local node.
"""

import re
import tomllib
from collections import Counter
from ipaddress import ip_address
from pathlib import Path
from typing import Any

import cattrs
import tomli_w
from attrs import Factory, fields, frozen

from checker.files.text import read_text
from checker.lang.errors import MANUAL, CallError, nearest
from impl.cluster.toml_locations import locate_setting
from impl.network.addresses import Address

FILE = "cluster.toml"
DOCS_HINT = f"{MANUAL}/operating.md lists the valid settings."


@frozen
class NodeSettings:
    """A node's peer and client addresses."""

    peers: Address
    clients: Address


@frozen
class Timing:
    """The ranges, in seconds, of the heartbeat interval and the election timeout (`patience`). Longer times
    delay failure detection.
    """

    heartbeat: tuple[float, float] = (0.1, 0.1)
    patience: tuple[float, float] = (0.5, 1.0)


@frozen
class Logs:
    """Size limits for logs and journals, in megabytes. 0 means no limit."""

    log: int = 16  # size at which `log.jsonl` is rotated
    journal: int = 4000  # size at which the journal stops
    files: int = 4  # number of rotated files to keep


@frozen
class SpecSettings:
    """The spec that the service `spec` runs: a library id, or `file.py:Class` relative to the cluster's folder."""

    name: str = ""
    constants: tuple[str, ...] = ()  # NAME=VALUE, as for -c


@frozen
class Settings:
    """The contents of `cluster.toml`."""

    service: str
    nodes: dict[str, NodeSettings]
    timing: Timing = Factory(Timing)
    routes: dict[str, dict[str, Address]] = Factory(dict)  # per-node overrides of peer addresses
    tls: bool = True
    journal: bool = False  # record every step, for `quorate validate`
    logs: Logs = Factory(Logs)
    began_with: list[str] = Factory(list)  # the initial nodes, if the membership has changed
    spec: SpecSettings = Factory(SpecSettings)
    timers: dict[str, tuple[float, float]] = Factory(dict)  # timeout ranges in seconds, by timer name
    tick: float | None = None  # in seconds, if some timers have durations


def read(folder: Path) -> Settings:
    """Read the settings of the cluster in a folder.

    Raises:
        CallError: if the file is missing or wrong.
    """
    path = folder / FILE
    if not path.exists():
        raise CallError(
            "cluster/none",
            f"there is no cluster in `{folder}`",
            why=f"It has no file {FILE}.",
            instead="Create a cluster with `quorate cluster init`, or pass its folder with --cluster.",
        )
    text = read_text(path, "cluster/unreadable", DOCS_HINT)
    try:
        plain = tomllib.loads(text)
        check_names(plain)
        cluster = from_toml(text)
        check_nodes(cluster.nodes)
        for low, high in cluster.timers.values():
            _check_range(low, high)
        if cluster.tick is not None and not 0.001 <= cluster.tick <= 86_400:
            raise ValueError(f"`tick` is {cluster.tick}, but must be between 0.001 and 86400 seconds")
        return cluster
    except (ValueError, RecursionError, cattrs.BaseValidationError) as error:
        reasons = _format_errors(error)
        raise CallError(
            "cluster/unreadable",
            f"`{path}` cannot be understood",
            why="; ".join(reasons),
            instead=DOCS_HINT,
            at=locate_setting(reasons[0], text, str(path)),
        ) from error


def check_names(plain: dict[str, Any]) -> None:
    """Check that each name in the file is known, since a misspelt setting would have no effect.

    Raises:
        ValueError: if not.
    """
    nodes = plain.get("nodes")
    tables = [
        ("cluster", plain, Settings),
        ("cluster.timing", plain.get("timing"), Timing),
        ("cluster.logs", plain.get("logs"), Logs),
        ("cluster.spec", plain.get("spec"), SpecSettings),
    ]
    if isinstance(nodes, dict):
        tables += [(f"cluster.nodes[{name!r}]", node, NodeSettings) for name, node in nodes.items()]
    for where, table, kind in tables:
        if not isinstance(table, dict):
            continue
        known = [field.name for field in fields(kind)]
        for name in table:
            if name not in known:
                hint = nearest(name.lower(), known)
                raise ValueError(f"there is no setting `{name}`; {hint.rstrip('.')} @ {where}.{name}")


def check_nodes(nodes: dict[str, NodeSettings]) -> None:
    """Check that there are nodes with valid names, and that no two addresses are the same.

    Raises:
        ValueError: if not.
    """
    if not nodes:
        raise ValueError("No nodes are defined: add a [nodes.NAME] table for each node.")
    for name in nodes:
        check_name(name)
    addresses = Counter(str(address) for node in nodes.values() for address in (node.peers, node.clients))
    if duplicates := [address for address, count in addresses.items() if count > 1]:
        raise ValueError(
            f"{', '.join(duplicates)} given more than once: each node needs two unique addresses."
        )


def check_name(name: str) -> None:
    """Check that a node name is valid. It is also used as a folder name, so it must not clash with the file `token`.

    Raises:
        ValueError: if not.
    """
    if not re.fullmatch(r"[A-Za-z0-9-]{1,40}", name) or name == "token":
        raise ValueError(
            f"No node can be called `{name}`: use up to 40 letters, digits and hyphens; `token` is reserved."
        )


def check_host(host: str) -> None:
    """Check that a string is a host name or IP address without a port.

    Raises:
        ValueError: if not.
    """
    if not re.fullmatch(r"[A-Za-z0-9._-]{1,253}", host) and not is_ipv6(host):
        raise ValueError(f"{host!r} is not a valid host: use a name or an address, without a port.")


def is_ipv6(host: str) -> bool:
    """True if `host` is an IPv6 address."""
    try:
        return ip_address(host).version == 6
    except ValueError:
        return False


def _format_errors(error: Exception) -> list[str]:
    if isinstance(error, cattrs.BaseValidationError):
        return cattrs.transform_error(error, path="cluster", format_exception=_format_value_error)
    return [str(error)]


def _format_value_error(error: BaseException, kind: type[Any] | None) -> str:
    """Format the error for one value, using the message from a hook below or from cattrs."""
    if isinstance(error, AttributeError):  # cattrs found a string where a table belongs
        return "a table is needed"
    return str(error) if type(error) is ValueError else cattrs.v.format_exception(error, kind)


def parse_address(text: Any, _: Any = None) -> Address:
    """Parse `host:port`.

    Raises:
        ValueError: if the string is not a valid address.
    """
    host, colon, port = str(text).strip().rpartition(":")
    if (
        not colon
        or not host
        or re.search(r"[\s/@]", host)
        or not port.isdecimal()
        or not 0 < int(port) < 1 << 16
    ):
        raise ValueError(f'{text!r} is not a valid address: write host:port, as in "10.0.0.1:7100"')
    return Address(host.strip("[]"), int(port))


def _parse_bool(value: Any, _: Any) -> bool:
    if not isinstance(value, bool):
        raise ValueError(f"{value!r} is neither true nor false")
    return value


def _check_range(low: float, high: float) -> None:
    if not 0 < low <= high:
        raise ValueError(f"[{low}, {high}] is not a valid range of seconds: write the shorter one first")


def _parse_timing(table: Any, _: Any) -> Timing:
    timing: Timing = _PLAIN.structure(table, Timing)
    for low, high in (timing.heartbeat, timing.patience):
        _check_range(low, high)
    if timing.patience[0] < 2 * timing.heartbeat[1]:
        raise ValueError(
            f"an election timeout (`patience`) of {timing.patience[0]} s is less than two heartbeats, so followers would keep timing out"
        )
    return timing


def _parse_count(value: Any, _: Any) -> int:
    if type(value) is not int or value < 0:
        raise ValueError(
            f"{value!r} is not a valid number of megabytes or files: write a non-negative integer"
        )
    return value


def write(folder: Path, cluster: Settings) -> None:
    """Write `cluster.toml`, omitting settings that have their default values."""
    (folder / FILE).write_text(to_toml(cluster), encoding="utf-8")


def to_toml(cluster: Settings) -> str:
    """Serialise settings as TOML."""
    return tomli_w.dumps(_CONVERTER.unstructure(cluster))


def from_toml(text: str) -> Settings:
    """Parse settings from TOML.

    Raises:
        ValueError, cattrs.BaseValidationError: if they are invalid.
    """
    return _CONVERTER.structure(tomllib.loads(text), Settings)


_PLAIN = cattrs.Converter(forbid_extra_keys=True)
_CONVERTER = cattrs.Converter(forbid_extra_keys=True, omit_if_default=True)
_CONVERTER.register_structure_hook(bool, _parse_bool)
_CONVERTER.register_structure_hook(int, _parse_count)
_CONVERTER.register_structure_hook(Timing, _parse_timing)
_CONVERTER.register_unstructure_hook(Address, str)
_CONVERTER.register_structure_hook(Address, parse_address)
