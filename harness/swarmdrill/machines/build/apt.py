"""This host's apt with one source and lists of its own: nothing of the host's is changed."""

from dataclasses import dataclass
from pathlib import Path

from swarmdrill.base import programs
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.machines.build.releases import EngineRelease

APT_SECONDS = 600
_UNSIGNED = ("is not signed", "NO_PUBKEY", "Missing key")


@dataclass(frozen=True)
class Apt:
    """It gets an engine's packages from `source`, a line of sources.list, and keeps its lists in `directory`."""

    release: EngineRelease
    source: str
    directory: Path

    def update(self) -> None:
        """Read the source. Raises UsageProblem where it is the user's and apt does not believe it, else LabBroken."""
        (self.directory / "lists" / "partial").mkdir(parents=True)
        (self.directory / "sources.list").write_text(f"{self.source}\n", encoding="utf-8")
        try:
            self.run("apt-get", "update", "--error-on=any")
        except LabBroken as problem:
            refused = [line for line in problem.details.splitlines() if any(words in line for words in _UNSIGNED)]
            if self.release.repository and refused:
                name, why = self.release.name, refused[-1]
                text = said("apt rejected the repository for Docker {name}: {why}", name=name, why=why)
                raise UsageProblem(text) from None
            raise

    def run(self, program: str, *words: str, cwd: Path | None = None) -> str:
        """What apt-get or apt-cache prints. Raises LabBroken with its errors."""
        options = {
            "Dir::Etc::SourceList": self.directory / "sources.list",
            "Dir::Etc::SourceParts": "-",
            "Dir::Etc::PreferencesParts": "-",
            "Dir::State::Lists": self.directory / "lists",
            "Dir::State::Status": "/dev/null",
            "Dir::Cache": self.directory,
            "Acquire::Languages": "none",
            "Acquire::Check-Valid-Until": str(not self.release.expired_release_ok).lower(),
        }
        own = (f"--option={name}={value}" for name, value in options.items())
        ended = programs.run([program, *own, *words], timeout=APT_SECONDS, cwd=cwd, more={"LC_ALL": "C"})
        if not ended.ok:
            text = said("the Docker {version} packages are unavailable", version=self.release.version)
            raise LabBroken(text, ended.stderr.strip())
        return ended.stdout
