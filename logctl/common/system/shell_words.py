"""Suggested commands in the syntax of the operator's shell: PowerShell on Windows, and a POSIX shell elsewhere.

A command that is stored and parsed again is in POSIX syntax on every system. A command that a remote machine runs is
built with `shlex`.
"""

from __future__ import annotations

import shlex
import sys

from logctl.common.system import posix_shell

if sys.platform == "win32":
    from logctl.common.system import powershell as _shell
else:
    _shell = posix_shell

quote = _shell.quote
join = _shell.join
split = _shell.split
program_line = _shell.program_line
chain = _shell.chain
print_lines = _shell.print_lines


def configured_words(line: str) -> list[str]:
    """Split a setting that names a program with its arguments. On Windows, a backslash is part of a path and escapes
    nothing. Raises ValueError."""
    lexer = shlex.shlex(line, posix=True)
    lexer.whitespace_split, lexer.commenters = True, ""
    if sys.platform == "win32":
        lexer.escape = ""
    return list(lexer)
