"""The settings of Apache Kafka's authorizer, which enforces ACLs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.engine.broker.configs.described import BrokerSettingDescription
from logctl.engine.controller.config_types import ConfigType
from logctl.security.acl_index import AclIndex

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry

STANDARD: Final = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
SUPER_USERS: Final = "super.users"
WITHOUT_ACL: Final = "allow.everyone.if.no.acl.found"
OF_AUTHORIZER: Final = (SUPER_USERS, WITHOUT_ACL)


def authorizer_of(class_name: str, given: Mapping[str, ConfigFileEntry]) -> AclIndex | None:
    """An index without ACLs yet; None where none are enforced. Raises UsageError for a super user without a type."""
    if class_name != STANDARD:
        return None
    users, default = given.get(SUPER_USERS), given.get(WITHOUT_ACL)
    named = [name.strip() for name in users.text.split(";") if name.strip()] if users else []
    for name in named:
        if ":" not in name:
            assert users is not None
            hint = f"add the principal type: User:{name}. Separate principals with semicolons"
            raise UsageError(f"{users.place}: {SUPER_USERS} names {name!r}, which is not a principal", hint)
    return AclIndex(super_users=named, allow_without_acl=default is not None and _is_true(default.text))


def _is_true(text: str) -> bool:
    """Anything but "true" is false, as for Apache Kafka."""
    return text.strip().lower() == "true"


def remarks_on_authorizer(class_name: str, given: Mapping[str, ConfigFileEntry]) -> Iterator[str]:
    """What has no effect, as sentences for the node's log."""
    if class_name != STANDARD:
        for entry in given.values():
            yield f"{entry.place}: {entry.name} has no effect, because this node has no authorizer"


def described_authorizer(given: Mapping[str, ConfigFileEntry]) -> Iterator[BrokerSettingDescription]:
    """What was given, as DescribeConfigs shows it."""
    for name, entry in given.items():
        yield BrokerSettingDescription(
            name=name,
            value=entry.text,
            given=True,
            default=None,
            read_only=True,
            sensitive=False,
            type_code=int(ConfigType.STRING),
            meaning=_MEANINGS[name],
            acted_on=True,
        )


_MEANINGS: Final = {
    SUPER_USERS: "principals that are allowed every operation regardless of ACLs, separated by semicolons",
    WITHOUT_ACL: "whether a resource without any ACL is open to everyone",
}
