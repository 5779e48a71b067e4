"""Finds objects that a logger nested in another object or in a string, and the `jq` command that extracts them.

The rule it keeps: nothing is taken out unasked.  It does not know what the objects are about.
"""

from __future__ import annotations

import json
from typing import Any

from checker.files.strict_json import DECODER


def unwrapped(name: str, data: Any, file: str) -> tuple[Any, str]:
    """What stands under a name of each object of a file, read once more if it is the text of an object; and how `jq` takes it out.

    Raises:
        ValueError: for a text that begins like an object, and is no JSON.
    """
    option = "-c"
    if isinstance(data, str) and data.lstrip().startswith("{"):
        data, option = DECODER.decode(data), "-r"
    return data, f"jq {option} '.[{json.dumps(name)}]' {file}"
