"""`swarmdrill init` writes the recommended scripts or calls the user's, and changes no existing file."""

import os
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.init.procedure import is_system_path
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.request.drill_file import read_drill

STACK = """\
services:
  db:
    image: nginx
    ports: ["8080:80"]
    volumes: ["rows:/rows", "/srv/uploads:/uploads", "/var/run/docker.sock:/s", "/etc/letsencrypt:/tls:ro"]
    deploy: {placement: {constraints: [node.hostname == db-01, node.role == worker]}}
volumes: {rows: {}}
"""
CHECK_COMMAND = ["certify", "--check", "--stand-in", "--publish-as-host"]
ANSWERS = ["--backup-on=worker1", "--restore-on=worker1", "--destination=/srv/dumps", "--disaster=volumes-lost"]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    """Enter a project that has only a stack file. It is a subdirectory, so that tests can put scripts outside it."""
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    Path("pytest.toml").write_text("[pytest]\n")
    Path("my stack.yml").write_text(STACK)


def read_all_files():
    return {str(each): each.read_bytes() for each in Path().rglob("*") if each.is_file()}


def test_restic_repository_is_a_local_directory_if_the_host_has_no_apt():
    assert main(["init"]) == ExitStatus.GOOD
    assert read_drill(Path("drill.yaml")).spec.keep == ["/srv/restic"]
    assert "\nRESTIC_REPOSITORY=/srv/restic\n" in Path("swarm-backup/backup.conf").read_text()
    assert main(CHECK_COMMAND) == ExitStatus.GOOD


def test_databases_stop_last_whatever_the_stack_is_called():
    Path("my stack.yml").write_text("""\
services:
  web: {image: nginx, volumes: ["uploads:/uploads"]}
  db: {image: "postgres:17", volumes: ["rows:/var/lib/postgresql/data"]}
  queue: {image: redis, volumes: ["jobs:/data"]}
  broker: {image: rabbitmq, hostname: broker, volumes: ["mail:/var/lib/rabbitmq"]}
volumes: {uploads: {}, rows: {}, jobs: {}, mail: {}}
""")
    assert main(["init"]) == ExitStatus.GOOD
    assert "\nSTOP_LAST=('*_broker' '*_db' '*_queue')\n" in Path("swarm-backup/backup.conf").read_text()


def test_the_user_decides_about_writable_data_that_the_backup_skips(capsys):
    Path("my stack.yml").write_text(STACK.replace(":ro", ""))
    assert main(["init"]) == ExitStatus.GOOD
    assert "`data: {exclude: [/etc/letsencrypt]}`" in capsys.readouterr().err
    assert main(CHECK_COMMAND) == ExitStatus.BAD_REQUEST
    assert not read_drill(Path("drill.yaml")).spec.copied_off


def test_the_drill_calls_the_scripts_and_their_settings_fit_the_stack(monkeypatch):
    monkeypatch.setattr(sources, "has_apt", lambda: True)
    assert main(["init"]) == ExitStatus.GOOD
    drill = read_drill(Path("drill.yaml")).spec
    settings = Path("swarm-backup/backup.conf").read_text()
    assert all(os.access(step.run.split()[0], os.X_OK) for step in (*drill.prepare, *drill.backup, *drill.restore))
    assert drill.data.volumes == ["app_rows"]
    assert drill.data.binds == ["/srv/uploads"]
    assert drill.data.backup_files == {"app_rows": ["snapshots/*"], "/srv/uploads": ["snapshots/*"]}
    assert "\nSTACK_FILES=('my stack.yml')\n" in settings
    nodes_line = next(line for line in settings.splitlines() if line.startswith("NODES="))
    assert "db-01" in nodes_line
    sftp = drill.servers.sftp
    assert f"\nRESTIC_REPOSITORY=sftp:{sftp.user}@{sftp.host}:{sftp.directories[0]}\n" in settings
    assert main(CHECK_COMMAND) == ExitStatus.GOOD


def test_existing_files_are_kept_and_named(capsys):
    Path("swarm-backup").mkdir()
    for name in ("swarm-backup/backup.conf", ".gitignore"):
        Path(name).write_text("mine")
    Path("swarm-backup/node.sh").symlink_to("../elsewhere")
    before = read_all_files()
    assert main(["init"]) == ExitStatus.GOOD
    assert before.items() < read_all_files().items(), "files are added, and none is changed"
    assert not Path("elsewhere").exists()
    assert "as they are: swarm-backup/backup.conf, swarm-backup/node.sh" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("backup", "mode", "command"),
    [
        pytest.param("bin/my job", 0o755, "'./bin/my job'", id="executable"),
        pytest.param("job.py", 0o644, "/usr/bin/env python3 ./job.py", id="not executable"),
    ],
)
def test_the_users_scripts_replace_the_recommended_ones(backup, mode, command):
    Path(backup).parent.mkdir(exist_ok=True)
    Path(backup).write_text("#!/usr/bin/env python3\r\n")
    Path("../restore.sh").write_text("true\n")
    Path(backup).chmod(mode)
    assert main(["init", f"--backup={Path(backup).absolute()}", "--restore=../restore.sh", *ANSWERS]) == ExitStatus.GOOD
    drill = read_drill(Path("drill.yaml")).spec
    assert drill.backup[0].run == command
    assert drill.restore[0].run == "bash ./restore.sh"
    assert drill.carry == [backup, "../restore.sh"]  # the files that are copied to the nodes
    assert not Path("swarm-backup").exists()
    assert main(CHECK_COMMAND) == ExitStatus.GOOD


@pytest.mark.parametrize(
    ("options", "error"),
    [
        pytest.param(["--backup=job.sh"], "both --backup and --restore", id="no restore script"),
        pytest.param(["--backup=job.sh", "--restore=gone.sh"], "there is no gone.sh", id="missing script"),
        pytest.param(["--backup=job.sh", "--restore=../job.sh"], "the same name", id="same file name"),
        pytest.param([], "swarm-backup already exists", id="swarm-backup is a file"),
    ],
)
def test_a_bad_request_writes_nothing(options, error, capsys):
    for name in ("job.sh", "../job.sh", "swarm-backup"):
        Path(name).write_text("true\n")
    before = read_all_files()
    assert main(["init", *options]) == ExitStatus.BAD_REQUEST
    assert read_all_files() == before
    assert error in capsys.readouterr().err


def test_system_paths_are_distinguished_from_similar_data_paths():
    system = ["/", "/etc", "/etc/ssh/", "/var/log/audit", "/root/.ssh", "/var/lib/docker/volumes", "/usr/lib/x"]
    data = ["/srv", "/etc/letsencrypt", "/home/app", "/var/lib/postgresql", "/library", "/usr/share/nginx/html"]
    assert [*filter(is_system_path, system + data)] == system


@pytest.mark.parametrize("mode", [0o644, 0o755])
def test_a_script_without_a_shebang_gets_the_interpreter_of_its_extension(mode):
    Path("job.py").touch(mode)
    assert main(["init", "--backup=job.py", "--restore=job.py", *ANSWERS]) == ExitStatus.GOOD
    assert read_drill(Path("drill.yaml")).spec.backup[0].run == "python3 ./job.py"


def draft_for(script):
    Path("job.sh").write_text(script)
    assert main(["init", "--backup=job.sh", "--restore=job.sh", *ANSWERS]) == ExitStatus.GOOD
    assert main(CHECK_COMMAND) == ExitStatus.GOOD
    return read_drill(Path("drill.yaml")).spec


def test_backups_and_configuration_are_not_data_for_the_scripts():
    Path("db.conf").touch()
    Path("my stack.yml").write_text(STACK.replace('["rows', '["/srv/dumps:/out", "./db.conf:/db.conf:ro", "rows'))
    drill = draft_for("true")
    assert (drill.keep, drill.data.binds, drill.data.exclude) == (["/srv/dumps"], ["/srv/uploads"], ["./db.conf"])


@pytest.mark.parametrize("has_ipvs", [True, False])
def test_the_draft_passes_the_check_with_and_without_ipvs(has_ipvs, monkeypatch):
    monkeypatch.setattr(Containers, "_ipvs_capability", lambda _: (has_ipvs, "a reason"))
    assert main(["init"]) == ExitStatus.GOOD
    assert read_drill(Path("drill.yaml")).spec.lab.publish_as_host != has_ipvs
    assert main(["certify", "--check"]) == ExitStatus.GOOD


def test_init_links_the_other_backups(capsys):
    assert main(["init"]) == ExitStatus.GOOD
    assert "docs/choose-a-backup.md" in capsys.readouterr().out


@pytest.mark.parametrize(("value", "is_named"), [("${SHOP_USER}", True), ("${SHOP_USER:-shop}", False)])
def test_an_unset_variable_is_named(value, is_named, capsys):
    Path("my stack.yml").write_text(STACK.replace("    ports", f"    environment: ['A={value}']\n    ports"))
    assert main(["init"]) == ExitStatus.GOOD
    warnings = capsys.readouterr().err
    assert ("SHOP_USER" in warnings) == is_named


@pytest.mark.parametrize(
    ("script", "is_named"), [("docker exec shop-db-1 x", True), ("cp docker-compose.yml x", False)]
)
def test_scripts_for_compose_are_named(script, is_named, capsys):
    draft_for(script)
    assert ("containers of Docker Compose" in capsys.readouterr().out) == is_named


@pytest.mark.parametrize("volume", ["", "{}", "{driver: elsewhere}"])
def test_init_asks_for_data_only_if_the_stack_has_a_volume(volume, capsys):
    mounted = f"    volumes: ['files:/files']\nvolumes: {{files: {volume}}}\n" if volume else ""
    Path("web.yaml").write_text(f"version: '3.8'\nservices:\n  web:\n    image: web\n{mounted}")
    Path("job.sh").write_text("true\n")
    assert main(["init", "web.yaml", "--backup=job.sh", "--restore=job.sh"]) == ExitStatus.GOOD
    output = capsys.readouterr().out
    assert ("data.seed" in output) == bool(volume)
    assert ("checks no data" in output) == ("driver" in volume)
