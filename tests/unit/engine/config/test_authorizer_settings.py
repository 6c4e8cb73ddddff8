"""The authorizer's settings, by Apache Kafka's names."""

from __future__ import annotations

import pytest

from logctl.common.errors import UsageError
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings


def node(class_name: str | None = STANDARD, users: str = "", default: str = "") -> Settings:
    given = {"authorizer.class.name": class_name, "super.users": users, "allow.everyone.if.no.acl.found": default}
    return Settings.of(ConfigFileEntry(name, text, "node.yaml:1") for name, text in given.items() if text)


def test_the_standard_authorizer_enforces_acls() -> None:
    index = node(users="User:root; User:CN=node 1,O=x;", default="TRUE").authorizer()
    assert index is not None
    assert (index.super_users, index.allow_without_acl) == ({"User:root", "User:CN=node 1,O=x"}, True)
    index = node().authorizer()
    assert index is not None
    assert (index.super_users, index.allow_without_acl) == (set(), False)


def test_without_it_everything_is_allowed_and_what_has_no_effect_is_reported() -> None:
    settings = node(None, users="User:root")
    assert settings.authorizer() is None
    assert settings.remarks == ["node.yaml:1: super.users has no effect, because this node has no authorizer"]


def test_a_super_user_without_a_type_is_refused() -> None:
    with pytest.raises(UsageError, match=r"node.yaml:1: super.users names 'root', which is not a principal"):
        node(users="User:a;root")
