"""The processes that run the site's applications: one process for each client library, and a Connect worker."""

from __future__ import annotations

import itertools
import json
import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from support.clients.go import franz_program
from support.clients.shop import DIES_WITH_PARENT, Jvm
from support.clusters.apache import classpath
from support.clusters.stream_libraries import connect_jars, streams_jars
from support.java import compile_java
from support.ports import free_port

_APPLICATIONS: Final = Path(__file__).parent / "applications"


class Host:
    """A process that reads one JSON command a line, and runs each command in a thread."""

    def __init__(self, process: subprocess.Popen) -> None:
        self.process = process
        self._ids = itertools.count()

    def start(self, **command: object) -> int:
        """Start an application, and return its id."""
        application_id = next(self._ids)
        self._send({"id": application_id, **command})
        return application_id

    def stop(self, application_id: int) -> None:
        """Let a consumer commit and leave its group. The host of franz-go lacks this command."""
        self._send({"do": "stop", "id": application_id})

    def _send(self, command: dict[str, object]) -> None:
        os.write(self.process.stdin.fileno(), json.dumps(command).encode() + b"\n")


@contextmanager
def running_process(command: Sequence[object], log_path: Path, **options: Any) -> Iterator[subprocess.Popen]:
    """Run a process that is killed at the end of the block, or when the calling thread ends."""
    with log_path.open("ab") as log:
        options = {"stdin": subprocess.PIPE, "stdout": log, "stderr": log, "start_new_session": True, **options}
        with subprocess.Popen([*DIES_WITH_PARENT, *map(str, command)], **options) as process:
            try:
                yield process
            finally:
                process.kill()


@contextmanager
def running_host(library: str, folder: Path, bootstrap: str, journal: Path) -> Iterator[Host]:
    if library == "java":
        jars = [classpath(), *streams_jars(), compile_java([_APPLICATIONS / "JavaHost.java"], streams_jars())]
        with _running_jvm(folder / "java", "JavaHost", jars, bootstrap, journal) as process:
            yield Host(process)
        return
    program = [franz_program(), "site"] if library == "franz-go" else [sys.executable, _APPLICATIONS / "python_host.py"]
    with running_process([*program, bootstrap, journal], folder / f"{library}.log") as process:
        yield Host(process)


@contextmanager
def running_sink(folder: Path, bootstrap: str, topic: str, output: Path) -> Iterator[subprocess.Popen]:
    """Run a Connect worker whose connector `sink` appends the topic's values to a file."""
    files = {
        folder / "worker.properties": {
            "bootstrap.servers": bootstrap,
            "listeners": f"http://127.0.0.1:{free_port()}",
            "plugin.discovery": "service_load",
            "offset.storage.file.filename": folder / "connect.offsets",
            **{f"{part}.converter": "org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")},
        },
        folder / "sink.properties": {
            "name": "sink",
            "connector.class": "FileStreamSink",
            "topics": topic,
            "file": output,
        },
    }
    for path, settings in files.items():
        path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    main_class = "org.apache.kafka.connect.cli.ConnectStandalone"
    with _running_jvm(folder / "connect", main_class, connect_jars(), *files) as process:
        yield process


@contextmanager
def _running_jvm(folder: Path, main_class: str, jars: Sequence, *arguments: object) -> Iterator[subprocess.Popen]:
    """Run a JVM. Unlike the block of `Jvm`, this block does not print the log when Ctrl-C ends the site."""
    jvm = Jvm(folder, main_class, jars, *map(str, arguments))
    try:
        yield jvm.process
    finally:
        jvm.kill()
