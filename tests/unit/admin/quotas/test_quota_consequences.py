"""The quotas that a changed quota replaces or yields to."""

from __future__ import annotations

import itertools
import random

from logctl.admin.quotas.consequences import quota_rows
from logctl.admin.quotas.explanations import explain
from logctl.admin.quotas.quotas import Quota, Subject
from logctl.security.quotas import client

KEY = "producer_byte_rate"
USERS = ((), (("user", "ann"),), (("user", "bob"),), (("user", None),))
CLIENTS = ((), (("client-id", "app"),), (("client-id", "job"),), (("client-id", None),))
SUBJECTS = [Subject(user + client_id) for user in USERS for client_id in CLIENTS if user or client_id]


def fields(subject, value, quotas, brokers=1):
    return {row.kind: row.fields for row in quota_rows(subject, {KEY: value}, quotas, brokers)}


def test_every_quota_that_wins_or_is_replaced_for_a_client_is_named():
    for seed in range(100):
        subject, *others = random.Random(seed).sample(SUBJECTS, 5)
        quotas = {entity: {KEY: 1024.0} for entity in (subject, *others)}
        winning, replaced = set(), set()
        for names in itertools.product(("ann", "bob", "eve"), ("app", "job", "new")):
            limits = explain(itertools.starmap(Quota, quotas.items()), client(*names), {})[0].limits
            order = [limit.subject for limit in limits]
            if subject in order:
                winning.update(map(str, order[: order.index(subject)]))
                replaced.update(map(str, order[1:2] if order[0] == subject else ()))
        rows = fields(subject, 1024.0, quotas)
        assert set(rows.get("quota-overridden", {}).get("quotas", ())) == winning, seed
        assert set(rows.get("quota-replaces", {}).get("quotas", ())) >= replaced, seed


def test_a_removed_limit_falls_back_to_the_next_quota_only():
    ann, users, clients = (Subject((part,)) for part in (("user", "ann"), ("user", None), ("client-id", None)))
    quotas = {users: {KEY: 10.0}, clients: {KEY: 20.0}}
    assert fields(ann, None, quotas)["quota-fallback"]["quotas"] == {"user=<default>": 10.0}
    assert fields(ann, 5.0, quotas, brokers=3)["quota-total"]["total"] == 15.0
