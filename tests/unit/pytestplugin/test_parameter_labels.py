"""A scenario's parameters are readable in the Allure report."""

from types import SimpleNamespace

from swarmdrill._internal.pytestplugin import labels


def test_function_is_shown_by_name_and_other_values_are_left_to_allure(monkeypatch):
    def corrupted():
        pass

    shown = {}
    monkeypatch.setattr(labels.allure.dynamic, "parameter", shown.__setitem__)
    labels._name_function_parameters(SimpleNamespace(callspec=SimpleNamespace(params={"damage": corrupted, "n": 1})))
    assert shown == {"damage": "corrupted"}
