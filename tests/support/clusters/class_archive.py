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
    key = f"{binary} {binary.stat().st_mtime_ns} {classpath}"
    return Path(tempfile.gettempdir()) / f"logctl-classes-{os.getuid()}-{hashlib.sha256(key.encode()).hexdigest()[:16]}"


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
        node.stop(timeout_s=180)  # the JVM writes the archive at its end
        made.rename(archive)


if __name__ == "__main__":
    main()
