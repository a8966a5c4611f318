"""Tests for the HTML claims page: it is complete and self-contained, and escapes recorded text.

A claim is a statement about Docker, and a trial is one execution of a scenario that tests it. The page shows a matrix:
each cell has a claim's outcome (held, refuted...) on one Docker version. A claim's "evidence" gives the details behind
its cells. Known Docker issues are listed like claims; an issue that "held" was reproduced.

`sample_matrix` has four claims (D1 to D4) and four known issues (moby#1 to moby#4). `hostile_matrix` has the markup
`HOSTILE` in every text. `record` makes one trial, `make_run` a stored run, and `build` a matrix from claims and runs.
"""

import re
from html.parser import HTMLParser
from typing import NamedTuple
from urllib.parse import unquote

import pytest

from fakes.stored_runs import (
    HELD,
    HOSTILE,
    REFUTED,
    UNKNOWN,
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
from swarmdrill._internal.reports.claims.html import as_html


class Element(NamedTuple):
    tag: str
    attributes: dict[str, str]


class Page(HTMLParser):
    """A parsed page: its elements with their attributes, and its text outside styles and scripts."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.elements: list[Element] = []
        self.text = ""
        self._open_tags: list[str] = []
        self.feed(page)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        self.elements.append(Element(tag, attributes))
        self._open_tags.append(tag)

    def handle_endtag(self, tag: str) -> None:
        # Also close the elements inside it that have no end tag, such as <br>.
        while self._open_tags:
            closed_tag = self._open_tags.pop()
            if closed_tag == tag:
                break

    def handle_data(self, data: str) -> None:
        is_code = "style" in self._open_tags or "script" in self._open_tags
        if not is_code:
            self.text += data

    def attribute_values(self, attribute: str) -> list[str]:
        return [attributes[attribute] for _, attributes in self.elements if attribute in attributes]

    def count_class(self, class_: str) -> int:
        """Return the number of elements that have this CSS class."""
        return len([classes for classes in self.attribute_values("class") if class_ in classes.split()])


def page_for_outcome(outcome: Outcome, **claim_fields: str) -> str:
    """Return the page for one claim, D1, whose only trial has this outcome. D1 is expected to hold."""
    run = make_run(record(make_verdict("D1", outcome)))
    return as_html(build([make_claim(**claim_fields)], [run]))


def claim_section(page: str, element_id: str) -> str:
    """Return the HTML of one claim: its row of the matrix, and its evidence."""
    (section,) = re.findall(rf'<tbody class="claim" id="{element_id}".*?</tbody>', page, re.DOTALL)
    return section


class TestHostileText:
    page = as_html(hostile_matrix())
    parsed = Page(page)

    def test_markup_is_escaped(self) -> None:
        """`HOSTILE` tries to add a <script>, and an <img> with an `onerror` handler."""
        tags = [tag for tag, _ in self.parsed.elements]
        harmless_page = Page(as_html(sample_matrix()))
        assert set(tags) == {tag for tag, _ in harmless_page.elements}
        assert tags.count("script") == 1  # the page's own
        attribute_names = [name for _, attributes in self.parsed.elements for name in attributes]
        event_handlers = [name for name in attribute_names if name.startswith("on")]
        assert not event_handlers

    def test_escaped_text_is_complete(self) -> None:
        """The text appears in full as a claim's id, a verdict's two values, a Docker version and a run's id."""
        assert HOSTILE in self.parsed.text
        assert f"claim {HOSTILE}" in self.parsed.text
        assert f"expected{HOSTILE}observed{HOSTILE}" in self.parsed.text
        assert f"Docker {HOSTILE}" in self.parsed.text
        assert f"run {HOSTILE}" in self.parsed.text

    def test_only_http_urls_become_links(self) -> None:
        links = [link for link in self.parsed.attribute_values("href") if not link.startswith("#")]
        assert links
        assert all(link.startswith("https://example.org/") for link in links)

    def test_content_security_policy_allows_only_the_pages_style_and_script(self) -> None:
        (policy,) = [attributes["content"] for _, attributes in self.parsed.elements if "http-equiv" in attributes]
        assert re.fullmatch(r"default-src 'none'; style-src 'sha256-\S+'; script-src 'sha256-\S+'", policy)


class TestPage:
    page = as_html(sample_matrix())
    parsed = Page(page)

    def test_nothing_is_fetched(self) -> None:
        assert self.parsed.attribute_values("src") == []
        assert not [tag for tag, _ in self.parsed.elements if tag in ("link", "img", "iframe", "object")]
        assert not re.search(r"url\(|@import", self.page)

    def test_internal_links_have_targets(self) -> None:
        ids = self.parsed.attribute_values("id")
        assert len(ids) == len(set(ids))
        internal_links = [link for link in self.parsed.attribute_values("href") if link.startswith("#")]
        link_targets = {unquote(link.removeprefix("#")) for link in internal_links}
        assert link_targets <= set(ids)
        assert {"D1", "moby-1", "D1-26.1.5-docker"} <= set(ids)

    def test_each_finding_has_a_text_label_beside_its_symbol(self) -> None:
        claim_labels = ("held", "refuted", "varies", "not checked")
        known_issue_labels = ("reproduced", "not reproduced", "sometimes")
        for word in (*claim_labels, *known_issue_labels):
            assert re.search(rf"<b><span aria-hidden=\"true\">.</span> {word}</b>", self.page)

    def test_unexpected_result_is_marked_in_cell_and_evidence(self) -> None:
        """D2 is refuted on both engines, which is unexpected only on 26.1.5."""
        section = claim_section(self.page, "D2")
        engines = re.findall(r'<td role="cell" data-engine="([^"]*)".*?</td>', section, re.DOTALL)
        assert engines == ["20.10.5", "26.1.5"]
        assert section.count("! unexpected") == 2  # once in the cell, and once in the evidence
        assert section.index('data-engine="26.1.5"') < section.index("! unexpected")  # not in 20.10.5's cell
        assert "! unexpected (expected outcome: held)" in section

    def test_expected_result_is_not_marked(self) -> None:
        # The legend uses the class too, so compare the two pages.
        marks_if_held = Page(page_for_outcome(HELD)).count_class("unexpected")
        marks_if_refuted = Page(page_for_outcome(REFUTED)).count_class("unexpected")
        assert marks_if_refuted - marks_if_held == 3  # in the summary, the cell and the evidence

    def test_evidence_shows_observation_date_setup_and_command(self) -> None:
        """The texts come from `sample_matrix`. A label and its value ("observed", "oldest") have no space between."""
        for text in (
            "Title of drill-b[x y]",
            "drill-b[x y]",
            "observedoldest",
            "2025-11-10, swarmdrill 0.1.0, 3 managers",
            ".venv/bin/pytest scenarios '--scenario=drill-b[x y]' --engine=26.1.5",
        ):
            assert text in self.parsed.text

    def test_the_evidence_has_the_colours_of_the_matrix(self) -> None:
        """moby#1 was reproduced ("held"), which must not look like a success anywhere.

        So each of its elements with the CSS class `held` also has `trouble`, which selects the colours for issues.
        """
        section = claim_section(self.page, "moby-1")
        classes = {each for each in Page(section).attribute_values("class") if "held" in each.split()}
        assert classes == {"mark trouble held", "verdict trouble held", "trouble held"}

    def test_linked_claim_highlights_only_its_statement(self) -> None:
        """A link to a claim (CSS `:target`) highlights the class `said`, which only the statements may have."""
        assert "tbody.claim:target .said {" in self.page
        assert self.parsed.count_class("said") == 8  # four claims and four known issues

    def test_trial_that_failed_before_its_verdict_shows_its_reason(self) -> None:
        failed = record(claims=("D1",), status="failed", reason="timed out")
        page = as_html(build([make_claim()], [make_run(record(make_verdict("D1", HELD)), failed)]))
        # The cell shows the one trial with a verdict, its 95% confidence interval, and the trial without a verdict.
        assert re.search("<small>1 of 1</small><small>95[^<]*</small><small>1 unknown</small>", page)
        assert "<dd>the scenario failed before this check: timed out</dd>" in page

    @pytest.mark.parametrize(
        ("outcome", "explanations"),
        [
            pytest.param(HELD, ["It is so."], id="held: why it holds"),
            pytest.param(REFUTED, [], id="refuted: neither applies"),
            pytest.param(UNKNOWN, ["No such host."], id="unknown: why it cannot be checked"),
        ],
    )
    def test_rationale_is_shown_only_if_the_result_confirms_it(self, outcome: Outcome, explanations: list[str]) -> None:
        """`because` explains why the claim holds. `out_of_reach` explains why a lab cannot check it."""
        page = page_for_outcome(outcome, because="It is so.", out_of_reach="No such host.")
        assert re.findall('<p class="why">(.*?)</p>', page) == explanations

    def test_backticks_in_claim_text_become_code(self) -> None:
        page = as_html(build([make_claim(text="Say `a --b <c>` twice.")], []))
        assert "Say <code>a --b &lt;c&gt;</code> twice." in page

    def test_page_is_complete_without_scripts(self) -> None:
        hidden = [attributes.get("id") for _, attributes in self.parsed.elements if "hidden" in attributes]
        assert hidden == ["filter", "none"]  # only the filter's controls and its note that nothing matches
        assert "4 claims: 2 held" in self.parsed.text

    def test_output_is_deterministic(self) -> None:
        """The order of the input does not affect the page."""
        assert as_html(sample_matrix(backwards=True)) == self.page

    def test_outdated_evidence_is_separate_and_its_run_is_listed(self) -> None:
        """A run is outdated if its scenario has been revised since. It is shown, but does not count as a result."""
        old = make_run(record(make_verdict("D1", REFUTED, "gone"), status="failed"))
        page = as_html(build([make_claim()], [], outdated=[old]))
        assert "<small>outdated: refuted, 1 of 1</small>" in page
        assert "<h5>Outdated, from an earlier revision</h5>" in page
        assert "<td>none: outdated</td>" in page

    def test_version_changes_share_one_column(self) -> None:
        """A trial that upgrades Docker has a pair of versions as its engine."""
        pairs = ("20.10.5 to 26.1.5", "26.1.5 to 28.5.2")
        trials = [record(make_verdict("D1", HELD), engine=pair) for pair in pairs]
        page = as_html(build([make_claim()], [make_run(*trials)]))
        assert page.count('role="columnheader" data-engine=') == 1
        for pair in pairs:
            assert f"<small>{pair}: 1 of 1</small>" in page

    def test_other_procedures_are_named_and_left_out(self) -> None:
        """The runs cover two backup procedures, "document" (the default) and "hot". A page shows only one."""
        page = Page(as_html(two_procedure_matrix("document"))).text
        assert "Results for the procedure document only. Left out: 2 scenarios of procedure hot." in page
        assert f"{run_id(2)} (left out: 2 scenarios of procedure hot)" in page
        # The class's own page, of `sample_matrix`, has only one procedure.
        assert "left out" not in self.parsed.text.lower()

    def test_column_names_include_a_non_default_procedure(self) -> None:
        """The page's summary names the procedure too, but scripts hide it, so the columns must repeat the name."""
        page = Page(as_html(two_procedure_matrix("hot"))).text
        assert "Debian's 26.1.5, procedure hot" in page
        assert "Debian's 26.1.5, containers, procedure hot" in page
        assert ", procedure " not in Page(as_html(two_procedure_matrix("document"))).text

    def test_page_renders_without_runs(self) -> None:
        page = Page(as_html(build([make_claim()], [])))
        assert "Statement D1." in page.text
        assert "No runs are stored yet" in page.text

    def test_page_renders_without_claims(self) -> None:
        # Once for the claims, and once for the known issues.
        assert Page(as_html(build([], []))).text.count("There are none.") == 2
