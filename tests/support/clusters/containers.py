"""Nodes that start through the container's entry point, each with a root folder and variables of its own."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from support.waiting import wait_until

from logctl.local.container.settings import ROOT_VARIABLE

PATIENCE_S = 60
IMAGE = Path(__file__).parents[3] / "packaging/image"
SEARCH_PATH = f"{Path(sys.executable).parent}:{os.defpath}"


class Container:
    """The image's command, which runs from the beginning of a `with` block to its end."""

    def __init__(self, root: Path, variables: Mapping[str, str], script: Path = IMAGE / "run") -> None:
        root.mkdir(parents=True, exist_ok=True)
        self.root = root
        self._variables = {**variables, ROOT_VARIABLE: str(root), "PATH": SEARCH_PATH}
        self._script = script
        self._log_path = root.with_suffix(".log")

    @property
    def log(self) -> str:
        return self._log_path.read_text(encoding="utf-8")

    def wait_until_ready(self) -> None:
        wait_until(lambda: " ready " in self.log or self._process.poll() is not None, lambda: self.log)
        assert self._process.poll() is None, self.log

    def __enter__(self) -> Container:
        inherited = {name: text for name, text in os.environ.items() if name.startswith(("PYTHON", "XDG_"))}
        guard = ["setpriv", "--pdeathsig", "KILL"] if shutil.which("setpriv") else []
        command = [*guard, "bash", self._script]
        with self._log_path.open("wb") as log:
            self._process = subprocess.Popen(command, env=inherited | self._variables, stdout=log, stderr=log)
        return self

    def stop(self) -> None:
        self._process.terminate()
        assert self._process.wait(PATIENCE_S) == 0, self.log

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()


def mount(root: Path, path: str, content: str | bytes) -> Path:
    """Write a file at a path of the container, and return its path on this machine."""
    file = root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    return file


def mount_volumes(root: Path, *paths: str) -> None:
    """Write the container's mount table, with a volume at each path."""
    mount(root, "/proc/self/mountinfo", "".join(f"2 1 8:1 /volume {path} rw - ext4 /dev/a rw\n" for path in paths))


def write_order(client: Mapping[str, Any], replicas: int = 1) -> None:
    """Create the topic `orders`, and write a record that all replicas must acknowledge, with librdkafka."""
    admin = AdminClient(dict(client))
    topic = NewTopic("orders", 1, replicas, config={"min.insync.replicas": str(replicas)})
    admin.create_topics([topic])["orders"].result(PATIENCE_S)
    producer, errors = Producer({**client, "acks": "all", "enable.idempotence": True}), []
    producer.produce("orders", b"first", on_delivery=lambda error, record: errors.append(error))
    producer.flush(PATIENCE_S)
    assert errors == [None]


def read_order(client: Mapping[str, Any]) -> bytes | None:
    """Return the first value in `orders`, as a member of a consumer group reads it."""
    quick = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
    consumer = Consumer({**client, **quick, "group.id": "readers", "group.protocol": "consumer"})
    try:
        consumer.subscribe(["orders"])
        record = consumer.poll(PATIENCE_S)
        return None if record is None else record.value()
    finally:
        consumer.close()
