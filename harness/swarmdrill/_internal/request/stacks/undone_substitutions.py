"""Notice that a procedure has deployed the user's own stack file over the lab's adapted one."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.stacks.images import canonical_image
from swarmdrill._internal.request.stacks.resolved import Model, section
from swarmdrill._internal.request.stacks.shares import SHARE_TYPE


class _Settings(NamedTuple):
    """The settings of a service that a lab may replace."""

    endpoint_mode: str | None
    has_ingress_port: bool
    constraints: list[str]
    image: str


def require_substitutions_kept(
    stacks: Mapping[str, ComposeFile], before: ClusterState, now: ClusterState, failures: Sequence[Reason]
) -> None:
    """Raise LabBroken if a service has got back a setting that the lab replaced. That would be right in production.

    The error names the lost data among `failures`, which may or may not follow from that.
    """
    if volumes := sorted(_list_volumes(before, SHARE_TYPE) & _list_volumes(now, "nfs", "cifs", "smb")):
        text = message(
            "The procedure pointed {volumes:,} at the real file server again, so the result cannot be judged. Add the "
            "stack's file to carry, and deploy that copy, in which the lab replaces these volumes.",
            volumes=volumes,
        )
        raise LabBroken(text)
    if names := sorted(_find_undone(stacks, _read_services(before), _read_services(now))):
        text = message(
            "The procedure deployed {services:,} as your stack file says, without this lab's substitutions, so the "
            "result cannot be judged. Put the substituted settings, such as `endpoint_mode: dnsrr`, into the stack "
            "file if they suit production. Or use a lab that needs none: for VIPs and ingress ports, a host with IPVS "
            "or --provider=libvirt, without publish_as_host.",
            services=names,
        )
        stand_ins = {f"{prefix}_{key}" for prefix, stack in stacks.items() for key in stack.adaptation.stand_ins}
        if replaced := sorted(stand_ins.intersection(names)):
            text = message(
                "The procedure deployed {services:,} from your stack file in place of the stand-in, so the result "
                "cannot be judged. Supply the images, and run the drill without stand-ins.",
                services=replaced,
            )
        raise LabBroken(join_messages([text, *(each.text for each in failures if each.cause in DATA_CAUSES)]))


def _list_volumes(state: ClusterState, *types: str) -> set[str]:
    """Return the services' volumes whose file system type starts with one of `types`."""
    return {
        mount.get("Source", "")
        for service in state.objects_with_prefix("service/")
        for mount in section(service.fields, "Spec", "TaskTemplate", "ContainerSpec").get("Mounts") or ()
        if section(mount, "VolumeOptions", "DriverConfig", "Options").get("type", "").startswith(types)
    }


def _find_undone(
    stacks: Mapping[str, ComposeFile], before: Mapping[str, _Settings], now: Mapping[str, _Settings]
) -> Iterator[str]:
    for prefix, stack in stacks.items():
        for key, service in (stack.adaptation.model or {}).get("services", {}).items():
            name = f"{prefix}_{key}"
            if name in before and name in now:
                rows = zip(_read_file(stack.services[key]), _read_file(service), before[name], now[name], strict=True)
                if any(new == own and new not in (adapted, old) for own, adapted, old, new in rows):
                    yield name


def _read_file(service: Model) -> _Settings:
    return _Settings(
        endpoint_mode=section(service, "deploy").get("endpoint_mode") or "vip",
        has_ingress_port=any(each.get("mode") != "host" for each in service.get("ports") or ()),
        constraints=sorted(section(service, "deploy", "placement").get("constraints") or ()),
        image=canonical_image(str(service.get("image", ""))),
    )


def _read_services(state: ClusterState) -> dict[str, _Settings]:
    return {each.name: _read_spec(each.fields.get("Spec") or {}) for each in state.objects_with_prefix("service/")}


def _read_spec(spec: Model) -> _Settings:
    endpoint = section(spec, "EndpointSpec")
    return _Settings(
        endpoint_mode=endpoint.get("Mode"),
        has_ingress_port=any(each.get("PublishMode") == "ingress" for each in endpoint.get("Ports") or ()),
        constraints=sorted(section(spec, "TaskTemplate", "Placement").get("Constraints") or ()),
        image=canonical_image(section(spec, "TaskTemplate", "ContainerSpec").get("Image", "")),
    )
