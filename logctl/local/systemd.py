"""The text of a systemd unit that runs a node or a service in the foreground.

ExecStart and Environment take quoted words with the escapes of C. Description, User and WorkingDirectory take the rest
of the line as it is, so a text that would end or continue that line is refused. % begins a specifier in all of them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from logctl.common.errors import UsageError

_UNIT: Final = """\
[Unit]
Description={description}
Wants=network-online.target
After=network-online.target

[Service]
User={run_as}
{surroundings}ExecStart={command}
Restart=on-failure
RestartSec=2
KillMode=mixed
TimeoutStopSec=300
LimitNOFILE=1048576
UMask=0077

[Install]
WantedBy=multi-user.target
"""
_ESCAPES: Final = {"\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\r", "\t": "\\t"}
_CONTROL: Final = r"\x00-\x1f\x7f"
_NOT_UTF8: Final = r"[\ud800-\udfff]"
_NOT_IN_LINE: Final = rf"[{_CONTROL}]|{_NOT_UTF8}|^ |[ \\]\Z"
_NOT_IN_PROGRAM: Final = rf"""[{_CONTROL}"'\\]|\$[${{]"""
_QUOTED: Final = r""""((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'"""


def service_unit(
    description: str, run_as: str, command: str, environment: Mapping[str, str], directory: str | None = None
) -> str:
    """Return the text of the unit. `command` comes from `unit_command`. Raises UsageError for a text that systemd
    cannot read."""
    lines = [f"Environment={_quoted(f'{name}={value}')}\n" for name, value in environment.items()]
    if directory:
        ending = "/" if directory.endswith((" ", "\\")) else ""
        lines.append(f"WorkingDirectory={_line_value('working directory', directory + ending)}\n")
    _refuse("%", "user name", run_as)
    return _UNIT.format(
        description=_line_value("description", description),
        run_as=_line_value("user name", run_as),
        surroundings="".join(lines),
        command=command,
    )


def unit_command(program: str, arguments: Sequence[str]) -> str:
    """Return the value of ExecStart. systemd expands no variables in the program's path, and refuses a path with quotes
    or backslashes. Raises UsageError."""
    _refuse(_NOT_IN_PROGRAM, "program", program)
    return " ".join([_quoted(program), *map(unit_word, arguments)])


def unit_word(text: str) -> str:
    """Quote an argument of ExecStart, in which $ begins a variable. Raises UsageError."""
    return _quoted(text.replace("$", "$$"))


def command_words(command: str) -> list[str]:
    """Return the words of an ExecStart, without their quotes and escapes."""
    characters = {escape: character for character, escape in _ESCAPES.items()} | {"\\s": " "}

    def unescaped(found: re.Match[str]) -> str:
        return chr(int(found[1], 16)) if found[1] else characters.get(found[0], found[0][1])

    words = (word[0] for word in re.finditer(rf"(?:{_QUOTED}|\\.|\S)+", command.replace("\\\n", " "), re.ASCII))
    bare = (re.sub(rf"{_QUOTED}|(\\.)", r"\1\2\3", word) for word in words)
    return [re.sub(r"\\x([0-9a-fA-F]{2})|\\.|%%|\$\$", unescaped, word) for word in bare]


def _quoted(text: str) -> str:
    _refuse(rf"\x00|{_NOT_UTF8}", "text", text)
    text = text.replace("%", "%%")
    if text and not re.search(rf"""[{_CONTROL} "'\\;]""", text):
        return text
    escaped = re.sub(rf'[{_CONTROL}"\\]', lambda found: _ESCAPES.get(found[0], f"\\x{ord(found[0]):02x}"), text)
    return f'"{escaped}"'


def _line_value(what: str, text: str) -> str:
    _refuse(_NOT_IN_LINE, what, text)
    return text.replace("%", "%%")


def _refuse(pattern: str, what: str, text: str) -> None:
    if found := re.search(pattern, text):
        raise UsageError(
            f"a systemd unit cannot hold the {what} {text!r}, because of its {found[0]!r}",
            f"use a {what} without {found[0]!r}",
        )
