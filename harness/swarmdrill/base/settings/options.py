"""Every option that there is, with its default and what it may be."""

from dataclasses import dataclass

from swarmdrill.base import places, plugins
from swarmdrill.base.messages import Message, said

# Those that come with swarmdrill; other packages add more (`base.plugins`).
PROVIDERS = ("docker", "libvirt", "virtualbox")
# As pyproject.toml names them; the first is the document's, which scenarios drill where nothing else is said.
PROCEDURES = ("document", "from-one", "hot", "inspected", "rolling")
KEEP = ("never", "failed", "always")


@dataclass(frozen=True)
class Option:
    """One setting. The ini key is `swarmdrill_<name>`, the variable `SWARMDRILL_<NAME>`, the flag `--<name>`.

    Pytest has it as `--swarmdrill-<name>` too, which is nobody else's.

    Beside `choices` it can be any name in the entry-point group `added`, where there is one.
    """

    name: str
    default: str
    help: Message
    choices: tuple[str, ...] = ()
    is_flag: bool = False
    added: str = ""

    @property
    def flag(self) -> str:
        return "--" + self.name.replace("_", "-")

    @property
    def long_flag(self) -> str:
        return "--" + self.dest.replace("_", "-")

    @property
    def dest(self) -> str:
        """Its name among all options of pytest."""
        return f"swarmdrill_{self.name}"

    def described(self) -> Message:
        """The help text, with choices and default."""
        if self.added:
            return said(
                "{help}: {choices:,}, or one that another package adds (default {default})",
                help=self.help,
                choices=self.choices,
                default=self.default,
            )
        if self.choices:
            return said(
                "{help}: {choices:,} (default {default})", help=self.help, choices=self.choices, default=self.default
            )
        return said("{help} (default {default})", help=self.help, default=self.default)

    @property
    def ini(self) -> str:
        return f"swarmdrill_{self.name}"

    @property
    def variable(self) -> str:
        return f"SWARMDRILL_{self.name.upper()}"


OPTIONS: tuple[Option, ...] = (
    Option("provider", "docker", said("what the machines are"), PROVIDERS, added=plugins.PROVIDERS),
    Option(
        "docker_host",
        "auto",
        said(
            "address of the Docker Engine that containers are made on, as DOCKER_HOST has it; auto: a lab that "
            "is there keeps its own, a new one is on that of DOCKER_HOST, else of the client's context"
        ),
    ),
    Option("engine", "26.1.5", said("Docker Engine version on the machines, as `swarmdrill doctor` lists them")),
    Option("managers", "3", said("number of managers: 1, 3, 5 or 7")),
    Option("workers", "0", said("number of workers, 0 to 8")),
    Option(
        "client",
        "no",
        said(
            "a machine outside of the swarm too, from which that is managed: no, yes, or the Debian packages "
            "that it has beside its own, as ansible-core,git"
        ),
    ),
    Option("even_managers", "no", said("allow an even number of managers (it tolerates no more loss)"), is_flag=True),
    Option("subnet", "auto", said("subnet of the lab's network, a /24 such as 10.213.7.0/24, or auto")),
    Option("registry", "no", said("let nodes pull nginx from a registry instead of bringing one"), is_flag=True),
    Option("keep", "never", said("leave the lab running after the session"), KEEP),
    Option(
        "export", "never", said("write an archive of each scenario that failed or broke, to look at elsewhere"), KEEP
    ),
    Option(
        "pause",
        "never",
        said(
            "let the lab of a scenario that failed or broke wait for a look into it: failed waits for Enter, "
            "30 minutes at most, failed:5 as many minutes"
        ),
    ),
    Option("reuse", "no", said("use the lab that `swarmdrill up` made, and leave it running"), is_flag=True),
    Option(
        "record_states",
        "no",
        said("read what each manager holds all the while, for the timeline; it slows steps"),
        is_flag=True,
    ),
    Option("repeat", "1", said("run every scenario this often, 1 to 1000 times")),
    Option("examples", "1", said("random sequences that the scenario of that name plays, 1 to 1000")),
    Option("timeout_scale", "1", said("multiply every time-out by this, for slow machines")),
    Option("reports_dir", "reports", said("where results and the report are written")),
    Option("state_dir", places.STATE_NAME, said("where labs and what set-up makes are kept")),
    Option(
        "procedure",
        PROCEDURES[0],
        said("the way to back up and restore that scenarios drill"),
        PROCEDURES,
        added=plugins.PROCEDURES,
    ),
    Option("claims", places.NO_FILE, said("file of claims of your own, which are checked beside swarmdrill's")),
    Option(
        "shard",
        "all",
        said("drill one part of several, as 2/5; every part is as long, and `swarmdrill merge` adds their results up"),
    ),
    Option(
        "profile",
        places.NO_FILE,
        said(
            "file that names scenarios, and how many of each have to run: only those are drilled, and fewer "
            "are an error; for certify and upgrade it names the jobs that must be there"
        ),
    ),
)
