"""Warns of what the lines of an export bring with them: schema ids, masks, several topics and dead letters."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import cached_property
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.copying.origins import RecordOrigin, origin_of
from logctl.admin.records.key_placement import newest_records
from logctl.admin.records.loaded_ids import LoadedIds
from logctl.admin.records.text import DecodedJson, Forms, Parsed
from logctl.cli.shell.output import note
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.system import shell_words
from logctl.wire.records import Record

_SAMPLE_S: Final = 2.0
_SAMPLED_OFFSETS: Final = 5


class LoadChecks:
    """Gives each kind of warning once. `parts`: the 'key' or 'value' whose schema ids are written as they are."""

    def __init__(self, session: Session, topic: str, parts: Collection[str]) -> None:
        self._session, self._topic = session, topic
        self._ids = LoadedIds(session, topic, parts, note)
        self._first_source = ""
        self._warned: set[str] = set()

    def encoded(self, encode: Callable[[Parsed, int], Parsed], parsed: Parsed, line: int) -> Parsed:
        """Return the encoded line after its checks. Raises as `encode`."""
        if getattr(parsed, "is_masked", False):
            self._warn_once(
                "masked",
                f"line {line} was exported with masked data, and such lines are written with *** in place of that "
                f"data; {Command('record copy')} copies the stored data",
            )
        encoded, source = encode(parsed, line), getattr(parsed, "source_topic", "")
        decoded_parts = [part for part in Forms._fields if isinstance(getattr(parsed.record, part), DecodedJson)]
        self._ids.check(encoded.record, source, decoded_parts, line)
        self._first_source = self._first_source or source
        if source not in ("", self._first_source):
            self._warn_once("topics", _merged_topics_warning(self._topic, self._first_source, source))
        if source and encoded.record.headers and "dead-letter" not in self._warned:
            self._check_dead_letter(encoded, source, line)
        return encoded

    def _check_dead_letter(self, parsed: Parsed, source: str, line: int) -> None:
        key, value, headers = parsed.record.key, parsed.record.value, parsed.record.headers
        origin = origin_of(Record(0, 0, key, value, headers))
        if not isinstance(origin, RecordOrigin):
            return
        if source == self._topic != origin.topic and self._had_records:
            self._warn_once(
                "dead-letter",
                f"line {line} is a dead letter of topic {source}, where the uncorrected record stays; a redrive that "
                "has not passed that record sends both, unless it has --skip-superseded",
            )
        elif source != self._topic == origin.topic:
            self._warn_once(
                "dead-letter",
                f"line {line} is a dead letter, and keeps the headers about its failure, which can shorten its "
                f"retries; to send it back without them, load it into topic {source}, and run "
                f"{Command(t'record copy {source} --to-origin')} with your --group, or with the --offsets of the load",
            )

    @cached_property
    def _had_records(self) -> bool:
        return newest_records(self._session.cluster, self._topic, Deadline(_SAMPLE_S), _SAMPLED_OFFSETS) != []

    def _warn_once(self, kind: str, sentence: str) -> None:
        if kind not in self._warned:
            self._warned.add(kind)
            self._session.front_end.warn(sentence)


def _merged_topics_warning(target: str, first: str, second: str) -> str:
    pattern = shell_words.quote('^[{]"topic": ?"' + first.replace(".", "[.]") + '"')
    return (
        f"the input has records of several topics, such as {first} and {second}, and all go to topic {target}; to keep "
        f"the topics apart, export each by itself, or select a topic's JSON lines with `grep -E {pattern} FILE`"
    )
