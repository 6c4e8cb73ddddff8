"""An archive of the classes that Apache Kafka loads (class data sharing): its JVMs start with a third less processor
time.

    PYTHONPATH=tests python tests/support/clusters/class_archive.py

makes it in the system's temporary directory, unless it is there; `support.clusters.apache` uses it when it is.
"""

from __future__ import annotations

import hashlib
import os
import tempfile
from pathlib import Path


def archive_of(java: Path, classpath: str) -> Path:
    """Where the archive for this JVM and these jars is, or would be."""
    binary = java.resolve()
    key = f"{binary} {binary.stat().st_mtime_ns} {classpath} {Path(__file__).read_text()}"
    return Path(tempfile.gettempdir()) / f"logctl-classes-{os.getuid()}-{hashlib.sha256(key.encode()).hexdigest()[:16]}"


def _send_usual_requests(address: str) -> None:
    """Make the broker load the classes for topics, records, groups, transactions and settings."""
    from support.command_runner import run_command

    for command in (
        "topic create orders --partitions 2",
        "config set --topic orders retention.ms=600000 -y",
        "record produce orders",
        "record produce orders --transactional-id loader",
        "record consume orders --group billing --max-messages 1",
        "group reset audit --topic orders --to-latest -y",
        "group describe audit",
        "cluster health",
        "topic delete orders -y",
    ):
        done = run_command(*command.split(), "-b", address, stdin=b"record\n")
        assert done.code == 0 or command == "cluster health", done.err


def main() -> None:
    from support.clusters.apache import classpath, new_apache_node

    from logctl.local import apache

    archive = archive_of(apache.java(), classpath())
    if archive.exists():
        return
    with tempfile.TemporaryDirectory(dir=archive.parent) as scratch:
        made = Path(scratch) / "classes"
        node = new_apache_node(Path(scratch) / "node")
        node.jvm_flags = (*node.jvm_flags, f"-XX:ArchiveClassesAtExit={made}")
        node.start(timeout_s=180)
        _send_usual_requests(node.address)
        node.stop(timeout_s=180)  # the JVM writes the archive at its end
        made.rename(archive)


if __name__ == "__main__":
    main()
