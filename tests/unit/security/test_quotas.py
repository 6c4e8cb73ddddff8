"""Which quota applies: the order of Apache Kafka's ClientQuotaManager."""

from __future__ import annotations

from logctl.security.quotas import QuotaEntity, client, counted_together, matches, precedence, user_of

RATE = "producer_byte_rate"
ANN = client("ann", "app")
IN_ORDER: list[dict[str, str | None]] = [
    {"client-id": "app", "user": "ann"},
    {"client-id": None, "user": "ann"},
    {"user": "ann"},
    {"client-id": "app", "user": None},
    {"client-id": None, "user": None},
    {"user": None},
    {"client-id": "app"},
    {"client-id": None},
]
OTHERS: list[QuotaEntity] = [(("user", "bob"),), (("client-id", "web"),), (("client-id", "app"), ("user", "bob"))]


def test_the_most_specific_entity_wins_and_users_come_before_client_ids() -> None:
    entities = [tuple(one.items()) for one in IN_ORDER]
    assert list(precedence(ANN)) == entities
    quotas = {entity: {RATE: float(number)} for number, entity in enumerate([*reversed(entities), *OTHERS])}
    while any(entity in quotas for entity in entities):
        found = matches(quotas, RATE, ANN)
        left = [entity for entity in entities if entity in quotas]
        assert [match.entity for match in found] == left
        assert found[0].limit == quotas.pop(left[0])[RATE]
    assert matches(quotas, RATE, ANN) == []


def test_each_limit_is_looked_up_by_itself() -> None:
    specific, general = tuple(IN_ORDER[0].items()), tuple(IN_ORDER[-1].items())
    quotas = {specific: {"consumer_byte_rate": 1.0}, general: {RATE: 2.0}}
    assert [match.entity for match in matches(quotas, RATE, ANN)] == [general]


def test_a_limit_is_shared_by_the_clients_that_its_entity_does_not_tell_apart() -> None:
    shared = [counted_together(tuple(one.items()), ANN) for one in IN_ORDER]
    both, user, client_id = (("client-id", "app"), ("user", "ann")), (("user", "ann"),), (("client-id", "app"),)
    assert shared == [both, both, user, both, both, user, client_id, client_id]


def test_the_name_of_a_principal_may_have_colons() -> None:
    assert user_of("User:CN=a:b") == "CN=a:b"


def test_an_address_has_a_limit_of_its_own_or_the_default() -> None:
    quotas: dict[QuotaEntity, dict[str, float]] = {(("ip", None),): {RATE: 1.0}, (("ip", "10.0.0.1"),): {RATE: 2.0}}
    assert [match.limit for match in matches(quotas, RATE, {"ip": "10.0.0.1"})] == [2.0, 1.0]
    assert [match.limit for match in matches(quotas, RATE, {"ip": "10.0.0.2"})] == [1.0]
