"""The cache of node images and downloads that a CI job keeps.

`cache.save` returns a digest of the cache's contents if they changed, and otherwise an empty string.
"""

from pathlib import Path

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.cli.ci_job import cache
from swarmdrill._internal.lab.machines.build import releases

NODE_IMAGE = "swarmdrill/node:26.1.5-0123456789ab"


class FakeEngine:
    """An engine whose image archives contain only the image's name."""

    def __init__(self, *images):
        self.images = [*images]

    def docker(self, command, *arguments, timeout=0):
        """Imitate `docker save` and `docker load`. Every command prints the image names, as `docker images` does."""
        if command == "save":
            output_option, image = arguments[:2]
            Path(output_option.removeprefix("--output=")).write_text(image)
        elif command == "load":
            input_option = arguments[1]
            image = Path(input_option.removeprefix("--input=")).read_text()
            if not image:
                raise ClientFailed(message("docker load"), "unexpected EOF")
            self.images.append(image)
        return "\n".join(self.images)


@pytest.fixture
def cache_dir(tmp_path, monkeypatch):
    """Return the cache that a first job left, and give the next job an empty work directory."""
    cache_dir = tmp_path / "cache"
    monkeypatch.setattr(releases, "engines_directory", lambda: tmp_path / "first")
    cache.restore(cache_dir, FakeEngine())
    for name in ("packages-1", "my-licensed-engine"):
        (tmp_path / "first" / name).mkdir(parents=True)
        (tmp_path / "first" / name / "file").write_text(name)
    assert cache.save(cache_dir, FakeEngine(NODE_IMAGE))
    monkeypatch.setattr(releases, "engines_directory", lambda: tmp_path / "second")
    return cache_dir


def test_next_job_gets_the_images_and_downloads_and_saves_only_changes(cache_dir):
    engine = FakeEngine()
    cache.restore(cache_dir, engine)
    assert engine.images == [NODE_IMAGE]
    # The user's own engine, `my-licensed-engine`, is not cached.
    assert [each.read_text() for each in releases.engines_directory().glob("*/file")] == ["packages-1"]
    assert cache.save(cache_dir, engine) == ""
    assert cache.save(cache_dir, FakeEngine(NODE_IMAGE, "swarmdrill/node:28.5.2-0123456789ab"))


@pytest.mark.parametrize("created", ["2020-01-01", "damaged"])
def test_outdated_cache_is_discarded(cache_dir, created):
    # The file `created` holds the date on which the cache was started.
    (cache_dir / "created").write_text(created)
    engine = FakeEngine()
    cache.restore(cache_dir, engine)
    assert engine.images == []
    assert [each.name for each in cache_dir.iterdir()] == ["created"]


def test_damaged_image_is_replaced(cache_dir):
    next(cache_dir.glob("*.tar")).write_text("")
    cache.restore(cache_dir, FakeEngine())
    assert cache.save(cache_dir, FakeEngine(NODE_IMAGE))
