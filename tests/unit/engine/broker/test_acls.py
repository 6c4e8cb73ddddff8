"""CreateAcls, DescribeAcls and DeleteAcls: from the request to the metadata log, and back after a restart."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from support.fakes.assembled import Assembled

from logctl.engine.config.authorizer_settings import STANDARD
from logctl.wire import errors
from logctl.wire.messages.create_acls import AclCreation, CreateAclsRequest
from logctl.wire.messages.delete_acls import DeleteAclsFilter, DeleteAclsRequest
from logctl.wire.messages.describe_acls import DescribeAclsRequest

SETTINGS = {"authorizer.class.name": STANDARD, "super.users": "User:ANONYMOUS"}
READ, ALLOW, LITERAL, PREFIXED = 3, 3, 3, 4
ORDERS = AclCreation(2, "orders", LITERAL, "User:ann", "*", READ, ALLOW)


@pytest.fixture
def node(tmp_path: Path) -> Assembled:
    return Assembled(tmp_path, SETTINGS)


def create(node: Assembled, *acls: AclCreation, version: int = 3) -> list[int]:
    results = node.ask(CreateAclsRequest(creations=list(acls)), version).results
    assert all(bool(one.error_message) == bool(one.error_code) for one in results)
    return [one.error_code for one in results]


def changed(**changes: Any) -> AclCreation:
    values = {entry.name: getattr(ORDERS, entry.name) for entry in AclCreation.fields}
    return AclCreation(**(values | changes))


def wanted(name: str | None = None, pattern: int = 1, kind: int = 1, principal: str | None = None) -> tuple[Any, ...]:
    return kind, name, pattern, principal, None, 1, 1


def listed(node: Assembled, *where: Any, **filters: Any) -> list[tuple[str, str]]:
    answer = node.ask(DescribeAclsRequest(*wanted(*where, **filters)), 3)
    assert answer.error_code == errors.NONE
    return [(on.resource_name, acl.principal) for on in answer.resources for acl in on.acls]


@pytest.mark.parametrize("version", [1, 2, 3])
def test_an_acl_is_created_once_described_and_deleted(node: Assembled, version: int) -> None:
    assert create(node, ORDERS, ORDERS, version=version) == [errors.NONE] * 2
    assert create(node, ORDERS, version=version) == [errors.NONE]
    assert len(node.broker.image.acls) == 1
    answer = node.ask(DescribeAclsRequest(*wanted()), version)
    [on] = answer.resources
    assert (on.resource_type, on.resource_name, on.pattern_type) == (2, "orders", LITERAL)
    [acl] = on.acls
    assert (acl.principal, acl.host, acl.operation, acl.permission_type) == ("User:ann", "*", READ, ALLOW)
    filters = [DeleteAclsFilter(*wanted("orders")), DeleteAclsFilter(*wanted("other"))]
    first, second = node.ask(DeleteAclsRequest(filters=filters), version).filter_results
    assert [one.resource_name for one in first.matching_acls] == ["orders"]
    assert (first.error_code, second.error_code, second.matching_acls) == (errors.NONE, errors.NONE, [])
    assert listed(node) == []


def test_acls_are_there_after_a_restart(node: Assembled) -> None:
    create(node, ORDERS, changed(resource_name="returns"))
    node.ask(DeleteAclsRequest(filters=[DeleteAclsFilter(*wanted("orders"))]), 3)
    node.restart()
    assert listed(node) == [("returns", "User:ann")]


def test_filters(node: Assembled) -> None:
    create(
        node,
        ORDERS,
        changed(resource_name="ord", resource_pattern_type=PREFIXED),
        changed(resource_name="*", principal="User:bob"),
        changed(resource_type=3),
    )
    assert {name for name, _ in listed(node, "orders", pattern=2, kind=2)} == {"orders", "ord", "*"}
    assert listed(node, "orders", pattern=LITERAL, kind=2) == [("orders", "User:ann")]
    assert listed(node, "orders", pattern=PREFIXED) == []
    assert listed(node, principal="User:bob") == [("*", "User:bob")]


@pytest.mark.parametrize(
    "changes",
    [
        {"resource_type": 1},
        {"resource_type": 99},
        {"resource_pattern_type": 2},
        {"operation": 1},
        {"operation": 99},
        {"permission_type": 1},
        {"resource_name": ""},
        {"resource_type": 4, "resource_name": "orders"},
        {"principal": "ann"},
    ],
)
def test_an_acl_that_means_nothing_is_refused_by_itself(node: Assembled, changes: dict[str, Any]) -> None:
    assert create(node, changed(**changes), ORDERS) == [errors.INVALID_REQUEST, errors.NONE]
    assert listed(node) == [("orders", "User:ann")]


def test_a_filter_that_means_nothing_deletes_nothing(node: Assembled) -> None:
    create(node, ORDERS)
    [result] = node.ask(DeleteAclsRequest(filters=[DeleteAclsFilter(0, None, 1, None, None, 1, 1)]), 3).filter_results
    assert result.error_code == errors.INVALID_REQUEST
    assert listed(node) == [("orders", "User:ann")]


def test_too_many_at_once_change_nothing(node: Assembled) -> None:
    many = [changed(resource_name=str(number)) for number in range(10_001)]
    assert set(create(node, *many)) == {errors.POLICY_VIOLATION}
    assert listed(node) == []


def test_without_an_authorizer_there_are_none(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    assert create(node, ORDERS) == [errors.SECURITY_DISABLED]
    assert node.ask(DescribeAclsRequest(*wanted()), 3).error_code == errors.SECURITY_DISABLED
    [result] = node.ask(DeleteAclsRequest(filters=[DeleteAclsFilter(*wanted())]), 3).filter_results
    assert result.error_code == errors.SECURITY_DISABLED
