"""Build a .deb file that installs as Docker's do: it enables and starts its units, and an upgrade restarts them."""

import re
import struct
import subprocess
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from lookalike.contents import Package
from swarmdrill._internal.host.tools import parse_version
from swarmdrill._internal.lab.machines.build.architecture import host_architecture

# What debhelper does for units by default, which Docker's packaging keeps. The helpers obey policy-rc.d.
_SCRIPTS = {
    "postinst": """[ "$1" = configure ] || exit 0
{create_group}
for unit in {units}; do
    deb-systemd-helper unmask "$unit" || true
    action=update-state
    ! deb-systemd-helper --quiet was-enabled "$unit" || action=enable
    deb-systemd-helper "$action" "$unit" || true
done
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || true
deb-systemd-invoke "${{2:+re}}start" {units} || true
""",
    "prerm": """[ "$1" = remove ] && [ -d /run/systemd/system ] || exit 0
deb-systemd-invoke stop {units} || true
""",
    "postrm": """[ "$1" != purge ] || deb-systemd-helper purge {units} || true
[ "$1" != remove ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload || true
""",
}
_DEBIAN_VERSION = re.compile(rb"(\d\d\.\d+\.\d+)\+dfsg\d(?=\0)")
_GLIBC_VERSION = re.compile(rb"(?<=\0)GLIBC_\d[\d.]+(?=\0)")


def run(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=600, cwd=cwd).stdout


def build_deb(package: Package, programs: Mapping[str, Path], pool: Path) -> None:
    """Write the package into the directory `pool`. `programs` has Debian's programs by name."""
    fields = {
        "Package": package.name,
        "Version": package.version,
        "Architecture": host_architecture(),
        "Maintainer": "swarmdrill",
        **package.relations,
        "Description": f"look-alike of Docker's {package.name}",
    }
    texts = {**package.texts, "DEBIAN/control": "".join(f"{name}: {value}\n" for name, value in fields.items())}
    if package.units:
        create_group = f"groupadd --system --force {package.group}" if package.group else ""
        for name, script in _SCRIPTS.items():
            body = script.format(units=" ".join(package.units), create_group=create_group)
            texts[f"DEBIAN/{name}"] = f"#!/bin/sh\nset -e\n{body}"
        texts["DEBIAN/conffiles"] = "".join(f"{path}\n" for path in package.conffiles)
    files = {path: text.encode() for path, text in texts.items()}
    for path, name in package.programs.items():
        content = programs[name].read_bytes()
        if name in ("docker", "dockerd"):
            content = without_debian_suffix(content)
        files[path] = for_older_c_library(content) if name == "runc" else content
    with TemporaryDirectory() as scratch:
        tree = Path(scratch, "tree")
        for path, content in files.items():
            (tree / path).parent.mkdir(parents=True, exist_ok=True)
            (tree / path).write_bytes(content)
            (tree / path).chmod(0o755 if content.startswith((b"#!", b"\x7fELF")) else 0o644)
        run("dpkg-deb", "--build", "-Zzstd", "-z1", "--root-owner-group", tree, pool)


def without_debian_suffix(program: bytes) -> bytes:
    """Make a Go program report 28.5.2 instead of 28.5.2+dfsg4, because procedures compare the version.

    A Go string is an address and a length, so this shortens the length.
    """
    for match in _DEBIAN_VERSION.finditer(program):
        address = _address_of(program, match.start())
        program = program.replace(
            struct.pack("<QQ", address, len(match[0])), struct.pack("<QQ", address, len(match[1]))
        )
    return program


def for_older_c_library(program: bytes) -> bytes:
    """Make Debian 13's runc run on Debian 12. All that it needs of glibc 2.38 is C23's variant of strtol.

    So ask for the plain strtol, in the oldest version of glibc that the program names (elf(5), "Elf64_Vernaux").
    """
    oldest = min(_GLIBC_VERSION.findall(program), key=lambda name: parse_version(name.decode().removeprefix("GLIBC_")))
    source, target = (program.index(struct.pack("<IH", _elf_hash(name), 0)) for name in (oldest, b"GLIBC_2.38"))
    patched = bytearray(program.replace(b"\0__isoc23_strtol\0", b"\0strtol".ljust(17, b"\0")))
    for offset in (0, 8):  # the version's hash and its name
        patched[target + offset : target + offset + 4] = program[source + offset : source + offset + 4]
    return bytes(patched)


def _elf_hash(name: bytes) -> int:
    value = 0
    for byte in name:
        value = (value << 4) + byte
        value = (value ^ (value & 0xF0000000) >> 24) & 0x0FFFFFFF
    return value


def _address_of(program: bytes, offset: int) -> int:
    """Return the address at which a 64-bit ELF file's byte is loaded (elf(5), "Program header")."""
    (table,), (entry_size, count) = struct.unpack_from("<Q", program, 32), struct.unpack_from("<HH", program, 54)
    for number in range(count):
        start, address, _, size = struct.unpack_from("<QQQQ", program, table + number * entry_size + 8)
        if start <= offset < start + size:
            return int(address + offset - start)
    raise ValueError(f"offset {offset} is in no segment")
