"""Sends a spec's own requests to the cluster that runs it, and returns the replies in the caller's classes."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Never

import httpx

from checker.lang import NodeProtocol
from checker.lang.hints import members, type_arguments
from checker.lang.protocol import C
from checker.library.node_specs import instantiate_protocol
from impl.client.errors import StoreError, StoreUnavailable, require_success
from impl.cluster import settings
from impl.cluster.client import Client
from impl.cluster.node_config import build_node_config
from impl.codec import Malformed, class_of, plain_type
from impl.services.generic.from_spec import load_protocol
from impl.services.generic.notation import format_type, format_value
from impl.services.generic.setup import build_types
from impl.services.generic.types import Types
from impl.storage.journal import decode_bytes


def find_types(folder: Path, request_class: type[Any]) -> Types:
    """Return the types of a cluster's protocol, as the program that has this class of request has imported them.

    The nodes run their own copy of the spec. Its classes are not those of the caller, who could not match on its replies.
    """
    cluster = settings.read(folder)
    config = build_node_config(folder, cluster, next(iter(cluster.nodes)))
    name = config.spec.name.rpartition(":")[2]
    imported = (cls for cls in _list_subclasses(NodeProtocol) if cls.__name__ == name)
    spec = next((cls for cls in imported if _takes(cls, request_class)), None)
    spec = spec or load_protocol(folder, config.spec.name)
    types = build_types(instantiate_protocol(spec, config.spec.constants, len(config.nodes)), config, {})
    if not _takes(spec, request_class):
        forms = "no requests" if types.command is Never else format_type(types, types.command)
        raise StoreError(
            f"`{request_class.__module__}.{request_class.__qualname__}` is not a request of `{spec.__name__}`, which takes {forms}. "
            "Import the class of the request from the spec's file."
        )
    return types


def _list_subclasses(cls: type[Any]) -> Iterator[type[Any]]:
    for subclass in type.__subclasses__(cls):
        yield subclass
        yield from _list_subclasses(subclass)


def _takes(protocol: type[Any], request_class: type[Any]) -> bool:
    return request_class in map(class_of, members(plain_type(type_arguments(protocol, NodeProtocol).get(C))))


def send_request(client: Client, types: Types, request: Any) -> Any:
    """Offer a request to the nodes until one accepts it, and return its reply. See `Store.request`."""
    body = {"text": format_value(request)}
    response = client.persist("POST", "/v1/requests", again=False, is_refusal=_is_refusal, json=body)
    if response.status_code == httpx.codes.CONFLICT:
        raise StoreError(f"not done: the handler failed: {response.json()['error']}")
    answer = json.loads(require_success(response).content, object_hook=decode_bytes)
    if answer["outcome"] == "replied":
        try:
            return types.codec.value(answer["reply"], types.reply)
        except Malformed as error:
            raise StoreUnavailable(
                f"the reply {answer['text']:.200} does not fit this program's version of the spec: {error}"
            ) from error
    if types.reply is Never:
        return None
    why = "its reply may be meant for another client" if answer.get("ambiguous") else "no reply came in time"
    raise StoreUnavailable(f"the outcome is unknown: a node has accepted the request, but {why}")


def _is_refusal(response: httpx.Response) -> bool:
    return response.status_code == httpx.codes.CONFLICT and response.json().get("outcome") == "refused"
