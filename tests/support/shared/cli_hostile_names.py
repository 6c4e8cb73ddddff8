"""Helpers of the files test_hostile_names.py in unit/cli and integration/cli."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.wire.messages.describe_acls import AclDescription, DescribeAclsResource, DescribeAclsResponse
from logctl.wire.messages.describe_client_quotas import DescribeClientQuotasResponse, EntryData, ValueData
from logctl.wire.messages.describe_configs import DescribeConfigsResponse, DescribeConfigsResult
from logctl.wire.messages.describe_log_dirs import (
    DescribeLogDirsPartition,
    DescribeLogDirsResponse,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from logctl.wire.messages.describe_user_scram_credentials import (
    CredentialInfo,
    DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
)
from logctl.wire.messages.list_groups import ListedGroup, ListGroupsResponse
from logctl.wire.messages.list_transactions import ListTransactionsResponse, TransactionState
from logctl.wire.stored.client_quota_record import EntityData

NAMES = [
    "clear\x1b[2J\x1b]0;owned\x07",
    "c1\x9b31m\x7f",
    "turned\u202ecod.exe",
    "quo\"te, comma;'\nline\r\ttab",
    "grün-日本-🙂",
    "yaml: {a: (*x, &y)} #",
    "x" * 249,
]
FORMS = ("table", "wide", "csv", "name", "json", "yaml")


# -- names from the cluster --------------------------------------------------------------------------------------------


def quota_of(name: str) -> EntryData:
    return EntryData([EntityData("user", name)], [ValueData("producer_byte_rate", 1024.0)])


def scram_of(name: str) -> DescribeUserScramCredentialsResult:
    return DescribeUserScramCredentialsResult(user=name, credential_infos=[CredentialInfo(1, 4096)])


def acl_of(name: str) -> DescribeAclsResource:
    entry = AclDescription(principal=f"User:{name}", host=name, operation=3, permission_type=3)
    return DescribeAclsResource(resource_type=2, resource_name=name, acls=[entry])


def directory_of(name: str) -> DescribeLogDirsResult:
    held = DescribeLogDirsTopic(name, [DescribeLogDirsPartition(0, 10, 0, False)])
    return DescribeLogDirsResult(0, f"/{name}", [held])


def configs_of(request: Any, version: int) -> DescribeConfigsResponse:
    named = [DescribeConfigsResult(resource_type=2, resource_name=one.resource_name) for one in request.resources]
    return DescribeConfigsResponse(results=named)


@pytest.fixture(scope="module")
def hostile() -> Iterator[ScriptedCluster]:
    """A cluster in which everything that has a name has one of those."""
    answers: dict[str, Any] = {
        "ListGroups": ListGroupsResponse(groups=[ListedGroup(name, name, name, "classic") for name in NAMES]),
        "DescribeUserScramCredentials": DescribeUserScramCredentialsResponse(results=[*map(scram_of, NAMES)]),
        "DescribeClientQuotas": DescribeClientQuotasResponse(entries=[*map(quota_of, NAMES)]),
        "DescribeAcls": DescribeAclsResponse(resources=[*map(acl_of, NAMES)]),
        "DescribeLogDirs": DescribeLogDirsResponse(results=[*map(directory_of, NAMES)]),
        "ListTransactions": ListTransactionsResponse(
            transaction_states=[TransactionState(name, 7, "Ongoing") for name in NAMES]
        ),
    }
    with ScriptedCluster(1) as cluster:
        cluster.topics = {name: [1] for name in NAMES}
        cluster.answer("DescribeConfigs", configs_of)
        for api, answer in answers.items():
            cluster.answer(api, lambda request, version, answer=answer: answer)
        yield cluster
