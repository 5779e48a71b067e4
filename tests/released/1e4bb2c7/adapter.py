"""A program that speaks version 2 of the adapter protocol. Its nodes apply the first command they see, and disagree."""

import json
import sys

print(
    json.dumps({"protocol": 2, "name": "hasty", "network": "tcp", "fakes": ["transport"], "nodes": 2}),
    flush=True,
)
me, command = 0, None
for line in sys.stdin:
    request, sends, outputs = json.loads(line), [], []
    match request:
        case {"type": "boot", "me": me, "nodes": 2, "options": {}}:
            command = None
        case {"type": "load", "me": me, "snapshot": [command]}:
            pass
        case {"type": "timeout", "timer": "propose"}:
            sends = [{"to": 1 - me, "message": {"command": me}}]
        case {"type": "receive", "sender": int(), "message": {"command": proposal}}:
            if command is None:
                command = proposal
                outputs = [{"type": "applied", "index": 1, "command": command}]
        case {"type": "restart"}:
            pass
        case _:
            sys.exit(f"not a request of version 2: {line}")
    if not request.get("quiet"):
        state = {"fingerprint": str(command), "view": {"command": command}, "snapshot": [command]}
        print(json.dumps({**state, "timers": ["propose"], "sends": sends, "outputs": outputs}), flush=True)
