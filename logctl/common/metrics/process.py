"""The `process_*` metrics of this process, under the names of Prometheus's own client libraries, and its build."""

from __future__ import annotations

import os
import resource
import time
from pathlib import Path
from typing import Final

from logctl.common.build import Build, this_build
from logctl.common.metrics.exposition import Family

BUILD_LABELS: Final = ("version", "commit", "modified")


def process_families() -> list[Family]:
    """CPU time, memory, file descriptors, start time and build. A value that the platform does not give is absent."""
    start_seconds, virtual_bytes, resident_bytes = _from_proc()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    return [
        Family("process_cpu_seconds_total", "counter", "User and system CPU seconds used.").add(time.process_time()),
        Family("process_resident_memory_bytes", "gauge", "Process resident memory, in bytes.").add(resident_bytes),
        Family("process_virtual_memory_bytes", "gauge", "Process virtual memory, in bytes.").add(virtual_bytes),
        Family("process_start_time_seconds", "gauge", "Process start time, in Unix seconds.").add(start_seconds),
        Family("process_open_fds", "gauge", "Open file descriptors.").add(_open_files()),
        Family("process_max_fds", "gauge", "Limit of open file descriptors.").add(
            None if most_files == resource.RLIM_INFINITY else most_files
        ),
        Family("logctl_build_info", "gauge", "Always 1; the labels give the process's build.", BUILD_LABELS).add(
            1, *build_labels(this_build())
        ),
    ]


def build_labels(build: Build) -> tuple[str, str, str]:
    """The values of BUILD_LABELS."""
    return build.version, build.commit or "unknown", {True: "true", False: "false", None: "unknown"}[build.is_modified]


def disk_bytes() -> tuple[int | None, int | None]:
    """The bytes that this process has read from storage devices, and written to them."""
    try:
        values = dict(line.split(": ") for line in Path("/proc/self/io").read_text(encoding="ascii").splitlines())
        return int(values["read_bytes"]), int(values["write_bytes"])
    except (OSError, KeyError, ValueError):
        return None, None


def _from_proc() -> tuple[float | None, int | None, int | None]:
    try:
        fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
        boot_seconds = int(Path("/proc/stat").read_bytes().partition(b"\nbtime ")[2].split(maxsplit=1)[0])
        start_seconds = boot_seconds + int(fields[19]) / os.sysconf("SC_CLK_TCK")
        return start_seconds, int(fields[20]), int(fields[21]) * resource.getpagesize()
    except (OSError, IndexError, ValueError):
        return None, None, None


def _open_files() -> int | None:
    for folder in ("/proc/self/fd", "/dev/fd"):
        try:
            return len(os.listdir(folder)) - 1  # the listing itself has a descriptor
        except OSError:
            continue
    return None
