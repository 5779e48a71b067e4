"""A stand-in for Pyodide: the page is the real one, and its Python runs beside the server, with the files of the site's archive alone.

So the pages, their workers and the answers are tested where there is no copy of Pyodide.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import SimpleHTTPRequestHandler
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any

from tests.browser.test_site import IN_BROWSER, files_in

LOADS = """
const me = Math.random(); // each worker has a Python of its own
function ask(question, spec, data) {
  const request = new XMLHttpRequest();
  request.open("POST", "/python/" + me, false);
  request.send(`${question} ${spec} ${data}`);
  return request.responseText;
}
const modules = {
  psutil: {},
  "checker.browser.in_browser": { Worker: () => ({ answer: ask }) },
  "checker.exercises.on_site": { answer: (name, text) => ask("judge", "-", JSON.stringify({ name, text })) },
};
export async function loadPyodide() {
  return { unpackArchive() {}, _module: { HEAPU8: [] }, runPython() {}, pyimport: (name) => modules[name] };
}
"""


@contextmanager
def pythons(site: Path) -> Iterator[type[SimpleHTTPRequestHandler]]:
    """What answers the pages of a site, and ends its Pythons at last."""
    running: dict[str, subprocess.Popen[str]] = {}
    starting = Lock()
    with TemporaryDirectory() as folder:

        def python(name: str) -> subprocess.Popen[str]:
            with starting:
                if name not in running:
                    own = Path(folder) / str(len(running))
                    for file, data in files_in(site).items():
                        (own / file).parent.mkdir(parents=True, exist_ok=True)
                        (own / file).write_bytes(data)
                    command = [sys.executable, "-I", "-S", "-c", IN_BROWSER, str(own)]
                    running[name] = subprocess.Popen(
                        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
                    )
                return running[name]

        class Answering(SimpleHTTPRequestHandler):
            def log_message(self, format: str, *args: Any) -> None:
                pass

            def do_POST(self) -> None:
                asked = self.rfile.read(int(self.headers["Content-Length"])).decode()
                process = python(self.path)
                assert process.stdin is not None
                assert process.stdout is not None
                process.stdin.write(asked + "\n")
                process.stdin.flush()
                answer = process.stdout.readline().encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

        yield Answering
        for process in running.values():
            process.kill()
            process.communicate()
