"""The users with which the services of a secured data folder log in: SCRAM users with ACLs and client properties."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, AuthorizerSettings
from logctl.admin.acls.acls import Grant, list_rules
from logctl.admin.acls.explanations import AccessCase, explain
from logctl.admin.acls.rules import ANYWHERE, Filter, Rule
from logctl.admin.changes.operation import Operation, Plan, ReadyPlan, merge_plans
from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.admin.nodes.secured_folder import new_password, write_login
from logctl.admin.plugins import plugins
from logctl.admin.users.users import AlterUser, CreateUser, Credential
from logctl.client.admin.users import list_users
from logctl.client.deadline import Backoff, Deadline
from logctl.common.errors import AccessDenied
from logctl.local import start_options
from logctl.local.secured_folder import login_properties
from logctl.security.first_users import from_properties
from logctl.security.secrets import Secret

_SPREAD_S: Final = 10.0


class ServiceUser(NamedTuple):
    """The user of one kind of service, with the password of its client properties, or else a new password."""

    folder: Path
    kind: str
    password: Secret

    @classmethod
    def of(cls, folder: Path, kind: str) -> ServiceUser:
        user = cls(folder, kind, new_password())
        return user._replace(password=from_properties(user.path)[user.name]) if user.path.exists() else user

    @property
    def name(self) -> str:
        return f"logctl-{self.kind}"

    @property
    def path(self) -> Path:
        return login_properties(self.folder, self.name)

    def exists(self, session: Session) -> bool:
        return bool(list_users(session.cluster, session.deadline, [self.name]).users)

    def password_plans(self, session: Session) -> list[Plan]:
        """Return the plan that gives the user this password, unless the cluster and the file have it."""
        if (exists := self.exists(session)) and self.path.exists():
            return []
        return [
            _planned(
                session, (AlterUser if exists else CreateUser)(self.name, Credential(self.password, "SCRAM-SHA-512"))
            )
        ]

    def store(self, addresses: Sequence[str]) -> None:
        """Write the properties, and wait until each broker has the login: a refused login ends the service."""
        if not self.path.exists():
            write_login(self.folder, self.name, self.password)
        patience, backoff, waiting = Deadline(_SPREAD_S), Backoff(), list(addresses)
        while waiting and not patience.expired:
            try:
                with open_session(ClusterTarget(waiting[-1], command_config=str(self.path)), _SPREAD_S) as session:
                    session.cluster.refresh(session.deadline, ())
                waiting.pop()
            except AccessDenied:
                backoff.pause(patience)


class CreateServiceUsers(NamedTuple):
    """Give each user its password, and the ACLs that its service declares. A user that has any ACL gets no further
    ACL, so that a start gives back no right that an operator has revoked."""

    users: Sequence[ServiceUser]

    def check(self) -> None:
        """There are no arguments."""

    def resolve(self, session: Session) -> Operation:
        present = list_rules(session.cluster, Filter(), session.deadline)
        rules = tuple(rule for user in self.users for rule in _first_rules(user, present))
        plans = [_planned(session, Grant(rules))] if rules else []
        plans += (plan for user in self.users for plan in user.password_plans(session))
        return ReadyPlan(merge_plans("set up the logins of the services", plans))


def authorizer_of(folder: Path) -> AuthorizerSettings:
    """Return the authorizer's settings from the folder, because Apache Kafka does not show them."""
    is_open = start_options.load(folder).settings.get(ALLOW_WITHOUT_ACL, "").strip().lower() == "true"
    return AuthorizerSettings(allow_without_acl=is_open)


def _first_rules(user: ServiceUser, present: Sequence[Rule]) -> list[Rule]:
    """Return the ACLs of a user without any. A resource that is open to everyone gets none, and so stays open."""
    principal, settings = f"User:{user.name}", authorizer_of(user.folder)
    if any(rule.principal == principal for rule in present):
        return []
    rules = [
        Rule(principal, ANYWHERE, right.resource_type, right.name, right.pattern_type, operation, right.permission)
        for plugin in plugins()
        for right in plugin.user_rights.get(user.kind, ())
        for operation in right.operations.split()
    ]
    cases = (AccessCase(principal, "", rule.operation, rule.resource_type, rule.resource_name) for rule in rules)
    return [rule for rule, case in zip(rules, cases, strict=True) if not explain(present, case, settings).allowed]


def _planned(session: Session, operation: Operation) -> Plan:
    return operation.plan(observe(session, operation.wants()))
