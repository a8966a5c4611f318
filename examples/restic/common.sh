# shellcheck shell=bash disable=SC1091,SC2034
set -euo pipefail
. "$(dirname "$0")/backup.conf"
work=/var/lib/restic-backup/$DB_SERVICE
host=${RESTIC_HOST:-$(uname -n)}

fail() { printf '%s\n' "$@" >&2; exit 1; }
restic() { timeout --verbose --foreground --signal=INT --kill-after=10 "$TIME_LIMIT" restic "$@"; }
mount_point_of() {
    docker volume inspect --format '{{if and (eq .Driver "local") (not .Options)}}{{.Mountpoint}}{{end}}' "$1" | grep . ||
        fail "$1 is not a plain local volume on this node. Check backup.conf."
}
# A volume that was moved to another disk is a symbolic link, which restic would save instead of the files.
path_of() { mount_point_of "$1" | xargs -rd '\n' realpath; }
# A snapshot's inventory has the line `VOLUME this` for each volume with data, and `VOLUME ID` if a volume was empty
# after the snapshot ID and nobody has accepted that yet. This names those, and fails if there are none.
list_missing() { sed -E '/ this$/d; s/ / went missing or empty, and was last saved in snapshot /' "$1/inventory" | grep . >&2; }
# list_snapshots FILTER...: print the time, host and ID of each, with the newest last.
list_snapshots() {
    restic snapshots --no-lock --json "$@" | { grep -oP '"(time|hostname|short_id)":"\K[^"]+' || true; } | paste -d' ' - - -
}
check_restic() {
    [[ ! $(restic version) =~ ^restic\ 0\.([0-9]|1[0-7])\. ]] || echo "A restore needs restic 0.18 or later. Update restic."
}

free_bytes() { df --block-size=1 --output=avail "$1" | tail -n 1; }
# room_in DIRECTORY: print how many bytes may be written there. The services keep 1 GiB, or half of what is free if less.
room_in() { free_bytes "$1" | { read -r free; echo $((free > 2 ** 31 ? free - 2 ** 30 : free / 2)); }; }

install -d -m 700 "$work"
exec 9> "$work.lock"
flock --timeout=10 9 || fail "Another backup or restore is running. Wait for it to end."
