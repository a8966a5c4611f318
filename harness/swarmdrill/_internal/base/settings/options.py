"""Define every setting: its name, default, help text and choices."""

from dataclasses import dataclass

from swarmdrill._internal.base import locations, plugins
from swarmdrill._internal.base.messages import Message, message

# The built-in providers. Plugins can add more (`base.plugins`).
PROVIDERS = ("docker", "libvirt", "virtualbox")
# The built-in backup procedures (entry points in pyproject.toml). The first, the default, follows Docker's manual.
PROCEDURES = ("document", "from-one", "hot", "inspected", "rolling")
KEEP_CHOICES = ("never", "failed", "always")


@dataclass(frozen=True)
class Option:
    """One setting. The ini key is `swarmdrill_<name>`, the variable `SWARMDRILL_<NAME>`, the flag `--<name>`.

    Pytest also accepts `--swarmdrill-<name>`, which cannot clash with another plugin. Valid values are `choices` and,
    if `entry_point_group` is set, the names in that entry-point group.
    """

    name: str
    default: str
    help: Message
    choices: tuple[str, ...] = ()
    is_flag: bool = False
    entry_point_group: str = ""

    @property
    def flag(self) -> str:
        return "--" + self.name.replace("_", "-")

    @property
    def prefixed_flag(self) -> str:
        return "--" + self.dest.replace("_", "-")

    @property
    def dest(self) -> str:  # argparse's `dest` in pytest
        return f"swarmdrill_{self.name}"

    def full_help(self) -> Message:
        if self.entry_point_group:
            return message(
                "{help}: {choices:,}, or one from a plugin (default {default})",
                help=self.help,
                choices=self.choices,
                default=self.default,
            )
        if self.choices:
            return message(
                "{help}: {choices:,} (default {default})", help=self.help, choices=self.choices, default=self.default
            )
        if not self.default:
            return self.help
        return message("{help} (default {default})", help=self.help, default=self.default)

    @property
    def ini_key(self) -> str:
        return f"swarmdrill_{self.name}"

    @property
    def environment_variable(self) -> str:
        return f"SWARMDRILL_{self.name.upper()}"


OPTIONS: tuple[Option, ...] = (
    Option(
        "provider", "docker", message("Vagrant provider for the nodes"), PROVIDERS, entry_point_group=plugins.PROVIDERS
    ),
    Option(
        "docker_host",
        "auto",
        message(
            "Docker Engine that runs the node containers, in DOCKER_HOST format; auto uses the existing lab's"
            " engine, then DOCKER_HOST, then the current context"
        ),
    ),
    Option(
        "engine",
        "26.1.5",
        message(
            "Docker Engine version for the nodes: one that `swarmdrill engines` lists, "
            "or any full version from Docker's apt repository"
        ),
    ),
    Option("daemon_json", locations.NO_FILE, message("daemon.json to use on the nodes")),
    Option("managers", "3", message("number of managers: 1, 3, 5 or 7")),
    Option("workers", "0", message("number of workers, 0 to 8")),
    Option(
        "client",
        "no",
        message(
            "add a client machine outside the swarm: no, yes, or a list of extra Debian packages such as "
            "ansible-core,git"
        ),
    ),
    Option("even_managers", "no", message("allow an even number of managers (adds no fault tolerance)"), is_flag=True),
    Option(
        "node_disk",
        "auto",
        message("disk size of each container node, such as 20GB; auto shares the host's free space among the nodes"),
    ),
    Option("subnet", "auto", message("subnet of the lab's network, a /24 such as 10.213.7.0/24, or auto")),
    Option("network", "isolated", message("whether the lab is cut off from your network"), ("isolated", "open")),
    Option("registry", "no", message("pull images on the host; an open lab's nodes may pull too"), is_flag=True),
    Option("keep", "never", message("leave the lab running after the session"), KEEP_CHOICES),
    Option("export", "never", message("when to archive a scenario's evidence"), KEEP_CHOICES),
    Option(
        "pause",
        "never",
        message(
            "pause for debugging after a failure: `failed` waits up to 30 minutes for Enter, `failed:5` up to 5 minutes"
        ),
    ),
    Option("reuse", "no", message("use the lab started by `swarmdrill up`, and leave it running"), is_flag=True),
    Option(
        "record_states",
        "no",
        message("sample each manager's state continuously for the timeline (slower)"),
        is_flag=True,
    ),
    Option("repeat", "1", message("number of times to run each scenario, 1 to 1000")),
    Option("examples", "1", message("number of random sequences to test, 1 to 1000")),
    Option("timeout_scale", "1", message("multiply every timeout by this, for slow hosts")),
    Option("reports_dir", "reports", message("where results and the report are written")),
    Option(
        "state_dir",
        "",
        message(
            "work directory for labs, keys and installed tools (default: .swarmdrill if it exists, else the one that "
            "your projects share; `swarmdrill doctor` shows it)"
        ),
    ),
    Option(
        "procedure",
        PROCEDURES[0],
        message("backup procedure that the scenarios test"),
        PROCEDURES,
        entry_point_group=plugins.PROCEDURES,
    ),
    Option("claims", locations.NO_FILE, message("file with additional claims to check")),
    Option("shard", "all", message("run one shard, such as 2/5; combine the results with `swarmdrill merge`")),
    Option(
        "profile",
        locations.NO_FILE,
        message(
            "file that lists the scenarios to run and how often each must run; for certify and upgrade, it lists the"
            " required jobs"
        ),
    ),
)
