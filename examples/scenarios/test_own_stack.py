"""Deploy a stack from your own Compose file."""

from pathlib import Path

from swarmdrill.api import Cluster, Procedure, Shape, Stack, expecting, message, scenario, served_page

SITE = Stack("site", Path(__file__).parent / "site" / "compose.yaml")


@scenario(id="site-returns", revision=1, title="The removed site returns", shape=Shape(managers=1, workers=0))
def test_removed_site_returns(cluster: Cluster, procedure: Procedure) -> None:
    """A stack that is removed after the backup serves its page again after the restore."""
    SITE.bring_up(cluster)
    backup = procedure.backup(cluster)
    SITE.take_away(cluster)

    procedure.restore(cluster, backup)

    with expecting(claims=(), expected=message("the site serves its page again")) as seen:
        seen.append(SITE.wait_running(cluster))
        assert served_page(cluster, SITE.service("web")) == "Welcome to our site\n"
