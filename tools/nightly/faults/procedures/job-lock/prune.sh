#!/bin/sh
set -eu
mkdir /archive/.lock
trap 'rm -r /archive/.lock' EXIT
trap 'exit 1' TERM
for old in $(printf '%s\n' /archive/* | head -n -1); do rm -r "$old"; done
sleep 1  # real pruning takes longer
