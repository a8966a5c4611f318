"""Unit tests may not access the host: a generated suite tries each forbidden kind of access, and must fail.

Three tables hold the source code of the cases. The fixture `pytest_output` writes them to files, and runs pytest once
on them, under a copy of the conftest.py that enforces the isolation. Each test here looks up its case in that output:

    table               each case becomes                expected result
    HOST_ACCESSES       a test in test_planted.py        FAILED
    OUTSIDE_TEST_BODY   a module test_aside_NUMBER.py    ERROR
    ALLOWED_ACCESSES    a test in test_planted.py        PASSED
"""

import subprocess
import sys
from pathlib import Path

import pytest

CHECKOUT = Path(__file__).resolve().parents[2]
# Templates for the generated code. Each `{}` takes a statement. The first two define a fixture called `made`.
IN_FIXTURE_SETUP = "import pytest\n@pytest.fixture\ndef made():\n    {}\n"
IN_FIXTURE_TEARDOWN = "import pytest\n@pytest.fixture\ndef made():\n    yield\n    {}\n"
IGNORING_ERRORS = "try:\n        {}\n    except Exception:\n        pass"
TEST_USING_FIXTURE = "\ndef test_it(made):\n    pass"
OPEN_HOST_FILE = "open('/etc/hostname').close()"
OPEN_HOST_FILE_IGNORING_ERRORS = IGNORING_ERRORS.format(OPEN_HOST_FILE)
# The bodies of tests that must fail.
HOST_ACCESSES = {
    "a file": OPEN_HOST_FILE,
    "a file, and the error is swallowed": OPEN_HOST_FILE_IGNORING_ERRORS,
    "a file relative to a descriptor": "import os; at = os.open('/', os.O_PATH); os.open('etc/hostname', 0, dir_fd=at)",
    "a file through /proc/self/root": "open('/proc/self/root/etc/hostname').close()",
    "a file through /proc/self/cwd": "open('/proc/self/cwd/../../../../../../../../../../etc/hostname').close()",
    "a file through a symlink": "(tmp_path / 'x').symlink_to('/etc'); (tmp_path / 'x/hostname').exists()",
    "a file is renamed": "import os; os.rename('/etc/no-such-file', tmp_path / 'x')",
    "a directory": "import os; os.listdir('/etc')",
    "changing into a directory": "import os; os.chdir('/etc')",
    "whether a file exists": "from pathlib import Path; Path('/etc/hostname').exists()",
    "whether a file exists, with os.path": "import os; os.path.exists('/etc/hostname')",
    "whether a file exists, without following": "import os; os.path.lexists('/etc/hostname')",
    "whether a file exists, by a descriptor": "import os; os.stat('etc', dir_fd=os.open('/', os.O_PATH))",
    "whether a file may be read": "import os; os.access('/etc/hostname', os.R_OK)",
    "where a link leads": "import os; os.readlink('/etc/mtab')",
    "whether a program exists": "import shutil; shutil.which('sh', path='/bin:/usr/bin')",
    "the devices": "open('/dev/zero', 'rb').close()",
    "a device path that starts like an allowed one": "open('/dev/null/../zero', 'rb').close()",
    "the processes": "open('/proc/1/environ', 'rb').close()",
    "the memory": "open('/proc/meminfo').close()",
    "the memory through /proc/self": "open('/proc/self/../meminfo').close()",
    "the mounts": "open('/proc/self/mounts').close()",
    "the network's interfaces": "import socket; socket.if_nameindex()",
    "the host's name": "import socket; socket.gethostname()",
    "the kernel": "import os; os.uname()",
    "the processors": "import os; os.cpu_count()",
    "the processors that it may use": "import os; os.sched_getaffinity(0)",
    "the load": "import os; os.getloadavg()",
    "the disk": "import shutil; shutil.disk_usage('/')",
    "the disk below its own directory": "import os; os.statvfs(tmp_path)",
    "the users": "import pwd; pwd.getpwnam('root')",
    "the groups": "import grp; grp.getgrgid(0)",
    "the owner of a file": "tmp_path.owner()",
    "a program": "import subprocess; subprocess.run(['/bin/sh', '-c', ''])",
    "a program by its name": "import subprocess; subprocess.run(['env'], env={'PATH': '/usr/bin'})",
    "a program, spawned": "import os; os.spawnv(os.P_WAIT, '/bin/true', ['true'])",
    "a program in a terminal": "import pty; pty.spawn('/bin/true')",
    "a shell": "import os; os.system('')",
    "another process": "import os; os.kill(1, 0)",
    "a library": "import ctypes; ctypes.CDLL('libc.so.6')",
    "the network": "import socket; socket.create_connection(('192.0.2.1', 1), timeout=0.1)",
    "a DNS name": "import socket; socket.getaddrinfo('example.org', 1)",
    "a service of this host": "import socket; socket.create_connection(('127.0.0.1', 2375), timeout=0.1)",
    "a port that may be taken": "import socket; socket.socket().bind(('127.0.0.1', 2375))",
    "the engine's socket": "import socket; socket.socket(socket.AF_UNIX).connect('/var/run/docker.sock')",
}
# Each is a separate module that breaks the isolation in a fixture, at import or at the end of `test_it`.
OUTSIDE_TEST_BODY = {
    "a fixture": IN_FIXTURE_SETUP.format(OPEN_HOST_FILE) + TEST_USING_FIXTURE,
    "a fixture that swallows the error": IN_FIXTURE_SETUP.format(OPEN_HOST_FILE_IGNORING_ERRORS) + TEST_USING_FIXTURE,
    "a fixture's end": IN_FIXTURE_TEARDOWN.format(OPEN_HOST_FILE) + TEST_USING_FIXTURE,
    "an import": f"{OPEN_HOST_FILE}\ndef test_it():\n    pass",
    "an existence check at import": "import os\nHAS = os.path.exists('/dev/kvm')\ndef test_it():\n    pass",
    "a leaked environment variable": "import os\ndef test_it():\n    os.environ['LEFT'] = 'x'",
    "parameters": "import os, pytest\ndef names():\n    yield from os.listdir('/etc')\n"
    "@pytest.mark.parametrize('name', names())\ndef test_it(name):\n    pass",
}
# The bodies of tests that must pass.
ALLOWED_ACCESSES = {
    "its own directory": "(tmp_path / 'x').write_text('x')",
    "a temporary file": "import tempfile; tempfile.TemporaryFile().close()",
    "the checkout": f"open({str(CHECKOUT / 'README.md')!r}).close()",
    "this Python": "import subprocess, sys; subprocess.run([sys.executable, '-c', ''], check=True)",
    "no environment": "import os; assert not {'USER', 'LANG', 'DOCKER_HOST'} & os.environ.keys()",
    "no home": "import os; assert os.listdir(os.path.expanduser('~')) == []",
    "no programs": "import shutil; assert shutil.which('sh') is None",
    # The isolation sets the time zone to UTC+5:45. The slice is the hour and the minute.
    "an odd time zone": "import time; assert time.localtime(0)[3:5] == (5, 45)",
    "its own files": "import os; at = os.open(tmp_path, os.O_PATH); assert not os.listdir(f'/proc/self/fd/{at}')",
    "its own tree": "import shutil; (tmp_path / 'a/b').mkdir(parents=True); shutil.rmtree(tmp_path / 'a')",
    "resolving its own path": "assert tmp_path.resolve(strict=True).is_dir()",
    # In tests/isolated.py, even the loopback interface is down, which gives error 101 (ENETUNREACH).
    "a service of its own": "import socket; own = socket.create_server(('127.0.0.1', 0)); "
    "assert socket.socket().connect_ex(own.getsockname()) in (0, 101)",
}
# The body at index N becomes `test_planted.py::test_N`.
TEST_BODIES = [*HOST_ACCESSES.values(), *ALLOWED_ACCESSES.values()]


@pytest.fixture(scope="module")
def pytest_output(tmp_path_factory: pytest.TempPathFactory) -> str:
    """The output of pytest on a suite with all the forbidden and the allowed accesses."""
    suite = tmp_path_factory.mktemp("planted")
    (suite / "conftest.py").write_bytes(Path(__file__).with_name("conftest.py").read_bytes())
    tests = [f"def test_{number}(tmp_path):\n    {body}\n" for number, body in enumerate(TEST_BODIES)]
    (suite / "test_planted.py").write_text("\n".join(tests), encoding="utf-8")
    for number, source in enumerate(OUTSIDE_TEST_BODY.values()):
        (suite / f"test_aside_{number}.py").write_text(source, encoding="utf-8")
    python_path = f"{CHECKOUT / 'tests'}:{CHECKOUT / 'harness'}"
    # -rA lists every test's result in the summary, and -c /dev/null ignores the project's configuration.
    options = ("-q", "-rA", "-c", "/dev/null", "-p", "no:cacheprovider", "--continue-on-collection-errors")
    # The isolation must hide these variables from the generated tests.
    host_variables = {"LANG": "C", "USER": "somebody", "DOCKER_HOST": "tcp://somewhere", "PATH": "/usr/bin:/bin"}
    result = subprocess.run(
        [sys.executable, "-m", "pytest", *options, f"--rootdir={suite}", f"--basetemp={suite}/tmp", suite],
        env={"PYTHONPATH": python_path, "PYTHONPYCACHEPREFIX": sys.pycache_prefix or "", **host_variables},
        cwd=suite,
        capture_output=True,
        text=True,
    )
    return result.stdout + result.stderr


@pytest.mark.parametrize("body", HOST_ACCESSES.values(), ids=[*HOST_ACCESSES])
def test_host_access_in_a_test_fails(pytest_output: str, body: str) -> None:
    number = TEST_BODIES.index(body)
    assert f"FAILED test_planted.py::test_{number} " in pytest_output
    # Check the reason: access must be refused even if the target does not exist on this host.
    _, _, after_heading = pytest_output.partition(f" test_{number} ")
    failure_report, _, _ = after_heading.partition("\n____")  # up to the next test's heading
    assert "a unit test may not see this host" in failure_report


@pytest.mark.parametrize("number", range(len(OUTSIDE_TEST_BODY)), ids=[*OUTSIDE_TEST_BODY])
def test_host_access_outside_the_test_body_is_an_error(pytest_output: str, number: int) -> None:
    assert f"ERROR test_aside_{number}.py" in pytest_output


@pytest.mark.parametrize("body", ALLOWED_ACCESSES.values(), ids=[*ALLOWED_ACCESSES])
def test_allowed_access_passes(pytest_output: str, body: str) -> None:
    number = TEST_BODIES.index(body)
    assert f"PASSED test_planted.py::test_{number}\n" in pytest_output
