# shellcheck shell=bash disable=SC1091
set -euo pipefail
. "$(dirname "$0")/backup.conf"
work=/var/lib/restic-backup/$DB_SERVICE

fail() { printf '%s\n' "$@" >&2; exit 1; }
restic() { timeout --verbose --foreground --signal=INT --kill-after=10 "$TIME_LIMIT" restic "$@"; }
path_of() {
    docker volume inspect --format '{{if and (eq .Driver "local") (not .Options)}}{{.Mountpoint}}{{end}}' "$1" | grep . ||
        fail "$1 is not a plain local volume on this node. Check backup.conf."
}

install -d -m 700 "$work"
exec 9> "$work.lock"
flock --timeout=10 9 || fail "Another backup or restore is running. Wait for it to end."
