"""A step's command and scripts show which programs, terminal and answers it needs."""

import pytest
from hypothesis import given, strategies as st

from swarmdrill._internal.lab.machines.programs import may_provide
from swarmdrill._internal.request.shell import needs
from swarmdrill._internal.request.shell.calls import read_step_code

LIBRARY = "confirm() { read -r -p 'Sure? ' reply; }\nlog() {\n  logger \"$@\"\n}\nunused() { borg list; }\n"
BOTH = '#!/bin/sh\ncase "$1" in\n  backup|save) restic backup ;;\n  restore) read reply; rclone copy a b ;;\nesac\n'
MAKEFILE = "TOOL := restic\nbackup: dump\n\t@$(TOOL) backup\ndump:\n\t-pg_dump $$DB\n\nrestore:\n\tborg extract\n"
MAKEFILE += "other job:\n\t./$@.sh restore\n"


@pytest.fixture
def read(tmp_path):
    files = {"lib.sh": LIBRARY, "job.sh": BOTH, "Makefile": MAKEFILE, "ask.py": "#!/usr/bin/env python3\ninput('?')"}
    files["job.rb"] = "#!/usr/bin/env ruby\nputs 1\n"
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    return lambda command: read_step_code(command, tmp_path.iterdir())


@pytest.mark.parametrize(
    ("command", "programs"),
    [
        ("tar -czf a.tgz . && docker ps | grep x; cd /; [ -f a ] || exit 1", []),
        ("sudo -u root nice -n 5 timeout 1h restic backup", ["restic"]),
        ('name="$(date +%F)-$(uuidgen)"; echo "`bc <<< 1`"', ["uuidgen", "bc"]),
        ("docker exec db pg_dump | pigz > a", ["pigz"]),
        ("docker exec db sh -c 'pg_dump | pigz'", []),
        ("ssh -i key node 'cd /; restic backup'", ["restic"]),
        ("cat <<-EOF\n\trestic backup\n\tEOF\nzip a", ["zip"]),
        ("echo 'restic; borg' # aws\nfor tool in age zip; do echo $tool; done", []),
        ("case $x in\n  start|stop) true;;\n  (*) xz a\nesac", ["xz"]),
        ("list=(one two); (( n > 1 )) && [[ $n =~ (a|b) ]]; echo $((n * 2))", []),
        ("TOOL=${TOOL:-/usr/bin/restic}; $TOOL backup; $OTHER x", ["restic"]),
        ("if command -v pigz > /dev/null; then pigz a; else gzip a; fi", []),
        ("command -v restic || exit 1; restic backup", ["restic"]),
        ("tar cJf a.txz .", ["xz"]),
        ('tar --use-compress-program="pigz -d -p 2" -xf a.tgz', ["pigz"]),
        ("tar -I lz4 -cf a.lz4 .", ["lz4"]),
        ('. "$(dirname "$0")/lib.sh"; log done; homemade', ["homemade"]),
        (". /etc/elsewhere.sh; log done; restic backup", ["restic"]),
        ("ssh node '. ./lib.sh; log done'", []),
        ("./job.sh backup", ["restic"]),
        ("sh job.sh $MODE", ["restic", "rclone"]),
        ("./job.rb", ["ruby"]),
        ("make backup", ["make", "restic", "pg_dump"]),
        ("make job", ["make", "rclone"]),
        ("docker -H ssh://a compose config | docker stack deploy -c - app", ["docker-compose"]),
    ],
)
def test_programs_that_a_node_lacks(read, command, programs):
    assert [call.program for call in needs.list_extra_programs(read(command))] == programs


@pytest.mark.parametrize(
    ("command", "prompts"),
    [
        ("read -r -p 'Sure? ' reply", True),
        ("select file in *; do break; done", True),
        ("docker volume prune", True),
        ("docker swarm unlock", True),
        (". ./lib.sh; confirm", True),
        ("./job.sh restore", True),
        ("./ask.py", True),
        ("python3 ask.py", True),
        ("docker volume prune -f", False),
        ("docker swarm unlock < key", False),
        (". ./lib.sh; log done", False),
        ("./job.sh backup", False),
        ("./job.sh restore --yes", False),
        ("yes | ./job.sh restore", False),
        ("ls | while read -r name; do echo $name; done", False),
        ("while IFS= read -r a; do read b; done < <(ls)", False),
        ("read a b <<< $line; read -t 5 c", False),
    ],
)
def test_prompts(read, command, prompts):
    assert needs.seems_to_prompt(read(command)) is prompts


@pytest.mark.parametrize(
    ("script", "answer"),
    [
        ('read a; [ "$a" = y ]', "y"),
        ('read a; [[ $a != "YES" ]]', "YES"),
        ('read -p "yes/no" a', "yes"),
        ("read -r a; case $a in [Yy]*) ;; esac", "y"),
        ("select file in *.tar; do break; done", "1"),
        ('read -p "The name of the backup: " name; tar -xf "$name"', "ANSWER"),
    ],
)
def test_the_answer_is_the_one_that_the_script_expects(read, script, answer):
    assert needs.guess_answer(read(script)) == answer


@pytest.mark.parametrize(
    ("command", "needs_terminal"),
    [
        ("docker -H ssh://manager1 exec -it db pg_dump > a", True),
        ("docker container run --rm -v a:/a --interactive -t alpine ls", True),
        ("read reply < /dev/tty", True),
        ("[ -t 0 ] || exit 1", True),
        ("docker exec -t db ls -i", False),
        ("docker exec -i -u postgres db pg_restore -t orders", False),
        ("docker run -itd alpine", False),
        ("[ -t 0 ] && flags=-it; docker exec -i db ls", False),
    ],
)
def test_terminals(read, command, needs_terminal):
    assert needs.needs_terminal(read(command)) is needs_terminal


@pytest.mark.parametrize(
    ("packages", "program", "is_provided"),
    [
        (["borgmatic"], "borg", True),
        (["postgresql-client-17"], "pg_dump", True),
        (["default-mysql-client"], "mysqldump", True),
        (["rare-package"], "rare-tool", True),
        (["rare-package"], "make", False),
        (["restic"], "rare-tool", False),
    ],
)
def test_listed_packages(packages, program, is_provided):
    assert may_provide(packages, program) is is_provided


PIECES = [*"()[]{}<>|&;'\"`$\\\n #=", "<<", "case ", " in ", "esac", "if ", "for ", "done", "f"]
PIECES += ["ssh ", "make ", "sh -c "]


@given(st.lists(st.sampled_from(PIECES), max_size=30).map("".join))
def test_any_text_can_be_read(text):
    code = read_step_code(text, ())
    assert all(call.words for call in needs.list_extra_programs(code))
    assert needs.guess_answer(code)
