"""Supply the images that `images` in drill.yaml lists by name, such as one that a script passes to `docker run`."""

from collections.abc import Mapping
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks.images import ImageSources, Source, canonical_image


def add_named_images(drill: LoadedDrill, stacks: Mapping[str, ComposeFile], sources: ImageSources) -> list[Message]:
    """Add the named images to those that the nodes get from this host. Return an error for each that they cannot."""
    problems = []
    for image in drill.image_names:
        source = sources.source_of(image)
        if "@" in image:
            text = message(
                "A copied image loses its digest. Name {image} by a tag, here and in your steps.", image=image
            )
        elif source is Source.MISSING:
            text = message(
                "{image} is neither a file nor an image on this host. Run `docker pull {image}`, or correct the path.",
                image=image,
            )
        else:
            for stack in stacks.values() if source in (Source.HOST, Source.REGISTRY) else ():
                host_images = stack.adaptation.host_images | {canonical_image(image)}
                stack.adaptation = replace(stack.adaptation, host_images=host_images)
            continue
        problems.append(drill.file.error_at(("images", drill.spec.images.index(image)), text).message)
    return problems
