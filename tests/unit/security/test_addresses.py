"""Addresses are compared by value."""

from __future__ import annotations

import pytest

from logctl.engine.broker.quotas.client_quotas import QuotaTable
from logctl.engine.broker.quotas.usage import QuotaUsage
from logctl.wire.addresses import includes


@pytest.mark.parametrize(
    ("host", "client", "expected"),
    [
        ("0:0:0:0:0:0:0:1", "::1", True),
        ("2001:DB8::/32", "2001:db8:ffff::1", True),
        ("2001:db8::/32", "2001:db9::1", False),
        ("fe80::/10", "fe80::1%eth0", True),
        ("10.0.0.0/8", "::ffff:10.255.255.255", True),
        ("0.0.0.0/0", "::1", False),
        ("10.0.0.0/99", "10.0.0.0", False),
        ("localhost", "127.0.0.1", False),
    ],
)
def test_the_host_of_an_acl_against_a_clients_address(host: str, client: str, expected: bool) -> None:
    assert includes(host, client) is expected


def test_a_node_limits_an_address_whose_quota_has_another_spelling() -> None:
    table = QuotaTable("connection_creation_rate", QuotaUsage, 11, 1000)
    table.configure({(("ip", "0:0::01"),): {"connection_creation_rate": 5}})
    assert table.usage_of_address("::1", 0).limit == 5
