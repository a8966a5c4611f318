"""Look up a backup tool's settings in a service's environment and configuration files."""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from swarmdrill._internal.base.documents.yaml_file import YamlFile, read_yaml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.request.backup_services.tool_files import Setting, Tool
from swarmdrill._internal.request.stacks.stack_service import StackService, read_if_text
from swarmdrill._internal.request.variables import interpolate

UNREADABLE = "?"  # stands for a value in a file that the project lacks, such as an external secret


@dataclass(frozen=True)
class SettingValue:
    """A setting's `text`, which may be private. A drill has only its `expression`, for a shell in the container."""

    name: str  # of the variable or key; empty for a default
    text: str
    expression: str


@dataclass(frozen=True)
class ToolSettings:
    tool: Tool
    service: StackService

    @cached_property
    def _read_results(self) -> list[YamlFile | UsageProblem]:
        results: list[YamlFile | UsageProblem] = []
        for pattern in self.tool.config_files:
            for path in self.service.project_files(pattern):
                try:
                    results.append(read_yaml(Path(os.path.relpath(path))))
                except UsageProblem as problem:
                    results.append(problem)
        return results

    @property
    def config_files(self) -> list[YamlFile]:
        return [each for each in self._read_results if isinstance(each, YamlFile) and isinstance(each.data, dict)]

    @property
    def config_errors(self) -> list[Message]:
        return [each.message for each in self._read_results if isinstance(each, UsageProblem)]

    @property
    def lacks_config(self) -> bool:
        """Whether the tool's configuration files are missing from the project, or one cannot be parsed."""
        return bool(self.config_errors or (self.tool.config_files and not self.config_files))

    @property
    def is_other_version(self) -> bool:
        """Whether the image has a version of the tool for which its commands were not written."""
        versions = self.tool.other_versions
        return bool(versions and versions.search(str(self.service.model.get("image"))))

    def read(self, setting: Setting) -> list[SettingValue]:
        values = [*self._from_environment(setting), *self._from_files(setting)]
        if setting.default and not values:
            values = [SettingValue("", setting.default, setting.default)]
        return [each for each in values if setting.matches.fullmatch(each.text)]

    def _from_environment(self, setting: Setting) -> Iterator[SettingValue]:
        if not setting.variables:
            return
        for name, text in self.service.environment.items():
            if setting.variables.fullmatch(name):
                words = re.split(r"(?<!\\)\s+", text) if setting.is_list else [text]
                yield from (SettingValue(name, word.replace("\\ ", " "), f"${name}") for word in words)
            elif text and setting.variables.fullmatch(name.removesuffix("_FILE")):
                content = "".join(map(read_if_text, self.service.project_files(text))).strip()
                yield SettingValue(name, content or UNREADABLE, f'$(cat "${name}")')

    def _from_files(self, setting: Setting) -> Iterator[SettingValue]:
        if not setting.keys:
            return
        for file in self.config_files:
            for key_path, written in file.texts.items():
                name = ".".join(key for key in key_path if isinstance(key, str))
                if setting.keys.fullmatch(name):
                    text = self._expand_constants(written, file)
                    expression = re.sub(r'(["`\\]|\$(?!\{))', r"\\\1", text)
                    yield SettingValue(name, interpolate(text, self.service.environment) or UNREADABLE, expression)

    def _expand_constants(self, text: str, file: YamlFile) -> str:
        return re.sub(
            r"(?<!\$)\{(\w+)\}", lambda match: file.texts.get((self.tool.constants, match[1]), match[0]), text
        )
