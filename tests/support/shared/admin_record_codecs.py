"""Helpers of the files test_record_codecs.py in unit/admin/records and integration/admin/records."""

from __future__ import annotations

import json

from logctl.common.files import exact_json
from logctl.schemas.codecs.json_codec import JsonCodec
from logctl.schemas.formats import parse


def encode(codec, text, message=""):
    return codec.encode(exact_json.loads(text), message)


def json_schema(schema, references=()):
    return JsonCodec(parse("JSON", json.dumps(schema), references))
