"""Run MongoDB commands through mongosh or the older mongo shell."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from .client import SILENCE_SECONDS, Client
from .errors import Corrupt, DatabaseError, Denied, Forbidden, Missing, Unavailable

# Each request is a line `serve(JSON)`. The reply is a line for each item, and a last one with the error's code.
SCRIPT = r"""
var modern = typeof EJSON !== 'undefined', connections = {};
function line(value) {
  return '@@' + JSON.stringify(value, function (key, each) {
    if (each instanceof RegExp) return String(each);
    if (each && each.$numberLong) return Number(each.$numberLong);
    return each && typeof each.toNumber === 'function' ? each.toNumber() : each;
  });
}
// The old shell prints 1 and 1.0 alike, but their sizes differ.
function exact(value) {
  return modern ? EJSON.stringify(value, {relaxed: false}) : tostrictjson(value) + Object.bsonsize(value);
}
function run(database, command, keepTypes) {
  var options = keepTypes ? {promoteValues: false, bsonRegExp: true} : {};
  var reply = modern ? database.runCommand(command, options) : database.runCommand(command);
  if (!Number(reply.ok)) throw reply;
  if (reply.writeErrors || reply.writeConcernError) throw reply.writeConcernError || reply.writeErrors[0];
  return reply;
}
function row(document, lifetimes) {
  var text = exact(document), expiries = [];
  for (var path in lifetimes) {
    var value = document;
    for (var part of path.split('.')) value = value && value[part];
    for (var date of [].concat(value)) {
      if (date && typeof date.getTime === 'function') expiries.push(date.getTime() / 1000 + lifetimes[path]);
    }
  }
  return [exact({id: document._id}), text, expiries];
}
function logIn(request) {
  var options = modern ? '/?directConnection=true&serverSelectionTimeoutMS=5000&readPreference=nearest' : '';
  var connection = new Mongo('mongodb://' + request.address + options);
  if (!modern) connection.setSlaveOk();
  if (request.user && !connection.getDB(request.source).auth(request.user, request.password)) throw {code: 18};
  connections[request.session] = connection.startSession({causalConsistency: false});
}
function answer(request) {
  if (request.address) return logIn(request);
  var session = connections[request.session], database = session.getDatabase(request.database);
  if (request.transaction) {
    session.startTransaction({writeConcern: {w: 'majority'}, readPreference: {mode: 'primary'}});
    for (var name of request.transaction) database.getCollection(name).insertOne(request.document);
    return session.commitTransaction();
  }
  if (request.coveredBy) {  // a partial index, whose filter would lose its types in JSON
    for (var index of run(database, {listIndexes: request.command.find}).cursor.firstBatch) {
      if (index.name !== request.coveredBy) continue;
      request.command.filter = index.partialFilterExpression;
      request.command.collation = index.collation || {locale: 'simple'};
    }
    if (!request.command.filter) return;
  }
  var reply = run(database, request.command, request.lifetimes);
  if (!reply.cursor) return print(line({item: reply}));
  while (true) {
    var cursor = reply.cursor, lines = [];
    for (var item of cursor.firstBatch || cursor.nextBatch) {
      lines.push(line({item: request.lifetimes ? row(item, request.lifetimes) : item}));
    }
    print(lines.join('\n'));
    if (Number(cursor.id) === 0) return;
    var collection = cursor.ns.slice(cursor.ns.indexOf('.') + 1);
    reply = run(database, {getMore: cursor.id, collection: collection, batchSize: 1000}, request.lifetimes);
  }
}
function serve(request) {
  try {
    answer(request);
    print(line({code: 0}));
  } catch (error) {
    var lost = /network|connect|ServerSelection|PoolCleared/i.test(error.name + error.message);
    print(line({code: error.code > 1 ? Number(error.code) : lost ? 6 : 1}));
  }
}
// mongosh's own prompt would compile each line, at many times the cost of a write.
if (modern) {
  var buffer = Buffer.alloc(65536), pending = '', input = require('fs'), size;
  for (var stream of [process.stdin, process.stdout]) stream._handle.setBlocking(true);
  while ((size = input.readSync(0, buffer)) > 0) {
    var requests = (pending + buffer.toString('latin1', 0, size)).split('\n');
    pending = requests.pop();
    for (var text of requests) serve(JSON.parse(text.slice('serve('.length, -1)));
  }
  quit();
}
"""
_ERRORS: tuple[tuple[tuple[int, ...], type[DatabaseError], str], ...] = (
    ((11, 18), Denied, "the login was refused"),
    ((13,), Forbidden, "permission denied"),
    ((26, 175), Missing, "the collection does not exist"),
    ((22, 301), Corrupt, "the data is corrupt"),
    ((6, 89, 91, 94, 134, 189, 246, 9001, 11600, 11602, 13436), Unavailable, "the server is not ready"),
    ((10107, 13435), DatabaseError, "the server is not the primary"),
)


def explain(code: int) -> DatabaseError:
    for codes, kind, meaning in _ERRORS:
        if code in codes:
            return kind(f"{meaning} (error {code})", str(code))
    return DatabaseError(f"a command failed with error {code}", str(code))


@dataclass(frozen=True)
class Session:
    """One login in a shell. All share one process, because mongosh is slow to start."""

    shell: Client
    number: int

    def stream(self, timeout: float = SILENCE_SECONDS, **request: object) -> Iterator[Any]:
        if not self.shell.connected and "address" not in request:
            raise Unavailable("the shell has ended")
        for block in self.shell.exchange(f"serve({json.dumps({'session': self.number, **request})})\n", timeout):
            for line in block.split(b"\n"):
                if not line.startswith(b"@@"):
                    continue  # the shell's own remarks
                reply = json.loads(line[2:].decode(errors="replace"))
                if "item" in reply:
                    yield reply["item"]
                elif reply["code"]:
                    raise explain(reply["code"])
                else:
                    return

    def send(self, timeout: float = SILENCE_SECONDS, **request: object) -> list[Any]:
        return list(self.stream(timeout, **request))

    def find(self, database: str, /, **command: object) -> list[dict[str, Any]]:
        """Return the documents of a command's cursor."""
        return self.send(database=database, command=command)

    def run(self, database: str, /, **command: object) -> dict[str, Any]:
        return self.find(database, **command)[0]
