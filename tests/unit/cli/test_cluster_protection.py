"""A context's guard, masks and backup store apply to its cluster under any address."""

import pytest
from support.shared.cli_context import cluster, home, keep

from logctl.admin.contexts.contexts import Context, path
from logctl.admin.contexts.protection import backup_stores
from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.admin.records.configured import masked
from logctl.cli.main import main
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError
from logctl.services.backup.admin.location import StoreOptions
from logctl.tui.data.cluster import ShownCluster

__all__ = ["cluster", "home"]

ELSEWHERE = "127.0.0.1:1"


@pytest.fixture
def prod(cluster):
    """Return a context that has the cluster's id, and none of its addresses."""
    with open_session(ClusterTarget(cluster.bootstrap), 5) as session:
        return Context("prod", ELSEWHERE, cluster_id=session.cluster.refresh(session.deadline).cluster_id)


def guard_of(target):
    with open_session(target, 5) as session:
        session.cluster.refresh(session.deadline)
        level, context, _ = session.cluster_guard()
        assert session.cluster.is_read_only == (level == "read-only")
        return level, context


def masking(context, name, rule):
    return context._replace(name=name, properties={"logctl.mask": rule})


def test_a_read_only_context_refuses_a_change_by_address(cluster, prod, capsys):
    keep(prod._replace(guard="read-only"))
    assert main(["topic", "delete", "orders", "-y", "-b", cluster.bootstrap]) == 5
    assert "context prod" in capsys.readouterr().err
    assert not any(broker.count("DeleteTopics") for broker in cluster.brokers.values())


def test_a_command_gets_the_highest_guard_unless_it_uses_a_context_of_the_cluster(cluster, prod):
    own = prod._replace(name="own", bootstrap_servers=cluster.bootstrap)
    login, other = Context("login"), Context("other", cluster.bootstrap, cluster_id="other", guard="read-only")
    keep(
        prod._replace(name="asks", guard="confirm"), prod._replace(guard="type-name"), own, login, other, current="own"
    )
    assert guard_of(ClusterTarget(cluster.bootstrap)) == ("type-name", "prod")
    assert guard_of(ClusterTarget(cluster.bootstrap, "login")) == ("type-name", "prod")
    assert guard_of(ClusterTarget(cluster.bootstrap, "asks")) == ("confirm", "asks")
    assert guard_of(ClusterTarget(context="own")) == guard_of(ClusterTarget()) == ("none", "own")


@pytest.mark.parametrize(("route", "level"), [({}, "read-only"), ({"ssh": "bastion"}, "none")])
def test_a_context_without_an_id_protects_the_cluster_that_has_a_broker_at_its_address(cluster, route, level):
    first, second = (broker.bootstrap for broker in cluster.brokers.values())
    keep(Context("prod", second.replace("127.0.0.1", "localhost"), guard="read-only", **route))
    assert guard_of(ClusterTarget(first))[0] == level


def test_the_masks_of_all_contexts_apply_with_and_without_a_session(cluster, prod):
    other = prod._replace(cluster_id="other")
    keep(masking(prod, "a", "key"), masking(prod, "b", "value:$.card"), masking(other, "c", "value"))
    target = ClusterTarget(cluster.bootstrap)
    assert record_settings(target, resolve_connection(target)).masks == ("key", "value:$.card")
    with open_session(target, 5) as session:
        assert masked(session) is not None
    named = ClusterTarget(cluster.bootstrap, "a")
    assert record_settings(named, resolve_connection(named)).masks == ("key",)


def test_masks_in_a_contexts_properties_file_apply(cluster, prod, tmp_path):
    (file := tmp_path / "client.properties").write_text("logctl.mask=value\n")
    keep(prod._replace(command_config=str(file)), prod._replace(name="stale", command_config=str(tmp_path / "gone")))
    target = ClusterTarget(cluster.bootstrap)
    assert record_settings(target, resolve_connection(target)).masks == ("value",)


def test_masks_cost_a_read_no_request(cluster, prod):
    def requests():
        before = sum(broker.count("Metadata") for broker in cluster.brokers.values())
        assert main(["record", "consume", "absent", "-b", cluster.bootstrap]) == 1
        return sum(broker.count("Metadata") for broker in cluster.brokers.values()) - before

    unmasked = requests()
    keep(masking(prod, "prod", "value"))
    assert requests() == unmasked


def test_only_different_stores_are_ambiguous(cluster, prod):
    same = [prod._replace(name=name, backup_store=url) for name, url in (("a", "/saved"), ("b", "file:///saved/"))]
    keep(prod, *same)
    with open_session(ClusterTarget(cluster.bootstrap), 5) as session:
        assert StoreOptions().locate(session)["url"] == "file:///saved"
        keep(*same, prod._replace(backup_store="/other"))
        assert backup_stores(session.target, session.connection_settings) == {"/saved": "a", "/other": "prod"}
        with pytest.raises(UsageError):
            StoreOptions().locate(session)


def test_a_deletion_by_address_is_not_made_without_the_contexts_store(cluster, prod, tmp_path, capsys):
    keep(prod._replace(backup_store=str(tmp_path / "unmounted")))
    assert main(["topic", "delete", "orders", "-y", "-b", cluster.bootstrap]) == 1
    assert "unmounted" in capsys.readouterr().err
    assert not any(broker.count("DeleteTopics") for broker in cluster.brokers.values())


def test_a_broken_contexts_file_lifts_no_guard_and_stops_no_listing(cluster, prod):
    keep(prod._replace(guard="read-only"))
    path().write_text(path().read_text().replace("read-only", "readonly"))
    assert main(["topic", "delete", "orders", "-y", "-b", cluster.bootstrap]) == 2
    assert main(["topic", "list", "-b", cluster.bootstrap]) == 0


def test_the_dashboard_knows_the_guard_once_any_of_its_sessions_has_an_answer(cluster, prod):
    keep(prod._replace(guard="read-only"))
    shown = ShownCluster(target := ClusterTarget(cluster.bootstrap), resolve_connection(target))
    with shown.connection_settings.client() as client:
        Cluster(client).refresh(Deadline(5))
    assert "prod" in shown.refusal
