"""The `process_*` metrics of this process, under the names of Prometheus's own client libraries, and its build."""

from __future__ import annotations

import time
from typing import Final

from logctl.common.build import Build, this_build
from logctl.common.metrics.exposition import Family
from logctl.common.system.process_usage import max_open_files, open_files, start_and_memory

BUILD_LABELS: Final = ("version", "commit", "modified")


def process_families() -> list[Family]:
    """CPU time, memory, file descriptors, start time and build. A value that the platform does not give is absent."""
    start_seconds, virtual_bytes, resident_bytes = start_and_memory()
    return [
        Family("process_cpu_seconds_total", "counter", "User and system CPU seconds used.").add(time.process_time()),
        Family("process_resident_memory_bytes", "gauge", "Process resident memory, in bytes.").add(resident_bytes),
        Family("process_virtual_memory_bytes", "gauge", "Process virtual memory, in bytes.").add(virtual_bytes),
        Family("process_start_time_seconds", "gauge", "Process start time, in Unix seconds.").add(start_seconds),
        Family("process_open_fds", "gauge", "Open file descriptors.").add(open_files()),
        Family("process_max_fds", "gauge", "Limit of open file descriptors.").add(max_open_files()),
        Family("logctl_build_info", "gauge", "Always 1; the labels give the process's build.", BUILD_LABELS).add(
            1, *build_labels(this_build())
        ),
    ]


def build_labels(build: Build) -> tuple[str, str, str]:
    """The values of BUILD_LABELS."""
    return build.version, build.commit or "unknown", {True: "true", False: "false", None: "unknown"}[build.is_modified]
