#!/bin/bash
# Test data for the drill: order each item through the proxy, with a random attachment.
set -euo pipefail
curl --fail --silent --show-error --retry 30 --retry-delay 1 --retry-connrefused http://worker1:8080/
for item; do
    head --bytes=100K /dev/urandom | curl --fail --silent --show-error --data-binary @- "http://worker1:8080/$item"
done
