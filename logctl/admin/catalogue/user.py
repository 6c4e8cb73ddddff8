"""List, create, alter and delete users with a password (SCRAM)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.catalogue.read_registry import RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.users.listing import LISTED, ListedUser, user_item
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, NotFound

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Name = Annotated[str, Argument("The user name.", "USER")]
Password = Annotated[
    str,
    Argument(
        "Source of the password: env:NAME, file:PATH (mode 0600), keyring:SERVICE/USER, or '-' for stdin; never "
        "the password itself. By default logctl prompts for the password.",
        "PLACE",
        takes_secret=True,
    ),
]
_MECHANISM_HELP = "Set the password for this SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512."
Iterations = Annotated[int | None, Argument("SCRAM iteration count, from 4096 to 16384. Default: 8192.", "N")]


# -- reads -------------------------------------------------------------------------------------------------------------


class UserFacts(TypedDict):
    name: str
    mechanisms: list[str]


def _user_facts(row: ListedUser) -> UserFacts:
    return {"name": row["name"], "mechanisms": [credential["mechanism"] for credential in row["credentials"]]}


@read(LISTED, example="'app-*'", fact=RowsFact("users", UserFacts, _user_facts))
def list_(
    session: Session,
    names: Annotated[
        tuple[str, ...], Argument("User names or shell patterns ('app-*'). Default: all users.", "USER")
    ] = (),
) -> View:
    """List SCRAM users with their mechanisms and iteration counts.

    Replaces kafka-configs --describe --entity-type users.
    """
    from logctl.client.admin.users import list_users
    from logctl.common.patterns import is_pattern, matches, report_patterns

    found = list_users(session.cluster, session.deadline)
    existing = [*(user.name for user in found.users), *found.failures]
    report_patterns(names, existing, "user", session.cluster.warn_operator)
    users = [user for user in found.users if not names or matches(user.name, names)]
    failures: dict[str, LogctlError] = {
        name: error for name, error in found.failures.items() if not names or matches(name, names)
    }
    for name in names:
        if not is_pattern(name) and name not in existing:
            failures[name] = NotFound(f"user {name} does not exist", f"run {Command('user list')} to list the users")
    if failures and not users:
        raise next(iter(failures.values()))
    return LISTED.view([user_item(user) for user in users], failures)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(actions="user.set", example={"name": "alice", "password": "env:ALICE_PASSWORD"}, restricted_by=("mechanism",))
def create(
    name: Name,
    *,
    password: Password = "prompt:",
    mechanism: Annotated[
        str | None,
        Argument(f"{_MECHANISM_HELP} Default: each mechanism enabled in the cluster, or else SCRAM-SHA-256.", "NAME"),
    ] = None,
    iterations: Iterations = None,
    if_not_exists: Annotated[bool, Argument("Do not fail if the user already exists; its password is kept.")] = False,
) -> Unresolved:
    """Create a user that can log in with a password.

    Replaces kafka-configs --alter --entity-type users --add-config SCRAM-SHA-256=[password=...].
    """
    from logctl.admin.users.request import UserRequest
    from logctl.admin.users.users import DEFAULT_ITERATIONS

    rounds = DEFAULT_ITERATIONS if iterations is None else iterations
    return UserRequest(
        name, password, mechanism and mechanism.upper(), rounds, is_new=True, if_not_exists=if_not_exists
    )


@change(
    actions="user.set",
    risk=Risk.DISRUPTIVE,
    example={"name": "alice", "password": "file:/run/secrets/alice"},
    restricted_by=("mechanism",),
)
def alter(
    name: Name,
    *,
    password: Password = "prompt:",
    mechanism: Annotated[
        str | None, Argument(f"{_MECHANISM_HELP} Default: each mechanism that the user has a password for.", "NAME")
    ] = None,
    iterations: Iterations = None,
) -> Unresolved:
    """Change a user's password, or add a password for another SCRAM mechanism.

    Replaces kafka-configs --alter --entity-type users --add-config SCRAM-SHA-256=[password=...].
    """
    from logctl.admin.users.request import UserRequest
    from logctl.admin.users.users import DEFAULT_ITERATIONS

    rounds = DEFAULT_ITERATIONS if iterations is None else iterations
    return UserRequest(name, password, mechanism and mechanism.upper(), rounds)


@change(
    actions="user.delete acl.revoke token.expire",
    risk=Risk.DESTRUCTIVE,
    example={"name": "alice", "revoke": True},
    restricted_by=("mechanism",),
)
def delete(
    name: Name,
    *,
    mechanism: Annotated[tuple[str, ...], Argument("Delete only the password for this SCRAM mechanism.", "NAME")] = (),
    if_exists: Annotated[bool, Argument("Do not fail if the user does not exist.")] = False,
    revoke: Annotated[bool, Argument("Also remove the user's allow ACLs, and expire its delegation tokens.")] = False,
) -> Operation | Unresolved:
    """Delete a user, or its password for one mechanism. A user with ACLs or delegation tokens needs --revoke.

    Replaces kafka-configs --alter --entity-type users --delete-config SCRAM-SHA-256.
    """
    from logctl.admin.users.request import DeleteWithAccess
    from logctl.admin.users.users import DeleteUser

    deletion = DeleteUser(name, tuple(one.upper() for one in mechanism), if_exists)
    return DeleteWithAccess(deletion) if revoke else deletion
