"""Tells a mistyped field or header from a search without a match, by a sample of the searched records.

The sample is spread evenly over the search: when it is full, every second record is dropped and the interval doubles.
It also has the first record after each jump of the offsets, so that a small topic beside a large topic is represented.
Its records are parsed only when the search has ended.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted
from logctl.admin.records.record_fields import HEADER, KEY, VALUE
from logctl.admin.records.schemas import SchemaUnavailable
from logctl.admin.records.search.matching import searched_document
from logctl.admin.records.search.terms import AllOf, AnyOf, FieldTerm, Negation, Term, Unexamined, simple_terms

if TYPE_CHECKING:
    from logctl.admin.records.decoding import PayloadDecoder
    from logctl.wire.record_rows import RecordRows
    from logctl.wire.records import Record

_RECORDS_MAX: Final = 128
_RECORD_BYTES_MAX: Final = 64 << 10
_STARTS_MAX: Final = 512
_GAP_OFFSETS: Final = 100
_SYMBOLS_MAX: Final = 8
_NAMES_MAX: Final = 200
"""So many paths of each document are candidates for a suggestion."""


class FieldSample:
    """`terms`: the terms that name a field, a header or the key; without any, no sample is needed."""

    def __init__(self, tree: Term | None, decoder: PayloadDecoder) -> None:
        named = (term for term in simple_terms(tree) if isinstance(term, FieldTerm))
        self.terms = [term for term in named if term.field.path is not None or term.field.part != VALUE]
        self._negated = [term for term in _negated_terms(tree) if term in self.terms]
        self._decoder = decoder
        self._records: list[Record] = []
        self._starts: list[Record] = []
        self._last_offset: int | None = None
        self._interval = 1
        self._to_skip = 0
        self._advice: str | None = None

    def offer(self, record: Record) -> None:
        self._note_start(record)
        if self._to_skip > 0:
            self._to_skip -= 1
        else:
            self._take(record)

    def offer_rows(self, rows: RecordRows, indexes: Any) -> None:
        """Offer the rows at an array of indexes. Only the sampled rows become records."""
        for record in rows.records(indexes[:1]):
            self._note_start(record)
        for record in rows.records(indexes[-1:]):
            self._last_offset = record.offset
        position = self._to_skip
        while position < len(indexes):
            for record in rows.records(indexes[position : position + 1]):
                self._take(record)
            position += self._interval
        self._to_skip = position - len(indexes)

    def _note_start(self, record: Record) -> None:
        last, self._last_offset = self._last_offset, record.offset
        has_jumped = last is not None and not last < record.offset <= last + _GAP_OFFSETS
        if has_jumped and _is_small(record):
            self._starts = [*(self._starts[::2] if len(self._starts) >= _STARTS_MAX else self._starts), record]
            self._advice = None

    def _take(self, record: Record) -> None:
        if _is_small(record):
            self._records.append(record)
            self._advice = None
        if len(self._records) >= _RECORDS_MAX:
            self._records, self._interval = self._records[::2], self._interval * 2
        self._to_skip = self._interval - 1

    def advice(self) -> str:
        """Return a sentence for each field or header that no sampled record has, or ''."""
        if (advice := self._advice) is None:
            advice = self._advice = self._sentences(self.terms)
        return advice

    def negation_advice(self) -> str:
        """Return the `advice` for the negated terms, which hold for every record if their field is mistyped."""
        return self._sentences(self._negated)

    def partial_field_notes(self) -> list[str]:
        """Return a sentence for each compared field that only some records with a schema have. An application reads a
        default value in the other records, but no comparison holds there."""
        notes = {}
        for term in self.terms:
            part, path = term.field.part, term.field.path
            if not term.sign or path is None or len(path.steps) != 1:
                continue
            documents = self._documents([record for record in self._sampled() if self._has_schema(record, part)], part)
            has_field = [bool(path.found(document)) for document in documents if type(document) is dict]
            if any(has_field) and not all(has_field):
                notes[term.name] = (
                    f"some records lack {term.name}, and no comparison holds for them, even if a later schema has a "
                    f"default: 'not {term.name}' finds them"
                )
        return list(map(neutral, notes.values()))

    def spelling_notes(self) -> list[str]:
        """Return a sentence for each field that only some records have, while others have its name with other capitals
        or underscores, as Protobuf's customer_id beside JSON's customerId."""
        notes, searched = {}, {term.name.removeprefix("value:") for term in self.terms}
        for term in self.terms:
            if (path := term.field.path) is None:
                continue
            documents = self._documents(self._sampled(), term.field.part)
            lacking = [document for document in documents if not path.found(document)]
            root, name = "key:$" if term.field.part == KEY else "$", term.name.removeprefix("value:")
            known = {other for document in lacking for other in islice(_paths(document, root), _NAMES_MAX)}
            others = sorted(other for other in known - searched if _bare(other) == _bare(name))
            if others and len(lacking) < len(documents):
                notes[name] = f"some records have {others[0]} in place of {name}: search for both with 'or'"
        return list(map(neutral, notes.values()))

    def symbol_notes(self) -> list[str]:
        """Return a sentence for each field whose values are a few names, as those of an enum, and which is compared
        with a number or with such a name in another case."""
        notes = {}
        for term in self.terms:
            if term.sign not in ("=", "==", "!=") or (path := term.field.path) is None:
                continue
            documents = self._documents(self._sampled(), term.field.part)
            values = [value for document in documents for value in path.found(document) if value is not None]
            if not all(isinstance(value, str) and value.isidentifier() for value in values):
                continue
            names, wanted = sorted(set(values)), term.operand.strip('"')
            is_misspelt = wanted.isdecimal() or (wanted not in names and wanted.upper() in map(str.upper, names))
            if is_misspelt and 0 < len(names) <= _SYMBOLS_MAX:
                notes[term.name] = f"the sampled values of {term.name} are {', '.join(names)}"
        return list(map(neutral, notes.values()))

    def _sampled(self) -> list[Record]:
        return [*self._records, *(start for start in self._starts if start not in self._records)]

    def _has_schema(self, record: Record, part: str) -> bool:
        data = getattr(self._decoder.described(record), part)
        return data is not None and (getattr(data, "needs_schema", False) or self._decoder.has_schema(data))

    def _documents(self, records: Iterable[Record], part: str) -> list[Any]:
        documents = []
        for record in records:
            with suppress(Unexamined, SchemaUnavailable):
                documents.append(searched_document(record, part, self._decoder))
        return documents

    def _sentences(self, terms: Iterable[FieldTerm]) -> str:
        return neutral("; ".join(dict.fromkeys(filter(None, map(self._sentence, terms)))))

    def _sentence(self, term: FieldTerm) -> str:
        field, records = term.field, self._sampled()
        if field.part == HEADER:
            names = {name for record in records for name, _ in record.headers}
            return "" if field.header in names else _missing(len(records), "header", field.header, names)
        documents = self._documents(records, field.part)
        if field.path is None:
            fields = [next(_paths(key, "key:$"), "") for key in documents if isinstance(key, dict)]
            is_plain_text = term.sign == "=" and not term.operand.startswith("*")
            return f"the keys are objects: search for a field, such as {fields[0]}" if fields and is_plain_text else ""
        if found := [value for document in documents for value in field.path.found(document)]:
            is_list = term.sign == "=" and all(isinstance(value, list) for value in found)
            return f"{term.name} is a list: search its items with {term.name}[*]" if is_list else ""
        root = "key:$" if field.part == KEY else "$"
        names = {path for document in documents for path in islice(_paths(document, root), _NAMES_MAX)}
        return _missing(len(documents), "field", term.name.removeprefix("value:"), names)


def _bare(name: str) -> str:
    return name.replace("_", "").casefold()


def _is_small(record: Record) -> bool:
    return len(record.key or b"") + len(record.value or b"") <= _RECORD_BYTES_MAX


def _negated_terms(term: Term | None) -> Iterator[FieldTerm]:
    if isinstance(term, Negation):
        yield from (inner for inner in simple_terms(term) if isinstance(inner, FieldTerm))
    elif isinstance(term, AllOf | AnyOf):
        for inner in term.terms:
            yield from _negated_terms(inner)


def _missing(count: int, noun: str, name: str, names: Iterable[str]) -> str:
    from difflib import get_close_matches

    if not count:
        return ""
    by_folded = {known.casefold(): known for known in sorted(names)}
    last_step = "." + name.casefold().rpartition(".")[2]
    elsewhere = [folded for folded in by_folded if folded.endswith(last_step)]
    near = elsewhere[:3] or get_close_matches(name.casefold(), by_folded, cutoff=0.7)
    similar = f" (similar: {', '.join(by_folded[folded] for folded in near)})" if near else ""
    return f"none of {counted(count, 'sampled record')} has the {noun} {name}{similar}"


def _paths(document: Any, root: str) -> Iterator[str]:
    """Yield the path of each field, the outer fields first."""
    waiting = [(root, document)]
    for path, node in waiting:
        if isinstance(node, list):
            waiting += [(f"{path}[*]", item) for item in node[:3]]
        elif isinstance(node, dict):
            for name, value in node.items():
                inner = f"{path}.{name}" if str(name).isidentifier() else f"{path}['{name}']"
                waiting.append((inner, value))
                yield inner
