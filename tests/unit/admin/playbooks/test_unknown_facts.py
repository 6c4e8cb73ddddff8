"""A fact that the cluster does not report is null, so that no check passes on a made-up zero."""

from support.fakes.scripted import ScriptedCluster

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.playbooks.facts import observed


def test_sizes_and_reassignments_that_are_not_reported_are_null():
    with (
        ScriptedCluster(topics={"orders": [1]}) as cluster,
        open_session(ClusterTarget(cluster.bootstrap), 30) as session,
    ):
        facts = observed(session, ["topics", "cluster"])
    assert [(topic["size_bytes"], topic["large"]) for topic in facts["topics"]] == [(None, False)]
    assert facts["cluster"]["moving"] is None
