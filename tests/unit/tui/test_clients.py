"""The rows of the clients view, and the quota that its key offers."""

from __future__ import annotations

import random

import pytest

from logctl.admin.changes.registry import find
from logctl.admin.quotas.client_monitor import client_item
from logctl.admin.quotas.client_survey import GroupClient, SeenClient, merged_reports, with_groups
from logctl.client.admin.clients import ClientFilter
from logctl.common.errors import Declined
from logctl.security.quotas import client, matches, precedence
from logctl.tui.data.store import ReadingStore
from logctl.tui.forms.opening import form_of
from logctl.tui.screens.clients import ClientsView, quota_arguments
from logctl.wire.messages.describe_clients import DescribeClientsResponse, ReportedClient, TopicByteRate

KEY = "producer_byte_rate"


@pytest.mark.parametrize("user", ["ann", "ANONYMOUS"])
@pytest.mark.parametrize("client_id", ["app", " a\x1b[2J,b "])
def test_the_offered_quota_wins_over_all_other_quotas(user, client_id):
    names, seen = client(user, client_id), SeenClient(user, client_id, is_measured=True, produced={(1, "orders"): 9})
    for seed in range(20):
        quotas = {entity: {KEY: 1.0} for entity in random.Random(seed).sample(precedence(names), seed % 3)}
        form = form_of(find("quota", "set"), quota_arguments([client_item(seen, quotas)]))
        assert form.first_field == KEY
        given = form.request(form.initial).arguments
        entity = tuple(
            (kind, given[flag]) for kind, flag in (("client-id", "client"), ("user", "user")) if given.get(flag)
        )
        assert matches(quotas | {entity: {KEY: 2.0}}, KEY, names)[0].limit == 2.0


@pytest.mark.parametrize("client_id", [None, "", "x" * 256])
def test_no_quota_is_offered_for_a_client_without_a_name(client_id):
    with pytest.raises(Declined):
        quota_arguments([client_item(SeenClient("ANONYMOUS", client_id), {})])


def test_names_cannot_control_the_terminal():
    view, text = ClientsView(ReadingStore()), "a\x1b[2J"
    item = client_item(SeenClient(text, text, groups={text}), {(("client-id", text),): {KEY: 1.0}})
    title, lines, *_ = view.detail(item, 80)
    shown = [title, *(column.text(item) for column in view.columns()), *(span[0] for line in lines for span in line)]
    assert all(part.isprintable() for part in shown)


def test_brokers_are_added_up_and_members_stand_in_for_a_broker_without_reports():
    entry = ReportedClient("ann", "app", "::1", "lib 1", 1, 500, 0.5, [], [TopicByteRate("orders", 10.0)])
    reported = merged_reports(dict.fromkeys((1, 2), DescribeClientsResponse(clients=[entry])))
    members = [GroupClient("billing", name, "0:0:0:0:0:0:0:1", frozenset({("orders", 0)})) for name in ("app", "job")]
    items = [client_item(seen, {}) for seen in with_groups(reported, members, ClientFilter(), adds_members=True)]
    assert [(item["bytes_out_per_s"], item["throttled_percent"], item["groups"]) for item in items] == [
        (20.0, 50, ["billing"]),
        (None, None, ["billing"]),
    ]
