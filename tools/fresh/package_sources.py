"""Collect the apt, pip and npm settings that a fresh machine needs to reach this host's package sources.

The settings are copied option by option. Whole files would refer to programs and directories that only this host has,
such as apt's hooks and pip's local links.
"""

import ast
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

# The machine's directory for files copied from this host.
CONFIG_DIR = "/etc/swarmdrill-fresh"
NPMRC = f"{CONFIG_DIR}/npmrc"
APT_CONFIGURATION = "/etc/apt/apt.conf.d/90this-host"

# Data only, below /etc/apt (sources.list(5), apt_auth.conf(5), apt_preferences(5), apt-secure(8)).
APT_FILES = (
    "sources.list",
    "sources.list.d/*.list",
    "sources.list.d/*.sources",
    "mirrors/*",
    "auth.conf",
    "auth.conf.d/*.conf",
    "preferences",
    "preferences.d/*",
    "trusted.gpg",
    "trusted.gpg.d/*.asc",
    "trusted.gpg.d/*.gpg",
    "keyrings/*",
)
# Options from apt.conf(5), apt-transport-http(1) and -https(1). A trailing :: includes all options below it.
APT_OPTIONS = (
    "Acquire::Check-Date",
    "Acquire::Check-Valid-Until",
    "Acquire::ForceIPv4",
    "Acquire::ForceIPv6",
    "Acquire::Retries",
    "Acquire::http::",
    "Acquire::https::",
)
# These options name programs on this host, so they are not copied.
APT_PROGRAMS = ("Proxy-Auto-Detect", "ProxyAutoDetect")
APT_CERTIFICATES = ("CaInfo", "SslCert", "SslKey")

PIP_OPTIONS = (
    "cert",
    "client-cert",
    "default-timeout",
    "extra-index-url",
    "index-url",
    "proxy",
    "retries",
    "timeout",
    "trusted-host",
)
PIP_CERTIFICATES = ("cert", "client-cert")

NPM_OPTIONS = ("ca", "cafile", "fetch-timeout", "https-proxy", "noproxy", "proxy", "registry", "strict-ssl")
NPM_CERTIFICATES = ("cafile", "certfile", "keyfile")

# Passed on unchanged, in lower and upper case.
PROXIES = ("all_proxy", "http_proxy", "https_proxy", "no_proxy")
# Debian's directory of locally added certificates, and its bundle of all certificates.
OWN_CERTIFICATES = "usr/local/share/ca-certificates"
BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
# Variables that name a certificate bundle, for OpenSSL, pip (requests) and npm (Node.js).
CERTIFICATE_VARIABLES = ("CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS", "REQUESTS_CA_BUNDLE", "SSL_CERT_FILE")


def _read_output(command: Sequence[str]) -> str:
    """Return a command's output, or an empty string if it is missing or fails."""
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    except OSError, subprocess.TimeoutExpired:
        return ""
    return done.stdout if done.returncode == 0 else ""


@dataclass(frozen=True)
class SourceHost:
    """The host to read settings from: its `environment`, its `root` directory, and a function to run its programs."""

    environment: Mapping[str, str]
    root: Path = Path("/")
    ask: Callable[[Sequence[str]], str] = _read_output

    def read(self, path: str) -> bytes | None:
        """Return the content of the file at this absolute path, or None if it cannot be read."""
        try:
            return (self.root / path.lstrip("/")).read_bytes()
        except OSError:
            return None


def this_host() -> SourceHost:
    return SourceHost(os.environ)


@dataclass
class Configuration:
    """The `files` to write on a fresh machine, by path, and the `environment` of its commands.

    `network` is the Docker network that it shares with other machines, or empty for none.
    """

    files: dict[str, bytes] = field(default_factory=dict)
    environment: dict[str, str] = field(default_factory=dict)
    network: str = ""

    def use_only_debian(self, mirror: str, suite: str) -> None:
        """Replace this host's apt sources. Another vendor's packages, such as a newer Docker, would hide faults."""
        replaced = ("/etc/apt/sources", "/etc/apt/preferences", "/etc/apt/trusted", "/usr/share/keyrings/")
        self.files = {path: content for path, content in self.files.items() if not path.startswith(replaced)}
        self.files["/etc/apt/sources.list"] = f"deb {mirror} {suite} main\n".encode()

    def certificate(self, host: SourceHost, path: str) -> str:
        """Add a certificate file and return its new path. Debian's packages would overwrite it at its original path."""
        content = host.read(path)
        if content is None:
            return path
        target = f"{CONFIG_DIR}/certificates{path}"
        self.files[target] = content
        return target


def collect_configuration(host: SourceHost) -> Configuration:
    """Return the files and variables that a fresh machine gets from `host`."""
    found = Configuration()
    _apt(host, found)
    _pip(host, found)
    _npm(host, found)
    for name in (*PROXIES, *map(str.upper, PROXIES), "CONDA_CHANNEL_ALIAS"):
        if host.environment.get(name):
            found.environment[name] = host.environment[name]
    # Locally added certificates are in the bundle with all others (update-ca-certificates(8)).
    own = BUNDLE if any((host.root / OWN_CERTIFICATES).rglob("*.crt")) else ""
    for name in CERTIFICATE_VARIABLES:
        if path := host.environment.get(name, own):
            found.environment[name] = found.certificate(host, path)
    if own:
        named = found.files.get(APT_CONFIGURATION, b"")
        if b"::CaInfo " not in named:
            line = f'Acquire::https::CaInfo "{found.certificate(host, own)}";\n'
            found.files[APT_CONFIGURATION] = named + line.encode()
    return found


def _apt(host: SourceHost, found: Configuration) -> None:
    directory = host.root / "etc/apt"
    for pattern in APT_FILES:
        for path in sorted(directory.glob(pattern)):
            if path.is_file():
                found.files[f"/etc/apt/{path.relative_to(directory)}"] = path.read_bytes()
    sources = b"\n".join(text for path, text in found.files.items() if path.startswith("/etc/apt/sources"))
    for keyring in re.findall(rb"(?i)signed-by\s*[:=]\s*(/[^\s\],]+)", sources):
        content = host.read(keyring.decode())
        if content is not None:
            found.files[keyring.decode()] = content
    lines = []
    for name, value in re.findall(r'^(\S+) "(.*)";$', host.ask(["apt-config", "dump"]), re.MULTILINE):
        last = name.rpartition("::")[2]
        if value and last not in APT_PROGRAMS and _is_one_of(name, APT_OPTIONS):
            shown = found.certificate(host, value) if last in APT_CERTIFICATES else value
            lines.append(f'{name} "{shown}";\n')
    if lines:
        found.files[APT_CONFIGURATION] = "".join(lines).encode()


def _is_one_of(name: str, options: Sequence[str]) -> bool:
    return any(name == option or (option.endswith("::") and name.startswith(option)) for option in options)


def _pip(host: SourceHost, found: Configuration) -> None:
    options: dict[str, str] = {}
    listed = host.ask([sys.executable, "-m", "pip", "config", "list"])
    # Later sections override earlier ones (pip's documentation, "Configuration").
    for section in ("global", "install", ":env:"):
        for name, value in re.findall(rf"^{section}\.([\w-]+)=(.*)$", listed, re.MULTILINE):
            # The machine cannot read this host's files.
            words = [word for word in str(ast.literal_eval(value)).split() if not word.startswith("file:")]
            if name in PIP_OPTIONS and words:
                options[name] = " ".join(words)
    options |= {name: found.certificate(host, path) for name, path in options.items() if name in PIP_CERTIFICATES}
    if options:
        lines = "".join(f"{name} = {value}\n" for name, value in sorted(options.items()))
        found.files["/etc/pip.conf"] = f"[global]\n{lines}".encode()


def _npm(host: SourceHost, found: Configuration) -> None:
    options: dict[str, str] = {}
    for name, value in _npm_options(host):
        last = name.rpartition(":")[2]
        if name in NPM_OPTIONS or name.startswith("//") or (name.startswith("@") and last == "registry"):
            options[name] = value
    named = {name: path for name, path in options.items() if name.rpartition(":")[2] in NPM_CERTIFICATES}
    options |= {name: found.certificate(host, path) for name, path in named.items()}
    if options:
        found.files[NPMRC] = "".join(f"{name}={value}\n" for name, value in sorted(options.items())).encode()
        found.environment["NPM_CONFIG_USERCONFIG"] = NPMRC


def _npm_options(host: SourceHost) -> Iterator[tuple[str, str]]:
    """Yield the options from npm's files and variables. Later ones override earlier ones (npm's docs, "npmrc")."""
    for kind in ("globalconfig", "userconfig"):
        path = host.ask(["npm", "config", "get", kind]).strip()
        text = (host.read(path) if path else None) or b""
        for line in text.decode("utf-8", errors="replace").splitlines():
            name, is_option, value = line.partition("=")
            if is_option and not line.lstrip().startswith(("#", ";")):
                expanded = re.sub(r"\$\{(\w+)}", lambda match: host.environment.get(match[1], match[0]), value)
                yield name.strip(), expanded.strip().strip('"')
    for name, value in host.environment.items():
        prefix, option = name[:11].lower(), name[11:].lower().replace("_", "-")
        if prefix == "npm_config_" and option != "userconfig":
            yield option, value
