"""Every API says what its sender needs; one without a row is refused."""

from __future__ import annotations

import pytest

from logctl.security import acl
from logctl.security.acl import KEYS, AclOperation, AclResource, need_of
from logctl.wire.api import API

DELETE_ANYTHING = (AclOperation.DELETE, AclResource.CLUSTER)
"""No rule names it, but one for all operations holds it."""


def test_every_api_has_a_row() -> None:
    assert set(API) - KEYS == set()


@pytest.mark.slow
@pytest.mark.parametrize("key", sorted(KEYS))
def test_a_row_asks_only_for_what_its_resource_knows(key: int) -> None:
    rights = {right for alternative in need_of(key).any_of for right in alternative} - {DELETE_ANYTHING}
    assert all(operation in acl.OPERATIONS_OF[resource] for operation, resource in rights)


def test_rows_read_as_they_are_written() -> None:
    produce, commit, create = need_of(0), need_of(8), need_of(19)
    assert produce.any_of == (((AclOperation.WRITE, AclResource.TOPIC),),)
    assert commit.any_of == (((AclOperation.READ, AclResource.GROUP), (AclOperation.READ, AclResource.TOPIC)),)
    assert create.any_of == (((AclOperation.CREATE, AclResource.CLUSTER),), ((AclOperation.CREATE, AclResource.TOPIC),))
    assert need_of(18).any_of == ()
