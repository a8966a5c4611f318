#!/bin/sh
# Creates the secret if it is missing, and deploys the stack. A config cannot change, so its name has its hash.
set -eu
docker secret inspect session_key > /dev/null 2>&1 || printf %s "$SESSION_KEY" | docker secret create session_key -
BANNER_HASH=$(sha256sum banner.txt | cut -c 1-12)
export BANNER_HASH
docker stack deploy --prune --compose-file stack.yml site
