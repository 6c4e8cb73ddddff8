"""Command lines that are shown: free of control characters, and exact in a shell."""

from __future__ import annotations

import pytest

from logctl.admin.listings.shell_words import join, split
from logctl.common.errors import UsageError

WORDS = ["plain", "", "a b", "it's", 'say "x"', "$'a'", "\\x1b", "t\x1b]0;T\x1b\\z'\x1b[2J", "\u202eé\x9b1", "a\nb\tc"]


@pytest.mark.parametrize("word", WORDS)
def test_a_word_is_printable_and_is_read_back(word: str) -> None:
    line = join(["logctl", word])
    assert line.isprintable()
    assert split(line) == ["logctl", word]


def test_an_open_quotation_mark_is_refused() -> None:
    with pytest.raises(UsageError, match="not closed"):
        split("a 'b")
