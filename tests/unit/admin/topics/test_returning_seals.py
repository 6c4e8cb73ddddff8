"""The seal of a deleted topic is kept off a later topic of that name, and is recognized where it returns."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session, setting

from logctl.admin.topics import returning_seals, seals
from logctl.admin.topics.returning_seals import ReturnedSeal, overwrite_deleted_seal, returned_seals
from logctl.client.admin.configs import DELETE, SET, Entity, TopicSettings
from logctl.common.errors import OperationFailed
from logctl.wire.closed_topics import SEAL_SETTINGS

SIZE, CODEC = SEAL_SETTINGS
VALUES = {SIZE: "1000", CODEC: "producer"}
TOPIC, REFUSED = Entity("topic", "t"), OperationFailed("refused")


@pytest.fixture
def overwritten(monkeypatch):
    """Return the alterations, whether the seal is forgotten, and whether the operator is warned."""

    def overwrite(settings, missing=None, answer=None):
        sealed, sent, warnings = {"t": "old"}, [], []

        def alter(cluster, alterations, deadline):
            sent.append(alterations[TOPIC])
            return SimpleNamespace(missing={TOPIC: missing}, answers={TOPIC: answer})

        standard = SimpleNamespace(is_standard=True)
        fix_results(monkeypatch, returning_seals, deletion_seals=sealed, description_of=standard)
        monkeypatch.setattr(returning_seals, "alter_configs", alter)
        monkeypatch.setattr(returning_seals, "forget_seal", lambda _, name: sealed.pop(name))
        overwrite_deleted_seal(SimpleNamespace(warn_operator=warnings.append), "t", settings, None)
        return sent, not sealed, bool(warnings)

    return overwrite


@pytest.mark.parametrize(
    ("own", "sent"), [([CODEC], [{SIZE: (SET, "1000")}, {SIZE: (DELETE, None)}]), ([SIZE, CODEC], [])]
)
def test_only_inherited_settings_are_set_to_their_value_and_unset_again(overwritten, own, sent):
    assert overwritten(TopicSettings(VALUES, own)) == (sent, True, False)


@pytest.mark.parametrize(
    ("values", "failure"), [({SIZE: "1000"}, {}), (VALUES, {"missing": REFUSED}), (VALUES, {"answer": REFUSED})]
)
def test_a_seal_that_was_not_overwritten_is_remembered_with_a_warning(overwritten, values, failure):
    assert overwritten(TopicSettings(values), **failure)[1:] == (False, True)


def test_a_seal_has_returned_where_a_broker_applies_it_to_a_later_topic(monkeypatch):
    def by_broker(cluster, names, keys, deadline):
        sizes = {1: SEAL_SETTINGS[SIZE], 2: None, 3: SEAL_SETTINGS[SIZE]}
        return {
            (broker, name): [setting(SIZE, own, "1000"), setting(CODEC, "zstd", "producer")]
            for name in names
            for broker, own in sizes.items()
        }

    fix_results(monkeypatch, returning_seals, deletion_seals=dict.fromkeys(("later", "same", "gone"), "old"))
    monkeypatch.setattr(returning_seals, "topic_configs_by_broker", by_broker)
    topics = {"later": SimpleNamespace(id_text="new"), "same": SimpleNamespace(id_text="old")}
    assert returned_seals(None, topics, None) == {"later": ReturnedSeal((1, 3), {SIZE: "1000"})}


def test_the_seal_of_a_restore_is_no_seal_of_a_deletion(monkeypatch):
    entries = {purpose: SimpleNamespace(topic_id="id", purpose=purpose) for purpose in ("deletion", "restore")}
    monkeypatch.setattr(seals, "_SEALS", SimpleNamespace(readable=lambda _: entries))
    assert seals.deletion_seals(offline_session(offers=lambda _: False).cluster) == {"deletion": "id"}
