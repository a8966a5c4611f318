"""Tests for the registry of claims, the public statements that scenarios check: its completeness, expected outcomes,
validation, and users' own claims.

A claim's `expected` outcome is held, refuted or varied (it differs between runs). `expected_on` overrides it by Docker
version, and `because` is its rationale. `written` records when the expectation was set (`since`), and the stored runs
that it is based on (`runs`, the reference runs). The kind "trouble" is a known Docker issue, and `out_of_reach` says
why no scenario checks a claim.
"""

import re
import tomllib
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.lab.machines.build.releases import builtin_releases
from swarmdrill._internal.reports.results import claims
from swarmdrill._internal.reports.results.claims import Claim, all_claims, read_claim

# A registry's table of sources, of which only "a" is valid, and a minimal valid claim entry.
SOURCES = {"a": {"title": "t", "url": "https://x"}, "untitled": {"url": "https://x"}, "nowhere": {"title": "t"}}
VALID_ENTRY = {"source": "a", "text": "x."}
COMPLETE_CLAIM = Claim(id="D1", text="A sentence.", source="document", url="https://x")


def incomplete_claims(claims_by_id: dict[str, Claim]) -> list[str]:
    """Return the claims whose text or rationale is not a sentence, or whose source or URL is missing.

    Reports cut a claim's text at the first full stop, so none may occur inside a word.
    """

    def is_complete(id_: str, claim: Claim) -> bool:
        has_sentence = claim.text.strip().endswith(".") and not re.search(r"\.\w", claim.text)
        has_source = bool(claim.source.strip()) and claim.url.startswith("https://")
        has_valid_rationale = claim.because == "" or claim.because.endswith(".")
        return claim.id == id_ and has_sentence and has_source and has_valid_rationale

    return [id_ for id_, claim in claims_by_id.items() if not is_complete(id_, claim)]


def load_claims_uncached(user_file: Path | None) -> None:
    """Load the built-in registry and the user's, bypassing the cache."""
    claims._all_claims.__wrapped__(user_file)


def claims_without_reference_runs(claims_by_id: dict[str, Claim]) -> list[str]:
    """Return the claims that are expected to vary but name no stored runs (`written.runs`) as evidence."""
    varied = (
        id_ for id_, claim in claims_by_id.items() if Outcome.VARIED in (claim.expected, *claim.expected_on.values())
    )
    return [id_ for id_ in varied if not claims_by_id[id_].written.runs]


# The claims from the registry's sources: the tutorial, the guides and the issue threads.
REQUIRED_IDS = {
    *(f"D{number}" for number in range(1, 8)),
    *(f"A{number}" for number in range(1, 19)),
    *(f"L{number}" for number in range(1, 5)),
    *(f"P{number}" for number in range(1, 6)),
    *(f"E{number}" for number in range(1, 6)),
    *(f"moby#{number}" for number in (24132, 29180, 30059, 34122, 34160, 34306, 34384, 34722, 35941)),
    *(f"moby#{number}" for number in (36712, 36852, 42660, 48066)),
    *(f"swarmkit#{number}" for number in (642, 1815, 1919, 2472, 2656, 2932, 2933, 2959)),
    "for-linux#523",
    "docker/cli#2875",
    "portainer#2113",
}


class TestClaims:
    def test_non_default_expectations_have_a_date(self) -> None:
        # `expected_on` has expectations for single Docker versions, and `written.since` is when they were set.
        unusual = [each for each in all_claims().values() if each.expected is not Outcome.HELD or each.expected_on]
        assert [each.id for each in unusual if not each.written.since] == []

    def test_every_claim_has_text_and_source(self) -> None:
        assert incomplete_claims(all_claims()) == []

    def test_varying_claims_name_their_reference_runs(self) -> None:
        assert claims_without_reference_runs(all_claims()) == []

    def test_every_listed_claim_is_registered(self) -> None:
        assert REQUIRED_IDS - all_claims().keys() == set()

    def test_claim_texts_are_unique(self) -> None:
        assert len({claim.text for claim in all_claims().values()}) == len(all_claims())

    def test_issue_claims_link_to_their_own_thread(self) -> None:
        for id_, claim in all_claims().items():
            project, _, number = id_.rpartition("#")  # such as moby#24132; other ids give no project
            if project:
                assert re.fullmatch(rf"https://github\.com/([\w-]+/)?{project}/(issues|pull)/{number}", claim.url), id_

    def test_every_source_is_cited_by_a_claim(self) -> None:
        table = tomllib.loads(claims.REGISTRY.read_text(encoding="utf-8"))
        assert table["source"].keys() - {entry["source"] for entry in table["claim"].values()} == set()

    def test_overrides_name_known_engines_and_differ_from_the_default(self) -> None:
        for claim in all_claims().values():
            assert claim.expected_on.keys() <= builtin_releases().keys(), claim.id
            assert claim.expected not in claim.expected_on.values(), claim.id

    @pytest.mark.parametrize(
        "claim",
        [
            pytest.param(replace(COMPLETE_CLAIM, text=""), id="empty text"),
            pytest.param(replace(COMPLETE_CLAIM, text="no sentence"), id="no full stop"),
            pytest.param(replace(COMPLETE_CLAIM, text="Has Status.State in it."), id="full stop inside a word"),
            pytest.param(replace(COMPLETE_CLAIM, source=" "), id="blank source"),
            pytest.param(replace(COMPLETE_CLAIM, url=""), id="no URL"),
            pytest.param(replace(COMPLETE_CLAIM, because="no sentence"), id="rationale is no sentence"),
            pytest.param(replace(COMPLETE_CLAIM, id="D2"), id="id differs from its key"),
        ],
    )
    def test_completeness_check_detects_an_incomplete_claim(self, claim: Claim) -> None:
        assert incomplete_claims({"D1": claim}) == ["D1"]


class TestExpectation:
    def test_a_claim_holds_unless_the_registry_says_otherwise(self) -> None:
        claim = read_claim("D1", VALID_ENTRY, SOURCES)
        assert claim == Claim(id="D1", text="x.", source="t", url="https://x")
        assert claim.kind == "claim"
        assert claim.expected_outcome("26.1.5") is Outcome.HELD
        assert claim.out_of_reach == ""

    def test_expectation_can_differ_by_version(self) -> None:
        claim = read_claim(
            "D1",
            VALID_ENTRY
            | {"expected": "varied", "expected_on": {"20.10.24": "refuted"}, "because": "So it is.", "kind": "trouble"}
            | {"out_of_reach": "takes weeks"},
            SOURCES,
        )
        assert claim.expected_outcome("20.10.24") is Outcome.REFUTED
        assert claim.expected_outcome("28.5.2") is Outcome.VARIED
        assert claim.kind == "trouble"
        assert claim.because == "So it is."
        assert claim.out_of_reach == "takes weeks"

    def test_version_override_can_expect_held(self) -> None:
        entry = VALID_ENTRY | {"expected": "refuted", "expected_on": {"28.5.2": "held"}, "because": "So it is."}
        assert read_claim("D1", entry, SOURCES).expected_outcome("28.5.2") is Outcome.HELD

    def test_built_in_expectations_are_loaded(self) -> None:
        assert claims.get_claim("E4").expected_outcome("28.5.2") is Outcome.REFUTED
        assert claims.get_claim("swarmkit#2959").expected_outcome("26.1.5") is Outcome.HELD
        assert claims.get_claim("swarmkit#2959").expected_outcome("20.10.24") is Outcome.REFUTED

    def test_unknown_id_is_named_in_the_error(self) -> None:
        with pytest.raises(UsageProblem, match=r"claim 'D99' is not registered .* known claims: D1, D2"):
            claims.get_claim("D99")


class TestValidation:
    @pytest.mark.parametrize(
        ("fields", "error"),
        [
            ({"source": "b"}, "there is no source 'b'"),
            ({"source": ""}, "there is no source ''"),
            ({"source": "untitled"}, "its source 'untitled': title: Field required"),
            ({"source": "nowhere"}, "its source 'nowhere': url: Field required"),
            ({"text": ""}, "text: String should have at least 1 character, not ''"),
            ({"text": 7}, "text: Input should be a valid string, not 7"),
            ({"kind": "rumour"}, "kind: Input should be 'claim' or 'trouble', not 'rumour'"),
            (
                {"expected": "holds", "because": "x."},
                "expected: Input should be 'held', 'refuted' or 'varied', not 'holds'",
            ),
            (
                {"expected": "unknown", "because": "x."},
                "expected: Input should be 'held', 'refuted' or 'varied', not 'unknown'",
            ),
            (
                {"expected_on": {"28.5.2": "no"}, "because": "x."},
                "expected_on.28.5.2: Input should be 'held', 'refuted' or 'varied', not 'no'",
            ),
            ({"expected": "refuted"}, "expected to be refuted, so `because` is required"),
            (
                {"expected": "refuted", "out_of_reach": "takes weeks"},
                "expected to be refuted, so `because` is required",
            ),
            ({"expected_on": {"28.5.2": "varied"}}, "expected to be varied, so `because` is required"),
            ({"becuase": "x."}, "becuase: there is no such field"),
        ],
    )
    def test_invalid_entry_is_named_in_the_error(self, fields: dict[str, Any], error: str) -> None:
        with pytest.raises(UsageProblem, match=r"claim 'D1' in claims\.toml: .*" + re.escape(error)):
            read_claim("D1", VALID_ENTRY | fields, SOURCES)

    def test_invalid_built_in_registry_is_rejected(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        file = tmp_path / "claims.toml"
        file.write_text('[claim.D1]\nsource = "a"\ntext = "x."')
        monkeypatch.setattr(claims, "REGISTRY", file)
        with pytest.raises(UsageProblem, match=r"claim 'D1' in claims\.toml: there is no source 'a'"):
            load_claims_uncached(user_file=None)


USER_REGISTRY = """
[source.runbook]
title = "Our runbook"
url = "https://runbook.example/backup"

[claim.OURS-1]
source = "runbook"
text = "A restore takes less than ten minutes."

[claim.OURS-2]
source = "document"
text = "One of swarmdrill's sources can be named."
expected = "refuted"
because = "So it was in the last drill."
"""


class TestUserClaims:
    @pytest.fixture
    def user_file(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
        file = tmp_path / "claims.toml"
        file.write_text(USER_REGISTRY, encoding="utf-8")
        monkeypatch.setenv(locations.CLAIMS_VARIABLE, str(file))
        return file

    def test_user_claims_follow_the_built_in_ones(self, user_file: Path) -> None:
        registry = all_claims()
        assert {"D1", "OURS-1", "OURS-2"} <= registry.keys()
        assert list(registry)[-2:] == ["OURS-1", "OURS-2"]
        assert (registry["OURS-1"].source, registry["OURS-1"].url) == ("Our runbook", "https://runbook.example/backup")
        assert registry["OURS-2"].expected_outcome("26.1.5") is Outcome.REFUTED
        assert registry["OURS-2"].source == registry["D1"].source  # both cite the built-in source "document"

    def test_only_built_in_claims_exist_without_a_file(self, user_file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        for word in ("none", ""):
            monkeypatch.setenv(locations.CLAIMS_VARIABLE, word)
            assert "OURS-1" not in all_claims()

    @pytest.mark.parametrize(
        ("old", "new", "error"),
        [
            ("[claim.OURS-1]", "[claim.D1]", "claim D1 in {file}: that name is built in; choose another"),
            # "here" is the name of a built-in source.
            ("source.runbook", "source.here", "source here in {file}: that name is built in"),
            (
                "[claim.OURS-1]",
                "[claim.OURS-1",
                "{file}: invalid TOML: Expected ']' at the end of a table declaration",
            ),
            ("[claim.OURS-1]", "[claim.OURS-1", "(at line 6, column 14)"),
            ("[claim.OURS-1]", "[claims.OURS-1]", "{file}: claims: there is no such field"),
            ("[claim.OURS-1]", "[claim]\nOURS-1 = 3\n[claim.x]", "{file}: claim.OURS-1: Input should be a valid dict"),
            ("text = ", "test = ", "claim 'OURS-1' in {file}: text: Field required"),
            ('"runbook"', '"runbok"', "claim 'OURS-1' in {file}: there is no source 'runbok'"),
            ("because", "becuase", "claim 'OURS-2' in {file}: becuase: there is no such field"),
            (USER_REGISTRY, "", "{file}: claim: Field required"),
        ],
    )
    def test_a_bad_file_is_refused_in_one_line(self, user_file: Path, old: str, new: str, error: str) -> None:
        """Each case damages the valid file by replacing the first `old` with `new`."""
        user_file.write_text(USER_REGISTRY.replace(old, new, 1), encoding="utf-8")
        with pytest.raises(UsageProblem) as caught:
            load_claims_uncached(user_file)
        assert error.format(file=user_file) in str(caught.value)
        assert "\n" not in str(caught.value)

    def test_missing_file_is_rejected(self, tmp_path: Path) -> None:
        with pytest.raises(UsageProblem, match=r"/gone\.toml cannot be read: .*No such file"):
            load_claims_uncached(tmp_path / "gone.toml")
