"""Look up providers by name. They are entry points, and each is imported on first use.

Built-in providers work like those of other packages, which declare one in their `pyproject.toml`:

    [project.entry-points."swarmdrill.providers"]
    firecracker = "our_machines.provider:Firecracker"

`--provider` then accepts that name. `Firecracker(host)` must implement `lab.machines.provider.Provider`.
"""

from collections.abc import Iterable, Sequence
from typing import Any, cast

from swarmdrill._internal.base import plugins
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import PROVIDERS, Settings
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines import hosts
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.provider import Provider

REQUIRED_ATTRIBUTES = tuple(name for name in (*Provider.__annotations__, *vars(Provider)) if not name.startswith("_"))


def provider_names() -> tuple[str, ...]:
    """Return the providers' names, built-in ones first. Raises UsageProblem if a name is defined twice."""
    third_party_names = plugins.find_entry_points(plugins.PROVIDERS).keys() - set(PROVIDERS)
    return (*PROVIDERS, *sorted(third_party_names))


def create_provider(name: str, host: Host) -> Provider:
    """Return the named provider. Raises UsageProblem if it is unknown, defined twice, unimportable or incomplete."""
    if name not in plugins.find_entry_points(plugins.PROVIDERS):
        summary = message("unknown provider '{name}'; available: {names:,}", name=name, names=provider_names())
        raise UsageProblem(summary)
    provider_class: Any = plugins.load_entry_point(plugins.PROVIDERS, name)
    instance = provider_class(host)
    if missing := [each for each in REQUIRED_ATTRIBUTES if not hasattr(instance, each)]:
        problem = message(
            "{group}: {name} is not a provider: it has no {lacking:,}",
            group=plugins.PROVIDERS,
            name=name,
            lacking=missing,
        )
        raise UsageProblem(problem)
    return cast(Provider, instance)


def selected_provider(settings: Settings) -> Provider:
    return create_provider(settings.provider, hosts.selected_host(settings))


def provider_for_run(lab: Lab, settings: Settings) -> Provider:
    """Return the provider in the lab's plan (its saved configuration), or without a plan the one in the settings."""
    return provider_of_lab(lab) if lab.plan_file.exists() else selected_provider(settings)


def provider_of_lab(lab: Lab) -> Provider:
    """Return the provider in the lab's plan, on the lab's host. Raises UsageProblem if there is no plan."""
    return create_provider(lab.plan().provider, hosts.host_of_lab(lab))


def running_providers(host_list: Iterable[Host]) -> Sequence[Provider]:
    """Return the providers whose backend is running on one of the hosts, each backend once."""
    providers: dict[tuple[str, str], Provider] = {}
    for host in host_list:
        for name in provider_names():
            provider = create_provider(name, host)
            providers.setdefault((name, provider.service), provider)
    return [provider for provider in providers.values() if provider.answers()]
