"""Three lint rules for the source, followed by tests which show that each rule detects what it should.

1. Only `Engine` runs docker on nodes, so that every call has a timeout and its failure is classified.
2. Only listed modules lengthen timeouts for slow hosts.
3. Machines are compared with `==` rather than `is`.

A rule takes source code and returns what breaks it. `violations(paths, rule)` returns the non-empty results by path.
"""

import ast
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from fakes.lint import parse, violations, walk

ROOT = Path(__file__).parents[3]
PACKAGE = ROOT / "harness" / "swarmdrill" / "_internal"
ENGINE_MODULE = PACKAGE / "lab" / "swarm" / "engine.py"
# The packages that work with lab nodes. The others run this host's client, or only mention commands in messages.
NODE_PACKAGES = ("lab/swarm", "lab/workload", "lab/faults", "members", "observe", "procedures", "pytestplugin")
NODE_FOLDERS = (*(PACKAGE / name for name in NODE_PACKAGES), ROOT / "scenarios", ROOT / "tests" / "drills")
NODE_SOURCES = tuple(path for folder in NODE_FOLDERS for path in sorted(folder.rglob("*.py")) if path != ENGINE_MODULE)
OTHER_SOURCES = tuple(
    path for path in sorted(PACKAGE.parent.rglob("*.py")) if path != ENGINE_MODULE and path not in NODE_SOURCES
)
# The strings in OTHER_SOURCES that may look like docker commands, by module.
ALLOWED_DOCKER_STRINGS = {
    "reports/allure/subscriber.py": ["docker stack ls"],  # recognised in events, never run
    # It runs on the lab's client, which has the registry logins and no engine of its own.
    "execution/supplied_images.py": ["docker pull --quiet "],
    # The client machine has no engine. Its docker client reaches a manager over ssh, as a user's does.
    "execution/provisioning.py": ["docker stack deploy --resolve-image never --with-registry-auth "],
    # The text of steps that `init` writes into a drill.
    "commands/init/service_drill/steps.py": [
        "docker cp ",
        "docker ps --quiet --filter label=com.docker.swarm.service.name=",
        "docker service rollback --detach ",
    ],
    # The user's own step, which a program on the node repeats.
    "data/traffic.py": ["docker exec "],
    # The name of a requirement, not a command.
    "host/setup/requirements.py": ["docker client pin"],
}
RUN_METHODS = ("run", "quietly")  # the methods that run a shell command on a machine
SHELL_CALLS = (*RUN_METHODS, "run_shell_line")
# A call of the docker client. It excludes the systemd service of that name:
# `service docker stop`, `systemctl stop docker && ...`.
DOCKER_COMMAND = re.compile(r"(?<!service )\bdocker (?!(start|stop|restart|status)\b|&|\||;)")
# Modules that may call `clock.seconds` to scale a duration for a slow host.
MAY_SCALE_TIMEOUTS = {
    # Waits and command timeouts.
    "base/waiting.py",
    "base/clock.py",
    "lab/swarm/shell.py",
    "lab/swarm/engine.py",
    "lab/machines/vagrant.py",
    "lab/faults/reboot.py",
    "commands/certify/retry/saved_machines.py",
    "data/handover/gates.py",
    # The limit on the time without a leader, which is not a wait.
    "members/upgrade.py",
    # The pauses between probes.
    "pipeline/monitoring/monitor.py",
    "pipeline/monitoring/probe_restarts.py",
    # A reply timeout that is applied on a node.
    "observe/traffic.py",
    "data/traffic.py",
    "commands/deployment/ports.py",
    # A grace period inside a wait.
    "pipeline/next_start.py",
    "pipeline/recovery.py",
    "pipeline/task_restarts.py",
    "observe/recovery/wait.py",
}


def string_literals_in(node: ast.AST) -> Iterator[str]:
    """Yield every string literal in a node, including parts of f-strings but not user messages."""
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield node.value
    if isinstance(node, ast.Call) and ast.unparse(node.func) == "message":
        return
    for each in ast.iter_child_nodes(node):
        yield from string_literals_in(each)


def called_name(call: ast.Call) -> str:
    """Return the last part of the called function's name, such as "run" for `machine.run(...)`."""
    return ast.unparse(call.func).split(".")[-1]


# Rule 1: docker runs only through `Engine`.
def direct_docker_commands(source: str) -> list[str]:
    """Return the docker commands passed to a shell, directly or through variables."""
    tree = parse(source)
    assigned_strings = strings_by_name(tree)
    strings: list[str] = []
    for argument in shell_call_arguments(tree):
        strings += string_literals_in(argument)
        for name in names_in(argument):
            strings += assigned_strings.get(name, ())
    return [text for text in strings if DOCKER_COMMAND.search(text)]


def shell_call_arguments(tree: ast.AST) -> Iterator[ast.expr]:
    """Yield the arguments of each call that runs a shell command, except `why`, which only describes the command."""
    for node in walk(tree):
        if isinstance(node, ast.Call) and called_name(node) in SHELL_CALLS:
            yield from node.args
            yield from (keyword.value for keyword in node.keywords if keyword.arg != "why")


def assigned_values(tree: ast.AST) -> dict[str, list[ast.expr]]:
    """Return the expressions that are assigned to each name anywhere in a module, regardless of scope."""
    values_by_name: dict[str, list[ast.expr]] = {}
    for node in walk(tree):
        match node:
            case ast.Assign(targets=targets, value=value):
                target_names = [name for target in targets for name in names_in(target)]
            case ast.AnnAssign(target=target, value=ast.expr() as value) | ast.NamedExpr(target=target, value=value):
                target_names = names_in(target)
            case ast.AugAssign(target=target, value=value) | ast.For(target=target, iter=value):
                target_names = names_in(target)
            case _:
                continue
        for name in target_names:
            values_by_name.setdefault(name, []).append(value)
    return values_by_name


def strings_by_name(tree: ast.AST) -> Mapping[str, list[str]]:
    """Return the strings assigned to each name anywhere in a module, directly or through other names.

    After `a = "x"` and `b = a + "y"`, the strings of `b` are "y" and "x".
    """
    literals_by_name: dict[str, list[str]] = {}
    dependencies_by_name: dict[str, set[str]] = {}  # the assigned names that appear in each name's values
    values_by_name = assigned_values(tree)
    for name, values in values_by_name.items():
        literals_by_name[name] = [text for value in values for text in string_literals_in(value)]
        used_names = {each for value in values for each in names_in(value)}
        dependencies_by_name[name] = used_names & values_by_name.keys()

    strings: dict[str, list[str]] = {name: [] for name in values_by_name}
    for name in values_by_name:
        for source_name in reachable_names(name, dependencies_by_name):
            strings[name] += literals_by_name[source_name]
    return strings


def reachable_names(start: str, dependencies_by_name: Mapping[str, set[str]]) -> list[str]:
    """Return `start` and each name that it depends on, directly or indirectly, in breadth-first order."""
    names = [start]
    for name in names:  # also visits the names that are appended below
        names += sorted(dependencies_by_name[name].difference(names))
    return names


def names_in(node: ast.AST) -> list[str]:
    return [each.id for each in ast.walk(node) if isinstance(each, ast.Name)]


def uncalled_run_methods(source: str) -> list[str]:
    """Return the run methods that are passed around uncalled, which would hide their arguments from this check."""
    tree = parse(source)
    called_expressions = {node.func for node in walk(tree) if isinstance(node, ast.Call)}
    run_methods = [node for node in walk(tree) if isinstance(node, ast.Attribute) and node.attr in RUN_METHODS]
    uncalled = [ast.unparse(node) for node in run_methods if node not in called_expressions]
    return [text for text in uncalled if not text.startswith("copy_context().")]  # `Context.run` is unrelated


def stored_docker_commands(source: str) -> list[str]:
    """Return the assigned strings that start with a docker command. Another module could pass them to a shell."""
    strings: list[str] = []
    for node in walk(parse(source)):
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value is not None:
            strings += string_literals_in(node.value)
    return [text for text in strings if re.match(r"docker [a-z]", text)]


def imports_whales(source: str) -> bool:
    """Return whether the source imports python-on-whales, the Docker client library that `Engine` wraps."""
    modules: list[str] = []
    for node in walk(parse(source)):
        if isinstance(node, ast.Import):
            modules += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            modules.append(node.module or "")
    return any(module.split(".")[0] == "python_on_whales" for module in modules)


# Rule 2: only listed modules scale timeouts.
def scales_timeouts(source: str) -> bool:
    """Return whether the source scales a timeout itself with `clock.seconds(...)`."""
    return any(
        isinstance(node, ast.Call) and ast.unparse(node.func).endswith("clock.seconds") for node in walk(parse(source))
    )


# Rule 3: machines are compared with `==`.
def compared_by_identity(source: str) -> list[str]:
    """Return the `is` comparisons of two variables. None, booleans and enum members are allowed."""
    return [
        ast.unparse(node)
        for node in walk(parse(source))
        if isinstance(node, ast.Compare)
        and isinstance(node.ops[0], ast.Is | ast.IsNot)
        and all(is_variable_or_attribute(each) for each in (node.left, node.comparators[0]))
    ]


def is_variable_or_attribute(node: ast.expr) -> bool:
    """Return whether the expression is a lowercase or private name, and so not a constant or an enum member."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name[0].islower() or name.startswith("_")
    return False


def test_every_guarded_folder_and_shell_function_exists() -> None:
    """After a rename, the rules would otherwise pass because they check nothing."""
    assert [name for name in NODE_PACKAGES if not (PACKAGE / name / "__init__.py").is_file()] == []
    code = "".join(path.read_text(encoding="utf-8") for path in PACKAGE.rglob("*.py"))
    assert [name for name in SHELL_CALLS if f"def {name}(" not in code] == []


@pytest.mark.parametrize("rule", [direct_docker_commands, stored_docker_commands, uncalled_run_methods])
def test_node_code_runs_docker_only_through_engine(rule) -> None:
    assert violations(NODE_SOURCES, rule) == {}, "use `machine.engine.typed` or `machine.engine.docker`"


def test_other_packages_pass_no_docker_command_to_a_shell() -> None:
    """These packages rarely use nodes, and run this host's docker client with an argument list, not a shell."""

    def all_docker_commands(source: str) -> list[str]:
        return sorted({*direct_docker_commands(source), *stored_docker_commands(source)})

    allowed = {f"harness/swarmdrill/_internal/{name}": commands for name, commands in ALLOWED_DOCKER_STRINGS.items()}
    assert violations(OTHER_SOURCES, all_docker_commands) == allowed


def test_only_the_engine_module_imports_python_on_whales() -> None:
    sources = {*(ROOT / "harness").rglob("*.py"), *NODE_SOURCES}
    importers = {path for path in sources if imports_whales(path.read_text(encoding="utf-8"))}
    assert importers == {ENGINE_MODULE}


def test_only_the_listed_modules_scale_timeouts() -> None:
    scaling_modules = {
        str(path.relative_to(PACKAGE))
        for path in PACKAGE.rglob("*.py")
        if scales_timeouts(path.read_text(encoding="utf-8"))
    }
    assert "members/upgrade.py" in scaling_modules  # shows that the search finds something
    assert scaling_modules <= MAY_SCALE_TIMEOUTS


def test_no_scenario_scales_timeouts() -> None:
    scenarios = [path for path in NODE_SOURCES if path.is_relative_to(ROOT / "scenarios")]
    assert [path for path in scenarios if scales_timeouts(path.read_text())] == []


def test_machines_are_not_compared_by_identity() -> None:
    """The rule flags any `is` between two variables, so packages that compare other objects that way are exempt."""
    # The listed directories are the exempt packages.
    sources = [path for path in NODE_SOURCES if path.parent.name not in ("sequences", "pytestplugin", "xdist")]
    assert violations(sources, compared_by_identity) == {}


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        # Commands that are passed directly.
        ('machine.run("docker node ls")', ["docker node ls"]),
        ('machine.run(f"test -e x || docker swarm leave {force}")', ["test -e x || docker swarm leave "]),
        (
            'machine.run("for i in 1; do echo | docker config create c -; done")',
            ["for i in 1; do echo | docker config create c -; done"],
        ),
        ('machine.run("docker " + command)', ["docker "]),
        ('self._shell.quietly(f"timeout 5 docker {line}")', ["timeout 5 docker "]),
        ('machine.run(command="docker node ls")', ["docker node ls"]),
        ('machine.run("true", stdin="docker node ls")', ["docker node ls"]),
        # Commands that are passed through a variable or a helper.
        ('line = f"timeout 5 docker {x}"\nmachine.run(line)', ["timeout 5 docker "]),
        ('line: str = "docker node ls"\nmachine.run(f"timeout 5 {line}")', ["docker node ls"]),
        ('first = "timeout 5 docker "\nline = first + x\nmachine.run(line)', ["timeout 5 docker "]),
        ('line = "sudo"\nline += " docker ps"\nmachine.run(line)', [" docker ps"]),
        ('run_shell_line(machine, f"docker stack deploy {name}", told)', ["docker stack deploy "]),
        ('for line in ("docker ps",):\n    machine.run(line)', ["docker ps"]),
        ('machine.run(line := "docker ps")', ["docker ps", "docker ps"]),  # as a literal, and as the value of `line`
        # Harmless look-alikes.
        ('machine.run("service docker stop")', []),
        ('machine.run("systemctl stop docker")', []),
        ('machine.run("systemctl stop docker && ! pgrep -x dockerd")', []),
        ('machine.run("tail /var/log/docker.log")', []),
        ('machine.engine.typed("node ls", why="docker node ls")', []),
        ('machine.run("true", why="what docker says")', []),
    ],
)
def test_direct_docker_command_is_detected(source: str, expected: list[str]) -> None:
    assert direct_docker_commands(source) == expected


def test_uncalled_run_method_is_detected() -> None:
    assert uncalled_run_methods('run = machine.run\nrun("docker ps")') == ["machine.run"]
    assert uncalled_run_methods("on_each(machine.shell.quietly, lines)") == ["machine.shell.quietly"]
    assert uncalled_run_methods('machine.run("true")') == []


def test_stored_docker_command_is_detected() -> None:
    # The assigned string is found, and the docstring with the same text is not.
    assert stored_docker_commands('QUESTIONS = {"info": "docker info"}\ndef f(): """docker info"""') == ["docker info"]


def test_import_of_python_on_whales_is_detected() -> None:
    assert imports_whales("def f():\n    from python_on_whales.exceptions import DockerException")
    assert not imports_whales("import python_on_snakes")


def test_scaled_timeout_is_detected() -> None:
    assert scales_timeouts("wait(timeout=cluster.clock.seconds(X))")
    assert not scales_timeouts("wait(seconds=X)")


def test_comparison_by_identity_is_detected() -> None:
    assert compared_by_identity("[m for m in ms if m is not leader]") == ["m is not leader"]
    assert compared_by_identity("machine is self._victim") == ["machine is self._victim"]
    assert compared_by_identity("x is None or kind is Kind.ONE or y is True") == []
