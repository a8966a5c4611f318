"""Run the manual's examples, and write their output into its pages."""

import argparse
import sys

from manual import pages, rendering, running
from manual.examples import ROOT, load_examples


def main() -> int:
    """Return 1 if an example ended unexpectedly. Its earlier output then stays in the manual."""
    examples = load_examples()
    runnable = {name: each for name, each in examples.items() if not each.observations}
    parser = argparse.ArgumentParser(prog="python -m manual", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="run only these (default: all that need no lab)")
    parser.add_argument("--no-run", action="store_true", help="only update the pages from the recordings")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in runnable]:
        parser.error(f"cannot run {', '.join(unknown)}; choose from {', '.join(runnable)}")
    names = options.names or [name for name, each in runnable.items() if each.needs != "lab"]

    status = 0
    for name in () if options.no_run else names:
        try:
            running.record(examples[name])
        except running.UnexpectedStatus as problem:
            print(problem, file=sys.stderr)
            status = 1
    for page, text in pages.find_outdated_pages(examples).items():
        page.write_text(text, encoding="utf-8")
        print(f"updated {page.relative_to(ROOT)}")
    if missing := [name for name, each in runnable.items() if not rendering.read_output(each)]:
        print(f"Some examples have no output yet. To record them: python -m manual {' '.join(missing)}")
    return status


if __name__ == "__main__":
    sys.exit(main())
