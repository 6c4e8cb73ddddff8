"""A node of `logctl up --secure` changes its engine."""

from support.clusters.apache import quick_environment
from support.shared.cluster_secured_folder import folder

__all__ = ["folder"]


def test_a_secured_node_goes_to_apache_kafka_and_back(folder):
    environment = quick_environment()
    folder.up("--secure")
    ann = folder.add_user("ann", "secret", "--topic", "open")
    for topic in ("open", "closed"):
        folder.admin("record", "produce", topic, "--create", stdin=b"x\n")
    for engine in ("apache", "logctl"):
        folder.manage("down")
        folder.up("--engine", engine, "--timeout", "120s", **environment)
        assert folder.topics_seen_by(ann) == ["open"]
        assert folder.topics_seen_by(folder.login("ann", "wrong")) is None
        assert folder.admin("record", "consume", "closed").out == "x\n"
