"""Put a run's conclusions (questions with answers) at the top of the Allure report and into their scenarios' titles.

A scenario passes if Docker behaves as expected, even if the expectation is that a restore fails. Under its plain title,
such a pass would read as "this works". The conclusions are kept as labels, so a rebuilt report has them too.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.reports import templates

LABELS = ("question", "answer")


def add_to_results(files: Iterable[Path], conclusions: Mapping[str, tuple[str, str]]) -> None:
    """Write each question and its answer, by scenario id, into that scenario's results among these files."""
    for file, result in _read_results(files):
        scenario_id = result.get("fullName", "").removeprefix("swarmdrill#")
        if scenario_id in conclusions:
            question, answer = conclusions[scenario_id]
            result["name"] = f"{question} {answer}"
            # Allure collapses a suite that passed, and then shows only the suite's name.
            labels = {"suite": result["name"], "question": question, "answer": answer}
            result["labels"] = [each for each in result["labels"] if each["name"] not in labels]
            result["labels"] += [{"name": name, "value": text} for name, text in labels.items()]
            file.write_text(json.dumps(result), encoding="utf-8")


def add_to_page(page: str, files: Iterable[Path]) -> str:
    """Return the report's HTML with the conclusions of these result files above Allure's own content."""
    results = [result for _, result in _read_results(files)]
    answers = {}
    for result in sorted(results, key=lambda result: result.get("fullName", "")):
        labels = {label["name"]: label.get("value") for label in result.get("labels", ())}
        if "question" in labels and "answer" in labels:
            answers[labels["question"]] = labels["answer"]
    if not answers:
        return page
    environment = templates.create_environment("swarmdrill._internal.reports", "page", current_language())
    return page.replace("<body>", f"<body>{environment.get_template('conclusions.html').render(answers=answers)}", 1)


def _read_results(files: Iterable[Path]) -> Iterator[tuple[Path, dict[str, Any]]]:
    for file in files:
        if file.name.endswith("-result.json"):
            with suppress(ValueError):  # a killed process can leave half a file
                yield file, json.loads(file.read_bytes())
