"""Know, without a lab, which commands the shell has itself, and which Debian packages provide common programs."""

from collections.abc import Collection

_BUILT_INS = """
    alias bg bind break builtin caller cd command compgen complete compopt continue coproc declare dirs disown echo
    enable eval exec exit export false fc fg getopts hash help history jobs kill let local logout mapfile popd printf
    pushd pwd read readarray readonly return select set shift shopt source suspend test time times trap true type
    typeset ulimit umask unalias unset wait
"""
BUILT_INS = frozenset(_BUILT_INS.split())
_NAMED_LIKE_PROGRAM = """
    age apprise at bc borgmatic busybox bzip2 cpio cryptsetup dialog dos2unix duplicity duply expect fdisk figlet file
    ftp gawk git gocryptfs just lftp lsof lz4 lzop make moreutils msmtp nodejs parallel parted patch pbzip2 pigz pv
    pwgen rclone rdiff-backup restic rsnapshot ruby s3cmd s3fs screen smbclient socat sqlite3 sshfs sshpass tmux tree
    unzip wget whiptail xxd yq zip zsh
"""
# Of two packages with a program, the first is recommended. The programs include those of a package's dependencies.
_PROGRAMS_BY_PACKAGE = {
    **{name: name for name in _NAMED_LIKE_PROGRAM.split()},
    "7zip": "7z 7za",
    "acl": "getfacl setfacl",
    "age": "age age-keygen",
    "ansible-core": "ansible ansible-galaxy ansible-inventory ansible-playbook ansible-vault",
    "ansible": "ansible ansible-galaxy ansible-inventory ansible-playbook ansible-vault",
    "attr": "getfattr setfattr",
    "awscli": "aws",
    "azure-cli": "az",
    "bind9-dnsutils": "dig nslookup",
    "borgbackup": "borg",
    "bsd-mailx": "mail mailx",
    "bsdextrautils": "column hexdump",
    "btrfs-progs": "btrfs",
    "bzip2": "bzip2 bunzip2 bzcat",
    "cifs-utils": "mount.cifs",
    "cron": "crontab",
    "docker-buildx": "docker-buildx",
    "docker-compose": "docker-compose",
    "gettext-base": "envsubst",
    "lsb-release": "lsb_release",
    "lvm2": "lvcreate lvremove lvs vgs",
    "mailutils": "mail mailx",
    "mariadb-client": "mariadb mariadb-admin mariadb-dump mysql mysqladmin mysqldump",
    "moreutils": "chronic sponge ts",
    "netcat-openbsd": "nc netcat",
    "net-tools": "ifconfig netstat",
    "nfs-common": "mount.nfs showmount",
    "nodejs": "node nodejs",
    "php-cli": "php",
    "postgresql-client": "createdb dropdb pg_basebackup pg_dump pg_dumpall pg_isready pg_restore psql",
    "psmisc": "fuser killall",
    "python-is-python3": "python",
    "redis-tools": "redis-check-rdb redis-cli",
    "uuid-runtime": "uuidgen",
    "valkey-tools": "valkey-cli",
    "xz-utils": "unxz xz xzcat",
}
# Any server has these, and upgrade procedures use them without installing them. Ansible needs python3-apt.
UPGRADE_PACKAGES = ("dbus", "gnupg", "lsb-release", "python3-apt", "wget")
_DEPENDENCIES = {"borgmatic": "borg", "duply": "duplicity"}


def find_package(program: str) -> str:
    """Return the package of a program that nodes lack; empty if it is not known."""
    return next((package for package, programs in _PROGRAMS_BY_PACKAGE.items() if program in programs.split()), "")


def may_provide(packages: Collection[str], program: str) -> bool:
    """Return whether one of the packages has the program, or is unknown and could have it."""
    usual_words = set(find_package(program).split("-")) - {"", "client", "tools", "utils"}
    usual_words |= {"mysql"} if "mariadb" in usual_words else set()
    for package in packages:
        if package in _PROGRAMS_BY_PACKAGE:
            if program in (*_PROGRAMS_BY_PACKAGE[package].split(), _DEPENDENCIES.get(package)):
                return True
        elif not usual_words or not usual_words.isdisjoint(package.split("-")):
            return True
    return False
