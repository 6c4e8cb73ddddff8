"""Delegation tokens (KIP-48): list, create, renew and expire.

The secret of a token is never shown or journalled. A new one is written to a file of client properties; later commands
name a token by its id and get the secret from the cluster.
"""

from __future__ import annotations

import os
from base64 import b64encode
from pathlib import Path
from typing import Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.client.admin.tokens import DelegationToken, create_token, list_tokens, set_token_expiry
from logctl.client.deadline import Backoff
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, NotFound, OperationFailed, UsageError
from logctl.common.files.text import reason
from logctl.local import local_nodes
from logctl.security.sasl import jaas

UNSET_MS: Final = -1
"""As a lifetime or a renewal: the longest that the cluster allows. As an expiry: at once."""


def _state(token: DelegationToken) -> State:
    return {"issued": True, "id": token.token_id, "owner": token.owner, "expires_ms": token.expires_ms}


def observe_tokens(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return ObservedStates(
        {name: _state(token) for name, token in list_tokens(session.cluster, session.deadline).items()}, {}
    )


def observe_token_files(session: Session, paths: tuple[str, ...]) -> ObservedStates:
    """Return the token in each file, as the cluster has it."""
    known = observe_tokens(session, ()).states
    states = {path: known.get(_id_in(path), {"issued": False}) for path in paths if os.path.lexists(path)}
    return ObservedStates(states, {})


def _id_in(path: str) -> str:
    try:
        return jaas.parse(local_nodes.read_properties(Path(path))["sasl.jaas.config"]).options["username"]
    except KeyError, UsageError:
        return ""


class CreateTokenArguments(TypedDict):
    path: str
    owner: str | None
    renewers: tuple[str, ...]
    lifetime_ms: int
    mechanism: str


class ExpiryArguments(TypedDict):
    verb: str
    token_id: str
    period_ms: int


class CreateToken(NamedTuple):
    """A new token in the file at `path`. Without an `owner` it is the user's own."""

    path: str
    owner: str | None
    renewers: tuple[str, ...]
    lifetime_ms: int
    mechanism: str
    if_not_exists: bool = False

    def check(self) -> None:
        for principal in self.renewers if self.owner is None else (self.owner, *self.renewers):
            if not principal.startswith("User:") or principal == "User:":
                raise UsageError(f"{principal!r} is not a valid principal", "write the principal as User:NAME")

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(Resource("token-file", self.path),))

    def plan(self, snapshot: Snapshot) -> Plan:
        [resource] = self.wants().resources
        if snapshot.states[resource] is not None:
            if self.if_not_exists:
                return Plan("create a delegation token", notes=(f"{self.path} already exists",))
            raise UsageError(f"{self.path} already exists", "choose a new file to save the delegation token in")
        title = f"create a delegation token{f' for {self.owner}' if self.owner else ''} and save it in {self.path}"
        path, owner, renewers, lifetime_ms, mechanism, _ = self
        arguments = CreateTokenArguments(
            path=path, owner=owner, renewers=renewers, lifetime_ms=lifetime_ms, mechanism=mechanism
        )
        step = Step(create.name, title, arguments)
        return Plan(title, changes=(Change(resource, None, {"issued": True}),), steps=(step,), wants=self.wants())


class ChangeTokenExpiry(NamedTuple):
    """Change when a delegation token expires. `verb`: renew or expire. The token then ends `period_ms` from now, or
    earlier at a limit of the cluster."""

    verb: str
    token_id: str
    period_ms: int
    if_exists: bool = False

    def check(self) -> None:
        """Accept any text as a token id."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(Resource("token", self.token_id),))

    def plan(self, snapshot: Snapshot) -> Plan:
        [resource] = self.wants().resources
        seen = snapshot.states[resource]
        if seen is None:
            if self.if_exists:
                return Plan(f"{self.verb} delegation token {self.token_id}", notes=(_unknown(self.token_id).message,))
            raise _unknown(self.token_id)
        title = f"{self.verb} delegation token {self.token_id} of {seen['owner']}"
        if self.period_ms != UNSET_MS:
            title += f": the token expires in at most {duration_text(self.period_ms)}"
        risk = Risk.DESTRUCTIVE if self.verb == "expire" else Risk.SAFE
        before = {"owner": seen["owner"]}
        after = None if (self.verb, self.period_ms) == ("expire", UNSET_MS) else before
        arguments = ExpiryArguments(verb=self.verb, token_id=self.token_id, period_ms=self.period_ms)
        step = Step(EXPIRE.name if self.verb == "expire" else RENEW.name, title, arguments, risk)
        return Plan(title, changes=(Change(resource, before, after),), steps=(step,), wants=self.wants())


def _unknown(token_id: str) -> OperationFailed:
    return NotFound(
        f"delegation token {token_id} does not exist, or is not yours",
        f"run {Command('token list')} to list your delegation tokens",
    )


@action("token.create", apis=("CreateDelegationToken",))
def create(session: Session, arguments: CreateTokenArguments, dry: bool) -> Outcomes:
    """Create a delegation token, and write its file. A token whose file cannot be written is expired again."""
    wanted = CreateToken(**arguments)
    if dry:
        return {}
    cluster, deadline = session.cluster, session.deadline
    try:
        token_id, hmac = create_token(cluster, wanted.owner, wanted.renewers, wanted.lifetime_ms, deadline)
    except DeadlineExceeded as lost:  # waiting cannot help: only the answer has the secret for the file
        lost.hint = (
            f"no token file was written: expire a new token that {Command('token list')} shows, and repeat the command"
        )
        return {Resource("token-file", wanted.path): lost}
    login = f'username="{token_id}" password="{b64encode(hmac).decode()}" tokenauth="true"'
    text = f"sasl.mechanism={wanted.mechanism}\nsasl.jaas.config={jaas.SCRAM_MODULE} required {login};\n"
    try:
        local_nodes.write_private(Path(wanted.path), text)
    except OSError as error:
        set_token_expiry(cluster, hmac, UNSET_MS, deadline, renew=False)
        raise OperationFailed(
            f"the token file {wanted.path} cannot be written: {reason(error)}",
            "the new delegation token could not be saved and is no longer valid; "
            "repeat the command with a writable path for the token file",
        ) from None
    return {Resource("token-file", wanted.path): None}


def change_expiry(session: Session, arguments: ExpiryArguments, dry: bool) -> Outcomes:
    """Renew or expire a token, and wait until the broker shows the expiry time that the controller returned."""
    cluster, deadline = session.cluster, session.deadline
    verb, token_id, period_ms, _ = ChangeTokenExpiry(**arguments)
    if dry:
        return {}
    token = list_tokens(cluster, deadline).get(token_id)
    if token is None:
        raise _unknown(token_id)
    expiry_ms = set_token_expiry(cluster, token.hmac, period_ms, deadline, renew=verb == "renew")
    backoff = Backoff()
    while token is not None and token.expires_ms != expiry_ms and not deadline.expired:
        backoff.pause(deadline)
        token = list_tokens(cluster, deadline).get(token_id)
    return {Resource("token", token_id): None}


RENEW: Final = action("token.renew", apis=("RenewDelegationToken",))(change_expiry)
EXPIRE: Final = action("token.expire", apis=("ExpireDelegationToken",))(change_expiry)

TOKEN_FILE_KIND: Final = ResourceKind("token-file", observe=observe_token_files, shown_by="token list")
