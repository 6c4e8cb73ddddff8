"""The consequences of a failover for the connectors of Kafka Connect.

The connectors are read from the workers' config topics, because the workers have usually stopped before a failover. No
value of a connector's setting is shown.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Literal

from logctl.admin.changes.consequence import Consequence, unknown, warning
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.routing import Cluster
from logctl.client.service_records import customary_format
from logctl.client.service_topics import recognise_topics
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, DeadlineExceeded, LogctlError, OperationFailed
from logctl.common.system import shell_words
from logctl.services.mirror.admin.repeated_records import repeat_consequences
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.state_reader import NewestValues
from logctl.services.registry.plugin import REGISTRY

_KEY_PREFIX: Final = b"connector-"
_STATE_PREFIX: Final = b"target-state-"
_NAMED_CONNECTORS: Final = 100

ConnectorSettings = Mapping[str, Any]


def connector_consequences(
    session: Session, source: Cluster | None, definition: MirrorDefinition, copied: Collection[str]
) -> Iterator[Consequence]:
    """Yield what the source's connectors need. Without the source, only the copied connectors are known."""
    session.deadline.renew()
    cluster = source or session.cluster
    try:
        names = {topic.name for topic in cluster.refresh(session.deadline, None).topics}
        candidates = [name for name in names if customary_format(name) or name in definition.topics]
        recognised = recognise_topics(
            cluster, [name for name in candidates if source or name in copied], session.deadline
        )
        roles = {name: entry.format.role for name, entry in recognised.items() if entry.format and entry.is_certain}
        offset_topics = sorted(name for name, role in roles.items() if role == "offset" and name not in copied)
        for topic in sorted(name for name, role in roles.items() if role == "config"):
            stored = NewestValues(cluster, topic)
            stored.catch_up(session.deadline, 1.0)
            connectors, halted = stored_connectors(stored.values)
            if topic in copied and not definition.has_prefix:
                yield from carried_consequences(connectors, definition, offset_topics, registry_urls(session))
                yield from _start_consequences(connectors, halted, is_source_lost=source is None)
                if source is None and connectors:
                    yield _returning_worker_warning(list(connectors))
                for name, settings in connectors.items():
                    if source is None and not _is_sink(settings):
                        yield from repeat_consequences(session, name, settings)
            else:
                yield from left_consequences(connectors, [topic, *offset_topics], copied)
    except (AccessDenied, OperationFailed, DeadlineExceeded) as error:
        yield unknown(f"cannot check whether connectors use the mirrored topics: {error.message}")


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


def _start_consequences(
    connectors: Mapping[str, ConnectorSettings], halted: Collection[str], *, is_source_lost: bool
) -> Iterator[Consequence]:
    """Yield which connectors start by themselves, and which source connectors may have stale offsets."""
    if running := [name for name in connectors if name not in halted]:
        effect = "copied as running, so the target's first worker starts the tasks, with the source's settings"
        advice = "change the settings as soon as that worker runs"
        yield _warning("connectors-start-with-worker", running, effect, advice)
    for name in (name for name, settings in connectors.items() if is_source_lost and not _is_sink(settings)):
        yield stale_offsets_warning(name, "copied")


def stale_offsets_warning(name: str, how: Literal["copied", "restored"]) -> Consequence:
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


def registry_changes(
    connectors: Mapping[str, ConnectorSettings], urls: Sequence[str]
) -> Iterator[tuple[str, list[str], Command]]:
    """Yield each connector that names none of the registry's `urls`, with those settings and the correcting command."""
    for name, settings in connectors.items():
        keys = [
            key
            for key, value in settings.items()
            if key.endswith("schema.registry.url") and _listed(value).isdisjoint(url.rstrip("/") for url in urls)
        ]
        if keys:
            pairs = [f"{key}={','.join(urls) or 'URL'}" for key in keys]
            yield name, keys, Command(t"connector set {name} {pairs}")


def carried_consequences(
    connectors: Mapping[str, ConnectorSettings],
    definition: MirrorDefinition,
    uncopied_offset_topics: Collection[str],
    urls: list[str],
) -> Iterator[Consequence]:
    """Yield what the copied connectors lack on the target, and their settings that name the source's servers."""
    sources = [name for name, settings in connectors.items() if not _is_sink(settings)]
    if sources and uncopied_offset_topics:
        effect = "if the source offsets are in a topic that is not copied, the connector reads its system again"
        advice = f"first add {_topic_options(uncopied_offset_topics)} to `logctl mirror run`"
        yield _warning("connector-offsets-left", sources, effect, advice)
    for name, settings in connectors.items():
        group = str(settings.get("consumer.override.group.id") or f"connect-{name}")
        if _is_sink(settings) and not is_followed(definition, group):
            effect = f"group {group} is not mirrored, so the sink reads its topics again from the beginning"
            yield _warning(
                "connector-group-left", [name], effect, f"first run the mirror with groups that include {group}"
            )
        for _, keys, command in registry_changes({name: settings}, urls):
            effect = f"the copy keeps the source's schema registry in {join_names(keys, 10)}"
            advice = f"to use the target's registry, run {command} on the target once its worker runs"
            yield _warning("connector-keeps-registry", [name], effect, advice)
        if brokers := [key for key in settings if key.endswith("bootstrap.servers")]:
            effect = f"the copy keeps the brokers' addresses in {join_names(brokers, 10)}"
            change = Command(t"connector set {name} NAME=VALUE")
            advice = f"if these are the source's brokers, change the settings on the target with {change}"
            yield _warning("connector-keeps-brokers", [name], effect, advice)
