"""The selection of records for the shell, copies and the dashboard: the decoding of `reading.py`, then the filters.

A record is a match, a miss, or unexamined: a filter needs a part of the record that cannot be read. Inverting the
filters swaps only matches and misses.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.wording import counted
from logctl.admin.records.decoding import is_text
from logctl.admin.records.number_headers import readable_header
from logctl.admin.records.record_fields import parse_field
from logctl.admin.records.search.fast_search import prefilter
from logctl.admin.records.search.filters import LONG_BYTES, Filters, Keep
from logctl.admin.records.search.hints import field_note
from logctl.admin.records.search.matching import parse_search
from logctl.admin.records.search.missing_fields import FieldSample
from logctl.admin.records.search.terms import FieldTerm, RegexTerm, Term, TextTerm, simple_terms
from logctl.admin.records.text import DecodedJson, Undecodable

if TYPE_CHECKING:
    from logctl.admin.records.reading import RecordReading
    from logctl.client.consuming.span_reader import Prefilter
    from logctl.wire.record_columns import Flags
    from logctl.wire.record_rows import RecordRows
    from logctl.wire.records import Record

SKIP_OPTION: Final = "--skip-unreadable"
TOPIC_FORMAT_ADVICE: Final = "the property logctl.format gives each topic its own format"
FORMAT_ADVICE: Final = (
    f"if the data has another format, name it with --value-format, --schema-file or --registry; {TOPIC_FORMAT_ADVICE}"
)
_BINARY_ADVICE: Final = {
    "key": "name the keys' format with --key-format, such as long, or their schema with --key-schema-file",
    "value": FORMAT_ADVICE,
}
_HEADER_ADVICE: Final = "a filter with only the header's name finds the records that have the header"
_PROBED_BYTES: Final = 400
_EXAMPLES: Final = 3
_NO_FILTERS: Final = Filters()


class RecordSelection:
    """`now_ms`: the time to which '2h ago' refers. `is_unfinished`: the search is being typed. Raises UsageError.

    `keep` tests a prepared record, and raises as `selected`; None without filters. `tree`: all filters and the search
    as one term. `description`: the same in words. `binary_finding`: a warning and its advice, once `keep` has looked
    for a text in a binary key, value or header that no schema or format has decoded. `mask_note`: says which
    masks hide data from the filters; may be empty."""

    def __init__(
        self,
        reading: RecordReading,
        filters: Filters = _NO_FILTERS,
        search: str | None = None,
        *,
        now_ms: int | None = None,
        is_unfinished: bool = False,
    ) -> None:
        self.reading = reading
        self.search = (
            parse_search(search, reading.decoder, is_unfinished=is_unfinished, now_ms=now_ms) if search else None
        )
        self.filters = filters._replace(search=self.search)
        self.keep = self.filters.keep(reading.decoder)
        self.tree = self.filters.tree()
        self.binary_finding: tuple[str, str] | None = None
        self._text_parts = sorted(set(_parts_read_as_text(self.tree)))
        self._text_headers = frozenset(_headers_read_as_text(self.tree))
        if self.keep is not None and (self._text_parts or self._text_headers):
            self.keep = partial(self._keep_noting_binary, self.keep)
        self._sample = FieldSample(self.tree, reading.decoder)
        if self.keep is not None and self._sample.terms:
            self.keep = partial(self._keep_sampling, self.keep)
        self.mask_note = _mask_note(self.tree, reading.settings.masks)
        self.description = self.filters.description()
        is_masked = reading.masked is not None
        self.searched_parts = frozenset(_decoded_parts(self.tree, is_masked))

    @property
    def binary_warning(self) -> str:
        return "; ".join(self.binary_finding or ())

    @property
    def is_by_key(self) -> bool:
        """Whether the filters read only keys, and so select either all records of a key or none."""
        return all(isinstance(term, FieldTerm) and term.field.part == "key" for term in simple_terms(self.tree))

    def no_match_advice(self) -> str:
        """Return the probable mistakes in filters that matched no record, or ''."""
        if self.filters.inverted:
            return ""
        return "; ".join(filter(None, (self._sample.advice(), self.search.hint if self.search else "")))

    def result_notes(self, has_matches: bool) -> list[str]:
        """Return the sentences that qualify the result of a finished search."""
        advice = self._sample.negation_advice() if has_matches else self.no_match_advice()
        of_text = field_note(self.tree, has_matches=has_matches)
        of_fields = *self._sample.partial_field_notes(), *self._sample.spelling_notes(), *self._sample.symbol_notes()
        return list(filter(None, (self.mask_note, advice, of_text, *of_fields)))

    def _keep_sampling(self, keep: Keep, record: Record) -> bool:
        self._sample.offer(record)
        return keep(record)

    def _keep_noting_binary(self, keep: Keep, record: Record) -> bool:
        self._note_binary(record)
        return keep(record)

    def _note_binary(self, record: Record) -> None:
        for name, value in record.headers if self._text_headers and not self.binary_finding else ():
            if name in self._text_headers and value and not is_text(readable_header(name, value), _PROBED_BYTES):
                message = f"some {name} headers are binary, and were searched only as stored bytes"
                self.binary_finding = f"{message}, so matches may be missing", _HEADER_ADVICE
        for part in () if self.binary_finding else self._text_parts:
            data, decoder = getattr(record, part), self.reading.decoder
            if not data or isinstance(data, DecodedJson | Undecodable) or is_text(data, _PROBED_BYTES):
                continue
            may_have_schema = not (part == "key" and len(data) == LONG_BYTES)
            if not (may_have_schema and decoder.has_schema(getattr(decoder.described(record), part) or b"")):
                message = f"some {part}s are binary, and were searched only as stored bytes, so matches may be missing"
                self.binary_finding = message, _BINARY_ADVICE[part]

    def prepared(self, topic: str, stored: Record) -> Record:
        """Return the record as `keep` needs it. Raises the registry's error if the filters need the registry."""
        record = self.reading.prepared(topic, stored)
        if self.searched_parts and self.reading.may_hide_registry_fault:
            self.reading.require_registry(stored, record, self.searched_parts)
        return record

    def is_plain(self, topic: str) -> bool:
        """Whether `prepared` has nothing to do for the topic."""
        return self.reading.is_plain(topic) and not (self.searched_parts and self.reading.may_hide_registry_fault)

    def prefilter_in(self, topic: str) -> Prefilter | None:
        """Return the quick test that drops certain misses before `keep`; None if the topic's records are changed."""
        return self._prefilter if self.is_plain(topic) else None

    @cached_property
    def _prefilter(self) -> Prefilter | None:
        flagged = prefilter(self.tree, self.reading.decoder)
        if flagged is None or not (self._text_parts or self._text_headers or self._sample.terms):
            return flagged

        def sampling(rows: RecordRows) -> Flags:
            flags = flagged(rows)
            if self._sample.terms:
                self._sample.offer_rows(rows, (~flags).nonzero()[0])
            if not (self._text_parts or self._text_headers):
                return flags
            from logctl.admin.records.search.row_literals import RequiredTexts

            with_headers = (RequiredTexts([name]).rows(rows) & ~flags for name in self._text_headers)
            for dropped in () if self.binary_finding else (~flags, *with_headers):
                for record in rows.records(dropped.nonzero()[0][:1]):  # a sample, since `keep` sees no dropped row
                    self._note_binary(record)
            return flags

        return sampling

    def selected(self, topic: str, stored: Record) -> Record | None:
        """Return the prepared record if it matches, else None. Raises Unexamined, and the registry's errors."""
        record = self.prepared(topic, stored)
        return record if self.keep is None or self.keep(record) else None


def _mask_note(tree: Term | None, masks: Iterable[str]) -> str:
    """Return the sentence about the masking rules for the parts of a record that the terms read, or ''."""
    parts: set[str] = set()
    for term in simple_terms(tree):
        if isinstance(term, TextTerm | RegexTerm):
            parts.update(("key", "value", "header"))
        elif isinstance(term, FieldTerm) and (term.operand or term.field.path is not None):
            parts.add(term.field.part)
    rules = [rule for rule in masks if parse_field(rule).part in parts]
    return f"masked parts were not searched ({' '.join(rules)})" if rules else ""


def _parts_read_as_text(tree: Term | None) -> Iterator[str]:
    """Yield each whole key or value in which a term seeks a text."""
    for term in simple_terms(tree):
        if isinstance(term, TextTerm | RegexTerm):
            yield "value"
        elif isinstance(term, FieldTerm) and term.field.part != "header" and term.field.path is None and term.operand:
            yield term.field.part


def _headers_read_as_text(tree: Term | None) -> Iterator[str]:
    """Yield the name of each header whose value a term compares with a text."""
    for term in simple_terms(tree):
        if isinstance(term, FieldTerm) and term.field.part == "header" and term.operand:
            yield term.field.header


def _decoded_parts(tree: Term | None, is_masked: bool) -> Iterator[str]:
    """Yield the parts that the terms see through their schemas. Masks for fields decode a part for every term."""
    for term in simple_terms(tree):
        if isinstance(term, TextTerm | RegexTerm):
            yield from ("key", "value")
        elif isinstance(term, FieldTerm):
            reads_content = is_masked or term.operand or term.field.path is not None
            if reads_content and term.field.part != "header":
                yield term.field.part


class UnexaminedRecords:
    """Counts the records that could not be examined, and keeps the first few."""

    def __init__(self, count: int = 0, examples: list[str] | None = None) -> None:
        self.count = count
        self.examples = examples or []

    def add(self, topic: str, partition: int, offset: int, reason: str) -> None:
        self.count += 1
        if len(self.examples) < _EXAMPLES:
            self.examples.append(f"{topic}:{partition} offset {offset} ({reason})")

    def sentence(self) -> str:
        more = f", and {self.count - len(self.examples):,} more" if self.count > len(self.examples) else ""
        return f"{counted(self.count, 'record')} could not be examined: {', '.join(self.examples)}{more}"
