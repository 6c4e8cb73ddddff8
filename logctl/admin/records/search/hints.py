"""Advice for a search that was probably meant in another way. Pure."""

from __future__ import annotations

import json
import re
from typing import Final

from logctl.admin.records.search.terms import AllOf, AnyOf, FieldTerm, Term, TextTerm, simple_terms

_FIELD_TEXT: Final = re.compile(r'"([A-Za-z_]\w*)"\s*:\s*(-?[\d.]+|"[^"\\]*"|false)')


def exact_term(field: str, value: str) -> str:
    """Return the search for the records whose field has this JSON scalar."""
    return f"{field}=={value}"


def hint_for(term: Term) -> str:
    """Return the advice for the first term that has any, or ''."""
    if isinstance(term, AllOf) and all(isinstance(inner, TextTerm) for inner in term.terms[:2]):
        first, second = (inner.text for inner in term.terms[:2] if isinstance(inner, TextTerm))
        if first.endswith(("=", "<", ">")) and (hint := _text_hint(f'{first}"{second}"')):
            return hint  # the quoted value of a comparison became a text of its own
    if isinstance(term, AllOf | AnyOf):
        return next(filter(None, map(hint_for, term.terms)), "")
    if isinstance(term, TextTerm):
        return _object_hint(term.text) or _text_hint(term.text)
    if not isinstance(term, FieldTerm) or term.span_ms is not None:
        return ""
    if term.sign == "=" and re.fullmatch(r"\d{4}-\d\d-\d\d", term.operand):
        return f"for any time of that day, search for {term.name}={term.operand}*"
    return ""


def field_note(tree: Term | None, *, has_matches: bool) -> str:
    """Return the note for a JSON field that is searched as text, or ''. The text of a number also begins longer
    numbers, and a schema may print a value in another way, or omit it."""
    for term in simple_terms(tree):
        if isinstance(term, TextTerm) and (found := _FIELD_TEXT.fullmatch(term.text.strip())):
            name, value = found.groups()
            is_whole = not value[-1].isdigit()
            if not (is_whole and has_matches):
                effect = "misses" if is_whole else "also finds longer numbers, and misses"
                return (
                    f"this text {effect} values that a schema prints in another way; to compare the field, search for "
                    f"$..{name} = {value}"
                )
    return ""


def _text_hint(text: str) -> str:
    if found := re.fullmatch(r"\.?([A-Za-z_][\w.]*)\s*(==|!=|>=|<=|=|>|<)\s*([^=\s].*)", text):
        return f"a JSON field begins with $, as in $.{found[1]}{found[2]}{found[3]}"
    if found := re.fullmatch(r"""([^"']+?) (and|or) ([^"']+)""", text, re.IGNORECASE):
        return f'to combine two texts, quote them: "{found[1]}" {found[2].lower()} "{found[3]}"'
    return ""


def _object_hint(text: str) -> str:
    """Return advice to search by fields if the text is a JSON object."""
    try:
        document = json.loads(text)
    except ValueError, RecursionError:
        return ""
    if not isinstance(document, dict) or not document:
        return ""
    terms = [
        exact_term(f"$.{name}", json.dumps(value, ensure_ascii=False))
        for name, value in document.items()
        if name.isidentifier() and name.isascii() and not isinstance(value, dict | list)
    ]
    example = " ".join(terms[:3]) or "$.customer.id=42"
    return f"a JSON object matches only as a whole; to match some of its fields, search for {example}"
