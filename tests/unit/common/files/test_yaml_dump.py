"""The YAML output is ASCII, and reads back as the document."""

from __future__ import annotations

import pytest
import yaml
from hypothesis import example, given
from hypothesis import strategies as st

from logctl.common.files.yaml_dump import dump_yaml

WORDS = [*" '\"\\#:-?*&!|>%@`,[]{}~=", "no", "null", "1e3", "0x1", "12", "<<", "---", "...", "2027-01-01", "word " * 9]
ASCII = st.lists(st.sampled_from(WORDS), max_size=12).map("".join)
ODD = st.lists(st.sampled_from([*WORDS, *"\n\t\0\x7f\x85\u2028\ufeffé注🙂"]), max_size=12).map("".join)
SHARED = ["twice"]


def documents(texts):
    scalars = texts | st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False)
    return st.recursive(scalars, lambda inner: st.lists(inner) | st.dictionaries(scalars, inner), max_leaves=12)


@pytest.mark.slow
@given(documents(ASCII) | documents(ODD))
@example({"": 1})
@example({"k" * 125: 1})
@example(["注文 " * 40])
@example(["a\tb " * 40])
@example([SHARED, SHARED, ["no", False, "12", 12]])
@example("scalar")
def test_the_text_is_ascii_and_reads_back(document):
    text = dump_yaml(document)
    assert (text.isascii(), yaml.safe_load(text)) == (True, document)


def test_the_style_is_block_and_keys_keep_their_order():
    assert dump_yaml({"topics": ("*",), "a": {"b": 1}}) == "topics:\n- '*'\na:\n  b: 1\n"


def test_a_byte_that_is_not_utf_8_is_written_as_text():
    assert yaml.safe_load(dump_yaml({"caf\udce9": ["\udc80"]})) == {r"caf\udce9": [r"\udc80"]}
