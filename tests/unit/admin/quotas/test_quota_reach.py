"""Whether a quota reaches a client, and which clients it would slow."""

from __future__ import annotations

import pytest

from logctl.admin.acls.access_settings import lacks_logins
from logctl.admin.changes.consequence import Severity
from logctl.admin.quotas.client_survey import ClientSurvey, SeenClient
from logctl.admin.quotas.quota_reach import CONSUME_RATE, QuotaReach, oversized_batches
from logctl.admin.quotas.quotas import Subject

APP, ANN = Subject((("client-id", "app"),)), Subject((("user", "ann"),))
CLIENTS, USERS = Subject((("client-id", None),)), Subject((("user", None),))
ANONYMOUS = Subject((("user", "ANONYMOUS"),))
LIMIT = {CONSUME_RATE: 1024.0}


def reader(user="ann", client_id="app", group="billing", broker=1):
    return SeenClient(user, client_id, "10.0.0.1", is_measured=True, fetched={(broker, "orders"): 600}, groups={group})


def reach(subjects, clients=(), *, is_anonymous=False, unmeasured=()):
    return QuotaReach(dict.fromkeys(subjects, LIMIT), ClientSurvey([*clients], [*unmeasured], 0, {}), is_anonymous)


@pytest.mark.parametrize(
    ("subjects", "clients", "is_anonymous", "flags"),
    [
        ([ANN], [], True, "--client ID"),
        ([ANN], [], False, None),
        ([USERS], [], True, None),
        ([APP, USERS], [], False, "--client app --user-defaults"),
        ([APP, ANONYMOUS], [], True, "--user ANONYMOUS --client app"),
        ([APP, ANN], [reader()], False, "--user ann --client app"),
        ([APP, ANN], [reader(), reader("bob")], False, None),
        ([APP, ANN], [], False, None),
        ([CLIENTS, APP], [reader()], False, None),
    ],
)
def test_a_quota_that_limits_nobody_names_the_command_that_does(subjects, clients, is_anonymous, flags):
    obstacle = reach(subjects, clients, is_anonymous=is_anonymous).obstacle(subjects[0], LIMIT)
    assert (obstacle and obstacle.advice.partition("logctl quota set consumer_byte_rate=1KiB ")[2]) == flags


def test_an_absent_client_is_only_a_note_and_needs_a_complete_survey():
    absence = reach([APP], [reader(client_id="apps")]).absence(APP)
    assert absence.severity is Severity.NOTE
    assert "did you mean apps" in absence.message
    assert reach([APP], [reader()]).absence(APP) is None
    assert reach([APP], unmeasured=[1]).absence(APP) is None


@pytest.mark.parametrize(
    ("subject", "other", "kinds"),
    [
        (APP, reader("bob"), ["quota-slows"]),
        (APP, reader("bob", group="audit"), ["quota-slows", "quota-shared"]),
        (APP, reader("bob", broker=2), ["quota-covers"]),
        (USERS, reader("bob"), ["quota-covers"]),
        (USERS, reader(client_id="job"), ["quota-slows"]),
    ],
)
def test_clients_that_share_a_limit_are_added_up_on_each_broker(subject, other, kinds):
    assert [row.kind for row in reach([subject], [reader(), other]).traffic_rows(subject, CONSUME_RATE)] == kinds


@pytest.mark.parametrize(
    ("largest", "kinds"),
    [({"t": 10_241}, ["quota-below-batch"]), ({"t": 9000}, ["quota-batch-limit"]), ({}, ["quota-batch-limit"])],
)
def test_a_batch_is_compared_with_the_quota_window(largest, kinds):
    assert [row.kind for row in oversized_batches(APP, 1024, 10, ["t"], largest)] == kinds


@pytest.mark.parametrize(
    ("protocol", "settings", "expected"),
    [
        ("PLAINTEXT", {}, True),
        ("PLAINTEXT", {"listeners": None}, False),
        ("PLAINTEXT", {"principal.builder.class": "com.example.ByAddress"}, False),
        ("SASL_PLAINTEXT", {}, False),
        ("SSL", {"ssl.client.auth": "none"}, True),
        ("SSL", {"ssl.client.auth": "none", "listener.name.out.ssl.client.auth": "required"}, False),
    ],
)
def test_only_settings_that_exclude_logins_count(protocol, settings, expected):
    usual = {
        "listeners": "OUT://:9092,CONTROLLER://:9093",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": f"OUT:{protocol},CONTROLLER:SASL_SSL",
    }
    assert lacks_logins(usual | settings) is expected


def test_a_limit_that_a_later_batch_can_exceed_is_a_warning_with_a_sufficient_rate() -> None:
    (entry,) = oversized_batches(APP, 60 * 1024, 10, ["t"], {"t": 100})
    assert entry.document()["severity"] == "warning"
    assert "consumer_byte_rate=113KiB" in entry.advice
    assert not list(oversized_batches(APP, 113 * 1024, 10, ["t"], {"t": 2**20}))
