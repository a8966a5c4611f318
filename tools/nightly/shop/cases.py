"""The cases of examples/shop: unchanged, and with plausible mistakes."""

import subprocess
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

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
