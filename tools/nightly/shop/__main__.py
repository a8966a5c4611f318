"""`python -m nightly.shop [NAME ...]`: drill examples/shop, unchanged and with plausible mistakes, one lab at a time.

Exits 0 if every case gets the expected reasons, and 1 otherwise.
"""

import argparse
import subprocess
import sys
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from nightly.sabotage.__main__ import drill_and_save, earlier_result
from nightly.sabotage.cases import ROOT, Case

SHOP = ROOT / "examples" / "shop"


class ShopCase(Case):
    """A variant of the shop."""

    @property
    def source(self) -> Path:
        return SHOP

    def problem(self, certificate: Mapping[str, Any], status: int | None) -> str:
        """Also require that the unchanged shop has every volume and image restored."""
        if (problem := super().problem(certificate, status)) or self.change:
            return problem
        statuses = [row["status"] for row in certificate["disasters"][0]["coverage"]]
        return "" if statuses == ["restored"] * 5 else f"coverage: {statuses}"


def cases() -> dict[str, Case]:
    """Return the cases by name."""
    table = tomllib.loads(Path(__file__).with_name("cases.toml").read_text(encoding="utf-8"))
    return {name: ShopCase(f"shop-{name}", "shop", "everything-lost", **each) for name, each in table.items()}


def build_images() -> None:
    """Build the shop's images, from Docker's cache after the first time."""
    subprocess.run([SHOP / "images" / "build"], check=True, timeout=1200)


def main() -> int:
    """Drill the chosen cases."""
    parser, known = argparse.ArgumentParser(prog="python -m nightly.shop", description=__doc__), cases()
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(known))
    parser.add_argument("--resume", action="store_true", help="skip cases that already have a result, right or wrong")
    options = parser.parse_args()
    if unknown := sorted({*options.names} - known.keys()):
        parser.error(f"there is no case {unknown[0]}")
    build_images()
    results = [
        (earlier_result(case) if options.resume else None) or drill_and_save(case, fixtures=False)
        for case in (known[name] for name in options.names or known)
    ]
    for each in results:
        print("✗" if each.problem else "✓", f"{each.case}: {each.verdict} ({', '.join(each.reasons)})", each.problem)
    return 1 if any(each.problem for each in results) else 0


if __name__ == "__main__":
    sys.exit(main())
