"""Advice is given only for a mistake that the evidence shows."""

import gzip
import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from nightly.databases.cases import RECORDINGS, cases
from nightly.faults.cases import load_cases
from product.checkout import ROOT
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.execution.error_lines import find_error_lines
from swarmdrill._internal.explain.advice.clues import Clue, list_finding_clues
from swarmdrill._internal.explain.advice.diagnosis import (
    add_advice,
    advise_on_errors,
    choose_advice,
)
from swarmdrill._internal.explain.advice.faults import add_fault_advice
from swarmdrill._internal.explain.advice.rule_files import load_rules
from swarmdrill._internal.explain.advice.rules import RECIPES, Evidence
from swarmdrill._internal.explain.advice.shell_text import expand
from swarmdrill._internal.explain.advice.volume_names import advise_on_volume_names
from swarmdrill._internal.explain.scripts import read_commands
from swarmdrill._internal.judge.coverage import find_unproven_data
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import read_recordings
from swarmdrill._internal.judge.verdict import judge
from swarmdrill._internal.request.drill_file import read_drill

PAGE = (ROOT / "docs" / "recipes.md").read_text(encoding="utf-8")
MISTAKES = [*load_rules().general, *load_rules().databases]
ROWS = [Clue("missing-rows", "table orders")]
REFUSED = [Clue("database-unusable", detail="password authentication failed")]
# By engine and mistake: the clues, the flawed command, and the same command after the advice.
IN_COMMANDS = {
    "postgresql": {
        "database-settings-lost": (
            [Clue("missing-object", "grant on database shop to clerk")],
            "pg_restore -d shop",
            "pg_restore -C",
        ),
        "rows-hidden-by-policy": (ROWS, "pg_dump --enable-row-security", "pg_dump"),
        "data-loaded-into-schema": ([Clue("duplicated-rows")], "pg_dump -a", "pg_dump && cp -a a b"),
        "log-left-out": ([Clue("database-unusable")], "pg_basebackup -X none", "pg_basebackup -X stream"),
        "roles-not-dumped": ([Clue("missing-object", "role shop")], "pg_dump shop", "pg_dump shop; pg_dumpall -g"),
        "one-postgresql-database": (
            [Clue("missing-object", "database crm")],
            "pg_dump shop; pg_dumpall -g",
            "pg_dumpall",
        ),
        "owners-left-out": (
            [Clue("missing-object", "owner of table orders")],
            "pg_restore -O -d shop",
            "pg_restore -d shop",
        ),
        "postgresql-part": (ROWS, "pg_dump --schema-only", "pg_dump | gzip -n"),
        "passwords-left-out": (REFUSED, "pg_dumpall --no-role-passwords", "pg_dump"),
        "password-replaced": (REFUSED, "pg_dumpall", "pg_dump"),
        "terminal-alters-dump": (
            [Clue("step-failed")],
            "docker exec -t db pg_dump -Fc",
            "docker exec -i db pg_dump -Fc",
        ),
        "input-not-passed": (ROWS, "docker exec db psql < all.sql", "docker exec -i db psql < all.sql"),
        "stack-not-deployed": ([Clue("objects-lost")], "pg_dump", "pg_dump\ndocker stack deploy"),
    },
    "mysql": {
        "triggers-not-visible": ([Clue("missing-object", "trigger t")], "mysqldump -u backup", "mysqldump -u root"),
        "routines-not-visible": (
            [Clue("missing-object", "routine r")],
            "mysqldump -ubackup -R",
            'mysqldump --user="root" -R',
        ),
        "table-options-skipped": ([Clue("changed-object", "table t")], "mysqldump --skip-opt", "mysqldump --opt"),
        "session-settings-skipped": ([Clue("changed-rows")], "mysqldump --skip-tz-utc", "mysqldump"),
        "tables-not-replaced": ([Clue("outdated-rows")], "mysqldump --insert-ignore", "mysqldump"),
        "backup-not-prepared": ([Clue("database-corrupt")], "mariabackup", "mariabackup --prepare"),
        "routines-not-dumped": ([Clue("missing-object", "routine shop.total")], "mysqldump shop", "mysqldump -R shop"),
        "events-not-dumped": (
            [Clue("missing-object", "event shop.tidy")],
            "mariadb-dump shop",
            "mariadb-dump --events shop",
        ),
        "triggers-skipped": ([Clue("missing-object", "trigger shop.audit")], "mysqldump --skip-triggers", "mysqldump"),
        "mysql-part": (ROWS, "mysqldump --where=paid", "mysqldump --databases shop"),
        "accounts-not-dumped": (
            [Clue("missing-object", "account clerk")],
            "mysqldump shop",
            "mysqldump -A --flush-privileges",
        ),
        "privileges-not-flushed": (REFUSED, "mysqldump -A", "mysqldump -A\nmysql -e 'FLUSH PRIVILEGES'"),
        "database-defaults-lost": (
            [Clue("changed-object", "database shop")],
            "mysqldump",
            "mysqldump --add-drop-database",
        ),
        "narrow-character-set": (
            [Clue("changed-rows")],
            "--default-character-set=utf8",
            "--default-character-set=utf8mb4",
        ),
        "no-snapshot": ([Clue("database-inconsistent")], "mysqldump", "mariabackup --prepare"),
    },
    "redis": {
        "database-not-selected": ([Clue("missing-rows", "database db3")], "redis-cli --pipe", "redis-cli --rdb a"),
        "redis-accounts-not-saved": (
            [Clue("missing-object", "account clerk")],
            "redis-cli --rdb a",
            "redis-cli acl save; cp users.acl saved",
        ),
        "keys-exported": ([Clue("database-differs")], "redis-cli --scan", "redis-cli --scan; redis-cli --rdb a"),
        "log-copied-in-part": (ROWS, "cp *.aof saved", "cp -a appendonlydir saved"),
        "snapshot-not-awaited": ([Clue("writes-lost")], "redis-cli bgsave", "redis-cli save"),
        "restored-under-server": ([Clue("lost-while-running")], "cp a.rdb data", "redis-cli --pipe"),
        "log-overrides-snapshot": ([Clue("no-writes")], "cp dump.rdb data", "cp dump.rdb data/appendonly.aof"),
    },
    "mongodb": {
        "one-mongodb-database": ([Clue("missing-object", "database crm")], "mongodump -d shop", "mongodump"),
        "database-in-uri": (
            [Clue("missing-object", "database crm")],
            "mongodump mongodb://db/shop",
            "mongodump mongodb://db/?a=b",
        ),
        "views-made-collections": ([Clue("database-differs")], "mongodump --viewsAsCollections", "mongodump"),
        "compressed-dump-not-read": ([Clue("no-rows")], "mongodump --gzip", "mongodump --gzip; mongorestore --gzip"),
        "documents-not-replaced": ([Clue("changed-rows")], "mongorestore", "mongorestore --drop"),
        "indexes-skipped": ([Clue("missing-object", "index by_n")], "mongorestore --noIndexRestore", "mongorestore"),
        "own-account-dropped": (
            [Clue("step-failed"), Clue("missing-object", "index n")],
            "mongorestore -u a --drop",
            "mongorestore --drop",
        ),
        "mongodb-accounts-not-dumped": ([Clue("missing-object", "account clerk")], "mongodump --db=shop", "mongodump"),
        "mongodb-part": (ROWS, "mongodump --collection=users", "mongodump"),
        "exported-as-json": ([Clue("database-differs")], "mongoexport", "mongodump"),
    },
    "sqlite": {
        "sqlite-dump-incomplete": ([Clue("lowered", detail="index-agrees")], "sqlite3 a .dump", "sqlite3 a .backup"),
        "sqlite-part": ([Clue("database-differs")], "sqlite3 a '.dump $tables'", "sqlite3 a .dump > b"),
        "replaced-under-application": ([Clue("lost-while-running")], "cp a b", "cp a b; sqlite3 c '.restore b'"),
        "existing-files-kept": ([Clue("data-changed")], "cp -an a b", "cp -a a b"),
        "incremental-archives": ([Clue("data-stale")], "tar -c -g state", "tar -c"),
        "sqlite-file-copied": (ROWS, "cp app.db saved", "sqlite3 app.db '.backup saved'; cp saved app.db"),
        "old-log-kept": ([Clue("no-writes")], "cp saved app.db", "rm app.db-wal; cp saved app.db"),
    },
}
# By mistake: the engine, the clues and the error.
IN_ERRORS = {
    "container-started-by-hand": ("", [Clue("procedure-changed-the-swarm"), Clue("container-without-task")], ""),
    "program-not-run": ("", [Clue("step-failed"), Clue("program-not-run")], ""),
    "roles-loaded-late": (
        "postgresql",
        [Clue("missing-object", "owner of table t")],
        'ERROR: role "shop" does not exist',
    ),
    "older-client": ("", [Clue("step-failed")], "pg_dump: error: aborting because of server version mismatch"),
    "definer-missing": ("mysql", [Clue("step-failed")], "ERROR 1449: The user specified as a definer does not exist"),
    "packet-too-large": (
        "mysql",
        [Clue("step-failed")],
        "ERROR 1153: Got a packet bigger than 'max_allowed_packet' bytes",
    ),
    "gtids-in-dump": ("mysql", [Clue("step-failed")], "ERROR 3546: @@GLOBAL.GTID_PURGED cannot be changed"),
    "dump-directory-not-read": ("mongodb", [Clue("database-differs")], "don't know what to do with file, skipping..."),
    "sqlite-not-empty": ("sqlite", [Clue("database-differs")], "Parse error near line 3: table notes already exists"),
    "sqlite-locked": ("sqlite", [Clue("step-failed")], "Error: database is locked"),
    "privilege-missing": ("", [Clue("step-failed")], "ERROR: permission denied for table orders"),
    "login-refused": ("redis", [Clue("writes-lost")], "NOAUTH Authentication required."),
    "database-not-created": ("mysql", [Clue("step-failed")], "ERROR 1046: No database selected"),
    "stops-at-own-role": ("postgresql", [Clue("step-failed")], 'ERROR:  role "postgres" already exists'),
    "empty-search-path": (
        "postgresql",
        [Clue("changed-object", "view sales")],
        'ERROR: relation "orders" does not exist',
    ),
    "postgresql-not-empty": ("postgresql", [Clue("database-differs")], 'ERROR: relation "orders" already exists'),
    "database-in-use": ("postgresql", [Clue("step-failed")], 'ERROR: database "shop" is being accessed by other users'),
    "archive-given-to-psql": (
        "postgresql",
        [Clue("step-failed")],
        "error: input file appears to be a text format dump",
    ),
    "server-not-ready": ("postgresql", [Clue("step-failed")], "FATAL: the database system is starting up"),
    "program-missing": ("", [Clue("step-failed")], "bash: restic: command not found"),
    "documents-in-the-way": ("mongodb", ROWS, "continuing through error: E11000 duplicate key"),
    "left-read-only": ("mysql", [Clue("database-unusable", detail="the database is read-only (error 1290)")], ""),
    "sqlite-owner": ("sqlite", [Clue("database-unusable", detail="user 1000 cannot write to it")], ""),
}


def shown_by(evidence):
    return [each.id for each in MISTAKES if each.advise(evidence)]


def test_every_mistake_has_a_case():
    assert {each.id for each in MISTAKES} == set(IN_ERRORS).union(*IN_COMMANDS.values())


@pytest.mark.parametrize(("engine", "name"), [(engine, name) for engine in IN_COMMANDS for name in IN_COMMANDS[engine]])
def test_mistake_needs_both_its_command_and_its_symptom(engine, name):
    clues, flawed, fixed = IN_COMMANDS[engine][name]
    evidence = Evidence(clues, frozenset({engine}), commands=flawed, after="stack-removed")
    assert shown_by(evidence) == [name]
    assert shown_by(replace(evidence, commands=fixed)) == []
    assert shown_by(replace(evidence, clues=[Clue("target-missed")])) == []


@pytest.mark.parametrize("name", IN_ERRORS)
def test_mistake_needs_its_error(name):
    engine, clues, error = IN_ERRORS[name]
    assert shown_by(Evidence(clues, frozenset({engine}), stopped_at=error)) == [name]
    without_detail = [replace(clues[0], detail="")]
    assert shown_by(Evidence(without_detail, frozenset({engine}), stopped_at="ERROR: something else")) == []


@pytest.mark.parametrize(
    ("name", "evidence", "change"),
    [
        (
            "stack-not-deployed",
            Evidence([Clue("objects-lost")], commands="pg_dump", after="stack-removed"),
            {"after": "volumes-lost"},
        ),
        (
            "stops-at-own-role",
            Evidence([Clue("step-failed")], stopped_at='role "a" already exists'),
            {"printed": 'role "a" already exists', "stopped_at": "done"},
        ),
        ("errors-ignored", Evidence([Clue("database-differs")], printed="ERROR: no"), {"stopped_at": "ERROR: no"}),
        (
            "no-leader-yet",
            Evidence([Clue("step-failed")], stopped_at="does not have a leader"),
            {"clues": [Clue("step-failed"), Clue("no-leader")]},
        ),
    ],
    ids=["after", "stopped_at", "went_on", "unless"],
)
def test_condition_can_rule_a_mistake_out(name, evidence, change):
    (rule,) = (rule for rule in load_rules() if rule.id == name)
    assert rule.advise(evidence)
    assert not rule.advise(replace(evidence, **change))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (message("no password works: {why}", why="timeout"), []),
        (
            message("{name}: {why}", name="db", why=message("no: {why}", why="permission denied")),
            ["passwords-left-out"],
        ),
    ],
    ids=["own words", "quotation"],
)
def test_rule_reads_only_what_a_finding_quotes(text, expected):
    clues = list(list_finding_clues(Reason(Cause.DATABASE_UNUSABLE, text)))
    assert shown_by(Evidence(clues, frozenset({"postgresql"}), commands="pg_dumpall --no-role-passwords")) == expected


def test_advice_names_the_option_and_the_recipe():
    advice = choose_advice(Cause.DATABASE_DIFFERS, Evidence(ROWS, frozenset({"mysql"}), commands="mysqldump --no-data"))
    assert advice.startswith("The procedure uses `mysqldump --no-data`. ")
    assert advice.endswith("Recipe: docs/recipes.md#mysql-and-mariadb")


def test_unknown_cause_gets_no_guess():
    advice = choose_advice(Cause.DATABASE_DIFFERS, Evidence(ROWS, frozenset({"postgresql"}), commands="pg_dumpall"))
    assert advice.startswith("The evidence does not show the cause.")
    assert advice.endswith("Recipe: docs/recipes.md#postgresql")


def test_every_recipe_is_on_the_page():
    links = {f"docs/recipes.md#{title.lower().replace(' ', '-')}" for title in re.findall("(?m)^## (.*)", PAGE)}
    assert links >= {*RECIPES.values(), "docs/recipes.md#files"}


def test_page_shows_the_scripts_that_the_drill_runs():
    drill = ROOT / "tools/nightly/databases/drills/recipes"
    steps = (drill / "drill.yaml").read_text(encoding="utf-8")
    shown = re.findall(r"(?s)<!-- file: examples/(recipes/\w+\.sh) -->\n\n```sh\n(.*?)```", PAGE)
    assert len(shown) == len(RECIPES) + 1  # and one for files
    for path, text in shown:
        assert (drill / path).read_text(encoding="utf-8") == text
        assert f"{path} backup " in steps
        assert f"{path} prepare " in steps


def test_harmless_errors_do_not_crowd_out_a_real_one():
    output = "".join(f'ERROR:  role "user{number}" already exists\n' for number in range(9))
    assert find_error_lines(f"{output}ERROR:  out of memory")[0] == "ERROR: out of memory"


def test_exclusion_of_a_table_is_not_blamed():
    evidence = Evidence(ROWS, frozenset({"postgresql"}), commands="pg_dump --exclude-table-data=visits -T log shop")
    assert shown_by(evidence) == []


@pytest.mark.parametrize(
    "script",
    [
        'options="--quick --where=paid"\nmysqldump $options shop',
        'options=(\n --quick\n)\noptions+=("--where=paid")\nmysqldump "${options[@]}"',
        'a=${FILTER:---where=paid}\nb="$a"\nprogram=mysqldump\n$program ${b}',
        'dump() { docker exec db mysqldump "$@"; }\ndump --where=paid shop',
        'dump() {\n  mysqldump "$@" | gzip\n}\nif true; then dump --where=paid; fi',
    ],
)
def test_option_is_found_through_variables_and_functions(script):
    evidence = Evidence(ROWS, frozenset({"mysql"}), commands=expand(script))
    assert shown_by(evidence) == ["mysql-part"]
    assert shown_by(replace(evidence, commands=expand(script.replace("mysqldump", "report") + "\nmysqldump"))) == []


@pytest.mark.parametrize(
    "service", [{"command": ["sh", "-c", "pg_dump -O -x"]}, {"environment": {"POSTGRES_EXTRA_OPTS": "-Z1 -O -x"}}]
)
def test_options_of_a_backup_service_are_named(service):
    drill = SimpleNamespace(resolve_path=None, carried={})
    commands = read_commands(drill, [], [{"services": {"backup": service}}])
    evidence = Evidence(
        [Clue("changed-object", "routine f()", "EXECUTE for PUBLIC")], frozenset({"postgresql"}), commands=commands
    )
    assert " -O -x`. " in choose_advice(Cause.DATABASE_DIFFERS, evidence)


@pytest.mark.parametrize(
    ("name", "said", "not_said"),
    [
        ("snapshot-under-running-redis", "Scale the service to 0", "BGSAVE"),
        ("append-only-file-overrides-snapshot", "appendonly yes", "Scale the service to 0"),
        ("own-sequence-reset", "uses sed", "does not show"),
        ("five-engines-omissions", "Roles are only in", "BGSAVE"),
        ("five-engines-mistakes", "No saved row is back", "does not show"),
        ("busy-tables-tenth-lost", "does not show the cause", "--hex-blob"),
        ("dump-doubles-rows", "The query must be sorted", "recipes.md"),
        ("last-command-destroys-data", "a later command of the restore", "exclusion"),
    ],
)
def test_advice_for_a_recorded_drill(tmp_path, name, said, not_said):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / f"{name}.json.gz").read_bytes()))
    drill_file = cases()[name].write(tmp_path / "case")
    texts = [each.read_text(encoding="utf-8") for each in (drill_file, *drill_file.parent.glob("*.sh"))]
    commands = expand(re.sub(r"\s#.*", "", "\n".join(texts)))
    failures = recording.checkpoints[-1].assess().failures
    advice = " ".join(each.advice for each in add_advice(failures, recording.checkpoints, [], commands, "volumes-lost"))
    assert said in advice
    assert not_said not in advice


@pytest.mark.parametrize(
    ("case", "other_volume", "is_blamed"),
    [
        ("volume-without-prefix", "media", True),
        ("volume-without-prefix", "project_media", True),
        ("volume-without-prefix", "app_media_backup", False),
        ("volume-with-prefix", "media", False),
    ],
)
def test_unmounted_namesake_of_a_lost_volume_is_named(case, other_volume, is_blamed):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / f"{case}.json.gz").read_bytes()))
    last = recording.checkpoints[-1]
    findings = [Reason(Cause.NOTHING_BACKED_UP, quoted("87 bytes")), *last.assess().failures]
    advised = advise_on_volume_names(findings, last.baseline.data.stores, {"app_media", other_volume})
    assert {f"created the volume {other_volume}," in each.advice for each in advised} == {is_blamed}
    assert all(new.advice.endswith(old.advice) for old, new in zip(findings, advised, strict=True))


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("busy-tables-running", "Scale the application to 0"),
        ("unread-files-strict", "before you restore its files"),
        ("volume-at-unused-path", "Mount the volume at the path"),
        ("empty-dump-behind-defaults", "Write test data"),
    ],
)
def test_unproven_data_gets_the_advice_for_its_doubt(name, said):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / f"{name}.json.gz").read_bytes()))
    (advice,) = {each.advice for each in find_unproven_data(recording.checkpoints)}
    assert said in advice


@pytest.mark.parametrize(
    ("name", "said", "fix"),
    [
        ("unchecked-dump", "A pipeline returns", "set -o pipefail"),
        ("upload-without-trap", "has no trap", "trap start EXIT"),
        ("lock-directory", "outlives a killed backup", "flock -n 9"),
        ("unfinished-newest", "straight to its final name", "mv a.new a"),
    ],
)
def test_advice_for_a_recorded_fault(name, said, fix):
    case = load_cases()[name]
    drill = read_drill(case.drill_file)
    commands = read_commands(drill, [SimpleNamespace(phase="backup", step=each) for each in drill.spec.backup])
    judgement = judge(case.read_recording())

    def advise(text):
        return " ".join(each.advice for trial in add_fault_advice(judgement, text).trials for each in trial.violations)

    assert said in advise(commands)
    assert said not in advise(f"{commands}\n{fix}")


def test_advice_on_a_private_error_quotes_nothing():
    error = 'ERROR: role "private_name" does not exist'
    result = SimpleNamespace(error_lines=[error], output_tail=error)
    advice = advise_on_errors(SimpleNamespace(phase="restore", succeeded=False, result=result))
    assert "pg_dumpall --globals-only" in advice
    assert "private_name" not in advice


@pytest.mark.parametrize(
    ("command", "quoted"),
    [
        ("pg_restore -U a -n public -d shop", "pg_restore -n public"),
        ("mysqldump -psecret --ignore-database=shop", "mysqldump --ignore-database=shop"),
        ("mysqldump --where=secret -t shop", "mysqldump --where -t"),
    ],
)
def test_advice_quotes_the_program_and_object_names_but_no_values(command, quoted):
    evidence = Evidence(ROWS, frozenset({"postgresql", "mysql"}), commands=command)
    assert choose_advice(Cause.DATABASE_DIFFERS, evidence).startswith(f"The procedure uses `{quoted}`. ")
