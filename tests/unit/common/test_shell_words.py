"""Command lines that are shown: free of control characters, and exact in a shell."""

from __future__ import annotations

import pytest

from logctl.common.errors import UsageError
from logctl.common.system import posix_shell, powershell

WORDS = ["plain", "", "a b", "it's", 'say "x"', "$'a'", "\\x1b", "t\x1b]0;T\x1b\\z'\x1b[2J", "\u202eé\x9b1", "a\nb\tc"]


@pytest.mark.parametrize("shell", [posix_shell, powershell])
@pytest.mark.parametrize("word", [*WORDS, "it’s", '\t`$([char]65)"'])
def test_a_word_is_printable_and_is_read_back(shell, word):
    line = shell.join(["logctl", word])
    assert line.isprintable()
    assert shell.split(line) == ["logctl", word]


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        ("--topic=a.b", "--topic=a.b"),
        ("C:\\keys\\ca.pem", "C:\\keys\\ca.pem"),
        ("a:1,b:2", "'a:1,b:2'"),
        ("@all", "'@all'"),
        ("$Default", "'$Default'"),
        ("-a.b", "'-a.b'"),
        ("it's Jo’s", "'it''s Jo’’s'"),
        ("$a\x1b", '"`$a$([char]27)"'),
    ],
)
def test_what_powershell_would_interpret_is_quoted(word, quoted):
    assert powershell.quote(word) == quoted


def test_powershell_gets_its_own_operators():
    assert powershell.chain(["a", "b", "c"]) == "a; if ($?) { b; if ($?) { c; }; }"
    assert powershell.print_lines(["one", "g,t,0"]) == "'one', 'g,t,0'"
    assert powershell.program_line("C:/Program Files/python", "-V") == "& 'C:/Program Files/python' -V"


@pytest.mark.parametrize("shell", [posix_shell, powershell])
def test_an_open_quotation_mark_is_refused(shell):
    with pytest.raises(UsageError, match="not closed"):
        shell.split("a 'b")
