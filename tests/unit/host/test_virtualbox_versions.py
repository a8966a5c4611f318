"""The versions of VirtualBox that each Vagrant accepts."""

import pytest

from fakes.programs import script
from swarmdrill._internal.host.virtualbox import check_virtualbox


@pytest.mark.parametrize(
    ("virtualbox", "vagrant", "needed"),
    [
        pytest.param("7.0.26", "2.3.4", "", id="7.0 works with an old Vagrant"),
        pytest.param("7.1.4", "2.3.4", "2.4.2", id="7.1 needs a newer Vagrant"),
        pytest.param("7.2.0", "2.4.3", "2.4.9", id="7.2 needs a newer Vagrant"),
        pytest.param("7.2.0", "2.4.9", "", id="7.2 works with its minimum Vagrant"),
    ],
)
def test_vagrant_that_is_too_old_for_the_virtualbox_release_is_reported(
    tmp_path, monkeypatch, virtualbox, vagrant, needed
):
    """`needed` is the Vagrant version that the error must ask for, or empty if the pair is accepted."""
    script(tmp_path / "VBoxManage", f"echo {virtualbox}r170228")
    script(tmp_path / "vagrant", f"echo Vagrant {vagrant}")
    monkeypatch.setenv("PATH", str(tmp_path))
    status = check_virtualbox()
    if needed:
        assert f"needs Vagrant {needed} or later" in status.problem
    else:
        assert status.ok
