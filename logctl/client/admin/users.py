"""Users that log in with a password (SCRAM, KIP-554). A password is salted and hashed here, and never sent."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, item_codes, refusal, refusal_in
from logctl.common.errors import LogctlError
from logctl.security.secrets import Secret
from logctl.wire import errors

MECHANISMS: Final = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}
_NAMES: Final = {number: name for name, number in MECHANISMS.items()}
_HASHES: Final = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
_SALT_BYTES: Final = 24


class User(NamedTuple):
    """A SCRAM user. `mechanisms` has the iteration count of each mechanism."""

    name: str
    mechanisms: dict[str, int]

    def state(self) -> dict[str, Any]:
        return {"mechanisms": dict(self.mechanisms)}


class FoundUsers(NamedTuple):
    """Users in the order of their names, and why others could not be determined."""

    users: list[User]
    failures: dict[str, LogctlError]


def list_users(cluster: Cluster, deadline: Deadline, names: Sequence[str] | None = None) -> FoundUsers:
    """List the SCRAM users with these names, or all users with None. Raises OperationFailed and AccessDenied."""
    from logctl.wire.messages.describe_user_scram_credentials import DescribeUserScramCredentialsRequest, UserName

    need(cluster, "DescribeUserScramCredentials", deadline)
    # An empty list means all users too. Apache Kafka never answers a denied request whose list is null.
    wanted = [UserName(name) for name in dict.fromkeys(names or ())]
    response = cluster.ask(DescribeUserScramCredentialsRequest(users=wanted), deadline)
    if response.error_code != errors.NONE:
        raise refusal("cannot list the SCRAM users", response.error_code, response.error_message)
    listing = FoundUsers([], {})
    for result in sorted(response.results, key=lambda result: result.user):
        if result.error_code == errors.NONE:
            infos = sorted(result.credential_infos, key=lambda info: info.mechanism)
            listing.users.append(User(result.user, {_mechanism(info.mechanism): info.iterations for info in infos}))
        elif result.error_code != errors.RESOURCE_NOT_FOUND:
            listing.failures[result.user] = refusal(f"user {result.user}", result.error_code, result.error_message)
    return listing


def _mechanism(number: int) -> str:
    return _NAMES.get(number, f"mechanism {number}")


def alter_password(
    cluster: Cluster, user: str, mechanism: str, password: Secret | None, deadline: Deadline, iterations: int = 0
) -> LogctlError | None:
    """Set a password, or delete it with None; returns the refusal. Apache Kafka takes one change of a user in a
    request. A password that is already gone is no error."""
    from logctl.wire.messages import alter_user_scram_credentials as wire

    request, number = wire.AlterUserScramCredentialsRequest(), MECHANISMS[mechanism]
    if password is None:
        verb, accepted = "delete", errors.RESOURCE_NOT_FOUND
        request.deletions = [wire.ScramCredentialDeletion(user, number)]
    else:
        verb, accepted, salt = f"set the {mechanism} password of", errors.NONE, os.urandom(_SALT_BYTES)
        salted = salted_password(mechanism, password.reveal(), salt, iterations)
        request.upsertions = [wire.ScramCredentialUpsertion(user, number, iterations, salt, salted)]
    results = cluster.ask(request, deadline, item_codes("results")).results
    return refusal_in(results[0], f"cannot {verb} user {user}", accepted) if results else None


def salted_password(mechanism: str, password: str, salt: bytes, iterations: int) -> bytes:
    """Compute the salted password, Hi() of RFC 5802. As in Kafka, the text is UTF-8 without normalization."""
    return hashlib.pbkdf2_hmac(_HASHES[mechanism], password.encode(), salt, iterations)
