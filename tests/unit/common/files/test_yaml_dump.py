"""The YAML output does not depend on the emitter."""

from __future__ import annotations

import pytest
import yaml
from hypothesis import example, given
from hypothesis import strategies as st

from logctl.common.files.yaml_dump import dump_yaml

WORDS = [*" '\"\\#:-?*&!|>%@`,[]{}~=", "no", "null", "1e3", "0x1", "12", "<<", "---", "...", "2027-01-01", "word " * 9]
ASCII = st.lists(st.sampled_from(WORDS), max_size=12).map("".join)
ODD = st.lists(st.sampled_from([*WORDS, *"\n\t\0\x7f\x85\u2028\ufeff\udc80é注🙂"]), max_size=12).map("".join)
SHARED = ["twice"]


def documents(texts):
    scalars = texts | st.none() | st.booleans() | st.integers() | st.floats()
    return st.recursive(scalars, lambda inner: st.lists(inner) | st.dictionaries(scalars, inner), max_leaves=12)


@pytest.mark.slow
@given(documents(ASCII) | documents(ODD))
@example({"": 1})
@example({"k" * 125: 1})
@example(["注文 " * 40])
@example(["a\tb " * 40])
@example([SHARED, SHARED, ("no", False, "12", 12)])
@example("scalar")
def test_the_text_is_that_of_the_pure_dumper(document):
    assert dump_yaml(document) == yaml.safe_dump(document, sort_keys=False)


@pytest.mark.skipif(not yaml.__with_libyaml__, reason="PyYAML lacks libyaml")
def test_a_usual_document_needs_no_pure_dumper(monkeypatch):
    monkeypatch.delattr(yaml, "SafeDumper")
    assert dump_yaml({"topics": ["*"]}) == "topics:\n- '*'\n"


def test_libyaml_is_optional(monkeypatch):
    monkeypatch.setattr(yaml, "__with_libyaml__", False)
    monkeypatch.delattr(yaml, "CSafeDumper", raising=False)
    assert dump_yaml({"topics": ["*"]}) == "topics:\n- '*'\n"
