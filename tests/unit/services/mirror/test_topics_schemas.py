"""Copying schemas between two real registries."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from contextlib import ExitStack, closing

import pytest
from support.clusters.registry import RegistryClient, avro_record, running_registry
from support.fakes.scripted_http import Request, scripted_http
from support.sessions import session_of

from logctl.admin.contexts.session import Session
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError
from logctl.security.http_json import JsonService
from logctl.services.mirror.admin.account_schemas import with_schemas
from logctl.services.mirror.admin.schema_ids import placeholder_id, shared_ids_warnings
from logctl.services.mirror.admin.schemas import SchemaCopier, mirror_registries
from logctl.services.mirror.model.account import SourceAccount
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.registry.admin.schema_versions import PLACEHOLDER_SUBJECT

pytestmark = pytest.mark.slow

DEFINITION = MirrorDefinition("a", "a", "id", "a", "b", copies_schemas=True)
REFERRER = json.dumps({"type": "record", "name": "Cart", "fields": [{"name": "order", "type": "Order"}]})


class Registries:
    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self.warnings: list[str] = []
        self.source = stack.enter_context(running_registry("NONE"))
        self.target = stack.enter_context(running_registry())
        self.copier = SchemaCopier(self.session(self.source), self.session(self.target))

    def session(self, registry: RegistryClient) -> Session:
        session = session_of(Cluster(self._stack.enter_context(Client([], "test"))), Deadline(120))
        session.cluster.cluster_id, session.cluster.warn_operator = registry.url, self.warnings.append
        service = JsonService("the registry", (registry.url,), {}, None, "", "")
        session.services["registry"] = self._stack.enter_context(closing(service))
        return session

    @property
    def first_own_id(self) -> int:
        """The id of the first schema that is registered on the target after a copy of few schemas."""
        return self.target.get(f"/subjects/{PLACEHOLDER_SUBJECT}/versions/1?deleted=true")["id"] + 1

    def uncopied(self) -> dict[str, str]:
        sessions = self.session(self.source), self.session(self.target)
        account = with_schemas(SourceAccount(()), *sessions, DEFINITION, MirrorControl("a", {}), is_planned=False)
        return {item.name: item.reason for item in account.items if item.reason}

    def copy(self, *topics: str, has_prefix: bool = False) -> list[str]:
        problems = self.copier(DEFINITION._replace(has_prefix=has_prefix), topics, Deadline(120))
        return [found.problem for found in problems]


@pytest.fixture
def both() -> Iterator[Registries]:
    with ExitStack() as stack:
        yield Registries(stack)


def versions(registry: RegistryClient, query: str = "") -> list[tuple[str, int, int]]:
    entries = [
        entry for entry in registry.get(f"/schemas{query}") if not query or entry["subject"] != PLACEHOLDER_SUBJECT
    ]
    return sorted((entry["subject"], entry["version"], entry["id"]) for entry in entries)


def test_subjects_keep_ids_and_references_and_get_the_prefix_of_their_topic(both: Registries) -> None:
    both.source.register("other-value", avro_record("x", name="Other"))
    both.source.register("orders-value", avro_record("a"))
    both.source.register("carts-value", REFERRER, references=[("Order", "orders-value", 1)])
    both.source.register("shop.Event", avro_record("e", name="Event"))
    both.source.register("b.returned-value", avro_record("r"))  # a copy from the target
    assert both.copy("carts", has_prefix=True) == []
    assert versions(both.target) == [
        ("a.carts-value", 1, 3),
        ("a.orders-value", 1, 2),
        ("a.other-value", 1, 1),
        ("shop.Event", 1, 4),
    ]
    assert both.target.get("/schemas/ids/3")["references"][0]["subject"] == "a.orders-value"
    assert both.target.get("/config/a.carts-value")["compatibilityLevel"] == "NONE"
    assert both.target.register("a.carts-value", avro_record("n", name="New")) == both.first_own_id > 50_000


def test_new_versions_and_soft_deletions_follow(both: Registries) -> None:
    for field in "abc":
        both.source.register("orders-value", avro_record(field))
    both.source.call("DELETE", "/subjects/orders-value/versions/1")
    assert both.copy("orders") == []
    both.source.call("DELETE", "/subjects/orders-value/versions/3")
    both.source.register("orders-value", avro_record("d"))
    assert both.copy("orders") == []
    assert versions(both.target) == [("orders-value", 2, 2), ("orders-value", 4, 4)]
    assert versions(both.target, "?deleted=true") == versions(both.source, "?deleted=true")


def test_a_taken_id_stops_its_subject_and_the_referrers_until_it_is_free(both: Registries) -> None:
    both.target.register("own", avro_record("x", name="Own"))
    both.source.register("orders-value", avro_record("a"))
    both.source.register("carts-value", REFERRER, references=[("Order", "orders-value", 1)])
    both.source.register("fine-value", avro_record("f", name="Fine"))
    taken, referrer = both.copy("orders", "carts", "fine")
    assert "needs schema id 1, which another schema already has on the target" in taken
    assert referrer == (
        "schema subject carts-value is not copied: it refers to subject orders-value, which is not copied"
    )
    assert versions(both.target) == [("fine-value", 1, 3), ("own", 1, 1)]
    both.target.call("DELETE", "/subjects/own")
    both.target.call("DELETE", "/subjects/own?permanent=true")
    assert both.copy("orders", "carts", "fine") == []
    assert versions(both.target) == versions(both.source)


def test_a_subject_that_a_killed_instance_left_in_import_mode_becomes_writable(both: Registries) -> None:
    both.source.register("orders-value", avro_record("a"))
    both.target.register("orders-value", avro_record("a"))
    both.target.call("PUT", "/mode/orders-value?force=true", {"mode": "IMPORT"})
    assert both.copy("orders") == []
    assert both.target.register("orders-value", avro_record("b")) == both.first_own_id


@pytest.mark.parametrize("seed", range(3))
def test_waves_and_the_way_back_never_conflict_while_both_registries_assign_ids(both: Registries, seed: int) -> None:
    choices, back = random.Random(seed), SchemaCopier(both.session(both.target), both.session(both.source))
    topics: dict[RegistryClient, list[str]] = {both.source: ["first", "second"], both.target: []}
    for topic in topics[both.source]:
        both.source.register(f"{topic}-value", avro_record("a", name=topic))
    assert both.copy("first") == []
    for number in range(8):
        side = choices.choice(list(topics))
        side.register(f"t{number}-value", avro_record("a", name=f"T{number}"))
        topics[side].append(f"t{number}")
        copier, side = choices.choice([(both.copier, both.source), (back, both.target)])
        assert copier(DEFINITION, choices.sample(topics[side], len(topics[side]) // 2), Deadline(120)) == []
    assert both.copy(*topics[both.source]) == back(DEFINITION, topics[both.target], Deadline(120)) == []
    assert versions(both.target) == versions(both.source)
    assert len({schema_id for _, _, schema_id in versions(both.target)}) == 10
    placeholders = both.source.get("/schemas?deleted=true"), both.target.get("/schemas?deleted=true")
    assert both.copy(*topics[both.source]) == back(DEFINITION, topics[both.target], Deadline(120)) == []
    assert (both.source.get("/schemas?deleted=true"), both.target.get("/schemas?deleted=true")) == placeholders


def test_a_registry_that_refuses_the_placeholder_gets_the_schemas_and_a_warning(both: Registries) -> None:
    both.source.register("orders-value", avro_record("a"))
    both.target.call("PUT", f"/mode/{PLACEHOLDER_SUBJECT}?force=true", {"mode": "IMPORT"})
    taken = {"schema": avro_record("x", name="Taken"), "id": 2, "version": 2**31 - 1}  # no later version is possible
    both.target.call("POST", f"/subjects/{PLACEHOLDER_SUBJECT}/versions", taken)
    assert both.copy("orders") == []
    assert ("orders-value", 1, 1) in versions(both.target)
    registries = mirror_registries(both.session(both.source), both.session(both.target), Deadline(120))
    [warning] = shared_ids_warnings(*registries, "b")
    assert f"{(placeholder_id([1], 2, 'b') or 0) + 1:,}" in warning


@pytest.mark.parametrize(
    ("source_ids", "target_highest", "moves"),
    [
        ((), 0, True),
        ((1, 6), 5, True),
        ((1, 6), 100_000, False),
        ((1, 100_000), 6, False),
        ((1, 60_000), 100_000, True),
        ((6, 80_000), 5, True),
    ],
)
def test_the_next_id_moves_when_it_is_near_an_id_of_the_source(
    source_ids: tuple[int, ...], target_highest: int, moves: bool
) -> None:
    schema_id = placeholder_id(source_ids, target_highest, "b")
    assert (schema_id is not None) == moves
    assert schema_id is None or schema_id > max((*source_ids, target_highest)) + 50_000


def test_ids_last_for_hundreds_of_moves() -> None:
    highest = 0
    for number in range(500):
        highest = (placeholder_id([highest], highest, f"cluster {number % 2}") or 2**31) + 1
    assert highest < 2**31 - 50_000


def test_two_targets_of_one_source_can_both_fail_back(both: Registries) -> None:
    with running_registry() as third:
        targets = {"a": both.target, "b": third}
        sessions = {topic: both.session(target) for topic, target in targets.items()}
        for topic, target in targets.items():
            sessions[topic].cluster.cluster_id = topic
            both.source.register(f"{topic}-value", avro_record("x", name=topic))
            assert SchemaCopier(both.session(both.source), sessions[topic])(DEFINITION, [topic], Deadline(120)) == []
            target.register(f"{topic}-value", avro_record("y", name=topic))
        for topic, session in sessions.items():
            assert SchemaCopier(session, both.session(both.source))(DEFINITION, [topic], Deadline(120)) == []


@pytest.mark.parametrize("field_on_target", ["old", "new"])
@pytest.mark.parametrize("has_common_version", [True, False])
def test_a_subject_that_grew_on_both_sides_gets_the_ids_of_both(
    both: Registries, field_on_target: str, has_common_version: bool
) -> None:
    def ids(registry: RegistryClient) -> list[int]:
        return [schema_id for subject, _, schema_id in versions(registry) if subject == "x.Order"]

    common = [both.source.register("x.Order", avro_record("a"))] if has_common_version else []
    assert both.copy() == []
    own = both.target.register("x.Order", avro_record(field_on_target))
    copied, version = both.source.register("x.Order", avro_record("old")), len(common) + 1
    cart = both.source.register("carts-value", REFERRER, references=[("Order", "x.Order", version)])
    assert both.copy("carts") == []
    assert ids(both.target) == [*common, own, copied]
    assert both.target.get(f"/schemas/ids/{cart}")["references"][0]["version"] == version + 1
    assert f"version {version} is version {version + 1} on the target" in both.warnings[-1]
    later = both.source.register("x.Order", avro_record("later"))
    assert both.copy("carts") == []
    assert (
        SchemaCopier(both.session(both.target), both.session(both.source))(DEFINITION, ["carts"], Deadline(120)) == []
    )
    assert (ids(both.target), ids(both.source)) == ([*common, own, copied, later], [*common, copied, later, own])
    assert both.uncopied() == {}


def test_an_unrelated_subject_of_the_same_name_is_not_continued(both: Registries) -> None:
    both.source.register("other-value", avro_record("x", name="Other"))
    both.source.register("orders-value", avro_record("a"))
    both.target.register("orders-value", avro_record("b"))
    for _ in range(2):  # the second copy sees the placeholder
        [problem] = both.copy("orders")
        assert "has schema id 1 on the target" in problem
    assert versions(both.target) == [("orders-value", 1, 1)]


def test_a_registry_without_the_import_mode_is_named_as_the_cause(both: Registries) -> None:
    def like_karapace(request: Request) -> tuple[int, object]:
        if request.method != "GET" and request.path.startswith("/mode"):
            return 405, {"detail": "Method Not Allowed"}
        reply = both.target.send(request.method, request.path, request.body)
        return reply.status, reply.body

    both.source.register("orders-value", avro_record("a"))
    with scripted_http(like_karapace) as server:
        sessions = both.session(both.source), both.session(RegistryClient(server.url))
        [problem] = SchemaCopier(*sessions)(DEFINITION, ["orders"], Deadline(120))
        assert "cannot import schemas" in problem.problem
    assert ("--topic _schemas" in problem.advice, "may remain" in problem.advice) == (True, False)


def test_one_registry_on_both_sides_is_refused(both: Registries) -> None:
    with pytest.raises(UsageError, match="the same schema registry"):
        SchemaCopier(both.session(both.source), both.session(both.source))(DEFINITION, [], Deadline(120))


def test_settings_follow_also_for_a_read_only_subject_and_survive_the_way_back(both: Registries) -> None:
    def settings(registry: RegistryClient) -> list[object]:
        return [registry.get(path) for path in ("/config", "/config/orders-value", "/mode/orders-value")]

    both.source.call("PUT", "/config", {"compatibility": "FULL_TRANSITIVE", "normalize": True})
    for field, normalize in (("a", True), ("b", False)):
        both.source.call("PUT", "/mode/orders-value", {"mode": "READWRITE"})
        both.source.call("PUT", "/config/orders-value", {"compatibility": "NONE", "normalize": normalize})
        both.source.register("orders-value", avro_record(field))
        both.source.call("PUT", "/mode/orders-value", {"mode": "READONLY"})
        assert both.copy() == []
        assert (settings(both.target), versions(both.target)) == (settings(both.source), versions(both.source))
    back = SchemaCopier(both.session(both.target), both.session(both.source))
    assert back(DEFINITION._replace(reverses="a"), [], Deadline(120)) == []
    assert settings(both.source) == settings(both.target)


def test_a_mirror_of_some_topics_leaves_the_global_level(both: Registries) -> None:
    both.source.register("orders-value", avro_record("a"))
    assert both.copier(DEFINITION._replace(topics=("orders",)), ["orders"], Deadline(120)) == []
    levels = [both.target.get(path)["compatibilityLevel"] for path in ("/config", "/config/orders-value")]
    assert levels == ["BACKWARD", "NONE"]


def test_a_changed_or_removed_level_is_pending_until_the_next_round(both: Registries) -> None:
    both.source.register("orders-value", avro_record("a"))
    assert both.copy() == []
    for method, body in (("PUT", {"compatibility": "FULL"}), ("DELETE", None)):
        both.source.call(method, "/config/orders-value", body)
        assert "orders-value has a setting" in both.copier.plan(DEFINITION, [], Deadline(120)).pending
        assert both.uncopied() == {"compatibility of subject orders-value": "not_yet"}
        assert (both.copy(), both.uncopied()) == ([], {})


def test_settings_that_are_in_use_on_the_target_stay_and_are_listed(both: Registries) -> None:
    both.source.register("moved-value", avro_record("a"))
    assert both.copy() == []
    both.target.register("own", avro_record("b"))
    for path in ("/config", "/config/moved-value"):
        both.target.call("PUT", path, {"compatibility": "FULL"})
    both.source.call("PUT", "/mode", {"mode": "READONLY"})
    assert both.copier(DEFINITION._replace(topics=("later",)), ["later"], Deadline(120)) == []
    assert both.target.get("/config/moved-value")["compatibilityLevel"] == "FULL"
    differing = {name for name, reason in both.uncopied().items() if reason == "differs"}
    assert differing == {"compatibility of the schema registry", "mode of the schema registry"}
    both.source.call("PUT", "/mode", {"mode": "READWRITE"})
    both.source.call("DELETE", "/subjects/moved-value")
    assert both.copier(DEFINITION._replace(topics=("later",)), ["later"], Deadline(120)) == []
    assert both.target.get("/subjects") == ["moved-value", "own"]


def test_a_conflict_in_the_subject_of_another_topic_is_a_warning_unless_it_is_referenced(both: Registries) -> None:
    both.target.register("own", avro_record("x", name="Own"))
    both.source.register("orders-value", avro_record("a"))
    assert both.copy("carts") == []
    assert "orders-value is not copied" in both.warnings[0]
    assert both.uncopied()["orders-value"] == "stopped"
    both.source.register("carts-value", REFERRER, references=[("Order", "orders-value", 1)])
    assert len(both.copy("carts")) == 2
