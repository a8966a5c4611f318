# Only the host's Docker has this image, and only the user's shell knows its tag.
services:
  app:
    image: only-on-host/app:${TAG}
    command: [sleep, "86400"]
    stop_signal: SIGKILL
