"""A refused change of a setting that needs a restart names the restart."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, setting

from logctl.admin.configs import changes
from logctl.client.admin.configs import ALL_BROKERS, Entity
from logctl.common.errors import OperationFailed

BROKER = Entity("broker", "2")


@pytest.mark.parametrize(
    ("entity", "name", "edit", "read_only", "words"),
    [
        (BROKER, "broker.rack", "a", True, "2 -c broker.rack=a"),
        (ALL_BROKERS, "broker.rack", None, True, "--rolling --unset broker.rack"),
        (BROKER, "ssl.key.password", "word", True, "2 -c ssl.key.password=VALUE"),
        (BROKER, "broker.rack", "a", False, None),
        (Entity("topic", "t"), "broker.rack", "a", True, None),
    ],
)
def test_the_hint_for_a_read_only_broker_setting_is_a_restart(monkeypatch, entity, name, edit, read_only, words):
    described = SimpleNamespace(answers={BROKER: [setting(name)._replace(read_only=read_only)]})
    fix_results(monkeypatch, changes, alter_configs=({entity: OperationFailed("no")}, {}), describe_each=described)
    [refusal] = changes.alter_settings(SimpleNamespace(brokers=[2]), {entity: {name: edit}}, None, False).values()
    assert refusal.hint.split("`")[3:4] == ([f"logctl node restart {words}"] if words else [])
