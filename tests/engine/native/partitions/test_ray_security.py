"""Which interfaces a local Ray listens on, and token authentication.  Ray runs only in an isolated network."""

import json
import os
import subprocess
import sys
import tempfile
from importlib.util import find_spec
from ipaddress import ip_address
from pathlib import Path

import pytest

from tests.own_network import EXTERNAL_ADDRESS, WITH_INTERFACE, namespaces

pytestmark = [
    pytest.mark.external,
    pytest.mark.python("3.14"),  # Ray has no build for a later one
    pytest.mark.skipif(find_spec("ray") is None, reason="Ray is an extra: pip install -e '.[ray]'"),
    pytest.mark.skipif(not namespaces(), reason="network namespaces are not available"),
]

LOCAL = """
import json, psutil
from checker.tools.parallel_map import on_cluster, side_by_side

def work(number, stopped):
    import checker.lang, impl.gc_tuning
    return number + 1

with on_cluster("local"):
    assert list(side_by_side(work, [1], 1)) == [2]
    # The namespace holds nothing but Ray, so these are the sockets of all its processes.
    print(json.dumps([one.laddr.ip for one in psutil.net_connections() if one.status == psutil.CONN_LISTEN]))
"""

REFUSED = """
from checker.engine.search.ray_cluster import connect
from checker.lang.errors import CallError
try:
    connect("local")
except CallError as error:
    import ray
    print(error.problem.code, ray.is_initialized())
"""

OTHER_VERSION = """
import os, socket
os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"
import ray
servers = []
ray.init = lambda **options: servers.append(socket.create_server(("0.0.0.0", 0)))
ray.shutdown = lambda: print("stopped")
"""

CLUSTER = f"""
import os, subprocess, sys
from pathlib import Path

def run(*command, **variables):
    return subprocess.run(command, env={{**os.environ, **variables}}, capture_output=True, text=True)

ray, quorate = (str(Path(sys.executable).with_name(name)) for name in ("ray", "quorate"))
run(ray, "get-auth-token", "--generate").check_returncode()
head = [ray, "start", "--head", "--port", "6379", "--num-cpus", "1", "--include-dashboard", "false"]
subprocess.run(head, stdout=sys.stderr, check=True)
for variables in ({{"HOME": os.path.abspath("other")}}, {{"RAY_AUTH_TOKEN": "wrong"}}, {{}}):
    result = run(quorate, "check", "consensus", "--no-temporal", "--ray", "{EXTERNAL_ADDRESS}:6379", **variables)
    print(result.returncode, "error[ray/token]" in result.stderr)
    print(result.stderr, file=sys.stderr)
"""


def run(script: str, folder: Path) -> str:
    """Run a script with its own network, home folder and Ray settings; return what it prints."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("RAY_")}
    with tempfile.TemporaryDirectory() as short:  # the path of a Unix socket has at most 107 bytes
        environment |= {"HOME": str(folder), "RAY_TMPDIR": short, "RAY_USAGE_STATS_ENABLED": "0"}
        command = [*WITH_INTERFACE, sys.executable, "-P", "-c", script]
        result = subprocess.run(
            command, cwd=folder, env=environment, capture_output=True, text=True, timeout=500
        )
    print(result.stderr, file=sys.stderr)
    assert result.returncode == 0
    return result.stdout


def test_a_local_cluster_listens_on_loopback_and_ignores_the_current_folder(tmp_path: Path) -> None:
    for name in ("checker.py", "impl.py", "attrs.py"):
        (tmp_path / name).write_text("raise ImportError('imported a file of the project')")
    addresses = [ip_address(host) for host in json.loads(run(LOCAL, tmp_path))]
    assert len(addresses) >= 4  # the control store, the raylet, the driver and a worker
    assert [
        address for address in addresses if not (getattr(address, "ipv4_mapped", None) or address).is_loopback
    ] == []


def test_a_local_cluster_is_refused_if_ray_was_imported_before(tmp_path: Path) -> None:
    assert run("import ray" + REFUSED, tmp_path) == "ray/not-loopback False\n"


def test_a_ray_that_listens_elsewhere_is_stopped(tmp_path: Path) -> None:
    assert run(OTHER_VERSION + REFUSED, tmp_path) == "stopped\nray/not-loopback False\n"


def test_a_cluster_needs_the_right_token(tmp_path: Path) -> None:
    """No token, a wrong one, and the one that the documented command generates."""
    assert run(CLUSTER, tmp_path).splitlines() == ["2 True", "2 True", "0 False"]
