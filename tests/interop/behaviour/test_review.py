"""`cluster review` on both engines."""

from __future__ import annotations

import shlex

from support.clusters.engine_matrix import APACHE, ONE_NODE


@ONE_NODE
def test_a_quota_below_one_batch_is_found_where_it_stops_consumers(logctl, cluster, fresh):
    client = fresh("slow")

    def remedies():
        findings = logctl("cluster", "review", "small-quotas", "-o", "json").json["findings"]
        return [fix for found in findings for fix in found["remedies"] if fix["arguments"].get("client") == client]

    logctl("quota", "set", "--client", client, "consumer_byte_rate=10KiB", "-y")
    assert len(remedies()) == (cluster.name == APACHE)
    for remedy in remedies():
        logctl(*shlex.split(remedy["command"])[1:], "-y")
    assert not remedies()
    logctl("quota", "unset", "--client", client, "-y")
