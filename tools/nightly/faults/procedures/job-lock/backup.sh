#!/bin/sh
set -eu
mkdir /archive/.lock
trap 'rm -rf /archive/.partial /archive/.lock' EXIT
trap 'exit 1' TERM
cp -a /site /archive/.partial
sleep 1  # a real backup takes longer
mv /archive/.partial "/archive/$(date +%s)"
