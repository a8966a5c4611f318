"""The page of `--serve` loads everything from its own server."""

import re
import socket
import subprocess
import sys
from contextlib import suppress
from urllib.parse import urlsplit
from urllib.request import ProxyHandler, build_opener

from product.running import wait_until


def test_page_names_no_other_host(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    opener = build_opener(ProxyHandler({}))
    pages = []

    def fetch_page():
        with suppress(OSError), opener.open(f"http://127.0.0.1:{port}/", timeout=10) as response:
            pages.append(response.read().decode())
        return bool(pages)

    command = [sys.executable, "-m", "swarmdrill", "demo", "--replay", "restore-one", f"--serve={port}"]
    with subprocess.Popen(command, cwd=tmp_path) as server:
        try:
            wait_until(fetch_page, "the page")
        finally:
            server.terminate()
    addresses = re.findall(r'(?:href=|src=|url\()"([^"]+)"', pages[0])
    assert {urlsplit(address).netloc for address in addresses} == {f"127.0.0.1:{port}"}
