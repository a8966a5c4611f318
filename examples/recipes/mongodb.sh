#!/bin/bash
. "$(dirname "$0")/common.sh"

dump() {
    user=${MONGO_USER:-$(variable MONGO_INITDB_ROOT_USERNAME)}
    password=${MONGO_PASSWORD:-$(variable MONGO_INITDB_ROOT_PASSWORD)}
    record_server /data/db/mongod.lock
    run() { docker exec -i "$task" "$@" ${user:+"--username=$user"} <<< "$password"; }
    mapfile -t connection < <(printf '%s\n' "$@" | grep -E '^(--(host|port|uri|config|ssl|tls|authentication)|[^-])')

    # A member of a replica set logs the writes that overlap the dump. If the shell cannot tell, look for its settings.
    before=$(count_writes) || member=$(run mongodump --authenticationDatabase=admin "${connection[@]}" \
        --db=local --collection=system.replset --out=- 2> /dev/null | wc -c) || true
    if [[ $before == writes=logged || ${member:-0} != 0 ]]; then touch oplog; set -- --oplog "$@"; fi
    run mongodump --archive "$@" | gzip > dump.gz
    is_whole || doubt "prepare cannot load this dump. Give mongodump no option that compresses it or selects a part."
    after=$(count_writes) || true
    if [[ $before != "$after" ]]; then
        echo "The server was written to during the dump. Its collections may disagree, and a unique index may not build." >&2
    elif [[ ! $before && ! -e oplog ]]; then
        echo "The image's shell did not tell whether the server was written to during the dump." >&2
    fi
    save_files ! -path "$folder/*"
}

# Print how many documents the server has written, or `logged` if it is in a replica set.
count_writes() {
    run sh -c 'exec "$(command -v mongosh || command -v mongo)" "$@"' sh admin --quiet "${connection[@]}" --eval "
        var server = db.serverStatus(), count = server.metrics.document;
        print('writes=' + (server.repl ? 'logged' : Number(count.inserted) + Number(count.updated) + Number(count.deleted)))
    " 2> /dev/null | grep -oE 'writes=([0-9]+|logged)'
}

is_whole() { zgrep -aq 'system\.version' dump.gz; }

load() {
    is_whole || fail "The dump is not an archive of a whole server."
    start_server /data/db ': < /dev/tcp/127.0.0.1/27017'
    # It skips only a document whose _id it has loaded already, which a busy server's dump can hold twice.
    restore=(docker exec -i "$server" mongorestore --archive --bypassDocumentValidation)
    [[ ! -e oplog ]] || restore+=(--oplogReplay)
    # mongorestore gives up at the first index that it cannot build.
    if ! zcat dump.gz | "${restore[@]}"; then
        echo "Loading the documents again, and then each index by itself." >&2
        zcat dump.gz | "${restore[@]}" --drop --noIndexRestore
        list_collections > "$work/collections"
        [[ -s $work/collections ]] || doubt "No index was built, because the dump's header cannot be read."
        while IFS=$'\t' read -r database collection json; do build_indexes; done < "$work/collections"
    fi
    finish_server
}

# Print each collection's database, name and definition, which the archive begins with as BSON strings.
list_collections() {
    head --bytes=100M < <(zcat dump.gz) | tr '\0\n' '\1\1' | LC_ALL=C sed 's/\x02db\x01..../\n/g' | LC_ALL=C sed -nE \
        's/^([^\x01]+)\x01\x02collection\x01....([^\x01]+)\x01\x02metadata\x01....(\{[^\x01]+)\x01.size\x01.*/\1\t\2\t\3/p'
}

# Restore $collection without documents, once for each JSON object in its list of indexes.
build_indexes() {
    [[ $database.$collection != admin.system.* ]] || return 0
    # A time series has no unique index, and can only be restored whole.
    if [[ $json == *'"type":"timeseries"'* ]]; then
        zcat dump.gz | "${restore[@]}" --drop --nsInclude="$database.$collection"
        return
    fi
    while read -r index; do
        docker exec -i "$server" sh -c 'cd /tmp; : > one.bson; cat > one.metadata.json; mongorestore --quiet "$@" one.bson' \
            sh --db="$database" --collection="$collection" <<< "${json%\"indexes\":[*}\"indexes\":[$index]}" ||
            doubt "$database.$collection has all its documents, but this index cannot be built: $index"
    done < <(LC_ALL=C grep -oP '(\{(?:"(?:\\.|[^"\\])*+"|[^{}"]|(?1))*+\})' <<< "${json##*\"indexes\":[}")
}

main mongodb "$@"
