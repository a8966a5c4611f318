"""Tests for the Markdown pages of the claims and of the track record (which known issues were reproduced).

A claim is a statement about Docker that scenarios test. A known issue is a claim of kind "trouble", for which HELD
means that it was reproduced. A trial is one run of a scenario. The matrix has a row per claim and a column per lab
setup (Docker version and provider). A result is outdated if it was measured with an earlier revision of the sources.

`record` makes one trial, `make_run` a stored run (by default of 26.1.5 on containers), `make_claim` the claim D1, and
`build` a matrix from claims and runs. `sample_matrix` has these results:

    D1  held                                            moby#1  reproduced
    D2  refuted, which is expected only on 20.10.5      moby#2  not reproduced
    D3  held in one of two trials                       moby#3  out of reach, so never checked
    D4  held on VMs, and skipped on containers          moby#4  reproduced in one of two trials
"""

import re

import pytest

from claims_pages import markdown, track_record
from claims_pages.escaping import code, escape_prose, escape_text, link
from fakes.stored_runs import (
    HELD,
    REFUTED,
    VARIED,
    build,
    hostile_matrix,
    make_claim,
    make_run,
    make_verdict,
    record,
    run_id,
    sample_matrix,
    two_procedure_matrix,
)
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.claims import Provenance, all_claims

# The confidence intervals for a claim that held in 1 of 1 trials, and in 0 of 1.
INTERVAL_1_OF_1 = "(95\N{NO-BREAK SPACE}%:\N{NO-BREAK SPACE}21\N{EN DASH}100\N{NO-BREAK SPACE}%)"
INTERVAL_0_OF_1 = "(95\N{NO-BREAK SPACE}%:\N{NO-BREAK SPACE}0\N{EN DASH}79\N{NO-BREAK SPACE}%)"
CELL_SEPARATOR = re.compile(r"(?<!\\)\|")


def tables(page: str) -> list[list[str]]:
    """Return the lines of each table."""
    blocks: list[list[str]] = [[]]
    for line in page.splitlines():
        if line.startswith("|"):
            blocks[-1].append(line)
        elif blocks[-1]:
            blocks.append([])
    return [lines for lines in blocks if lines]


def row_cells(page: str, start: str) -> list[str]:
    """Return the cells of the first table row that begins with `start`.

    A row of the claims matrix has the id, the statement, and then, from index 2, one result per lab setup.
    """
    line = next(line for line in page.splitlines() if line.startswith(f"| {start}"))
    return [cell.strip() for cell in CELL_SEPARATOR.split(line)[1:-1]]


def claim_section(page: str, claim_id: str) -> str:
    """Return the text from a claim's heading up to the next claim's."""
    _, _, rest = page.partition(f'<a id="{claim_id}"></a>')
    section, _, _ = rest.partition("###")
    return section


class TestText:
    def test_markup_is_escaped(self) -> None:
        assert escape_text("a | <b> & *c* _d_ `e` [f](g)\n h") == (r"a \| \<b\> &amp; \*c\* \_d\_ \`e\` \[f\](g) h")

    def test_code_with_backticks_or_pipes_stays_in_one_cell(self) -> None:
        assert code("a_b [c]") == "`a_b [c]`"
        assert code("a | `b`") == r"<code>a \| \`b\`</code>"

    def test_backticks_in_claim_text_become_code(self) -> None:
        assert escape_prose("`a --b` and `c_d|e` *f*") == r"`a --b` and <code>c\_d\|e</code> \*f\*"
        assert escape_prose("one ` only") == r"one \` only"

    def test_only_http_urls_become_links(self) -> None:
        assert link("a]", "https://example.org/(b) c") == r"[a\]](https://example.org/%28b%29%20c)"
        assert link("a", "javascript:b") == "a"


class TestClaims:
    page = markdown.as_markdown(sample_matrix())

    def test_page_names_the_command_that_generates_it(self) -> None:
        assert "make pages" in self.page.splitlines()[2]

    def test_summary_counts_findings_and_runs(self) -> None:
        assert "- **Claims: 4.** 2 held, 1 refuted, 1 varies." in self.page
        assert "- **Known issues: 4.** 1 reproduced, 1 not reproduced, 1 sometimes, 1 not checked." in self.page
        assert "- **Unexpected: 1** of 7 that were checked. [D2](#D2)." in self.page  # all eight but moby#3
        assert "- **Runs with current evidence: 4**, 2025-11-10 to 2025-11-13; [all 4](#runs)." in self.page

    def test_matrix_cells_show_finding_counts_and_interval(self) -> None:
        assert row_cells(self.page, "id")[2:] == [
            "Debian's 20.10.5, containers",
            "Debian's 26.1.5, containers",
            "Debian's 26.1.5, libvirt VMs",
        ]
        # D2 is refuted on both versions, which is expected only on 20.10.5.
        assert row_cells(self.page, "[D2]")[2:4] == [
            f"[✗ refuted](#D2), 1 of 1 {INTERVAL_0_OF_1}",
            f"[✗ refuted](#D2), 1 of 1 {INTERVAL_0_OF_1} **unexpected**",
        ]
        varies = "held in 1 of 2 (95\N{NO-BREAK SPACE}%:\N{NO-BREAK SPACE}9\N{EN DASH}91\N{NO-BREAK SPACE}%)"
        assert row_cells(self.page, "[D3]")[2] == f"[~ varies](#D3), {varies}"
        assert row_cells(self.page, "[D4]")[3] == "[\N{EN DASH} not checked](#D4) (scenario skipped)"
        assert row_cells(self.page, "[moby#1]")[2] == f"[● reproduced](#moby-1), 1 of 1 {INTERVAL_1_OF_1}"
        assert row_cells(self.page, "[moby#2]")[2] == f"[○ not reproduced](#moby-2), 0 of 1 {INTERVAL_0_OF_1}"

    def test_trials_that_failed_before_their_verdict_are_counted_as_unknown(self) -> None:
        failed = record(claims=("D1",), status="failed")
        page = markdown.as_markdown(build([make_claim()], [make_run(record(make_verdict("D1", HELD)), failed)]))
        assert row_cells(page, "[D1]")[2] == f"[✓ held](#D1), 1 of 1 {INTERVAL_1_OF_1}; 1 unknown"
        assert row_cells(page, "Debian's 26.1.5, containers")[2] == f"held, 1 of 1 {INTERVAL_1_OF_1}; 1 unknown"

    def test_each_claim_has_a_section(self) -> None:
        section = claim_section(self.page, "D2")
        assert "Source: [a manual](https://example.org/manual). Expected: held; refuted on 20.10.5." in section
        assert row_cells(section, "Debian's 26.1.5, containers") == [
            "Debian's 26.1.5, containers",
            "Title of drill-a<br>`drill-a`",
            f"refuted, 1 of 1 {INTERVAL_0_OF_1}",
            "refuted: gone (2025-11-10)",
        ]
        assert ".venv/bin/pytest scenarios --scenario=drill-a --engine=26.1.5" in section

    def test_unchecked_claim_shows_the_reason(self) -> None:
        section = claim_section(self.page, "D4")
        assert (
            "Not checked on Debian's 26.1.5, containers: scenario skipped: provider docker has no snapshots." in section
        )

    def test_output_is_deterministic(self) -> None:
        assert markdown.as_markdown(sample_matrix(backwards=True)) == self.page

    def test_hostile_text_does_not_break_tables(self) -> None:
        page = markdown.as_markdown(hostile_matrix())
        assert len(tables(page)) == 6  # hostile text neither splits a table nor starts a new one
        for lines in tables(page):
            separator_counts = {len(CELL_SEPARATOR.findall(line)) for line in lines}
            assert len(separator_counts) == 1
        # Each of the two claims has a command to reproduce it, which must stay on one line.
        blocks = re.findall(r"^```sh\n(.*?)\n```$", page, re.DOTALL | re.MULTILINE)
        assert [len(block.splitlines()) for block in blocks] == [1, 1]
        # Outside code blocks and backslash escapes, no markup may be left.
        text = re.sub(r"^```sh\n.*?\n```$|\\.", "", page, flags=re.DOTALL | re.MULTILINE)
        assert "<script" not in text
        assert "](javascript" not in text

    def test_outdated_evidence_is_shown_separately_with_counts(self) -> None:
        old = make_run(record(make_verdict("D1", REFUTED, "gone"), status="failed"))
        page = markdown.as_markdown(build([make_claim()], [], outdated=[old]))
        assert "- **There is no current evidence**: what [1 stored run](#runs) found is outdated." in page
        assert row_cells(page, "[D1]")[2] == "[\N{EN DASH} not checked](#D1); outdated: refuted, 1 of 1"
        _, _, section = page.partition("Outdated, from an earlier revision:")
        assert row_cells(section, "Debian's")[2:] == [
            f"refuted, 1 of 1 {INTERVAL_0_OF_1}",
            "refuted: gone (2025-11-10)",
        ]

    @pytest.mark.parametrize(
        ("current_outcome", "cell_ending"),
        [
            pytest.param(HELD, "%); outdated: refuted, 1 of 1", id="differs, so it follows the confidence interval"),
            pytest.param(REFUTED, "**unexpected**", id="same, so the cell ends with the current finding"),
        ],
    )
    def test_outdated_finding_is_shown_only_if_it_differs(self, current_outcome: Outcome, cell_ending: str) -> None:
        old = make_run(record(make_verdict("D1", REFUTED, "gone"), status="failed"), id=run_id(2))
        current = make_run(record(make_verdict("D1", current_outcome)))
        page = markdown.as_markdown(build([make_claim()], [current], outdated=[old]))
        assert row_cells(page, "[D1]")[2].endswith(cell_ending)

    def test_cell_counts_trials_that_needed_a_workaround(self) -> None:
        """A scenario that hits the Docker bug libnetwork#1765 (verdict HELD) works around it and checks again.

        So D1 needed the workaround only if the bug came before the last verdict on D1: here, in `after_workaround`.
        """
        without_workaround = record(make_verdict("D1", HELD), make_verdict("libnetwork#1765", REFUTED))
        after_workaround = record(
            make_verdict("D1", HELD), make_verdict("libnetwork#1765", HELD), make_verdict("D1", HELD)
        )
        before_workaround = record(
            make_verdict("libnetwork#1765", REFUTED), make_verdict("D1", HELD), make_verdict("libnetwork#1765", HELD)
        )
        page = markdown.as_markdown(
            build([make_claim()], [make_run(without_workaround, after_workaround, before_workaround)])
        )
        assert row_cells(page, "[D1]")[2].endswith("; 1 of them after a workaround for libnetwork#1765")

    def test_every_run_is_listed_with_its_failures_and_evidence_status(self) -> None:
        runs = [make_run(record(make_verdict("D1", HELD)), id=run_id(1), commit="abcdef123", clean=True, load=16.0)]
        old = [make_run(record(status="failed"), record(status="broken"), id=run_id(2))]
        page = markdown.as_markdown(build([make_claim()], runs, outdated=old))
        _, _, section = page.partition("## Runs")
        # Columns: commit, host load, trials, failed, broken, and how many of the trials are current evidence.
        assert row_cells(section, f"`{run_id(1)}`")[1:] == ["abcdef1", "16", "1", "0", "0", "all"]
        assert row_cells(section, f"`{run_id(2)}`")[1:] == ["not known", "not known", "2", "1", "1", "none: outdated"]

    def test_version_change_gets_a_row_instead_of_a_column(self) -> None:
        across_versions = record(make_verdict("E4", HELD), engine="26.1.5 to 28.5.2")
        page = markdown.as_markdown(
            build([make_claim("E4"), make_claim()], [make_run(across_versions, record(make_verdict("D1", HELD)))])
        )
        assert row_cells(page, "id")[2:] == ["Debian's 26.1.5, containers"]
        assert row_cells(page, "engines")[1:] == ["[E4](#E4)"]
        assert row_cells(page, "Debian's 26.1.5 to 28.5.2, containers")[1] == f"[✓ held](#E4), 1 of 1 {INTERVAL_1_OF_1}"

    def test_an_expectation_says_whether_it_was_written_after_the_observation(self) -> None:
        """`written` is the origin of a claim's expected outcome. `hindsight` means that the outcome was seen first."""
        written = Provenance(since="2026-11-24", commit="f963c40", hindsight=True, runs=(run_id(1),))
        page = markdown.as_markdown(
            build([make_claim(expected=VARIED, written=written)], [make_run(record(make_verdict("D1", HELD)))])
        )
        assert "Written on 2026-11-24 (commit f963c40), after the outcome had been observed." in page
        assert f"It is based on {run_id(1)}. Never seen to vary: no stored run has the opposite outcome." in page
        assert "- **Expected to vary, but constant so far: 1.** [D1](#D1)." in page

    def test_page_names_the_procedure(self) -> None:
        """A page covers one backup procedure. The default one is called "document"."""
        assert "- **Procedure: document.**" in self.page
        assert "- **Procedure: hot.**" in markdown.as_markdown(build([make_claim()], [], procedure="hot"))

    def test_other_procedures_are_named_and_left_out(self) -> None:
        """Run 1 has one trial with the procedure "document", and run 2 has two with "hot"."""
        page = markdown.as_markdown(two_procedure_matrix("document"))
        assert "- **Left out:** 2 scenarios of procedure hot." in page
        assert row_cells(page, f"`{run_id(2)}`")[0] == f"`{run_id(2)}` (left out: 2 scenarios of procedure hot)"
        assert row_cells(page, "id")[2:] == ["Debian's 26.1.5, containers"]
        assert row_cells(markdown.as_markdown(two_procedure_matrix("hot")), "id")[2:] == [
            "Debian's 26.1.5, containers, procedure hot"
        ]

    def test_results_of_another_procedure_are_not_called_outdated(self) -> None:
        run = make_run(record(make_verdict("D1", REFUTED), procedure="hot"))
        page = markdown.as_markdown(build([make_claim()], [run]))
        assert "- **There is no current evidence for this procedure.**" in page

    def test_page_renders_without_runs(self) -> None:
        page = markdown.as_markdown(build([make_claim()], []))
        assert "- **Runs: none** is stored yet." in page
        assert "| [D1](#D1) | Statement D1. |" in page


class TestTrackRecord:
    page = track_record.as_markdown(sample_matrix())

    def test_page_names_the_command_that_generates_it(self) -> None:
        assert "make pages" in self.page.splitlines()[2]

    def test_reproduced_issue_shows_setups_counts_and_command(self) -> None:
        assert row_cells(self.page, "[moby#4]")[1:] == [
            "**reproduced** on Debian's 20.10.5, containers (1 of 2); Debian's 26.1.5, containers (1 of 2)",
            "`.venv/bin/pytest scenarios --scenario=drill-c --engine=26.1.5`",
        ]

    def test_command_uses_an_engine_that_currently_reproduces_the_issue(self) -> None:
        """20.10.24 reproduces the issue. The default engine, 26.1.5, did so only in an outdated run."""
        current = [
            make_run(record(make_verdict("D1", HELD)), engine="20.10.24"),
            make_run(record(make_verdict("D1", REFUTED)), id=run_id(2)),
        ]
        outdated = [make_run(record(make_verdict("D1", HELD)), id=run_id(3))]
        matrix = build([make_claim(kind="trouble")], current, outdated=outdated)
        for page in (track_record.as_markdown(matrix), markdown.as_markdown(matrix)):
            assert "--engine=20.10.24" in page
            assert "--engine=26.1.5" not in page

    def test_unreproduced_issue_shows_setups_and_trials(self) -> None:
        cell = row_cells(self.page, "[moby#2]")[1]
        assert (
            cell
            == "**not reproduced** on Debian's 20.10.5, containers (1 trial); Debian's 26.1.5, containers (1 trial)"
        )

    def test_out_of_reach_issue_shows_the_reason(self) -> None:
        assert row_cells(self.page, "[moby#3]")[1:] == ["**out of reach**: no such engine", "\N{EN DASH}"]

    def test_untried_issue_shows_the_reason(self) -> None:
        trouble = make_claim("moby#1", kind="trouble")
        assert "**not tried**: no run yet" in track_record.as_markdown(build([trouble], []))
        page = track_record.as_markdown(build([trouble], [make_run(record())]))
        assert "**not tried**: no scenario that checks it was run here" in page

    def test_hostile_text_does_not_break_the_table(self) -> None:
        (lines,) = tables(track_record.as_markdown(hostile_matrix()))
        assert {len(CELL_SEPARATOR.findall(line)) for line in lines} == {4}  # three columns

    def test_reported_case_registered_as_a_claim_has_a_row(self) -> None:
        """The track record also lists some plain claims: cases that users reported. Only R10 has a result here."""
        page = track_record.as_markdown(
            build(list(all_claims().values()), [make_run(record(make_verdict("R10", REFUTED)))])
        )
        assert row_cells(page, "[R10]")[1] == "**refuted** on Debian's 26.1.5, containers (1 of 1)"
        for id_ in track_record.USER_REPORTED_CASES.keys() - {"R10"}:
            assert row_cells(page, f"[{id_}]")[1].startswith("**not tried**")

    def test_page_renders_without_known_issues(self) -> None:
        assert track_record.as_markdown(build([make_claim()], [])).endswith("There are none yet.\n")
