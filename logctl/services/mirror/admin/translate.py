"""`mirror translate`: single offsets of the source, as offsets of the target."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.client.names import or_near
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, UsageError
from logctl.services.mirror.admin.finding import FoundMirror, find_mirror
from logctl.services.mirror.admin.listing import TRANSLATED_OFFSETS, TranslatedOffset
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator
from logctl.services.mirror.model.other_mirrors import earlier_mirrors
from logctl.services.mirror.model.progress import CopyPosition

_OFFSET: Final = re.compile(r"([a-zA-Z0-9._-]+)[:-]([0-9]{1,9})=([0-9]{1,19})")


def translate_offsets(session: Session, name: str | None, words: Sequence[str]) -> View:
    wanted = [_parse(word) for word in words]
    mirror = find_mirror(session, name)
    translator = OffsetTranslator(session.cluster, mirror.name)
    translator.refresh(session.deadline)
    positions = translator.positions()
    items = [_translated(session, mirror, translator, positions, partition, offset) for partition, offset in wanted]
    return TRANSLATED_OFFSETS.view(items)._replace(outcome="ok" if all(one["is_exact"] for one in items) else "failed")


def _parse(word: str) -> tuple[TopicPartition, int]:
    match = _OFFSET.fullmatch(word)
    if match is None or int(match[3]) >= 1 << 63:
        hint = "write TOPIC:PARTITION=OFFSET, as in orders:0=1500"
        raise UsageError(f"{word!r} does not name a partition and an offset", hint)
    return (match[1], int(match[2])), int(match[3])


def _earlier_advice(session: Session, mirror: FoundMirror, partition: TopicPartition, offset: int) -> str:
    """Return the command with the earlier mirror that has copied the offset's record, if there is one."""
    for name in earlier_mirrors(session.cluster, mirror.control, session.deadline).get(partition[0], ()):
        translator = OffsetTranslator(session.cluster, name)
        with suppress(AccessDenied):
            translator.refresh(session.deadline)
            found, position = translator.translate(partition, offset), translator.position(partition)
            if found and position and found.accuracy is Accuracy.EXACT and offset < position.source_offset:
                command = Command(t"mirror translate {partition[0]}:{partition[1]}={offset} --mirror {name}")
                return f"; mirror {name} has copied that record: run {command}"
    return ""


def _translated(
    session: Session,
    mirror: FoundMirror,
    translator: OffsetTranslator,
    positions: Mapping[TopicPartition, CopyPosition],
    partition: TopicPartition,
    offset: int,
) -> TranslatedOffset:
    topic, number = partition
    translation, problem = translator.translate(partition, offset), None
    is_first_map = not (translator.generation(partition) or translator.has_dropped_runs(partition))
    if translation is None:
        problem = f"the mirror has not started copying partition {topic}:{number}"
        problem = or_near(problem, [topic], {name for name, _ in positions})
    elif translation.accuracy is Accuracy.AHEAD:
        reached = positions[partition].source_offset
        problem = (
            f"the record at source offset {offset} of {topic}:{number} is not copied yet: the mirror has only reached "
            f"source offset {reached}"
        )
    elif translation.accuracy is Accuracy.BEFORE_MAP and mirror.definition.reverses and is_first_map:
        earlier, translation = mirror.definition.reverses, None  # the begin of this map lies behind the record
        problem = (
            f"source offset {offset} of {topic}:{number} cannot be translated exactly: mirror {mirror.name} starts at "
            f"a later offset, where the earlier mirror {earlier} ended"
        ) + _earlier_advice(session, mirror, partition, offset)
    elif translation.accuracy is Accuracy.BEFORE_MAP:
        problem = (
            f"source offset {offset} of {topic}:{number} is too old to translate exactly; a consumer that starts at "
            f"target offset {translation.offset} may repeat records, but skips none that were copied"
        )
    return {
        "name": f"{topic}-{number}",
        "mirror": mirror.name,
        "topic": topic,
        "partition": number,
        "source_offset": offset,
        "target_topic": mirror.definition.target_topic(topic),
        "target_offset": None if translation is None else translation.offset,
        "is_exact": problem is None,
        "problem": problem,
    }
