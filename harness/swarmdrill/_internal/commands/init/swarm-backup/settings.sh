# shellcheck shell=bash source-path=SCRIPTDIR disable=SC2154
# Load backup.conf, and refuse settings that would fail halfway.

# rollback-loss is accepted, and has no effect.
OVERRIDES=(update paused-node drained-node one-shot auto-remove rollback-loss low-space)

check_encoding() {
    if [[ ! -f $1 ]] || ! grep -qE $'\r|^\xef\xbb\xbf' "$1"; then return 0; fi
    say "$1 has a carriage return or a byte order mark. Remove them with:"
    printf '  sed -i %s %q\n' "'s/\\r\\+\$//; s/\\r/\\n/g; s/^\\xef\\xbb\\xbf//'" "$1" >&2
    if grep -q $'^[^#]*RESTIC_PASSWORD=.*\r' "$1"; then
        say "A repository that was created with this file has the carriage return in its password."
        say "To open it, then write the line as RESTIC_PASSWORD='PASSWORD'\$'\\r'."
    fi
    exit 1
}

# invalid NAME RULE: refuse a setting.
invalid() {
    local items="$1[*]"
    fail "$1 $2, but is '${!items:-}'. Correct it in $here/backup.conf. Nothing was changed."
}

check_lists() {
    local name items item
    for name; do
        items="${name}[@]"
        for item in "${!items}"; do
            [[ $item != *, ]] || invalid "$name" "must have spaces between its items, not commas"
        done
    done
}

# Check the settings that every run needs.
check_settings() {
    local name
    # This also covers the environment, and files that backup.conf loads by a computed name.
    for name in $(compgen -e -X '!RESTIC_*') WORK_DIR; do
        [[ $name == RESTIC_PASSWORD || ${!name:-} != *$'\r'* ]] || fail "$name has a carriage return. Remove it."
    done
    check_lists NODES SSH_OPTIONS STOP_LAST
    [[ ${NODES[*]:-} ]] || invalid NODES "must list the nodes"
    [[ ${RESTIC_REPOSITORY:-} ]] || invalid RESTIC_REPOSITORY "must name a repository"
    [[ ${WORK_DIR:-} == /* ]] || invalid WORK_DIR "must be an absolute path"
    [[ ${START_SECONDS:-} =~ ^[1-9][0-9]{0,8}$ ]] || invalid START_SECONDS "must be a number of seconds, such as 180"
}

# Check those that only a backup needs. restic itself checks RETENTION, once the repository is open.
check_backup_settings() {
    local name span='^( *[0-9]+(\.[0-9]+)? *(s|sec|seconds?|m|min|minutes?|h|hr|hours?|d|days?|w|weeks?)?)+$'
    check_lists RETENTION STACK_FILES EXCLUDE DISPOSABLE_VOLUMES MAY_BE_KILLED ACCEPT_MISSING ALLOW
    [[ ${MAX_DOWNTIME:-} =~ $span && $MAX_DOWNTIME == *[1-9]* ]] || invalid MAX_DOWNTIME "must be a time, such as 15min"
    for name in "${ALLOW[@]}"; do
        matches "$name" "${OVERRIDES[@]}" || fail "ALLOW and --allow do not know '$name'. Choose from: ${OVERRIDES[*]}"
    done
}

check_encoding "$here/backup.conf"
while read -r file || [[ $file ]]; do check_encoding "$file"; done \
    < <(sed -nE "s,^([^#]*[ ;])?(source|\.) +[\"']?(/[^ ;\"']+).*,\3,p" "$here/backup.conf")
STOP_LAST=() MAY_BE_KILLED=() ACCEPT_MISSING=() ALLOW=()
set -a
source "$here/backup.conf"
set +a
# A password in the environment takes the place of the file, as on a host that is set up for one restore.
[[ ! ${RESTIC_PASSWORD:-} ]] || unset RESTIC_PASSWORD_FILE
