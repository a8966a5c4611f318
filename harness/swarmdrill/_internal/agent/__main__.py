"""Run one command of the protocol."""

from __future__ import annotations

import json
import signal
import sys
from dataclasses import asdict
from typing import Any

from .damage import damage
from .engines import detect
from .file_list import ListRequest, list_files
from .file_reads import ReadsRequest, watch_reads
from .gate import serve
from .gate_protocol import GateRequest
from .protocol import Account, DamageRequest, DetectRequest, ReadRequest, StampRequest, Target, WriteRequest
from .reader import read
from .save_hold import hold_saves
from .stamper import stamp
from .watcher import watch
from .writer import write


def _target(fields: dict[str, Any]) -> Target:
    for role in ("application", "admin"):
        fields[role] = Account(**fields.get(role, {}))
    return Target(**fields)


def _reply(value: object) -> None:
    try:
        sys.stdout.buffer.write(json.dumps(value, default=asdict).encode() + b"\n")
        sys.stdout.buffer.flush()
    except OSError as error:
        sys.exit(f"cannot reply: {error}")


def _end(status: int) -> None:
    """Unwind, which ends the clients. A second signal must not interrupt that."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    sys.exit(status)


def main(command: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: _end(0 if command in ("write", "hold") else 128 + signal.SIGTERM))
    fields = json.load(sys.stdin.buffer)
    if command == "detect":
        _reply(detect(DetectRequest(**fields)))
    elif command == "read":
        reading = read(ReadRequest(_target(fields.pop("target")), **fields), sys.stdout.buffer)
        sys.stdout.buffer.write(b"\n")
        _reply(reading)
    elif command == "list":
        _reply(list(list_files(ListRequest(**fields))))
    elif command == "write":
        write(WriteRequest(_target(fields.pop("target")), **fields), _reply)
    elif command == "stamp":
        stamp(StampRequest(_target(fields.pop("target")), **fields))
    elif command == "damage":
        _reply(damage(DamageRequest(_target(fields.pop("target")), **fields)))
    elif command == "watch":
        _reply(watch(_target(fields), lambda: print("ready", flush=True)))
    elif command == "reads":
        _reply(watch_reads(ReadsRequest(**fields), lambda: print("ready", flush=True)))
    elif command == "hold":
        hold_saves(_target(fields), lambda line: print(line, flush=True))
    elif command == "gate":
        serve(GateRequest(**fields))
    else:
        sys.exit(f"unknown command: {command}")


if __name__ == "__main__":
    main(sys.argv[1])
