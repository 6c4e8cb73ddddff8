"""Seeded changes for the law of routes.

A case first creates the state that its change leads to, and then makes the opposite change with logctl. The undo of
that plan is then one more way to ask for the change.
"""

from collections.abc import Callable
from math import inf
from typing import NamedTuple

from confluent_kafka.admin import ScramMechanism
from support.change_laws.secured_site import DAY_MS, HOUR_MS

_DEFAULTS = {
    "cleanup.policy": "delete",
    "retention.ms": 7 * DAY_MS,
    "retention.bytes": -1,
    "max.message.bytes": 1_048_588,
    "segment.bytes": 2**30,
}
_VALUES = {
    "cleanup.policy": ("compact", "delete", "compact,delete"),
    "retention.ms": (-1, 2 * HOUR_MS, 90 * DAY_MS),
    "retention.bytes": (-1, 2000),
    "max.message.bytes": (50_000, 3_000_000),
    "segment.bytes": (2**20, 2**26),
    "min.insync.replicas": (1, 2, 3),
}
_BROKER_NAMES = {
    "cleanup.policy": "log.cleanup.policy",
    "retention.ms": "log.retention.ms",
    "retention.bytes": "log.retention.bytes",
    "max.message.bytes": "message.max.bytes",
}
_EDITS = (
    ({"cleanup.policy": "compact", "retention.ms": -1}, {"cleanup.policy": "delete"}),
    ({"retention.ms": 90 * DAY_MS}, {"cleanup.policy": "compact"}),
    ({"cleanup.policy": "compact"}, {"retention.ms": -1}),
    ({"max.message.bytes": 3_000_000}, {"max.message.bytes": 3_000_000, "segment.bytes": 2**20}),
)
"""Settings before and after, whose effect depends on two settings. Independent choices would rarely find these."""
_POSITIONAL = ("name", "settings", "limits")


class Request(NamedTuple):
    """A change as the step of a playbook."""

    change: str
    arguments: dict

    @property
    def line(self):
        words = [self.change]
        for name, value in self.arguments.items():
            is_positional = name in _POSITIONAL or (name, self.change) == ("topic", "topic alter")
            option = "" if is_positional else f"--{name.replace('_', '-')} "
            values = [f"{key}={entry}" for key, entry in value.items()] if isinstance(value, dict) else value
            entries = values if isinstance(values, list) else [values]
            words += [option.strip() if entry is True else f"{option}{entry}" for entry in entries]
        return " ".join(words)


class Case(NamedTuple):
    request: Request
    situation: str
    """What the request does not show, for a failure's message."""
    state: dict | None
    """The state file that declares the result."""
    opposite_id: str | None
    """The plan whose undo makes the change."""
    meanwhile: Callable[[], None]
    """Changes the circumstances, after a plan was saved and before the routes are compared."""
    deletes_records: bool = False
    refuses_writes: bool = False
    is_protected: bool = False


class CaseBuilder:
    """Has a method for each subject. `cleanup` is an ExitStack, and `home` gets the opposite change."""

    def __init__(self, site, random, home, cleanup):
        self._site, self._random, self._home, self._cleanup = site, random, home, cleanup
        rule = random.choice(("free", "free", "free", "free", "kept", "frozen", "ruled"))
        self._is_protected = rule in ("kept", "frozen")
        self._user = f"{rule}-{next(site.numbers)}"
        self._topic = f"shop.{self._user}"

    def settings(self):
        before, after = self._random.choice(_EDITS) if self._random.random() < 0.3 else self._two_states(_VALUES)
        unchanged = dict(before.items() & after.items())
        self._create_topic(dict(after.items() - unchanged.items()), (1, 2, 3))
        opposite_id = self._apply(_config_request({"topic": self._topic}, after, before))

        def meanwhile():
            self._site.configure(self._topic, unchanged)
            self._site.settle()
            self._fill(before)

        request = _config_request({"topic": self._topic}, before, after)
        case = Case(request, f"from {before}", self._topic_state(configs=after), opposite_id, meanwhile)
        return self._with_harm(case, before, after)

    def defaults(self):
        before, after = self._two_states({name: _VALUES[name] for name in _BROKER_NAMES})
        old, new = ({_BROKER_NAMES[name]: value for name, value in state.items()} for state in (before, after))
        entity = {"broker_defaults": True}
        self._cleanup.callback(self._site.apply, f"config unset --broker-defaults {' '.join(old | new)}")
        if new:
            self._site.apply(_config_request(entity, {}, new).line)
        opposite_id = self._apply(_config_request(entity, new, old))

        def meanwhile():
            self._create_topic({})
            self._fill(before)

        case = Case(_config_request(entity, old, new), f"from {old}, with {self._topic}", None, opposite_id, meanwhile)
        return self._with_harm(case, before, after)

    def partitions(self):
        total, policy = self._random.choice((2, 3)), self._random.choice(("delete", "compact"))
        self._create_topic({})
        self._fill({})
        request = Request("topic alter", {"topic": self._topic, "partitions": total})
        state = self._topic_state(partitions=total, configs={"cleanup.policy": policy})
        return Case(request, policy, state, None, lambda: self._site.configure(self._topic, {"cleanup.policy": policy}))

    def replicas(self):
        before, after = self._random.choice(((2, 1), (3, 1), (3, 2), (1, 3), (2, 3)))
        minimum = {"min.insync.replicas": self._random.choice((1, 2, 2, 3))}
        self._create_topic({}, range(1, after + 1))
        brokers = ",".join(map(str, range(1, before + 1)))
        opposite = f"reassign move {self._topic}:0 --to {brokers} --throttle none --allow fewer-replicas"
        opposite_id = self._site.apply(opposite, self._home)
        return Case(
            Request("topic alter", {"topic": self._topic, "replication_factor": after}),
            f"from {before} replicas, with {minimum}",
            self._topic_state(replication_factor=after, configs=minimum),
            opposite_id,
            lambda: self._site.configure(self._topic, minimum),
            refuses_writes=after < minimum["min.insync.replicas"] <= before,
        )

    def acls(self):
        verb, opposite = self._random.sample(("grant", "revoke"), 2)
        permission, operation = self._random.choice(("allow", "deny")), self._random.choice(("read", "write", "all"))
        pattern, principal = self._random.choice(("literal", "prefixed")), f"User:{self._user}"
        has_wider_right = permission == "deny" or self._random.random() < 0.3
        self._create_topic({})
        self._cleanup.callback(self._site.delete_acls, self._user)
        acl = {"principal": principal, "resource_type": "topic", "resource_name": self._topic, "operation": operation}
        declared = [acl | {"resource_name": "*", "operation": "all"}] if has_wider_right else []
        if verb == "grant":
            declared.append(acl | {"permission": permission, "pattern_type": pattern})
            name = f"{self._topic}*" if pattern == "prefixed" else self._topic
            self._site.add_acls(self._user, f"{operation} topic {name}", permission=permission)
            self._site.settle()
        option = "principal" if permission == "allow" else "deny_principal"
        arguments = {option: principal, "operation": operation, "topic": self._topic, "pattern": pattern}
        wider_rights = ["all topic *"] if has_wider_right else []
        return Case(
            Request(f"acl {verb}", arguments),
            f"beside {wider_rights}",
            {"scope": {"acls": [principal]}, "acls": declared},
            self._apply(Request(f"acl {opposite}", arguments)),
            lambda: self._site.add_acls(self._user, *wider_rights),
        )

    def users(self):
        keeps_password = self._random.random() < 0.5
        arguments, declared = {"name": self._user}, []
        password = {"name": self._user, "password": "env:PASSWORD", "mechanism": "SCRAM-SHA-512"}
        self._cleanup.callback(self._site.delete_acls, self._user)
        if keeps_password:
            self._site.add_user(self._user, mechanism=ScramMechanism.SCRAM_SHA_256)
            self._site.settle()
            arguments["mechanism"] = "SCRAM-SHA-512"
            declared.append({"name": self._user, "mechanisms": ["SCRAM-SHA-256"]})
        rights = self._random.choice(([], ["read topic shop.*"]))
        return Case(
            Request("user delete", arguments),
            f"with the rights {rights}",
            {"scope": {"users": [self._user]}, "users": declared},
            self._apply(Request("user alter" if keeps_password else "user create", password)),
            lambda: self._site.add_acls(self._user, *rights),
        )

    def quotas(self):
        limit = self._random.choice(("producer_byte_rate", "consumer_byte_rate", "request_percentage"))
        before, after = self._random.sample((None, 1, 200, 5_000_000), 2)

        def request(value):
            if value is None:
                return Request("quota unset", {"user": self._user, "limits": [limit]})
            return Request("quota set", {"user": self._user, "limits": {limit: value}})

        if after:
            self._site.apply(request(after).line)
        declared = [{"user": self._user, "limits": {limit: after}}] if after else []
        state = {"scope": {"quotas": [f"user={self._user}"]}, "quotas": declared}
        opposite_id = self._apply(request(before))
        return Case(request(after), f"from {before}", state, opposite_id, lambda: self._site.add_user(self._user))

    def _two_states(self, values):
        def state():
            return {name: self._random.choice(some) for name, some in values.items() if self._random.random() < 0.5}

        while True:
            before = state()
            after = state() | {name: value for name, value in before.items() if self._random.random() < 0.3}
            if before != after:
                return before, after

    def _apply(self, request):
        return self._site.apply(request.line, self._home)

    def _create_topic(self, settings, replicas=(1, 2)):
        self._site.create_topic(self._topic, settings, replicas)
        self._cleanup.callback(self._site.delete_topic, self._topic)

    def _topic_state(self, **fields):
        return {"scope": {"topics": [self._topic]}, "topics": [{"name": self._topic, **fields}]}

    def _fill(self, settings):
        """Write two values of a key, which the settings accept and keep, and which a group has not read."""
        self._site.write(self._topic, "aa", _record_age_ms(settings), _record_bytes(settings))
        self._site.commit("shop.readers", self._topic, 0)

    def _with_harm(self, case, before, after):
        """Add what the brokers would do to the records of `_fill`. This uses no code of logctl."""
        expires = _limit(after, "retention.ms") < _record_age_ms(before)
        overflows = _limit(after, "retention.bytes") < _record_bytes(before) < _limit(before, "retention.bytes")
        compacts = "compact" in _policy(after) and "compact" not in _policy(before)
        return case._replace(
            deletes_records=expires or overflows or compacts,
            refuses_writes=_largest_batch_bytes(after) < _record_bytes(before),
            is_protected=self._is_protected,
        )


def _config_request(entity, before, after):
    changed = {name: str(value) for name, value in after.items() if before.get(name) != value}
    removed = [name for name in before if name not in after]
    if not changed:
        return Request("config unset", entity | {"settings": removed})
    return Request("config set", entity | {"settings": changed} | ({"delete_config": removed} if removed else {}))


def _policy(settings):
    return (_DEFAULTS | settings)["cleanup.policy"].split(",")


def _limit(settings, name):
    value = (_DEFAULTS | settings)[name]
    return value if value >= 0 and "delete" in _policy(settings) else inf


def _largest_batch_bytes(settings):
    return min((_DEFAULTS | settings)[name] for name in ("max.message.bytes", "segment.bytes"))


def _record_age_ms(settings):
    return min(_limit(settings, "retention.ms"), 200 * DAY_MS) // 2


def _record_bytes(settings):
    return max(size for size in (3000, 60_000, 1_100_000) if 2 * size < _largest_batch_bytes(settings))
