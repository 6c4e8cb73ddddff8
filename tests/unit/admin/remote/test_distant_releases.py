"""An upgrade over SSH never lets this release run beside a release before the previous release."""

from types import SimpleNamespace

import pytest

from logctl import __version__
from logctl.admin.remote.executable import ExecutableBuild
from logctl.admin.remote.programs import _refuse_distant_releases
from logctl.client.admin import builds
from logctl.common.build import Build
from logctl.common.releases import PREVIOUS_RELEASE, OldPeer

OLD = "0.7.0"


@pytest.mark.parametrize(
    ("running", "upgraded", "wanted", "refused"),
    [
        pytest.param([OLD, OLD], [1, 2], __version__, 2, id="over the previous release"),
        pytest.param([OLD, OLD], [1], __version__, 1, id="one node of two"),
        pytest.param([__version__, __version__], [1], OLD, 1, id="back over the previous release"),
        pytest.param([OLD, OLD], [1, 2], PREVIOUS_RELEASE, 0, id="to the previous release"),
        pytest.param([PREVIOUS_RELEASE, PREVIOUS_RELEASE], [1, 2], __version__, 0, id="from the previous release"),
        pytest.param([__version__, __version__], [1, 2], PREVIOUS_RELEASE, 0, id="rollback"),
        pytest.param([OLD], [1], __version__, 0, id="a single node"),
        pytest.param([OLD, None], [1], __version__, 0, id="beside Apache Kafka"),
    ],
)
def test_an_upgrade_is_refused_only_if_distant_releases_would_meet(monkeypatch, running, upgraded, wanted, refused):
    nodes = {node_id: builds.NodeBuild(version and Build(version)) for node_id, version in enumerate(running, 1)}
    monkeypatch.setattr(builds, "node_builds", lambda _, ids, __: SimpleNamespace(answers={i: nodes[i] for i in ids}))
    hosts = [SimpleNamespace(node_id=node_id) for node_id in upgraded]
    machines = SimpleNamespace(hosts=hosts, facts=SimpleNamespace(members=nodes.keys()))
    peers = []
    try:
        _refuse_distant_releases(None, machines, ExecutableBuild("digest", Build(wanted)))
    except OldPeer as refusal:
        peers = refusal.peers
    assert len(peers) == refused
