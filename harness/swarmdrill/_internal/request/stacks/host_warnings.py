"""Warn of services and checks that this host may be unable to run."""

from collections.abc import Iterator, Mapping
from functools import cache

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.host import pitfalls, support
from swarmdrill._internal.lab.machines.build.architecture import image_architecture
from swarmdrill._internal.request.stacks.images import ImageSources
from swarmdrill._internal.request.stacks.resolved import ResolvedStack


def find_foreign_images(stacks: Mapping[str, ResolvedStack], sources: ImageSources) -> Iterator[Message]:
    """Warn of each image for another processor. It is no error, because the host may emulate that processor."""
    own, architecture_of = image_architecture(support.ARCHITECTURE), cache(sources.architecture_of)
    runnable = ("", own, "386") if own == "amd64" else ("", own)
    for stack in stacks.values():
        for name, service in stack.services.items():
            image = str(service.get("image") or "")
            if image_architecture(architecture_of(image)) not in runnable:
                text = message(
                    "The image {image} is for {other}, but the nodes are {own}. Without emulation, it cannot start. "
                    "Pull or build it with --platform=linux/{own}.",
                    image=image,
                    other=architecture_of(image),
                    own=own,
                )
                yield stack.with_location(("services", name, "image"), text)


def find_kernel_warnings(stacks: Mapping[str, ResolvedStack], *, lists_data: bool) -> Iterator[Message]:
    """Warn of what container nodes inherit from this host's kernel."""
    yield from pitfalls.apparmor_problems(
        str(service.get("image"))
        for stack in stacks.values()
        for name, service in stack.services.items()
        if name not in stack.adaptation.stand_ins
    )
    if lists_data and (problem := pitfalls.fanotify_problem()):
        yield problem
