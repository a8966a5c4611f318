"""What a worker on another host runs in the place of pytest-xdist's own module, which stands on this one's paths.

execnet sends the source of this module there, so it imports what is installed there.
"""

if __name__ == "__channelexec__":
    import gc

    # Until the scenarios are collected, nearly all objects stay: searching them for garbage only delays the start.
    gc.disable()

    from swarmdrill.cli.drills import host_side

    host_side.work(channel)  # type: ignore[name-defined]  # noqa: F821  (execnet defines it)
