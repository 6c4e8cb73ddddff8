"""What a failover or a restore means for the connectors of Kafka Connect.

The connectors are read from the workers' config topics, because the workers have usually stopped by then. No value
of a connector's setting is shown.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Literal, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names, with_noun
from logctl.admin.records.single_write import write_record
from logctl.admin.restoring.replaced import ReplacedTopics, ReplacedTopicsHook
from logctl.admin.restoring.target import restored_resource
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError
from logctl.common.system import shell_words
from logctl.services.connect.admin.repeated_records import repeat_consequences
from logctl.services.registry.plugin import REGISTRY
from logctl.wire.records import NewRecord

PAUSED: Final = "paused-connectors"
_KEY_PREFIX: Final = b"connector-"
_STATE_PREFIX: Final = b"target-state-"
_NAMED_CONNECTORS: Final = 100

ConnectorSettings = Mapping[str, Any]


class StorePausedArguments(TypedDict):
    topic: str
    connectors: list[str]


def _consequences(session: Session, event: ReplacedTopics) -> Iterator[Consequence]:
    """Yield what the connectors of each config topic need in this cluster."""
    offset_topics = sorted(name for name, role in event.roles.items() if role == "offset" and not event.keeps(name))
    for topic in _config_topics(event):
        connectors, halted = stored_connectors(event.newest_values(topic))
        if not event.keeps(topic):
            yield from left_consequences(connectors, [topic, *offset_topics], event.names) if event.mirror else ()
            continue
        if event.mirror:
            yield from _uncopied_consequences(connectors, event, offset_topics)
        yield from _address_consequences(connectors, registry_urls(session))
        if (running := [name for name in connectors if name not in halted]) and event.mirror:
            effect = "copied as running, so the target's first worker starts the tasks, with the source's settings"
            yield _warning("connectors-start-with-worker", running, effect, "change the settings once that worker runs")
        if event.is_complete:
            continue
        if event.mirror and connectors:
            yield _returning_worker_warning(list(connectors))
        for name, settings in connectors.items():
            if not _is_sink(settings):
                yield _stale_offsets_warning(name, "copied" if event.mirror else "restored")
                yield from repeat_consequences(session, name, settings) if event.mirror else ()


def _config_topics(event: ReplacedTopics) -> list[str]:
    return sorted(name for name, role in event.roles.items() if role == "config")


def _pause_connectors(event: ReplacedTopics) -> Plan:
    """Plan to pause the running connectors of another cluster, which may still run them there."""
    changes, steps = [], []
    for topic in filter(event.keeps, _config_topics(event) if event.is_foreign else ()):
        connectors, halted = stored_connectors(event.newest_values(topic))
        if running := [name for name in connectors if name not in halted]:
            sentence = (
                f"store {with_noun('connector', running, 10)} as paused, so that no sink writes twice; start each with "
                f"{Command('connector resume NAME')} once the original cluster no longer runs it"
            )
            resource, arguments = Resource(PAUSED, topic), StorePausedArguments(topic=topic, connectors=running)
            changes.append(Change(resource, None, {BY_STEP: True}))
            steps.append(Step(store_paused.name, sentence, arguments, about=(resource, restored_resource(topic))))
    return Plan("", tuple(changes), tuple(steps))


@action("paused-connectors.store")
def store_paused(session: Session, arguments: StorePausedArguments, dry: bool) -> Outcomes:
    """Append the record with which a worker pauses a connector, for each connector."""
    for name in () if dry else arguments["connectors"]:
        session.deadline.renew()
        record = NewRecord(_STATE_PREFIX + name.encode(), b'{"state":"PAUSED"}')
        write_record(session.cluster, record, arguments["topic"], 0, session.deadline)
    sentence = f"stored {with_noun('connector', arguments['connectors'], 10)} as paused"
    return {} if dry else explained(Resource(PAUSED, arguments["topic"]), sentence, {BY_STEP: True})


def stored_connectors(values: Mapping[bytes, bytes]) -> tuple[dict[str, ConnectorSettings], set[str]]:
    """Return the connectors' settings in a config topic's newest values, and the paused and stopped connectors."""
    connectors: dict[str, ConnectorSettings] = {}
    halted = set()
    for key, value in sorted(values.items()):
        if key.startswith((_KEY_PREFIX, _STATE_PREFIX)):
            with suppress(ValueError, TypeError, KeyError, AttributeError, RecursionError):
                document = json.loads(value)
                payload = document.get("payload", document)
                if key.startswith(_KEY_PREFIX):
                    connectors[key.removeprefix(_KEY_PREFIX).decode()] = dict(payload["properties"])
                elif payload["state"] != "STARTED":  # a stopped connector has PAUSED in this field
                    halted.add(key.removeprefix(_STATE_PREFIX).decode())
    return connectors, halted


def _stale_offsets_warning(name: str, how: Literal["copied", "restored"]) -> Consequence:
    """Return the warning for a source connector whose offsets may be older than its system's state."""
    commands = ", ".join(str(Command(t"connector {verb} {name}")) for verb in ("stop", "reset-offsets", "resume"))
    effect = (
        f"the {how} offsets may be stale, so the connector can fail, repeat records, or miss the changes that "
        f"were not {how}"
    )
    advice = (
        f"for a new snapshot, run once the target's worker runs: {commands}; the connector then writes all its "
        "records again, but none for a row that was deleted meanwhile"
    )
    return _warning("connector-offsets-stale", [name], effect, advice)


def _returning_worker_warning(names: list[str]) -> Consequence:
    """Return the warning about the lost cluster's worker. Its commands must not get the flags of the target."""
    effect = "also stored on the lost cluster, whose worker would run the tasks a second time when that cluster returns"
    advice = (
        "bring the old cluster back without its Connect worker: `logctl up --detach --data DIR --with none` starts "
        "only the nodes, and --with can name the other services; start that worker only after a failback"
    )
    return _warning("connectors-return-with-source", names, effect, advice)


def registry_urls(session: Session) -> list[str]:
    """Return the addresses of the target's registry; empty if they are unknown."""
    try:
        service = find_service(session, REGISTRY)
    except Cancelled:
        raise
    except LogctlError:
        return []
    return [] if service is None else list(service.urls)


def _is_sink(settings: ConnectorSettings) -> bool:
    return bool(settings.get("topics") or settings.get("topics.regex"))


def _listed(value: object) -> set[str]:
    return {word.strip().rstrip("/") for word in str(value).split(",")}


def _warning(kind: str, names: list[str], effect: str, advice: str) -> Consequence:
    subject = f"connector{'s' * (len(names) > 1)} {join_names(names, _NAMED_CONNECTORS)}"
    return warning(kind, f"{subject}: {effect}", advice, connectors=names)


def _topic_options(topics: Collection[str]) -> str:
    return shell_words.join([word for topic in topics for word in ("--topic", topic)])


def left_consequences(
    connectors: Mapping[str, ConnectorSettings], state_topics: Collection[str], copied: Collection[str]
) -> Iterator[Consequence]:
    """Yield a warning for the connectors that may use mirrored topics. Only a sink's settings name its topics."""
    names = [
        name
        for name, settings in connectors.items()
        if not settings.get("topics") or not _listed(settings["topics"]).isdisjoint(copied)
    ]
    if names:
        effect = (
            "the settings stay on the source cluster; a source connector that is created anew on the target reads its "
            "system from the beginning"
        )
        advice = (
            f"to carry the connectors over, first add {_topic_options(state_topics)} to `logctl mirror run` without "
            "--prefix, and start the target's workers only after the failover"
        )
        yield _warning("connectors-left", names, effect, advice)


def _uncopied_consequences(
    connectors: Mapping[str, ConnectorSettings], event: ReplacedTopics, offset_topics: Collection[str]
) -> Iterator[Consequence]:
    """Yield the offsets that the connectors lack after a failover."""
    sources = [name for name, settings in connectors.items() if not _is_sink(settings)]
    if sources and offset_topics:
        effect = "if the source offsets are in a topic that is not copied, the connector reads its system again"
        advice = f"first add {_topic_options(offset_topics)} to `logctl mirror run`"
        yield _warning("connector-offsets-left", sources, effect, advice)
    for name, settings in connectors.items():
        group = str(settings.get("consumer.override.group.id") or f"connect-{name}")
        if _is_sink(settings) and not event.moves_group(group):
            effect = f"group {group} is not mirrored, so the sink reads its topics again from the beginning"
            advice = f"first run the mirror with groups that include {group}"
            yield _warning("connector-group-left", [name], effect, advice)


def _address_consequences(connectors: Mapping[str, ConnectorSettings], urls: Sequence[str]) -> Iterator[Consequence]:
    """Yield the settings that name another registry than that at `urls`, and those that name brokers."""
    own = {url.rstrip("/") for url in urls}
    for name, settings in connectors.items():
        named = (key for key in settings if key.endswith("schema.registry.url"))
        if keys := [key for key in named if own.isdisjoint(_listed(settings[key]))]:
            pairs = [f"{key}={','.join(urls) or 'URL'}" for key in keys]
            effect = f"the settings keep the original's schema registry in {join_names(keys, 10)}"
            advice = (
                f"to use this cluster's registry, run {Command(t'connector set {name} {pairs}')} once a worker runs"
            )
            yield _warning("connector-keeps-registry", [name], effect, advice)
        if brokers := [key for key in settings if key.endswith("bootstrap.servers")]:
            effect = f"the settings keep the brokers' addresses in {join_names(brokers, 10)}"
            advice = (
                f"if these are the original's brokers, change them with {Command(t'connector set {name} NAME=VALUE')}"
            )
            yield _warning("connector-keeps-brokers", [name], effect, advice)


HOOK: Final = ReplacedTopicsHook(_consequences, _pause_connectors)
PAUSED_KIND: Final = ResourceKind(
    PAUSED,
    actions=(store_paused,),
    observe=lambda session, names: ObservedStates({}, {}),  # no worker runs yet that could report a state
    shown_by="connector list",
    previews_states=False,
)
