"""An explorer as users meet it: on a socket of loopback, and in a browser where the machine has one."""

import shutil
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from checker.explorer.explorer import Explorer
from checker.explorer.server import open_listener, server
from tests.explorer.walks import make_explorer
from tests.teaching.manual import write_example


def build_example_site(folder):
    """Build a site with a lecturer's spec and exercise in a new process, and return its folder."""
    if shutil.which("npm") is None:
        pytest.skip("npm is not installed")
    spec = write_example(folder / "course").with_name("replica.py")
    options = ["--site", folder / "site", "--include", spec.parent, "--include", spec]
    subprocess.run([sys.executable, "-m", "checker", "explore", *options], check=True)
    return folder / "site"


@pytest.fixture(scope="session")
def site(tmp_path_factory):
    return build_example_site(tmp_path_factory.mktemp("lecturer"))


@pytest.fixture
def serve() -> Iterator[Callable[..., str]]:
    """Serves explorers until the end of the test; gives their addresses."""
    running: list[tuple[Any, threading.Thread, Explorer | None]] = []

    def serving(spec: str | None, *constants: str) -> str:
        explorer = None if spec is None else make_explorer(spec, *constants)
        listener = open_listener(0)
        http_server = server(explorer, listener)
        thread = threading.Thread(target=http_server.run, kwargs={"sockets": [listener]}, daemon=True)
        thread.start()
        running.append((http_server, thread, explorer))
        return f"http://localhost:{listener.getsockname()[1]}/"

    yield serving
    for instance, thread, explorer in running:
        if explorer is not None:
            explorer.end()
        instance.should_exit = True
        thread.join()


@pytest.fixture(scope="module")
def chromium() -> Iterator[Any]:
    """The browser of the system, driven by Playwright; a test is skipped with the reason where either is missing."""
    driver = pytest.importorskip("playwright.sync_api", reason="Playwright is not installed")
    path = shutil.which("chromium")
    if path is None:
        pytest.skip("there is no chromium here; on Debian: apt-get install chromium")
    with driver.sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=path, args=["--disable-dev-shm-usage"])
        yield browser
        browser.close()
