"""Pages show a message's backtick spans as code, and the user's text inside them unchanged."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports.templates import create_environment


def test_backticks_in_a_value_are_kept():
    template = create_environment("swarmdrill._internal.reports", "page").from_string("{{ text|prose }}")
    text = message("the step `{step}` needs `tar`", step="save `date` <b>")
    assert template.render(text=text) == "the step <code>save `date` &lt;b&gt;</code> needs <code>tar</code>"
