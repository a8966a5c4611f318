"""Create a key pair for signing certificates (`swarmdrill keygen`)."""

import argparse
from pathlib import Path

from swarmdrill._internal.base.directories import prepare_state_directory
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.option_types import add_path
from swarmdrill._internal.cli.printing import print_message
from swarmdrill._internal.reports import signature, signing_keys


def add_arguments(parser: argparse.ArgumentParser) -> None:
    text = message(
        "private key to create (default: {key} in the work directory, which `certify` uses)",
        key=signing_keys.DEFAULT_KEY_PATH,
    )
    add_path(parser, "file", None, text, nargs="?")


def run(arguments: argparse.Namespace, settings: Settings) -> None:
    if not arguments.file:
        prepare_state_directory(settings.state_dir)
    private = Path(arguments.file) if arguments.file else settings.state_dir / signing_keys.DEFAULT_KEY_PATH
    public = signature.generate_key_pair(private)
    note = message("{private}: private key; keep it secret and pass it to `swarmdrill certify --key`", private=private)
    print_message(note)
    print_message(message("{public}: public key; share it with anyone who verifies your certificates", public=public))
    print_message(message("key id {key_id}", key_id=signature.key_id(signature.read_public_key(public))))
