"""The engine of a machine that is installed again."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.install import InstallNodes
from logctl.admin.remote.node_files import EngineFlags, unit_text
from logctl.admin.remote.survey import MachineSurvey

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
