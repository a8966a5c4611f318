"""Backups of several managers: consistency, differences, policies and saved statuses.

A `BackupBuilder` writes one manager's state directory. That manager always has Raft id 7, so the tests give the others
higher ids. A new builder's log has three entries, and `write` and `change` each append one, all in term 2. `first` is
the id of the swarm's first node, whose host name is manager1.

Backups are consistent if restoring them gives the same state, whichever manager is elected. `assess_backup_set` takes
pairs of files and their inspection.
"""

import re
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path

import pytest

from fakes.logs.backup_builder import (
    NOW,
    REMOVED,
    SECRET,
    SERVICE,
    UPDATED,
    BackupBuilder,
    encode_member,
    encode_object,
)
from fakes.logs.log_builder import encode_message
from swarmdrill._internal.backup.inspector.backup_set import assess_backup_set, diff_states
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.json_format import describe_changes_since, read_statuses, statuses_as_json
from swarmdrill._internal.backup.inspector.policy import find_policy_violations, read_policy
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.base.errors import UsageProblem

InspectedBackup = tuple[StateFiles, Inspection]
MEMBERSHIP_CHANGE = 1  # the type of a Raft log entry that adds or removes a manager


def add_manager(builder: BackupBuilder, raft_id: int, node_id: str, address: str = "") -> None:
    """Append a membership change that adds a manager. Protobuf field 3 is the Raft id, and 4 the member."""
    builder.write(encode_message({3: raft_id, 4: encode_member(raft_id, node_id, address)}), kind=MEMBERSHIP_CHANGE)


def make_backup(node: str, service_count: int = 1, *, certificate_days: int = 60) -> InspectedBackup:
    """Return the backup of n1 or n2, a swarm's two managers.

    Entry 4 of its log adds the other manager. Each later entry creates one of `service_count` services: web0, web1, ...
    """
    builder = BackupBuilder(node, first="n1", days=certificate_days)
    other_node = "n2" if node == "n1" else "n1"
    add_manager(builder, raft_id=8, node_id=other_node, address="10.0.0.2:2377")
    for number in range(service_count):
        builder.change(SERVICE, encode_object(f"s{number}", f"web{number}", version=number + 4))
    return build_and_inspect(builder, node)


def build_and_inspect(builder: BackupBuilder, name: str = "", *, committed: int | None = None) -> InspectedBackup:
    """Return the builder's files and their inspection. `committed` is the commit index, by default the last entry."""
    files = StateFiles(name, builder.build_files(committed=committed), NOW)
    return files, inspect(files, NOW)


def make_locked_backup(node: str, *, membership_changed: bool = False) -> InspectedBackup:
    """Return an autolocked backup whose snapshot lists three managers. A snapshot stores their Raft ids unencrypted."""
    builder = BackupBuilder(node, first="n1", locked=True)
    builder.snapshot(index=3, store={}, managers=(7, 8, 9))
    if membership_changed:
        builder.write(b"another manager", kind=MEMBERSHIP_CHANGE)
    return build_and_inspect(builder)


class TestBackupSet:
    def test_equal_logs_are_consistent(self) -> None:
        backup_set = assess_backup_set([make_backup("n1"), make_backup("n2")])
        assert backup_set is not None
        assert backup_set.is_restorable_together
        assert backup_set.without_backup == ()
        assert backup_set.outcomes == ()  # the result of a restore is predicted only for inconsistent backups

    def test_logs_of_different_length_are_inconsistent(self) -> None:
        backup_set = assess_backup_set([make_backup("n1", service_count=1), make_backup("n2", service_count=3)])
        assert backup_set is not None
        assert not backup_set.is_restorable_together
        assert backup_set.newest == "n2"
        # The predicted result of restoring both: n2 has the longer log, so it wins the election.
        assert backup_set.outcomes == ("the state of n2, all managers hold the same log",)

    def test_a_manager_without_a_backup_is_reported(self) -> None:
        """The log of n1 lists three managers, and only n1 and n2 have a backup."""
        n1_builder = BackupBuilder("n1")
        add_manager(n1_builder, raft_id=9, node_id="n2")
        add_manager(n1_builder, raft_id=10, node_id="n3")
        # n2's log is shorter, so the list of managers is taken from n1's.
        backup_set = assess_backup_set([build_and_inspect(n1_builder), make_backup("n2", service_count=0)])
        assert backup_set is not None
        assert backup_set.managers == 3  # the swarm's managers, with or without a backup
        assert backup_set.without_backup == ("n3",)
        assert backup_set.has_quorum

    def test_locked_backup_reveals_the_managers_raft_ids(self) -> None:
        backup_set = assess_backup_set([make_locked_backup("n1")])
        assert backup_set is not None
        assert backup_set.managers == 3
        assert not backup_set.has_quorum
        # `compared` says whether the contents could be compared, besides the logs' indexes and terms.
        assert backup_set.compared, "a single backup needs no comparison"
        assert backup_set.without_backup == ("the manager with Raft id 8", "the manager with Raft id 9")

    def test_contents_of_locked_backups_are_not_compared(self) -> None:
        backup_set = assess_backup_set([make_locked_backup("n1"), make_locked_backup("n2")])
        assert backup_set is not None
        assert backup_set.is_restorable_together
        assert not backup_set.compared  # only the logs' indexes and terms are readable without the key

    def test_manager_count_of_locked_backups_is_unknown_after_a_membership_change(self) -> None:
        backup_set = assess_backup_set([make_locked_backup(node, membership_changed=True) for node in ("n1", "n2")])
        assert backup_set is not None
        assert backup_set.managers == 0  # unknown, because the snapshot's count is outdated

    def test_one_of_two_managers_is_no_quorum(self) -> None:
        backup_set = assess_backup_set([make_backup("n1")])
        assert backup_set is not None
        assert backup_set.is_restorable_together
        assert backup_set.without_backup == ("n2",)
        assert not backup_set.has_quorum

    def test_damaged_backup_counts_as_missing(self) -> None:
        files, inspection_before_damage = make_backup("n2")
        del files.contents["docker-state.json"]
        backup_set = assess_backup_set([make_backup("n1"), (files, inspect(files, NOW))])
        assert backup_set is not None
        assert inspection_before_damage.is_good
        assert backup_set.without_backup == ("n2",)

    def test_duplicate_backups_of_a_manager_prevent_a_prediction(self) -> None:
        backup_set = assess_backup_set(
            [make_backup("n1"), make_backup("n1", service_count=2), make_backup("n2", service_count=2)]
        )
        assert backup_set is not None
        assert not backup_set.is_restorable_together
        assert backup_set.twice == ("manager1",)  # the managers with several backups; this is n1's host name
        assert backup_set.outcomes == ()

    def test_different_logs_of_equal_length_are_inconsistent(self) -> None:
        """Logs diverge like this after only one manager was restored."""
        n1_backup = make_backup("n1")  # ends with entry 5, of term 2
        n2_builder = BackupBuilder("n2")
        add_manager(n2_builder, raft_id=8, node_id="n1", address="10.0.0.2:2377")  # entry 4
        # The builder writes only term 2, so append entry 5 directly to its log.
        n2_builder.log.entry(index=5, term=3, size=100)
        n2_builder.last_index = 5
        backup_set = assess_backup_set([n1_backup, build_and_inspect(n2_builder, "n2")])
        assert backup_set is not None
        assert not backup_set.of_one_moment  # that is, inconsistent: entry 5 has different terms

    @pytest.mark.parametrize(
        ("committed", "differing"),
        [
            pytest.param(None, ("service blog", "service shop"), id="all committed"),
            # Entry 5 creates "same", which n2's state therefore lacks.
            pytest.param(4, ("service blog", "service same", "service shop"), id="commit index lags"),
        ],
    )
    def test_matching_logs_with_different_contents_are_inconsistent(
        self, committed: int | None, differing: tuple[str, ...]
    ) -> None:
        """Two managers ran --force-new-cluster on one backup, and then each created a service of its own.

        Their logs have the same indexes and terms, so only the contents show the difference. It must be found even if
        n2 does not know yet that all its entries are committed.
        """

        def make_diverged_backup(node: str, service: str, committed: int | None = None) -> InspectedBackup:
            """Return a backup whose entry 4 creates `service`. Its last entry, 5, is the same in both backups."""
            builder = BackupBuilder(node, first="n1")
            for name in (service, "same"):
                builder.change(SERVICE, encode_object(f"s-{name}", name, version=4))
            return build_and_inspect(builder, node, committed=committed)

        backup_set = assess_backup_set(
            [make_diverged_backup("n1", "shop"), make_diverged_backup("n2", "blog", committed)]
        )
        assert backup_set is not None
        assert not backup_set.of_one_moment  # that is, inconsistent
        assert backup_set.differing["n2"] == differing  # the objects in which n2's backup differs from n1's

    def test_outcome_is_predicted_for_each_majority(self) -> None:
        """The log of n3 is the longest, so n3 wins the election in every majority that includes it."""

        def make_backup_of_manager(number: int, service_count: int) -> InspectedBackup:
            """Return the backup of manager n1, n2 or n3, whose log creates `service_count` services."""
            builder = BackupBuilder(f"n{number}", first="n1")
            for other in {1, 2, 3} - {number}:
                add_manager(builder, raft_id=7 + other, node_id=f"n{other}")
            for each in range(service_count):
                builder.change(SERVICE, encode_object(f"s{each}", f"web{each}", version=4))
            return build_and_inspect(builder, f"n{number}")

        backup_set = assess_backup_set(
            [
                make_backup_of_manager(1, service_count=1),
                make_backup_of_manager(2, service_count=1),
                make_backup_of_manager(3, service_count=3),
            ]
        )
        assert backup_set is not None
        # `of_majorities` predicts the outcomes of restoring each minimal majority of the managers.
        # An outcome has the form "STATE, CONDITION OF THE LOGS".
        winning_states = {
            majority: [outcome.partition(",")[0] for outcome in outcomes]
            for majority, outcomes in backup_set.of_majorities.items()
        }
        assert winning_states == {
            "n1, n2": ["the state of n1 and n2"],
            "n1, n3": ["the state of n3"],
            "n2, n3": ["the state of n3"],
        }
        # `differing` has the objects in which each backup differs from the newest one.
        assert backup_set.differing == {"n1": ("service web1", "service web2"), "n2": ("service web1", "service web2")}

    @pytest.mark.parametrize(
        ("raft_ids", "majorities"),
        [
            pytest.param((7, 8, 9), ["n1, n2", "n1, n3", "n2, n3"], id="two of three managers are a majority"),
            pytest.param((7, 8, 9, 10, 11), [], id="two of five managers are none"),
        ],
    )
    def test_majorities_of_locked_backups_count_the_managers_without_a_backup(
        self, raft_ids: tuple[int, ...], majorities: list[str]
    ) -> None:
        """Three managers have a backup, each with a log of another length. `raft_ids` are all of the swarm's."""
        backups = []
        for node, extra_entries in (("n1", 0), ("n2", 1), ("n3", 2)):
            builder = BackupBuilder(node, first="n1", locked=True)
            builder.snapshot(index=3, store={}, managers=raft_ids)
            for number in range(extra_entries):
                builder.change(SERVICE, encode_object(f"s{number}", f"web{number}", version=4))
            backups.append(build_and_inspect(builder, node))
        backup_set = assess_backup_set(backups)
        assert backup_set is not None
        # A prediction is made for each minimal majority that leaves a backup out. Of five managers, three are needed.
        assert list(backup_set.of_majorities) == majorities

    def test_backups_without_a_log_give_no_result(self) -> None:
        files, _ = make_backup("n1")
        files.contents = {path: each for path, each in files.contents.items() if not path.startswith("raft")}
        assert assess_backup_set([(files, inspect(files, NOW))]) is None


def test_differences_list_added_removed_and_changed_objects() -> None:
    builder = BackupBuilder()
    builder.change(SERVICE, encode_object("s1", "web", version=3, color="blue"))  # with the label color=blue
    builder.change(SERVICE, encode_object("s2", "old", version=3))
    before = inspect(StateFiles("", builder.build_files(), NOW), NOW).state
    builder.change(SERVICE, encode_object("s1", "web", version=6, color="red"), UPDATED)
    builder.change(SERVICE, encode_object("s2", "old", version=3), REMOVED)
    builder.change(SECRET, encode_object("x1", "password", version=7))
    after = inspect(StateFiles("", builder.build_files(), NOW), NOW).state
    assert before is not None
    assert after is not None
    added, removed, updated = diff_states(before, after)

    assert added.object.name == "password"
    assert added.before is None
    assert added.after is not None
    assert added.describe_changes() == ()

    assert removed.object.name == "old"
    assert removed.before is not None
    assert removed.after is None
    assert removed.describe_changes() == ()

    assert updated.object.name == "web"
    assert updated.before is not None
    assert updated.after is not None
    version_change, label_change = updated.describe_changes()
    assert version_change == "version: 3 → 6"
    assert re.fullmatch("color: digest [0-9a-f]+ → digest [0-9a-f]+", label_change)  # label values appear as digests


class TestPolicy:
    # `cold` requires that Docker was stopped for the backup, and `complete` a good backup of every manager.
    FULL_POLICY = """
        cold = true
        complete = true
        consistent = true
        max-age-hours = 24
        min-certificate-days = 14
        [contains]
        services = ["web0"]
    """

    def find_violations(
        self, tmp_path: Path, text: str, *backups: InspectedBackup, elapsed: timedelta = timedelta()
    ) -> list[str]:
        """Return the backups' violations of the policy `text`, checked at the time `NOW + elapsed`."""
        (tmp_path / "policy.toml").write_text(text)
        policy = read_policy(tmp_path / "policy.toml")
        inspections = [inspection for _files, inspection in backups]
        violations = find_policy_violations(policy, inspections, assess_backup_set(backups), NOW + elapsed)
        return [str(violation) for violation in violations]

    def test_compliant_backups_have_no_violations(self, tmp_path: Path) -> None:
        assert self.find_violations(tmp_path, self.FULL_POLICY, make_backup("n1"), make_backup("n2")) == []

    @pytest.mark.parametrize(
        ("backups", "elapsed", "expected"),
        [
            pytest.param([make_backup("n1")], timedelta(), "there is no good backup of n2", id="incomplete"),
            pytest.param(
                [make_backup("n1"), make_backup("n2", service_count=4)],
                timedelta(),
                "the backups are inconsistent or come from different swarms",
                id="inconsistent",
            ),
            pytest.param(
                [make_backup("n1"), make_backup("n2")],
                timedelta(hours=30),
                "n1: it is 30.0 hours old; the limit is 24",
                id="too old",
            ),
            pytest.param(
                [make_backup("n1", certificate_days=10), make_backup("n2")],
                timedelta(),
                "n1: its certificate is valid for 10.0 days; the minimum is 14",
                id="certificate expires soon",
            ),
            pytest.param(
                [make_backup("n1", service_count=0), make_backup("n2")],
                timedelta(),
                "n1: it has no service web0",
                id="required service missing",
            ),
            pytest.param(
                [make_backup("n1"), make_backup("n2")],
                timedelta(days=-1),
                "n1: its newest file is dated 2026-12-01 12:00, which is in the future",
                id="dated in the future",
            ),
        ],
    )
    def test_each_violation_is_reported(
        self, tmp_path: Path, backups: list[InspectedBackup], elapsed: timedelta, expected: str
    ) -> None:
        assert expected in self.find_violations(tmp_path, self.FULL_POLICY, *backups, elapsed=elapsed)

    def test_locked_backup_violates_required_contents(self, tmp_path: Path) -> None:
        violations = self.find_violations(
            tmp_path, self.FULL_POLICY, build_and_inspect(BackupBuilder(locked=True), "it")
        )
        assert "it: cannot check for the required objects: its contents are unreadable" in violations

    @pytest.mark.parametrize(
        ("text", "expected"),
        [
            pytest.param("cold = ", "invalid TOML", id="syntax"),
            pytest.param("colt = true", "colt is not a known key; the keys are cold, ", id="unknown key"),
            pytest.param("cold = 'always'", "cold must be true or false", id="not a boolean"),
            pytest.param(
                "max-age-hours = '26h'",
                "max-age-hours must be a number from 0 to 876600, without a unit",
                id="number with unit",
            ),
            pytest.param(
                "[contains]\nstacks = 'shop'",
                r'contains.stacks must be a list, such as stacks = \["shop"\]',
                id="not a list",
            ),
            pytest.param(
                "[contains]\nsecrets = [2024]",
                "contains.secrets must list names in quotes, but has 2024",
                id="not a string",
            ),
            pytest.param("contains = ['shop']", "contains must be a table", id="not a table"),
            pytest.param("stacks = 'shop'", "stacks must come after a line", id="key outside its table"),
            pytest.param("[contains]\ncold = true", "cold must come before the line", id="key inside the table"),
        ],
    )
    def test_invalid_policy_is_rejected(self, tmp_path: Path, text: str, expected: str) -> None:
        with pytest.raises(UsageProblem, match=expected):
            self.find_violations(tmp_path, text)


class TestSavedStatus:
    @pytest.fixture
    def changes_since_saved(self, tmp_path: Path) -> Callable[..., list[str]]:
        """Save the status of manager n1's backup, and return a function that lists changes against it."""
        status_file = tmp_path / "status.json"
        _, saved_inspection = make_backup("n1")
        status_file.write_text(statuses_as_json([saved_inspection]))

        def list_changes(*current_backups: InspectedBackup) -> list[str]:
            inspections = [inspection for _, inspection in current_backups]
            return [str(change) for change in describe_changes_since(read_statuses(status_file), inspections)]

        return list_changes

    def test_unchanged_backup_has_no_changes(self, changes_since_saved: Callable[..., list[str]]) -> None:
        assert changes_since_saved(make_backup("n1")) == []

    def test_changed_missing_and_new_backups_are_reported(self, changes_since_saved: Callable[..., list[str]]) -> None:
        # The saved log ends with entry 5, which creates web0. A second service adds entry 6.
        assert changes_since_saved(make_backup("n1", service_count=2)) == [
            "the backup of node n1 has changed: its last entry changed from 5 to 6, its last committed entry changed"
            " from 5 to 6"
        ]
        assert changes_since_saved(make_backup("n2")) == [
            "the backup of node n1 is missing",
            "the saved status has no backup of n2",
        ]

    def test_other_json_is_rejected(self, tmp_path: Path) -> None:
        (tmp_path / "it").write_text("{}")
        with pytest.raises(UsageProblem, match="was not written by `swarmdrill inspect --status`"):
            read_statuses(tmp_path / "it")
