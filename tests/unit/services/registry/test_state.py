"""The state machine: decisions, replay and compaction, and records of other registries."""

from __future__ import annotations

import json
import random
from contextlib import suppress

import pytest

from logctl.client.topic_table import UnsuitableTopic
from logctl.services.registry.model import decisions
from logctl.services.registry.model.decisions import Registration, WriteDecision
from logctl.services.registry.model.errors import RegistryError
from logctl.services.registry.model.records import Content, Entry, Key, Reference, UnusableRecord
from logctl.services.registry.model.state import LATEST, RegistryState
from logctl.services.registry.server.topic_problems import check_content

SUBJECTS = ("a", "b/c", "ä")


def replayed(log: list[Entry]) -> RegistryState:
    state = RegistryState()
    for entry in log:
        state.apply(*entry)
    return state


def compacted(log: list[Entry], end: int | None = None) -> list[Entry]:
    """As the cleaner leaves a log when the tombstones before `end` have expired."""
    cleaned = log[:end]
    last = {key: index for index, (key, _) in enumerate(cleaned)}
    kept = [(key, value) for index, (key, value) in enumerate(cleaned) if last[key] == index and value is not None]
    return kept + log[len(cleaned) :]


def observable(state: RegistryState) -> tuple:
    indexes = [
        {key: sorted(version[:2] for version in found) for key, found in index.items()}
        for index in (state.by_id, state.by_guid, state.by_content)
    ]
    versions = [version for subject in state.subjects for version in state.versions(subject, deleted=True)]
    referrers = {
        version[:2]: sorted(other[:2] for other in state.referrers(*version[:2], True)) for version in versions
    }
    return state.subjects, state.configs, state.modes, state.highest_id, indexes, referrers


def commit(state: RegistryState, log: list[Entry], decision: WriteDecision) -> None:
    for entry in state.encode(decision.changes):
        log.append(entry)
        state.apply(*entry)


def random_decision(state: RegistryState, chance: random.Random) -> WriteDecision:
    subject, permanent = chance.choice(SUBJECTS), chance.random() < 0.5
    scope = chance.choice((None, subject, subject))
    live = [Reference("r", *version[:2]) for name in SUBJECTS for version in state.versions(name)]
    references = tuple(chance.sample(live, 1)) if live and chance.random() < 0.15 else ()
    content = Content("AVRO", f"schema {chance.randrange(12)}", references, chance.choice((None, None, '{"a":1}')))
    imported_id = chance.choice((*state.by_id, state.highest_id + 3)) if state.mode(subject) == "IMPORT" else None
    number = chance.choice((LATEST, *state.subjects.get(subject, ())))
    choices = [
        (10, lambda: decisions.register(state, Registration(subject, content, (), imported_id))),
        (6, lambda: decisions.delete_version(state, subject, number, permanent)),
        (3, lambda: decisions.delete_subject(state, subject, permanent)),
        (1, lambda: decisions.set_config(state, scope, {"compatibilityLevel": chance.choice(("NONE", "FULL"))})),
        (1, lambda: decisions.delete_config(state, scope)),
        (1, lambda: decisions.set_mode(state, scope, chance.choice(decisions.MODES), permanent)),
        (3, lambda: decisions.delete_mode(state, scope)),
    ]
    return chance.choices([decide for _, decide in choices], [weight for weight, _ in choices])[0]()


def meaning(state: RegistryState, content: Content) -> tuple:
    """The content together with the contents that it refers to."""
    targets = [state.subjects[reference.subject][reference.version].content for reference in content.references]
    return content, [meaning(state, target) for target in targets]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_replay_after_any_compaction_gives_the_same_state_and_each_id_one_meaning(seed: int) -> None:
    chance, state, log = random.Random(seed), RegistryState(), []
    given: dict[int, tuple] = {}
    for step in range(400):
        with suppress(RegistryError):
            commit(state, log, random_decision(state, chance))
        for schema_id, versions in state.by_id.items():
            current = meaning(state, versions[-1].content), versions[-1].guid
            assert given.setdefault(schema_id, current) == current
        if step % 10 == 0:
            log = compacted(log, chance.choice((None, chance.randint(0, len(log)))))
            restarted = replayed(log)
            assert observable(restarted) == observable(state)
            state = restarted
    assert len(given) > 20


def record(key: dict, value: dict | None) -> Entry:
    """With spaces, so the key's bytes are not those that this registry writes."""
    return json.dumps(key).encode(), None if value is None else json.dumps(value).encode()


def schema_record(version: int, schema_id: int, **fields: object) -> Entry:
    named = {"subject": "s", "version": version}
    value = {**named, "id": schema_id, "schema": f"schema {schema_id}", "deleted": False, **fields}
    return record({**named, "magic": 1, "keytype": "SCHEMA"}, value)


def test_keys_and_values_have_the_usual_bytes() -> None:
    state, log = RegistryState(), []
    commit(state, log, decisions.register(state, Registration("s", Content("JSON", "{}"))))
    commit(state, log, decisions.set_config(state, None, {"compatibilityLevel": "FULL"}))
    commit(state, log, decisions.set_mode(state, "s", "READONLY", force=False))
    assert log == [
        (
            b'{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}',
            b'{"subject":"s","version":1,"id":1,"guid":"99914b93-2bd3-7a50-b983-c5e7c90ae93b",'
            b'"schemaType":"JSON","schema":"{}","deleted":false}',
        ),
        (b'{"keytype":"CONFIG","subject":null,"magic":0}', b'{"compatibilityLevel":"FULL"}'),
        (b'{"keytype":"MODE","subject":"s","magic":0}', b'{"mode":"READONLY"}'),
    ]


def test_deletions_by_other_registries_are_applied() -> None:
    deletion = record({"keytype": "DELETE_SUBJECT", "subject": "s", "magic": 0}, {"subject": "s", "version": 2})
    log = [schema_record(1, 1), schema_record(2, 2), deletion, schema_record(3, 3), record({"keytype": "NOOP"}, None)]
    assert [version.deleted for version in replayed(log).versions("s", deleted=True)] == [True, True, False]
    log.append(record({"keytype": "CLEAR_SUBJECT", "subject": "s", "magic": 0}, {"subject": "s"}))
    assert list(replayed(log).by_id) == [3]


def test_a_key_in_another_spelling_does_not_return_after_compaction() -> None:
    log = [schema_record(1, 5, guid="their-guid", ts=17)]
    state = replayed(log)
    commit(state, log, decisions.delete_subject(state, "s", permanent=False))
    assert replayed(compacted(log)).with_guid("their-guid")[0].other_fields == {"ts": 17}
    commit(state, log, decisions.delete_subject(state, "s", permanent=True))
    restarted = replayed(compacted(log))
    assert (restarted.subjects, restarted.highest_id) == ({}, 5)


def test_a_record_without_a_guid_keeps_its_released_guid_and_is_found_by_confluents() -> None:
    released, confluents = "e06095db-f5b8-a98b-5e22-1c180c1d19e8", "99914b93-2bd3-7a50-b983-c5e7c90ae93b"
    log = [schema_record(1, 1, schema="{}", schemaType="JSON")]
    state = replayed(log)
    commit(state, log, decisions.register(state, Registration("t", Content("JSON", "{}"))))
    assert [version.guid for version in replayed(log).with_guid(confluents)] == [released, released]

    imported = RegistryState()
    with pytest.raises(RegistryError):
        imported.with_guid(released)
    commit(imported, [], decisions.register(imported, Registration("s", Content("JSON", "{}"))))
    assert imported.with_guid(released)[0].guid == confluents


def test_a_new_version_does_not_take_a_deleted_number_that_is_still_referred_to() -> None:
    state = replayed([schema_record(1, 2, references=[{"name": "n", "subject": "gone", "version": 1}])])
    assert decisions.register(state, Registration("gone", Content("AVRO", "other"))).result.version == 2


def test_a_stored_reference_to_the_latest_version_prevents_its_deletion() -> None:
    state, log = replayed([schema_record(1, 2, references=[{"name": "n", "subject": "t", "version": -1}])]), []
    commit(state, log, decisions.register(state, Registration("t", Content("AVRO", "type"))))
    with pytest.raises(RegistryError) as refusal:
        decisions.delete_subject(state, "t", permanent=False)
    assert refusal.value.code == 42206


def test_an_id_that_another_registry_gave_twice_keeps_its_last_schema() -> None:
    log = [schema_record(1, 5, schema="first"), schema_record(2, 5, schema="last")]
    state = replayed(log)
    commit(state, log, decisions.delete_version(state, "s", 1, permanent=False))
    commit(state, log, decisions.register(state, Registration("t", Content("AVRO", "first"))))
    assert replayed(compacted(log)).with_id(5)[-1].content.text == "last"
    commit(state, log, decisions.delete_version(state, "s", 2, permanent=False))
    with pytest.raises(RegistryError) as refusal:
        decisions.delete_version(state, "s", 2, permanent=True)
    assert refusal.value.code == 42205


def test_a_new_writer_keeps_an_id_that_another_registry_has_deleted() -> None:
    log = [schema_record(1, 5), (schema_record(1, 5)[0], None)]
    state = replayed(log)
    commit(state, log, WriteDecision(decisions.take_over(state, "FULL"), None))
    assert (replayed(compacted(log)).highest_id, decisions.take_over(state, "FULL")) == (5, [])


def test_a_start_on_a_trimmed_topic_is_refused_or_warns_and_has_the_highest_id() -> None:
    chance, state, log = random.Random(0), RegistryState(), []
    commit(state, log, WriteDecision(decisions.take_over(state, "FULL"), None))
    outcomes = set()
    for _ in range(150):
        with suppress(RegistryError):
            decision = random_decision(state, chance)
            commit(state, log, decision._replace(changes=decisions.ending_with_highest_id(state, decision.changes)))
        assert check_content(replayed(compacted(log)), "t", 7, 0) is None
        for start in range(max(1, len(log) - 6), len(log) + 1):
            trimmed = replayed(log[start:])
            try:
                assert f"New schema ids start at {state.highest_id + 1}" in check_content(trimmed, "t", start, 0)
                outcomes.add("warned")
            except UnsuitableTopic:
                outcomes.add("refused")
    assert outcomes == {"warned", "refused"}


@pytest.mark.parametrize("value", [b'{"id":9,"schema":"{\\"id\\":70', b'{"id": "9"}', b'{"id":9,"schema":"\xff"}'])
def test_the_id_of_a_damaged_record_is_not_given_again(value: bytes) -> None:
    state = RegistryState()
    with pytest.raises(UnusableRecord):
        state.apply(Key("SCHEMA", "s", 1).encode(), value)
    assert decisions.register(state, Registration("t", Content("AVRO", "x"))).result.id == 10


@pytest.mark.parametrize(
    "entry",
    [
        (None, None),
        (b"[]", b"{}"),
        (b"[" * 100_000, None),
        (Key("SCHEMA", "s", 1).encode(), b"\xff"),
        record({"keytype": "CONTEXT"}, {}),
        record({"keytype": ["SCHEMA"]}, {}),
        record({"keytype": "SCHEMA", "subject": "s", "version": "1"}, None),
        record({"keytype": "SCHEMA", "subject": ":.other:s", "version": 1}, {"id": 1, "schema": "x"}),
        record({"keytype": "MODE"}, {"mode": 1}),
        record({"keytype": "CONFIG"}, {"compatibilityLevel": "SOME"}),
        record({"keytype": "DELETE_SUBJECT", "subject": "s"}, {}),
        schema_record(1, 1, schema=None),
        schema_record(1, 1, references=[{"name": "x"}]),
    ],
    ids=lambda entry: ascii(entry)[:60],
)
def test_an_unusable_record_changes_nothing(entry: Entry) -> None:
    state = replayed([schema_record(1, 1)])
    with pytest.raises(UnusableRecord):
        state.apply(*entry)
    assert observable(state) == observable(replayed([schema_record(1, 1)]))
