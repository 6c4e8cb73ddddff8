"""Users that log in with a password (SCRAM, KIP-554): list, create, alter and delete.

The password is never sent and never stored: it is salted and hashed here (RFC 5802). The cluster reports only mechanism
and iterations of what it stores. A step carries either a `Secret`, which no plan or journal shows, or the place where
the password is found (`env:NAME`, `file:PATH`), which is no secret and is read when the step is done.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.acls.access_settings import enabled_mechanisms, read_settings
from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import Effect, StepContext, on_each
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.client.admin.users import MECHANISMS, User, alter_password, list_users
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.names import near_names
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AlreadyExists, NotFound, OperationFailed, UsageError
from logctl.security.node_principal import NODE_USER
from logctl.security.secret_sources import is_reference, resolve
from logctl.security.secrets import Secret as Secret

EVERY: Final = Resource("user", "*")
"""Looking at it shows every user: {'users': {name: {'mechanisms': {...}}}}."""

LOGIN_SETTINGS: Final = Resource("login-settings", "brokers")
"""Looking at it shows {'mechanisms': [...] or None, 'super_users': [...]}, as far as a broker shows these."""


DEFAULT_ITERATIONS: Final = 8192
LEAST_ITERATIONS: Final = 4096
MOST_ITERATIONS: Final = 16384
"""Kafka's own bounds."""

PLACES: Final = "give the password's source: env:NAME, file:PATH or keyring:SERVICE/USER"


class PasswordSource(TypedDict):
    name: str
    password: NotRequired[Secret | str]  # a stored plan has a placeholder
    password_from: NotRequired[str]


class PasswordArguments(PasswordSource):
    mechanism: str
    iterations: int
    further_mechanisms: NotRequired[list[str]]


class DeleteUserArguments(TypedDict):
    name: str
    mechanisms: NotRequired[Sequence[str]]  # all by default


def observe_users(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the states of the users with these names; '*' stands for all users."""
    described = list_users(session.cluster, session.deadline, None if EVERY.name in names else names)
    states: dict[str, State] = {user.name: user.state() for user in described.users}
    if EVERY.name in names:
        states[EVERY.name] = {"users": {user.name: user.state() for user in described.users}}
    return ObservedStates(states, described.failures)


def observe_login_settings(session: Session, names: tuple[str, ...]) -> ObservedStates:
    super_users = sorted(read_settings(session.cluster, session.deadline).super_users or ())
    state = {"mechanisms": enabled_mechanisms(session.cluster, session.deadline), "super_users": super_users}
    return ObservedStates(dict.fromkeys(names, state), {})


def _enabled(snapshot: Snapshot) -> list[str]:
    """Return the SCRAM mechanisms that listeners may offer: all of them where the brokers do not show the setting."""
    enabled = (snapshot.states.get(LOGIN_SETTINGS) or {}).get("mechanisms", ())
    return [name for name in MECHANISMS if enabled is None or name in enabled]


def default_mechanisms(snapshot: Snapshot) -> list[str]:
    """Return the mechanisms of a new user for which none is named."""
    return _enabled(snapshot) or ["SCRAM-SHA-256"]


def users_seen(snapshot: Snapshot) -> dict[str, User]:
    """Return all users of a snapshot that looked at EVERY."""
    state = snapshot.states.get(EVERY)
    every = {} if state is None else state["users"]
    return {name: User(name, dict(user["mechanisms"])) for name, user in every.items()}


# -- changing them -----------------------------------------------------------------------------------------------------


class Credential(NamedTuple):
    """How a user shall log in. `password`: the secret itself, or where it is found: 'env:NAME' or the like.
    `mechanism` None: all that the user has, or for a new user all that the cluster has enabled."""

    password: Secret | str
    mechanism: str | None = None
    iterations: int = DEFAULT_ITERATIONS

    def check(self) -> None:
        """Raise UsageError for what Kafka would refuse."""
        if self.mechanism is not None:
            check_mechanism(self.mechanism)
        if not LEAST_ITERATIONS <= self.iterations <= MOST_ITERATIONS:
            raise UsageError(
                f"{self.iterations} SCRAM iterations are out of range: Kafka accepts {LEAST_ITERATIONS} to "
                f"{MOST_ITERATIONS}",
                "more SCRAM iterations make a stolen credential harder to crack, and every login slower",
            )
        if not self.password:
            raise UsageError("the password is empty")
        if isinstance(self.password, str) and not is_reference(self.password):
            raise UsageError("a literal password is not accepted: other users of this machine could read it", PLACES)

    def arguments(self, name: str, mechanisms: Sequence[str] = ()) -> PasswordArguments:
        """Return the arguments of the step that sets the password for these mechanisms, or for the credential's own."""
        first, further = mechanisms[0] if mechanisms else self.mechanism, list(mechanisms[1:])
        assert first is not None
        arguments = PasswordArguments(name=name, mechanism=first, iterations=self.iterations)
        if isinstance(self.password, Secret):
            arguments["password"] = self.password
        else:
            arguments["password_from"] = self.password
        return {**arguments, "further_mechanisms": further} if further else arguments


def check_mechanism(mechanism: str) -> None:
    """Raise UsageError for a mechanism that Kafka does not know."""
    if mechanism not in MECHANISMS:
        raise UsageError(f"{mechanism!r} is not a SCRAM mechanism", f"valid mechanisms: {' and '.join(MECHANISMS)}")


def check_name(name: str) -> None:
    """Raise UsageError for a name that cannot be used to log in."""
    if not name:
        raise UsageError("the user name is empty")
    if name == EVERY.name or not name.isprintable():
        hint = "a user name must have only printable characters, and cannot be '*'"
        raise UsageError(f"{name!r} is not a valid user name", hint)


class CreateUser(NamedTuple):
    """Create a user that can log in."""

    name: str
    credential: Credential
    if_not_exists: bool = False

    def check(self) -> None:
        check_name(self.name)
        self.credential.check()

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(Resource("user", self.name), LOGIN_SETTINGS))

    def plan(self, snapshot: Snapshot) -> Plan:
        resource = self.wants().resources[0]
        snapshot.raise_failure(self.name)
        if (existing := snapshot.states.get(resource)) is not None:
            if self.if_not_exists:
                return self._unchanged(existing["mechanisms"])
            raise AlreadyExists(
                f"user {self.name} already exists",
                f"run {Command(t'user alter {self.name}')} to change the password, or add --if-not-exists to keep the "
                "user",
            )
        credential = self.credential
        mechanisms = [credential.mechanism] if credential.mechanism else default_mechanisms(snapshot)
        change = Change(resource, None, {"mechanisms": dict.fromkeys(mechanisms, credential.iterations)})
        undo = Undo(delete.name, f"delete user {self.name}", DeleteUserArguments(name=self.name))
        sentence = f"create user {self.name} with a password ({_described(mechanisms, credential)})"
        step = Step(
            set_password.name, sentence, credential.arguments(self.name, mechanisms), about=(resource,), undo=undo
        )
        plan = Plan(f"create user {self.name}", (change,), (step,), wants=SnapshotRequest(resources=(resource,)))
        return plan.with_consequences((*_not_enabled(mechanisms, snapshot), *self._name_warnings(snapshot)))

    def _name_warnings(self, snapshot: Snapshot) -> Iterator[Consequence]:
        if self.name == NODE_USER:
            message = f"{NODE_USER} is reserved for logctl's nodes, which refuse SCRAM logins with this name"
            yield warning("name-unmatchable", message, user=self.name)
        elif self.name.lower().startswith("user:"):
            message = f"ACLs for User:{self.name[5:]} do not apply to this user: write the name without its type"
            yield warning("name-unmatchable", message, user=self.name)
        elif f"User:{self.name}" in (snapshot.states.get(LOGIN_SETTINGS) or {}).get("super_users", ()):
            message = f"User:{self.name} is in super.users: this user has full access, regardless of ACLs"
            yield warning("super-user-created", message, user=self.name)

    def _unchanged(self, mechanisms: Iterable[str]) -> Plan:
        wanted = self.credential.mechanism
        lacking = f"user {self.name} has no {wanted} password; add the password with {Command('user alter')}"
        return Plan(
            f"create user {self.name}",
            notes=(f"user {self.name} already exists, and keeps its password",),
            consequences=(warning("password-missing", lacking, user=self.name),)
            if wanted and wanted not in mechanisms
            else (),
        )


class AlterUser(NamedTuple):
    """Give a user another password, or one for another mechanism besides those it has. The old password cannot be read,
    so the change cannot be undone. `is_new_user`: the same plan creates the user with this password."""

    name: str
    credential: Credential
    is_new_user: bool = False

    def check(self) -> None:
        check_name(self.name)
        self.credential.check()

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(EVERY, LOGIN_SETTINGS))

    def plan(self, snapshot: Snapshot) -> Plan:
        user = _existing(snapshot, self.name)
        resource, credential = Resource("user", self.name), self.credential
        mechanisms = [credential.mechanism] if credential.mechanism else list(user.mechanisms)
        before = {"mechanisms": {name: user.mechanisms.get(name) for name in mechanisms}}
        change = Change(resource, before, {"mechanisms": dict.fromkeys(mechanisms, credential.iterations)})
        fresh = mechanisms[0] not in user.mechanisms
        undo, consequences = None, _not_enabled(mechanisms, snapshot)
        if fresh:
            arguments = DeleteUserArguments(name=self.name, mechanisms=mechanisms)
            undo = Undo(delete.name, f"delete the {mechanisms[0]} password of user {self.name}", arguments)
        kept = ", ".join(name for name in user.mechanisms if name not in mechanisms)
        if kept and not self.is_new_user:
            message = f"the old password for {kept} stays valid until it is deleted or replaced"
            consequences += (warning("old-password-stays", message, user=self.name),)
        article = "a" if fresh else "a new"
        sentence = f"give user {self.name} {article} password ({_described(mechanisms, credential)})"
        step = Step(
            set_password.name, sentence, credential.arguments(self.name, mechanisms), about=(resource,), undo=undo
        )
        wants = SnapshotRequest(resources=(resource,))
        return Plan(f"alter user {self.name}", (change,), (step,), consequences=consequences, wants=wants)


class DeleteUser(NamedTuple):
    """Take away a user's logins: all of them, or those of `mechanisms`."""

    name: str
    mechanisms: tuple[str, ...] = ()
    if_exists: bool = False

    def check(self) -> None:
        check_name(self.name)
        for mechanism in self.mechanisms:
            check_mechanism(mechanism)

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(EVERY, LOGIN_SETTINGS))

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_failure(self.name)
        title = f"delete user {self.name}"
        if self.if_exists and self.name not in users_seen(snapshot):
            return Plan(title, notes=(f"user {self.name} does not exist",))
        user = _existing(snapshot, self.name)
        going = [mechanism for mechanism in user.mechanisms if not self.mechanisms or mechanism in self.mechanisms]
        notes = tuple(
            f"user {self.name} has no {mechanism} password" for mechanism in self.mechanisms if mechanism not in going
        )
        if not going:
            return Plan(title, notes=notes)
        plan = self._deletion(user, going, notes)
        if f"User:{self.name}" in (snapshot.states.get(LOGIN_SETTINGS) or {}).get("super_users", ()):
            message = f"User:{self.name} is in super.users: administrators and services may depend on this login"
            return plan.with_consequences([warning("super-user-deleted", message, user=self.name)])
        return plan

    def _deletion(self, user: User, going: list[str], notes: tuple[str, ...]) -> Plan:
        resource = Resource("user", self.name)
        whole = len(going) == len(user.mechanisms)
        after: State = None if whole else {"mechanisms": dict.fromkeys(going)}
        before = {"mechanisms": {mechanism: user.mechanisms[mechanism] for mechanism in going}}
        what = f"delete user {self.name}" if whole else f"delete the {', '.join(going)} password of user {self.name}"
        arguments = DeleteUserArguments(name=self.name, mechanisms=going)
        sentence = f"{what}; the password cannot be restored"
        step = Step(delete.name, sentence, arguments, about=(resource,))
        change = Change(resource, before, after)
        return Plan(
            what,
            changes=(change,),
            steps=(step,),
            notes=notes,
            wants=SnapshotRequest(resources=(resource,)),
        )


def _existing(snapshot: Snapshot, name: str) -> User:
    snapshot.raise_failure(name)
    users = users_seen(snapshot)
    if name not in users:
        raise unknown_user(name, users)
    return users[name]


def unknown_user(name: str, existing: Iterable[str]) -> OperationFailed:
    """Return the refusal for a user that does not exist, with names that look alike."""
    near = " or ".join(near_names(name, existing))
    hint = f"did you mean the user {near}?" if near else f"run {Command(t'user create {name}')} to create the user"
    return NotFound(f"user {name} does not exist", hint)


def _described(mechanisms: Sequence[str], credential: Credential) -> str:
    return f"{' and '.join(mechanisms)}, {credential.iterations} iterations"


def _not_enabled(mechanisms: Sequence[str], snapshot: Snapshot) -> tuple[Consequence, ...]:
    """Return the warning about a password that no listener asks for, on a cluster that has SCRAM logins."""
    enabled = _enabled(snapshot)
    if not enabled or set(mechanisms) & set(enabled):
        return ()
    message = f"{mechanisms[0]} is not in sasl.enabled.mechanisms: to log in, the user needs a {enabled[0]} password"
    return (warning("mechanism-disabled", message, mechanism=mechanisms[0]),)


# -- the actions of the steps ------------------------------------------------------------------------------------------


def _password_effects(arguments: PasswordArguments, context: StepContext) -> Iterator[Effect]:
    user = Resource("user", arguments["name"])
    if (before := context.before.get(user, {})) is None:
        return
    yield Effect(resource=user)
    mechanisms = (arguments["mechanism"], *arguments.get("further_mechanisms", ()))
    if replaced := " or ".join(filter(before.get("mechanisms", {}).get, mechanisms)):
        clients = f"clients that use the old password of {user} with {replaced}"
        yield Effect(Risk.DISRUPTIVE, warning("password-replaced", f"{clients} fail when they next connect"))


@action("user.set", _password_effects, apis=("AlterUserScramCredentials",), words="set a password", harms_clients=True)
def set_password(session: Session, arguments: PasswordArguments, dry: bool) -> Outcomes:
    """Salt, hash and set a password by AlterUserScramCredentials; Kafka has no dry run for this request."""
    need(session.cluster, "AlterUserScramCredentials", session.deadline)
    name, iterations = arguments["name"], arguments["iterations"]
    if dry:
        return {}
    password = _password(arguments)
    for mechanism in (arguments["mechanism"], *arguments.get("further_mechanisms", ())):
        if error := alter_password(session.cluster, name, mechanism, password, session.deadline, iterations):
            break
    return {Resource("user", name): error}


@action(
    "user.delete",
    on_each("user", "name", Risk.DESTRUCTIVE, deletes=True),
    apis=("AlterUserScramCredentials",),
    is_restorable=True,
)
def delete(session: Session, arguments: DeleteUserArguments, dry: bool) -> Outcomes:
    """Delete a user's logins: those of `mechanisms`, all when it names none. Kafka has no dry run for this request."""
    cluster, deadline = session.cluster, session.deadline
    need(cluster, "AlterUserScramCredentials", deadline)
    if dry:
        return {}
    name = arguments["name"]
    mechanisms = arguments.get("mechanisms") or _mechanisms_of(cluster, name, deadline)
    refusals = [alter_password(cluster, name, mechanism, None, deadline) for mechanism in mechanisms]
    return {Resource("user", name): next(filter(None, refusals), None)}


def _mechanisms_of(cluster: Cluster, name: str, deadline: Deadline) -> Iterable[str]:
    return [mechanism for user in list_users(cluster, deadline, [name]).users for mechanism in user.mechanisms]


def typed_password(text: str) -> Secret:
    """Return the password typed at the terminal or read from stdin. Raises UsageError when it is empty."""
    if not text:
        raise UsageError("cannot set SCRAM credentials: the password is empty")
    return Secret(text)


def refuse_unreadable(user: str, place: str) -> None:
    """Raise UsageError when there is no password at the place that was named."""
    _password({"name": user, "password_from": place})


def _password(arguments: PasswordSource) -> Secret:
    held = arguments.get("password")
    if isinstance(held, Secret):
        return held
    purpose = f"the password of user {arguments['name']}"
    if "password_from" not in arguments:
        raise UsageError(
            f"{purpose} is not in the plan: plans never store secrets",
            "create the plan again with --password env:NAME or --password file:PATH",
        )
    password = resolve(arguments["password_from"], purpose, _nobody_to_ask)
    if not password:
        source = arguments["password_from"]
        raise UsageError(f"{purpose}, read from {source}, is empty", f"{source} must contain the password")
    return password


def _nobody_to_ask(purpose: str) -> str:
    raise UsageError(f"cannot prompt for {purpose} while the change is being applied", PLACES)


LOGIN_SETTINGS_KIND: Final = ResourceKind("login-settings", observe=observe_login_settings)
