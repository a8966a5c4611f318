"""`swarmdrill certificates`: when was the procedure last drilled, and was it good then? For cron and monitoring."""

import argparse
from pathlib import Path

from swarmdrill.base import places
from swarmdrill.base.errors import ExitStatus
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.certify.certificate import files, metrics
from swarmdrill.cli.ages import read_age
from swarmdrill.drill import signature
from swarmdrill.fleet import batch


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """What is demanded of them."""
    parser.add_argument("--reports-dir", metavar="DIR", help=said("where `certify` wrote them (default reports)"))
    parser.add_argument(
        "--max-age", metavar="TIME", help=said("fail where the last good drill is older than that: 26h, 7d, 2w")
    )
    parser.add_argument(
        "--key",
        metavar="FILE",
        type=places.at_home,
        help=said("the public key (default: that of this directory's own key)"),
    )
    parser.add_argument(
        "--metrics", metavar="FILE", help=said("write them for the textfile collector of Prometheus's node exporter")
    )


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """List them, the newest last. One of another key counts for nothing, one that was changed or removed fails."""
    limit = read_age(arguments.max_age, "hdw", "26h, 7d or 2w") if arguments.max_age else None
    key = Path(arguments.key or f"{settings.state_dir / files.KEY}.pub")
    found, refused, others = files.earlier(settings.reports_dir, signature.read_public_key(key))
    for each in found:
        disasters = ", ".join(f"{one.disaster.value} {one.verdict.value}" for one in each.disasters)
        print(f"{each.issued:%Y-%m-%d %H:%M}  {each.verdict.value:20}  {each.name}: {disasters}")
    for other in others:
        print(localized(said("- not counted: {other}", other=other)))
    for problem in refused:
        print(f"✗ {localized(problem)}")
    if not found:
        print(localized(said("there is no certificate in {path}", path=settings.reports_dir / files.EARLIER)))
    last_good = {**dict.fromkeys(batch.expected(settings.reports_dir).values()), **files.last_good(found)}
    if arguments.metrics:
        metrics.write(found, last_good, Path(arguments.metrics), problems=len(refused))
    if limit is None:
        return ExitStatus.FAILED if refused else ExitStatus.GOOD
    status = ExitStatus.GOOD if found and not refused else ExitStatus.FAILED
    for name, good in last_good.items():
        if good is not None and files.age(good) <= limit:
            print(
                localized(
                    said(
                        "✓ {name}: the last good drill was on {issued}",
                        name=name,
                        issued=f"{good.issued:%Y-%m-%d %H:%M}",
                    )
                )
            )
            continue
        status = ExitStatus.FAILED
        when = (
            said("the last good drill was {days} days ago", days=files.age(good).days)
            if good
            else said("no drill was ever good")
        )
        print(f"✗ {name}: {localized(when)}")
    return status
