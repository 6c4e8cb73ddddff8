"""The engine of a machine that is installed again."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote import programs
from logctl.admin.remote.install import InstallNodes
from logctl.admin.remote.node_files import EngineFlags, unit_text
from logctl.admin.remote.survey import MachineSurvey
from logctl.common.errors import Declined

OWN, APACHE = EngineFlags(), EngineFlags("apache", "/opt/kafka")


@pytest.mark.parametrize(
    ("before", "engine", "kafka_home", "state", "after"),
    [
        (OWN, "apache", "/opt/kafka", {"is_decommissioned": True}, APACHE),
        (APACHE, "logctl", None, {"is_decommissioned": True}, OWN),
        (APACHE, "apache", None, {"is_decommissioned": True}, APACHE),
        (OWN, "apache", "/opt/kafka", {"is_decommissioned": True, "cluster_id": "c"}, OWN),
        (OWN, "apache", "/opt/kafka", {}, OWN),
    ],
)
def test_only_a_decommissioned_machine_gets_the_engine_of_the_inventory(before, engine, kafka_home, state, after):
    host = RemoteHost("k1", "k1", node_id=1, engine=engine)
    node = SimpleNamespace(
        host=host, machine=MachineSurvey(None, unit_text(host, "python3", "logctl", before), **state)
    )
    unit = InstallNodes((), {}, None, None, kafka_home, (), ())._unit_file(node, "python3")
    assert unit.text.partition("[Service]")[2] == unit_text(host, "python3", "logctl", after).partition("[Service]")[2]


@pytest.mark.parametrize(
    ("engine", "home", "version", "is_refused"),
    [
        ("apache", "/opt/kafka", "4.2.0", True),
        ("apache", "/opt/kafka", "4.3.0", False),
        ("apache", None, "4.2.0", False),
        ("logctl", None, "4.2.0", False),
    ],
)
def test_a_machine_is_not_switched_to_an_apache_kafka_older_than_the_metadata(
    monkeypatch, engine, home, version, is_refused
):
    """Level 30 is 4.3-IV0."""
    fix_results(
        monkeypatch, programs, node_texts={}, cluster_tiering=SimpleNamespace(consequences=lambda *_, **__: ()),
        query_machine={"version": version}, list_features=SimpleNamespace(found=[]), required_metadata_level=30,
    )  # fmt: skip
    with pytest.raises(Declined) if is_refused else nullcontext():
        programs._tier_warnings(None, None, RemoteHost("k1", "k1"), SimpleNamespace(engine=engine, kafka_home=home))
