"""Validation of JSON by a schema with references, in a new process."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
from support.shared.admin_record_codecs import encode, json_schema

from logctl.schemas.formats import parse


def test_another_thread_validates_json_with_references():
    codec = json_schema({"items": {"$ref": "n.json"}}, [("n.json", parse("JSON", '{"type": "integer"}'))])
    with ThreadPoolExecutor(1) as thread, pytest.raises(ValueError, match=r"field \$\[1\]: 'x' is not of type"):
        thread.submit(encode, codec, '[1,"x"]').result()
