"""Build steps that pyproject.toml cannot express."""

import shutil
from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py


class BuildWithScenarios(build_py):
    """Copy `scenarios/` into a wheel; put `tools/` on the import path of an editable install."""

    def run(self) -> None:
        if self.editable_mode:
            super().run()
            site_packages = Path(self.get_finalized_command("install").install_lib)
            (site_packages / "swarmdrill-tools.pth").write_text(f"{Path('tools').resolve()}\n", encoding="utf-8")
            return
        package = Path(self.build_lib) / "swarmdrill"
        # A reused build directory may hold modules that have since been deleted.
        shutil.rmtree(package, ignore_errors=True)
        super().run()
        shutil.copytree("scenarios", package / "scenarios", ignore=shutil.ignore_patterns("__pycache__"))


setup(cmdclass={"build_py": BuildWithScenarios})
