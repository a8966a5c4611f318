"""Let a function accept the parameter names of earlier releases."""

from collections.abc import Callable
from functools import cache, wraps
from inspect import isfunction, signature, unwrap
from typing import Any


@cache
def with_released_keywords(function: Callable[..., Any], renamed: tuple[tuple[str, str], ...]) -> Callable[..., Any]:
    """Wrap a function so that it accepts and shows its old parameter names. `renamed` has (old, new) pairs."""
    new_by_old = dict(renamed)
    old_by_new = {new: old for old, new in renamed}
    if not isfunction(unwrap(function)) or hasattr(function, "_released_keywords"):
        return function  # a test's mock, or a function that is wrapped already

    @wraps(function)
    def wrapper(*args: object, **kwargs: object) -> Any:
        # Sort old names last, so that they win: `dataclasses.replace` also passes the unchanged value by its new name.
        names = sorted(kwargs, key=lambda name: name in new_by_old)
        return function(*args, **{new_by_old.get(name, name): kwargs[name] for name in names})

    new_signature = signature(function)
    parameters = [each.replace(name=old_by_new.get(each.name, each.name)) for each in new_signature.parameters.values()]
    vars(wrapper).update(__signature__=new_signature.replace(parameters=parameters), _released_keywords=renamed)
    if hasattr(function, "cache_clear"):
        vars(wrapper)["cache_clear"] = function.cache_clear
    return wrapper
