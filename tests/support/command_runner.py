"""Runs logctl commands inside this process: starting Python takes longer than most commands.

A command gets its own environment, standard input and outputs; everything is restored afterwards.
"""

from __future__ import annotations

import io
import itertools
import json
import os
import signal
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import IO, Any

import jsonschema

_PIPE_BYTES = 4096


@dataclass(frozen=True)
class CommandResult:
    """What a command left behind. `data`: its standard output as bytes."""

    code: int
    data: bytes
    err: str

    @property
    def out(self) -> str:
        return self.data.decode()

    @property
    def json(self) -> Any:
        assert self.data, self.err
        return json.loads(self.data)


def run_command(*arguments: str, stdin: bytes = b"", env: Mapping[str, str] | None = None) -> CommandResult:
    """One command to its end, as `logctl` of the shell would run it, with exactly the variables of `env`."""
    from logctl.cli.main import main

    out, err = io.BytesIO(), io.BytesIO()
    with _surroundings(stdin, out, err, dict(os.environ) if env is None else env):
        try:
            code = main(list(arguments))
        except SystemExit as end:
            code = end.code if isinstance(end.code, int) else 1
        sys.stdout.flush()
        sys.stderr.flush()
    return CommandResult(code, out.getvalue(), err.getvalue().decode())


def _input(data: bytes) -> IO[bytes]:
    """Return the data as a pipe whose writer has ended, or as a regular file if no pipe holds that much."""
    if len(data) <= _PIPE_BYTES:
        reader, writer = os.pipe()
        os.write(writer, data)
        os.close(writer)
        return open(reader, "rb")
    file = tempfile.TemporaryFile()  # noqa: SIM115 - the caller closes it
    file.write(data)
    file.seek(0)
    return file


@contextmanager
def _surroundings(stdin: bytes, out: io.BytesIO, err: io.BytesIO, env: Mapping[str, str]) -> Iterator[None]:
    streams, environment = (sys.stdin, sys.stdout, sys.stderr), dict(os.environ)
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    with io.TextIOWrapper(_input(stdin), encoding="utf-8") as given:
        _replace_environment(env)
        sys.stdin = given
        sys.stdout = io.TextIOWrapper(_Kept(out), encoding="utf-8")
        sys.stderr = io.TextIOWrapper(_Kept(err), encoding="utf-8", errors="backslashreplace", line_buffering=True)
        try:
            yield
        finally:
            sys.stdin, sys.stdout, sys.stderr = streams
            _replace_environment(environment)
            for number, handler in handlers.items():
                signal.signal(number, handler)


def _replace_environment(env: Mapping[str, str]) -> None:
    os.environ.clear()
    os.environ.update(env)


class _Kept(io.BufferedIOBase):
    """A buffer that outlives the text stream around it."""

    def __init__(self, kept: io.BytesIO) -> None:
        self._kept = kept

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        return self._kept.write(data)


# -- JSON schemas ------------------------------------------------------------------------------------------------------


def hold_to_schema(arguments: tuple[str, ...], done: CommandResult, env: Mapping[str, str]) -> None:
    """A listing in JSON is what the command's own --schema says. Anything else is left alone."""
    if done.code and done.data.startswith(b'{"failure": '):
        return
    if _wants_json(arguments) and done.data and "--schema" not in arguments and (path := _reading_command(arguments)):
        jsonschema.Draft202012Validator(_schema(path, arguments, tuple(sorted(env.items())))).validate(done.json)


_schemas: dict[tuple[str, ...], Any] = {}


def _schema(path: tuple[str, ...], arguments: tuple[str, ...], env: tuple[tuple[str, str], ...]) -> Any:
    if path not in _schemas:
        shown = run_command(*arguments, "--schema", env=dict(env))
        assert shown.code == 0, shown.err
        jsonschema.Draft202012Validator.check_schema(shown.json)
        _schemas[path] = shown.json
    return _schemas[path]


def _wants_json(arguments: tuple[str, ...]) -> bool:
    after = itertools.pairwise(arguments)
    spelt = ("-ojson", "--output=json")
    return any(pair in (("-o", "json"), ("--output", "json")) for pair in after) or any(w in spelt for w in arguments)


def _reading_command(arguments: tuple[str, ...]) -> tuple[str, ...] | None:
    """The words that name the command, when it is one that lists."""
    from typer.main import get_command

    from logctl.cli.main import build

    command: Any = get_command(build(arguments))
    path: list[str] = []
    for word in arguments:
        if word not in getattr(command, "commands", {}):
            break
        command = command.commands[word]
        path.append(word)
    return tuple(path) if hasattr(getattr(command, "callback", None), "listing") else None
