"""Regenerate what is derived from `tools/runs`: `python -m claims_pages`, which `make pages` runs."""

from claims_pages import summary, track_record
from swarmdrill._internal.reports.results import scenario_durations, store
from swarmdrill._internal.reports.results.ledger import current_records
from swarmdrill._internal.training.demo import frequencies


def main() -> None:
    matrix = store.load_matrix([store.COMMITTED_RUNS])
    text_by_path = {
        store.DOCS / "claims.md": summary.as_markdown(matrix),
        store.DOCS / "track-record.md": track_record.as_markdown(matrix),
        scenario_durations.DURATIONS_FILE: scenario_durations.generate_durations_json(store.COMMITTED_RUNS),
        frequencies.FREQUENCIES_FILE: frequencies.frequencies_as_json(current_records(matrix.ledger)),
    }
    for path, text in text_by_path.items():
        # A machine's output may not be valid UTF-8, so escape lone surrogates.
        path.write_text(text, encoding="utf-8", errors="backslashreplace")
        print(path)


if __name__ == "__main__":
    main()
