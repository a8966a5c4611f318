"""A fresh machine (a clean container for installation tests) gets only this host's apt, pip and npm source settings."""

import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from fresh import package_sources
from fresh.package_sources import Configuration, SourceHost

APT_DUMP = """\
APT::Update::Post-Invoke-Success:: "/usr/bin/a-program-of-the-host";
DPkg::Pre-Install-Pkgs:: "/usr/bin/apt-listchanges --apt";
Dir::Cache "var/cache/apt";
Acquire "";
Acquire::Retries "3";
Acquire::Languages:: "en";
Acquire::IndexTargets::deb::DEP-11 "";
Acquire::http::Proxy "http://cache.example:3142";
Acquire::http::Proxy-Auto-Detect "/usr/bin/a-program-of-the-host";
Acquire::https::CaInfo "/etc/company/root.pem";
Acquire::https::archive.example::SslKey "/etc/company/key.pem";
"""
PIP_LIST = """\
:env:.cert='/etc/company/root.pem'
:env:.find-links='/opt/wheels'
global.cert='/etc/company/old.pem'
global.constraint='/etc/xdg/pip/constraints.txt'
global.extra-index-url='file:///opt/index https://more.example/simple'
global.index-url='https://index.example/simple'
install.trusted-host='index.example'
list.format='columns'
"""
NPMRC = """\
; a comment = with a sign
registry=https://npm.example/
//npm.example/:_authToken=${NPM_TOKEN}
@company:registry = "https://npm.company.example/"
cafile=/etc/company/root.pem
nodedir=/usr
init-author-name=Somebody
"""
ENVIRONMENT = {
    "http_proxy": "http://proxy.example:3128",
    "NO_PROXY": "localhost",
    "SSL_CERT_FILE": "/etc/company/root.pem",
    "NODE_EXTRA_CA_CERTS": "/etc/company/gone.pem",
    "NPM_CONFIG_STRICT_SSL": "true",
    "NPM_CONFIG_PREFIX": "/home/me/node",
    "NPM_TOKEN": "sesame",
    "HOME": "/home/me",
    "PATH": "/home/me/bin:/usr/bin",
    "DOCKER_HOST": "ssh://me@elsewhere",
    "SSH_AUTH_SOCK": "/run/agent",
    "SWARMDRILL_ENGINE": "20.10.5",
    "PIP_FIND_LINKS": "/opt/wheels",
    "LANG": "de_DE.UTF-8",
    "TZ": "Asia/Tokyo",
}


@pytest.fixture
def host(tmp_path: Path) -> SourceHost:
    """A fake host with every kind of apt, pip and npm option, and with unrelated files."""
    for name in (
        "apt/apt.conf.d/20listchanges",
        "apt/auth.conf.d/company.conf",
        "apt/keyrings/company.asc",
        "apt/listchanges.conf",
        "apt/preferences.d/pin",
        "apt/sources.list",
        "apt/sources.list.d/company.list",
        "apt/sources.list.d/debian.sources",
        "apt/sources.list.d/old.sources.disabled",
        "apt/trusted.gpg.d/debian.asc",
        "company/key.pem",
        "company/old.pem",
        "company/root.pem",
        "docker/daemon.json",
        "hosts",
        "npmrc",
    ):
        path = tmp_path / "etc" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"content of {name}\n")
    (tmp_path / "etc/apt/sources.list.d/debian.sources").write_text("Signed-By: /usr/share/keyrings/debian.gpg\n")
    (tmp_path / "etc/apt/sources.list.d/company.list").write_text("deb [signed-by=/opt/key.gpg] https://x.example y\n")
    (tmp_path / "etc/npmrc").write_text(NPMRC)
    for name in ("usr/share/keyrings/debian.gpg", "usr/share/keyrings/other.gpg", "opt/key.gpg", "home/me/.npmrc"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("registry=https://mine.example/\n")
    output_by_command = {
        ("apt-config", "dump"): APT_DUMP,
        (sys.executable, "-m", "pip", "config", "list"): PIP_LIST,
        ("npm", "config", "get", "globalconfig"): "/etc/npmrc\n",
        ("npm", "config", "get", "userconfig"): "/home/me/.npmrc\n",
    }

    def read_output(command: Sequence[str]) -> str:
        return output_by_command[tuple(command)]

    return SourceHost(ENVIRONMENT, tmp_path, read_output)


@pytest.fixture
def configuration(host: SourceHost) -> Configuration:
    """The files and environment variables that the fresh machine gets from that host."""
    return package_sources.collect_configuration(host)


def test_only_the_listed_files_and_variables_are_copied(configuration: Configuration) -> None:
    """This is the complete list, so that any addition has to be made here too."""
    assert sorted(configuration.files) == [
        "/etc/apt/apt.conf.d/90this-host",
        "/etc/apt/auth.conf.d/company.conf",
        "/etc/apt/keyrings/company.asc",
        "/etc/apt/preferences.d/pin",
        "/etc/apt/sources.list",
        "/etc/apt/sources.list.d/company.list",
        "/etc/apt/sources.list.d/debian.sources",
        "/etc/apt/trusted.gpg.d/debian.asc",
        "/etc/pip.conf",
        "/etc/swarmdrill-fresh/certificates/etc/company/key.pem",
        "/etc/swarmdrill-fresh/certificates/etc/company/root.pem",
        "/etc/swarmdrill-fresh/npmrc",
        "/opt/key.gpg",
        "/usr/share/keyrings/debian.gpg",
    ]
    assert configuration.environment == {
        "http_proxy": "http://proxy.example:3128",
        "NO_PROXY": "localhost",
        "SSL_CERT_FILE": "/etc/swarmdrill-fresh/certificates/etc/company/root.pem",
        # The file is missing, so the path is unchanged and the client fails as it does on this host.
        "NODE_EXTRA_CA_CERTS": "/etc/company/gone.pem",
        "NPM_CONFIG_USERCONFIG": "/etc/swarmdrill-fresh/npmrc",
    }


def test_apt_reaches_its_sources_and_runs_no_program_of_the_host(configuration: Configuration) -> None:
    assert configuration.files["/etc/apt/apt.conf.d/90this-host"].decode().splitlines() == [
        'Acquire::Retries "3";',
        'Acquire::http::Proxy "http://cache.example:3142";',
        'Acquire::https::CaInfo "/etc/swarmdrill-fresh/certificates/etc/company/root.pem";',
        'Acquire::https::archive.example::SslKey "/etc/swarmdrill-fresh/certificates/etc/company/key.pem";',
    ]


def test_pip_reaches_its_indexes_and_no_directory_of_the_host(configuration: Configuration) -> None:
    """The certificate is root.pem, because pip's environment variables (`:env:`) override its files."""
    assert configuration.files["/etc/pip.conf"].decode().splitlines() == [
        "[global]",
        "cert = /etc/swarmdrill-fresh/certificates/etc/company/root.pem",
        "extra-index-url = https://more.example/simple",
        "index-url = https://index.example/simple",
        "trusted-host = index.example",
    ]


def test_npm_reaches_its_registries(configuration: Configuration) -> None:
    """The user's ~/.npmrc overrides the global `registry`. The token and `strict-ssl` come from the environment."""
    assert configuration.files["/etc/swarmdrill-fresh/npmrc"].decode().splitlines() == [
        "//npm.example/:_authToken=sesame",
        "@company:registry=https://npm.company.example/",
        "cafile=/etc/swarmdrill-fresh/certificates/etc/company/root.pem",
        "registry=https://mine.example/",
        "strict-ssl=true",
    ]


def test_locally_added_certificate_is_copied_with_the_whole_bundle(tmp_path: Path) -> None:
    for name in ("usr/local/share/ca-certificates/company.crt", "etc/ssl/certs/ca-certificates.crt"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(f"content of {name}\n")
    configuration = package_sources.collect_configuration(SourceHost({}, tmp_path, lambda _: ""))
    copied_bundle = "/etc/swarmdrill-fresh/certificates/etc/ssl/certs/ca-certificates.crt"
    assert configuration.files == {
        copied_bundle: b"content of etc/ssl/certs/ca-certificates.crt\n",
        "/etc/apt/apt.conf.d/90this-host": f'Acquire::https::CaInfo "{copied_bundle}";\n'.encode(),
    }
    assert configuration.environment == dict.fromkeys(package_sources.CERTIFICATE_VARIABLES, copied_bundle)


def test_unconfigured_host_gives_an_empty_configuration(tmp_path: Path) -> None:
    configuration = package_sources.collect_configuration(SourceHost({"HOME": "/home/me"}, tmp_path, lambda _: ""))
    assert configuration.files == {}
    assert configuration.environment == {}
