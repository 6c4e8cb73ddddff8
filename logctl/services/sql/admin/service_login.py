"""The login of the SQL service of a secured data folder: a SCRAM user, its ACLs, and DATA/tls/logctl-sql.properties."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, AuthorizerSettings
from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.rules import Filter
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.admin.nodes.secured_folder import new_password, write_login
from logctl.admin.users.users import AlterUser, CreateUser, Credential
from logctl.client.admin.users import list_users
from logctl.client.deadline import Backoff, Deadline
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied
from logctl.local import start_options
from logctl.local.secured_folder import login_properties
from logctl.security.first_users import from_properties
from logctl.security.secrets import Secret
from logctl.services.mirror.model.names import TOPIC_PREFIX as MIRROR_TOPIC_PREFIX
from logctl.services.sql.admin.definitions.plans import PlannedStatement, sequence_of
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.rights import (
    ClusterAccess,
    granting,
    missing_rules,
    open_result_warnings,
    service_rule,
    service_rules,
)
from logctl.services.sql.admin.service_rights import SERVICE_USER, open_definitions_warnings
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.status import (
    CHANGELOG_OPERATIONS,
    CHANGELOG_PREFIX,
    ELECTION_GROUP,
    STATUS_TOPIC,
    query_group,
)

_OWN_RULES: Final = (
    *(service_rule(operation, "topic", DEFINITIONS_TOPIC) for operation in ("read", "describe-configs", "create")),
    *(service_rule(operation, "topic", STATUS_TOPIC) for operation in ("read", "write", "describe-configs", "create")),
    *(service_rule(operation, "group", ELECTION_GROUP, "prefixed") for operation in ("read", "delete")),
    service_rule("write", "transactional-id", query_group(""), "prefixed"),
    service_rule("read", "topic", MIRROR_TOPIC_PREFIX, "prefixed"),  # a query waits while a mirror brings its results
)
"""What the service needs without any query."""
_CHANGELOG_RULES: Final = tuple(
    service_rule(operation, "topic", CHANGELOG_PREFIX, "prefixed") for operation in CHANGELOG_OPERATIONS
)
"""Granted also where a topic without ACLs is open: these topics are for the service alone."""
_SPREAD_S: Final = 10.0


class ServiceLogin(NamedTuple):
    """Give the service its user and its own ACLs. The rights of the existing queries are granted only together with the
    first password: later, a client may have written a definition in order to get them."""

    folder: Path
    password: Secret

    @classmethod
    def of(cls, folder: Path) -> ServiceLogin:
        path = login_properties(folder, SERVICE_USER)
        return cls(folder, from_properties(path)[SERVICE_USER] if path.exists() else new_password())

    @property
    def path(self) -> Path:
        return login_properties(self.folder, SERVICE_USER)

    def check(self) -> None:
        """There are no arguments."""

    def resolve(self, session: Session) -> PlannedStatement:
        cluster, deadline = session.cluster, session.deadline
        has_user, has_file = bool(list_users(cluster, deadline, [SERVICE_USER]).users), self.path.exists()
        queries = [] if has_user or has_file else list(read_definitions(cluster, deadline).queries.values())
        # Apache Kafka does not show this setting, but the folder has it.
        is_open = start_options.load(self.folder).settings.get(ALLOW_WITHOUT_ACL, "").strip().lower() == "true"
        access = ClusterAccess(list_rules(cluster, Filter(), deadline), AuthorizerSettings(allow_without_acl=is_open))
        missing, warnings = missing_rules([*_OWN_RULES, *service_rules(queries)], access)
        missing += [rule for rule in _CHANGELOG_RULES if rule not in access.rules]
        warnings += [
            warning(
                "sql-rights-shared",
                f"the SQL service gets the rights of the existing query {query.id}, which reads "
                f"{', '.join(query.input_topics)} and writes {query.sink.topic}; "
                f"{Command(t'sql query terminate {query.id}')} revokes them",
            )
            for query in queries
            if service_rules([query])
        ]
        warnings += (warning("sql-topic-open", text) for text in open_definitions_warnings(access.rules, is_open))
        warnings += open_result_warnings(queries, access, has_service=True)
        plans = [granting(missing, access, warnings)]
        if not (has_user and has_file):  # last, so that an interrupted first start is repeated as a whole
            user = (AlterUser if has_user else CreateUser)(SERVICE_USER, Credential(self.password, "SCRAM-SHA-512"))
            plans.append(user.plan(observe(session, user.wants())))
        return PlannedStatement(sequence_of("set up the login of the SQL service", plans))

    def store(self, addresses: Sequence[str]) -> None:
        """Write the properties, and wait until each broker knows the login: a refused login ends the service."""
        if not self.path.exists():
            write_login(self.folder, SERVICE_USER, self.password)
        patience, backoff, waiting = Deadline(_SPREAD_S), Backoff(), list(addresses)
        while waiting and not patience.expired:
            try:
                with open_session(ClusterTarget(waiting[-1], command_config=str(self.path)), _SPREAD_S) as session:
                    session.cluster.refresh(session.deadline, ())
                waiting.pop()
            except AccessDenied:
                backoff.pause(patience)
