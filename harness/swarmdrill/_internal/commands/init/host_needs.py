"""Add to a draft what the labs on this host need."""

import sys

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.commands.init.draft import Draft
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.capabilities import SERVICE_VIPS
from swarmdrill._internal.request.stacks.resolved import section


def adapt_to_host(draft: Draft, settings: Settings) -> None:
    """Set `publish_as_host` if the stacks need load balancing that this host's labs lack."""
    if sys.platform != "linux" or not _needs_ipvs(draft):  # elsewhere, the lab runs on another kernel
        return
    has_vips, _reason = registry.selected_provider(settings).can(SERVICE_VIPS)
    if has_vips:
        return
    for lab in filter(None, (draft.sections["lab"], draft.smallest_lab)):
        lab["publish_as_host"] = True
    note = message("This host has no IPVS, so lab.publish_as_host is set. Remove it on a host that has IPVS.")
    draft.notes.append(note)


def _needs_ipvs(draft: Draft) -> bool:
    """Return whether a port uses the ingress mesh, or one service can reach another through a virtual IP."""
    services = [each for stack in draft.stacks.values() for each in stack.services.values()]
    if not services:  # the files of a running swarm's stacks are missing
        return bool(draft.sections["probes"])
    uses_ingress = any(port.get("mode") != "host" for each in services for port in each.get("ports") or ())
    has_vip = any(section(each, "deploy").get("endpoint_mode") != "dnsrr" for each in services)
    return uses_ingress or (has_vip and len(services) > 1)
