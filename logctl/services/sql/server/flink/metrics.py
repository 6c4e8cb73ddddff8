"""The jobs of a local Flink by state, from its JobManager."""

from __future__ import annotations

from collections import Counter
from typing import Any, Final

from logctl.common.metrics.exposition import Family
from logctl.services.runtime.jvm_metrics import JvmMetrics

_USUAL_STATES: Final = ("running", "restarting", "failed", "finished", "canceled")
"""These have a series also without a job."""


class FlinkMetrics(JvmMetrics):
    api_name = "Flink's JobManager"
    status_path = "/jobs"

    def status_families(self, document: Any) -> list[Family]:
        counts = Counter(dict.fromkeys(_USUAL_STATES, 0))
        counts.update(job["status"].lower() for job in document["jobs"])
        jobs = Family("logctl_flink_jobs", "gauge", "Flink jobs that the JobManager lists, by state.", ("state",))
        for state, count in counts.items():
            jobs.add(count, state)
        return [jobs]
