"""The ACLs and the password of the SQL service's user in a secured data folder."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.rules import Filter
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import ReadyPlan
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.service_users import ServiceUser, authorizer_of
from logctl.common.advice import Command
from logctl.services.mirror.model.names import TOPIC_PREFIX as MIRROR_TOPIC_PREFIX
from logctl.services.sql.admin.definitions.plans import sequence_of
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.rights import (
    ClusterAccess,
    granting,
    missing_rules,
    open_result_warnings,
    service_rule,
    service_rules,
)
from logctl.services.sql.admin.service_rights import open_definitions_warnings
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


class ServiceLogin(NamedTuple):
    """Give the service its user and its own ACLs. The rights of the existing queries are granted only together with the
    first password: later, a client may have written a definition in order to get them."""

    user: ServiceUser

    def check(self) -> None:
        """There are no arguments."""

    def resolve(self, session: Session) -> ReadyPlan:
        cluster, deadline = session.cluster, session.deadline
        is_new = not (self.user.path.exists() or self.user.exists(session))
        queries = list(read_definitions(cluster, deadline).queries.values()) if is_new else []
        access = ClusterAccess(list_rules(cluster, Filter(), deadline), authorizer_of(self.user.folder))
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
        warnings += (
            warning("sql-topic-open", text)
            for text in open_definitions_warnings(access.rules, access.settings.allow_without_acl)
        )
        warnings += open_result_warnings(queries, access, has_service=True)
        # The password is last, so that an interrupted first start is repeated as a whole.
        plans = [granting(missing, access, warnings), *self.user.password_plans(session)]
        return ReadyPlan(sequence_of("set up the login of the SQL service", plans))
