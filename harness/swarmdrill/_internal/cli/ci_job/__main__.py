"""Run one step of a CI job: `python -m swarmdrill.ci_job STEP [ARGUMENT...]`.

The GitHub action up to 0cbef010 runs this module by its own path, also if its input `package` names a newer version.
`argv` is the job's swarmdrill command line, such as `certify drill.yaml`. Steps print their results one per line.
"""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import ExitStatus, LabBroken, SwarmdrillError, UsageProblem
from swarmdrill._internal.base.messages import message, message_from_error
from swarmdrill._internal.cli.ci_job import cache
from swarmdrill._internal.cli.ci_job.requirements import JobRequirements
from swarmdrill._internal.cli.printing import print_to_stderr
from swarmdrill._internal.cli.shared_options import extract_language_option
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.host.saved_images import explain_missing_layers
from swarmdrill._internal.lab.servers import s3
from swarmdrill._internal.request.stacks.images import TRANSFER_TIMEOUT_SECONDS, pinned_tag

# The `s3` extra: a conda client that downloads the lab's S3 server. It is too large to install in every job.
_CONDA_CLIENT = "py-rattler==0.30.2"


def list_variables(*argv: str) -> Iterable[str]:
    """List the variables that the command reads, each as `stack NAME` or `password NAME`."""
    requirements = JobRequirements(argv)
    passwords = requirements.password_variables()
    names = sorted(passwords | requirements.stack_variables())
    return [f"{'password' if name in passwords else 'stack'} {name}" for name in names]


def prepare(*argv: str) -> Iterable[str]:
    """Install what the lab's servers need, and list the images that the job has to supply."""
    requirements = JobRequirements(argv)
    if requirements.needs_s3_server() and not s3.is_available():
        install = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", _CONDA_CLIENT]
        result = programs.run(install, timeout=TRANSFER_TIMEOUT_SECONDS)
        if not result.ok:
            raise LabBroken(message("{name}: {why}", name=_CONDA_CLIENT, why=result.stderr.strip()))
    return sorted(requirements.images())


def list_images(*argv: str) -> Iterable[str]:
    """List the images that the launcher may supply, each followed by the name under which the drill looks for it."""
    try:
        _, command_line = extract_language_option(argv)
    except UsageProblem:  # the command itself reports it
        return ()
    if {"-h", "--help", "--help-all"}.intersection(command_line):
        return ()
    images = sorted(JobRequirements(command_line).images())
    return [f"{image} {pinned_tag(image) if '@' in image else image}" for image in images]


def tag_pinned_image(image: str, local_name: str) -> Iterable[str]:
    """Give an image that the stack names by digest the tag under which the drill looks for it."""
    this_host().docker("tag", local_name, pinned_tag(image))
    return ()


def check_saved_image(image: str) -> Iterable[str]:
    """Raise LabBroken if the archive on standard input lacks layers."""
    if problem := explain_missing_layers(Path("/dev/stdin"), image):
        raise LabBroken(problem)
    return ()


def restore_cache(directory: str) -> Iterable[str]:
    cache.restore(Path(directory), this_host())
    return ()


def save_cache(directory: str) -> Iterable[str]:
    """Update the cache. If its contents have changed, return their digest as the only line."""
    digest = cache.save(Path(directory), this_host())
    return [digest] if digest else []


STEPS: Mapping[str, Callable[..., Iterable[str]]] = {
    each.__name__.replace("_", "-"): each
    for each in (list_variables, prepare, list_images, tag_pinned_image, check_saved_image, restore_cache, save_cache)
}


def main(arguments: Sequence[str]) -> ExitStatus:
    try:
        for line in STEPS[arguments[0]](*arguments[1:]):
            print(line)
    except (SwarmdrillError, OSError) as problem:
        print_to_stderr(message_from_error(problem))
        return ExitStatus.LAB_BROKE
    return ExitStatus.GOOD


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
