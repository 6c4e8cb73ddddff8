"""The parsers and rules beside what Confluent Schema Registry 8.1.5 (with Avro 1.12.1) answered to our own schemas.

A line of `confluent_answers.jsonl` has a `schema`, and either whether it is `valid` as a new schema, or whether a
lookup takes it for the `same` schema as `old` and whether it is backward `compatible` with `old`. `differs` marks the
answers that logctl does not give; the reference lists their kinds.
"""

from __future__ import annotations

import json
from pathlib import Path

from logctl.schemas.formats import InvalidSchema, parse

ANSWERS = [json.loads(line) for line in Path(__file__).with_name("confluent_answers.jsonl").read_text().splitlines()]


def parsed(schema_type, text, references=None):
    named = [(name, parse(schema_type, referenced)) for name, referenced in (references or {}).items()]
    return parse(schema_type, text, named)


def is_valid(answer):
    try:
        schema = parsed(answer["type"], answer["schema"], answer.get("references"))
    except InvalidSchema:
        return False
    stored = parsed(answer["type"], schema.text, answer.get("references"))
    assert stored.text == schema.text
    assert stored.normalized_text == schema.normalized_text
    return True


def relation(answer):
    new = parsed(answer["type"], answer["schema"], answer.get("references"))
    old = parsed(answer["type"], answer["old"], answer.get("old_references"))
    is_comparable = answer.get("references") in (None, answer.get("old_references"))
    is_same = is_comparable and (new.resolved_text or new.text) == (old.resolved_text or old.text)
    return is_same, not new.differences(old)


def test_the_same_schemas_are_valid():
    answers = [answer for answer in ANSWERS if "valid" in answer]
    assert len(answers) > 200
    assert [answer for answer in answers if (is_valid(answer) != answer["valid"]) != ("differs" in answer)] == []


def test_the_same_pairs_are_equal_and_compatible():
    answers = [answer for answer in ANSWERS if "old" in answer]
    assert len(answers) > 100
    assert [
        answer
        for answer in answers
        if (relation(answer) != (answer["same"], answer["compatible"])) != ("differs" in answer)
    ] == []
