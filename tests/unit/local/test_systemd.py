"""A user's text stays text in a systemd unit, or is refused."""

from __future__ import annotations

import pytest

from logctl.admin.remote.node_files import EngineFlags
from logctl.common.errors import UsageError
from logctl.local.systemd import command_words, service_unit, unit_command

WORDS = {
    "a\nUser=root": r'"a\nUser=root"',
    "a\rb\x1b": r'"a\rb\x1b"',
    "100%h": "100%%h",
    "${HOME}$$": "$${HOME}$$$$",
    "a\\n\\": r'"a\\n\\"',
    'it\'s "so"': r'''"it's \"so\""''',
    ";": '";"',
    "": '""',
    "für\u00a0{x}": "für\u00a0{x}",
}


@pytest.mark.parametrize("word", WORDS)
def test_an_argument_is_quoted_and_read_back(word: str) -> None:
    command = unit_command("/bin/p", [word, "last"])
    assert command == f"/bin/p {WORDS[word]} last"
    assert command_words(command) == ["/bin/p", word, "last"]
    flags = EngineFlags("apache", f"/opt/{word}")
    assert EngineFlags.in_command(flags.applied("/bin/p")) == flags


def test_only_arguments_have_variables_and_every_entry_has_specifiers() -> None:
    command = unit_command("/a$b%/p", [])
    lines = service_unit("5%", "me", command, {"A": "$x%\n"}, "/srv/$x% \\").splitlines()
    wanted = {"Description=5%%", r'Environment="A=$x%%\n"', "WorkingDirectory=/srv/$x%% \\/", "ExecStart=/a$b%%/p"}
    assert wanted <= set(lines)


@pytest.mark.parametrize("text", ["/a\nUser=root", "/a\rb", "/a\udcff"])
@pytest.mark.parametrize("entry", ["description", "run_as", "directory"])
def test_an_entry_without_escapes_refuses_what_would_break_its_line(entry: str, text: str) -> None:
    entries = {"description": "d", "run_as": "me", "directory": "/"} | {entry: text}
    with pytest.raises(UsageError, match="a systemd unit cannot hold"):
        service_unit(command="/bin/p", environment={}, **entries)


@pytest.mark.parametrize("program", ["/a\nb", "/it's/python", "/a\\b", "/${a}/python"])
def test_a_program_that_systemd_cannot_run_is_refused(program: str) -> None:
    with pytest.raises(UsageError, match="cannot hold the program"):
        unit_command(program, [])
