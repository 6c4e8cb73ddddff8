"""`cluster review` and its remedies on three nodes of Apache Kafka."""

from __future__ import annotations

import os

from support.clusters.apache import apache_cluster
from support.clusters.engine_matrix import APACHE_SETTINGS, HEAP
from support.shared.planted_risks import findings, plant_and_mend, runner
from support.waiting import settles


def test_the_remedies_end_the_findings(tmp_path):
    settings = {**APACHE_SETTINGS, "offsets.topic.replication.factor": "1"}
    del settings["allow.everyone.if.no.acl.found"]
    with apache_cluster(tmp_path, settings, nodes=3, heap=HEAP) as bootstrap:
        logctl = runner({**os.environ, "LOGCTL_BOOTSTRAP_SERVER": bootstrap})
        plant_and_mend(logctl, tmp_path)

        logctl("topic create old --config retention.ms=-1")
        logctl("record produce old --value x --timestamp 2020-01-01T00:00:00Z")
        checks = "internal-topics", "idle-topics"
        found = findings(logctl, *checks)
        assert [entry["names"] for entry in found] == [["__consumer_offsets"], ["old"]]
        for entry in found:
            logctl(entry["remedies"][0]["command"].removeprefix("logctl "))
        settles(lambda: findings(logctl, *checks), [])
