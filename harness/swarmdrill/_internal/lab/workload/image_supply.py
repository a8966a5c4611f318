"""Ask for the images of a stack or service before it is deployed. The nodes of an isolated lab cannot pull them."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol


class ImageSupplier(Protocol):
    def supply_stack(self, compose_file: Path) -> None:
        """Put a stack's images on the nodes."""

    def supply_service(self, image: str) -> None:
        """Put a service's image on the nodes."""


_suppliers: list[ImageSupplier] = []  # a process has one lab at a time, which all its threads use


@contextmanager
def using(supplier: ImageSupplier) -> Iterator[None]:
    _suppliers.append(supplier)
    try:
        yield
    finally:
        _suppliers.remove(supplier)


def request_stack_images(compose_file: Path) -> None:
    for supplier in _suppliers:
        supplier.supply_stack(compose_file)


def request_image(image: str) -> None:
    for supplier in _suppliers:
        supplier.supply_service(image)
