"""Command lines that are shown, as a real shell reads them."""

from __future__ import annotations

import subprocess

from logctl.common.system.shell_words import join

WORDS = ["plain", "", "a b", "it's", 'say "x"', "$'a'", "\\x1b", "t\x1b]0;T\x1b\\z'\x1b[2J", "\u202eé\x9b1", "a\nb\tc"]


def test_a_shell_reads_the_same_words() -> None:
    printed = subprocess.run(["bash", "-c", f"printf '%s\\0' {join(WORDS)}"], capture_output=True, check=True).stdout
    assert printed.decode().split("\0")[:-1] == WORDS
