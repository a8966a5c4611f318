"""Find the services that take backups: those that run a known tool, and those that only look like a backup."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.request.backup_services.tool_files import Tool, load_tools
from swarmdrill._internal.request.backup_services.tool_settings import ToolSettings
from swarmdrill._internal.request.stacks.stack_service import StackService, read_if_text

BACKUP_WORD = re.compile(
    r"back-?up|(?<![a-z])(bku?p|bck|(pg|db|sql|mysql|mongo|my)?dump(s|er|all)?)(?![a-z]|\d{3})", re.I
)
DUMP_COMMAND = re.compile(
    r"\b(pg_dump(all)?|pg_basebackup(?=.{0,999}(-F ?t|--format[= ]t))|mysql[dp]ump|mariadb-(dump|backup)|mariabackup|"
    r"xtrabackup|mydumper|mongodump|elasticdump|influxd? backup|redis-cli\b.{0,999}(--rdb|(?i:bgsave))|"
    r"sqlite3\b.{0,999}\.(backup|dump)|snapshot save)\b"
)
_BACKUP_COMMAND = re.compile(
    r"\b(restic\b.{0,999} backup|borg create|borgmatic|duplicity|kopia snapshot|backup-push|litestream replicate|"
    r"(tar +(-?[a-z]*c|--create)|rsync|rclone|s3 (cp|sync)|mc (cp|mirror)).{0,999}backups?|"
    r"[\w-]{0,99}backup[\w-]{0,99}\.(sh|py)|manage\.py dbbackup)\b"
)
_BACKUP_PROGRAM = re.compile(
    r"restic|(?<![a-z])(rustic|borg|wal-?[ge](?![a-z]))|duplica(ti|cy)|duplicity|kopia|volumerize|backrest|barman|"
    r"litestream|rsnapshot|mgob|bivac|stack-back|pgbackweb|bacula|bareos|databasus|postgresus|zerobyte"
)
# These watch, store or restore the backups that something else takes.
_BYSTANDER = re.compile(
    r"(?<![a-z])(exporter|metrics|monitor|notif\w+|browser|viewer|prune|cleanup|init|proxy|rest-?server|"
    r"borg(backup)?-?server|borgwarehouse|(?<!backup.)restore)(?![a-z])"
)
# Under a name such as db-backup, these are a standby or a place for backups, unless their command says otherwise.
_SERVER_IMAGE = re.compile(
    r"postgres(ql)?|mysql|mariadb|mongo(db)?|redis|valkey|nginx|httpd|caddy|haproxy|traefik|keepalived|"
    r"minio|sftp|samba|registry|pihole|postfix|.*(activemq|artemis).*"
)
_BACKUP_SETTING = re.compile(r"backup|dump|cron|schedule|retention|bucket|s3|rclone|rsync|archive|sleep|\btar ", re.I)
_BACKUP_LABEL = re.compile(r"([\w-]*backup[\w-]*|stack-back)(\..*)?")
_MAINTENANCE = re.compile(r"(?<!backup.)restore|(?<![a-z])(prune|check)$")
_JOB_LABEL = re.compile(r"(ofelia|chadburn|deck-chores)\..*command")


@dataclass(frozen=True)
class BackupService:
    """A service that takes backups. Without `settings`, its tool is unknown."""

    service: StackService
    settings: ToolSettings | None = None
    scheduler: Tool | None = None
    is_maintenance: bool = False  # it uses the destination, but only to prune, check or restore

    @property
    def is_understood(self) -> bool:
        """Whether its sources and destination come from its settings, and not from a guess."""
        return self.settings is not None and not self.settings.lacks_config

    @property
    def is_on_demand(self) -> bool:
        return self.scheduler is not None or self.service.is_on_demand


def find_backup_services(services: Sequence[StackService]) -> list[BackupService]:
    found = []
    for service in services:
        tool, scheduler = _find_tool(service), _find_scheduler(service)
        if tool and not tool.job_label:
            settings = ToolSettings(tool, service)
            is_maintenance = bool(settings.read(tool.maintenance) or _MAINTENANCE.search(service.key))
            found.append(BackupService(service, settings, scheduler, is_maintenance))
        elif not tool and _looks_like_backup(service, services):
            found.append(BackupService(service, scheduler=scheduler))
    return found


def has_backup_labels(service: StackService) -> bool:
    """Return whether a service's labels ask some other service to back it up."""
    return any(_BACKUP_LABEL.fullmatch(name) and value.lower() != "false" for name, value in service.labels.items())


def find_backup_job_labels(service: StackService) -> list[str]:
    """Return the names of the labels that give a backup command to a scheduler, such as Ofelia."""
    return [
        name
        for name, value in service.labels.items()
        if _JOB_LABEL.fullmatch(name) and (BACKUP_WORD.search(f"{name} {value}") or DUMP_COMMAND.search(value))
    ]


def read_commands(service: StackService) -> str:
    """Return a service's command, with the project's scripts that it names, and its crontabs."""
    paths = [*re.findall(r"/[\w./-]{1,255}\.(?:sh|py)\b", service.command), "/etc/crontabs/*", "/etc/cron.d/*"]
    scripts = [read_if_text(file) for path in paths for file in service.project_files(path)]
    return re.sub(r"(?m)^\s*#.*", "", "\n".join([service.command, *scripts]))


def _find_tool(service: StackService) -> Tool | None:
    by_image = [each for each in load_tools() if re.fullmatch(f"(.*/)?({each.images.pattern})", service.image)]
    # An application can get the same variables from a shared env file, so the name must fit too.
    variables = service.environment.keys() if _names_backup(f"{service.key} {service.image}") else set[str]()
    by_variables = [each for each in load_tools() if each.signature and each.signature <= variables]
    return next(iter(by_image + by_variables), None)


def _find_scheduler(service: StackService) -> Tool | None:
    return next((each for each in load_tools() if service.labels.get(each.job_label, "").lower() == "true"), None)


def _names_backup(name: str) -> bool:
    return bool(BACKUP_WORD.search(name) or _BACKUP_PROGRAM.search(name.lower()))


def _looks_like_backup(service: StackService, services: Sequence[StackService]) -> bool:
    image = service.image.rpartition("/")[2]
    if _BYSTANDER.search(image) or (_BYSTANDER.search(service.key) and not _names_backup(image)):
        return False
    commands = read_commands(service)
    if "cron" in f"{service.key} {image}":  # such images take their jobs from variables
        commands = "\n".join([commands, *service.environment.values()])
    if _names_backup(image) or DUMP_COMMAND.search(commands) or _BACKUP_COMMAND.search(commands):
        return True
    if not _names_backup(service.key):
        return False
    if _SERVER_IMAGE.fullmatch(image):
        return bool(_BACKUP_SETTING.search(commands))
    paths_of_others = {mount.path for each in services if each is not service for mount in each.mounts}
    reads_others = any(mount.read_only and mount.volume and mount.path in paths_of_others for mount in service.mounts)
    clues = [image, commands, *service.environment, *(str(each.target) for each in service.mounts)]
    is_twin = any(each is not service and each.image == service.image for each in services)
    may_be_standby = is_twin or service.model.get("ports")
    return service.is_on_demand or reads_others or any(map(_BACKUP_SETTING.search, clues)) or not may_be_standby
