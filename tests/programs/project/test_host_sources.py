"""`host-sources` finds the host's package mirrors and certificate authorities, for the container and the CI jobs."""

import os
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.programs import script

MIRROR = "https://mirror.invalid/path"
CERTIFICATE = "-----BEGIN CERTIFICATE-----\nY29tcGFueQ==\n-----END CERTIFICATE-----\n"
PRINT_MIRRORS = 'find_mirrors; for name in $(list_mirror_variables); do echo "$name=$(printenv "$name")"; done'


def run(home: Path, commands: str, **variables: str) -> str:
    """Run the commands after sourcing the file. The fake apt's mirror is $APT_URI."""
    (home / "bin").mkdir(exist_ok=True)
    script(home / "bin" / "apt-get", 'case $* in *"Label: Debian") echo "$APT_URI" ;; esac')
    environment = {"HOME": str(home), "PATH": f"{home / 'bin'}:{os.defpath}", **variables}
    command = ["sh", "-euc", f'. "$0"; {commands}', ROOT / "examples/ci/host-sources"]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=True)
    assert result.stderr == ""
    return result.stdout


@pytest.mark.parametrize(
    ("file", "text", "variable"),
    [
        (
            ".config/pip/pip.conf",
            f"[global]\nindex-url = {MIRROR}\nextra-index-url = https://other.invalid",
            "PIP_INDEX_URL",
        ),
        (".pip/pip.conf", f"[global]\r\nindex_url: {MIRROR}\r\n", "PIP_INDEX_URL"),
        (
            ".npmrc",
            f'registry="{MIRROR}"\n@my:registry=https://other.invalid\n//other.invalid/:_authToken=x',
            "NPM_CONFIG_REGISTRY",
        ),
        (".condarc", f"channel_alias: '{MIRROR}'\n# channel_alias: https://other.invalid", "CONDA_CHANNEL_ALIAS"),
        (
            ".condarc",
            f"channels:\n  - conda-forge\ncustom_channels:\n  conda-forge: {MIRROR} # ours",
            "CONDA_CHANNEL_ALIAS",
        ),
    ],
)
def test_mirror_is_read_from_the_clients_file_unless_its_variable_is_set(
    tmp_path: Path, file: str, text: str, variable: str
) -> None:
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).write_text(text)
    assert f"{variable}={MIRROR}\n" in run(tmp_path, PRINT_MIRRORS)
    assert f"{variable}={MIRROR}/2\n" in run(tmp_path, PRINT_MIRRORS, **{variable: f"{MIRROR}/2"})
    assert variable not in run(tmp_path, PRINT_MIRRORS, **{variable: ""})


def test_registry_that_needs_a_login_from_npmrc_is_not_used(tmp_path: Path) -> None:
    (tmp_path / ".npmrc").write_text(f"registry={MIRROR}\n//mirror.invalid/path/:_authToken=secret\n")
    assert "NPM_CONFIG_REGISTRY" not in run(tmp_path, PRINT_MIRRORS)


def test_debian_mirror_is_the_one_that_apt_uses(tmp_path: Path) -> None:
    (tmp_path / "debian.list").write_text(f"# ours\n{MIRROR}\tpriority:1\n")
    for uri in (MIRROR, f"mirror+file:{tmp_path}/debian.list/"):
        assert f"DEBIAN_MIRROR={MIRROR}\n" in run(tmp_path, PRINT_MIRRORS, APT_URI=uri)


@pytest.mark.parametrize(
    ("url", "is_used"),
    [
        ("http://me:secret@127.0.0.1:3141/simple", False),
        ("http://localhost/simple", False),
        ("file:///srv/simple", False),
        ("http://localhost.invalid/simple", True),
    ],
)
def test_mirror_that_a_container_cannot_reach_is_ignored(tmp_path: Path, url: str, is_used: bool) -> None:
    assert ("PIP_INDEX_URL" in run(tmp_path, PRINT_MIRRORS, PIP_INDEX_URL=url)) is is_used


@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS", "PIP_CERT"])
def test_authority_is_printed_without_other_content_of_its_file(tmp_path: Path, variable: str) -> None:
    (file := tmp_path / "our authority.pem").write_text(f"a secret\n{CERTIFICATE}".rstrip())
    output = run(tmp_path, "print_authorities", **{variable: str(file)})
    assert CERTIFICATE in output
    assert "a secret" not in output
    assert CERTIFICATE not in run(tmp_path, "print_authorities", **{variable: str(tmp_path / "missing")})
