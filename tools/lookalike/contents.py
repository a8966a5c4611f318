"""Describe the packages of Docker's repository: their names, versions, relations, files and units.

The facts are from docker/docker-ce-packaging (deb/common) and docker/containerd-packaging (debian).
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

OLD, NEW = "26.1.5", "28.5.2"  # the built-in engines that supply the programs
DEBIAN_NUMBERS = {"bookworm": 12, "trixie": 13}
PLUGINS = "usr/libexec/docker/cli-plugins"

_DOCKER_SERVICE = """[Unit]
Description=Docker Engine
Requires=docker.socket
Wants=containerd.service network-online.target
After=containerd.service docker.socket network-online.target
StartLimitBurst=3
StartLimitIntervalSec=60

[Service]
Type=notify
ExecStart=/usr/bin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock
ExecReload=/bin/kill -s HUP $MAINPID
Delegate=yes
KillMode=process
LimitCORE=infinity
LimitNPROC=infinity
OOMScoreAdjust=-500
Restart=always
RestartSec=2
TasksMax=infinity
TimeoutStartSec=0

[Install]
WantedBy=multi-user.target
"""
_DOCKER_SOCKET = """[Unit]
Description=Docker Engine's API socket

[Socket]
ListenStream=/run/docker.sock
SocketGroup=docker
SocketMode=0660

[Install]
WantedBy=sockets.target
"""
_CONTAINERD_SERVICE = """[Unit]
Description=containerd
After=local-fs.target network.target

[Service]
Type=notify
ExecStart=/usr/bin/containerd
Delegate=yes
KillMode=process
LimitCORE=infinity
LimitNPROC=infinity
{open_files}OOMScoreAdjust=-999
Restart=always
RestartSec=5
TasksMax=infinity

[Install]
WantedBy=multi-user.target
"""
_INIT_SCRIPT = """#!/bin/sh
### BEGIN INIT INFO
# Provides: docker
# Required-Start: $remote_fs
# Required-Stop: $remote_fs
# Default-Start: 2 3 4 5
# Default-Stop: 0 1 6
### END INIT INFO
exec systemctl "$1" docker.service
"""
# Debian has no such plugin, but Docker's installer asks for the package.
_MODEL_PLUGIN = """#!/bin/sh
[ "$1" = docker-cli-plugin-metadata ] || { echo "the look-alike has no Model Runner" >&2; exit 1; }
echo '{"SchemaVersion": "0.1.0", "Vendor": "look-alike", "Version": "v0.1.0"}'
"""


@dataclass(frozen=True)
class Package:
    """A package. `programs` gives the name in Debian of each path's program, and `texts` the other files' content."""

    name: str
    version: str
    relations: Mapping[str, str]
    programs: Mapping[str, str] = field(default_factory=dict)
    texts: Mapping[str, str] = field(default_factory=dict)
    group: str = ""  # the system group that its first installation creates

    @property
    def units(self) -> list[str]:
        return [path.rpartition("/")[2] for path in self.texts if "/systemd/" in path]

    @property
    def conffiles(self) -> list[str]:
        return [f"/{path}" for path in self.texts if path.startswith("etc/")]


def _revision(suite: str) -> str:
    return f"-1~debian.{DEBIAN_NUMBERS[suite]}~{suite}"


def engine_packages(engine: str, containerd: str, suite: str) -> list[Package]:
    """Return the packages of one version of Docker, and a containerd.io."""
    version = f"5:{engine}{_revision(suite)}"
    # Docker's 28.5.2 asks for 1.7.27, but Debian's newest 1.x is 1.7.24.
    least_containerd = "1.6.24" if engine == OLD else "1.7.24"
    is_containerd_1 = containerd.startswith("1.")
    daemon = Package(
        "docker-ce",
        version,
        {
            "Pre-Depends": "init-system-helpers (>= 1.54~)",
            "Depends": f"containerd.io (>= {least_containerd}), docker-ce-cli, iptables, libseccomp2, libsystemd0",
            "Recommends": "apparmor, ca-certificates, docker-ce-rootless-extras, git, pigz, procps, xz-utils",
            "Conflicts": "docker (<< 1.5~), docker-engine, docker.io",
        },
        {
            "usr/bin/dockerd": "dockerd",
            "usr/bin/docker-proxy": "docker-proxy",
            "usr/libexec/docker/docker-init": "tini-static",
        },
        {
            "lib/systemd/system/docker.service": _DOCKER_SERVICE,
            "lib/systemd/system/docker.socket": _DOCKER_SOCKET,
            "etc/default/docker": "# systemd does not read this file.\n",
            "etc/init.d/docker": _INIT_SCRIPT,
        },
        group="docker",
    )
    client = Package(
        "docker-ce-cli",
        version,
        {
            "Recommends": "docker-buildx-plugin, docker-compose-plugin",
            "Conflicts": "docker (<< 1.5~), docker-cli, docker-engine, docker.io",
        },
        {"usr/bin/docker": "docker"},
    )
    rootless = Package(
        "docker-ce-rootless-extras",
        version,
        {"Depends": "dbus-user-session", **dict.fromkeys(("Conflicts", "Replaces", "Breaks"), "rootlesskit")},
        {"usr/bin/rootlesskit": "rootlesskit"},
    )
    runtime = Package(
        "containerd.io",
        containerd + ("-1" if is_containerd_1 else _revision(suite)),  # it names the suite from 1.7.28 on
        {"Depends": "libseccomp2", **dict.fromkeys(("Provides", "Conflicts", "Replaces"), "containerd, runc")},
        {f"usr/bin/{name}": name for name in ("containerd", "containerd-shim-runc-v2", "ctr", "runc")},
        {
            "lib/systemd/system/containerd.service": _CONTAINERD_SERVICE.format(
                open_files="LimitNOFILE=infinity\n" if is_containerd_1 else ""
            ),
            "etc/containerd/config.toml": 'disabled_plugins = ["cri"]\n',
        },
    )
    return [daemon, client, rootless, runtime]


def plugin_packages(buildx: str, compose: str, suite: str) -> list[Package]:
    """Return the client's plugins, which have versions of their own."""
    relations, revision = {"Enhances": "docker-ce-cli"}, _revision(suite)
    return [
        Package("docker-buildx-plugin", buildx + revision, relations, {f"{PLUGINS}/docker-buildx": "docker-buildx"}),
        Package(
            "docker-compose-plugin", compose + revision, relations, {f"{PLUGINS}/docker-compose": "docker-compose"}
        ),
        Package("docker-model-plugin", f"0.1.0{revision}", relations, texts={f"{PLUGINS}/docker-model": _MODEL_PLUGIN}),
    ]
