"""A masking rule that is written as a pattern either masks or is refused."""

import json

import pytest

from logctl.admin.records.masks import parse_masks
from logctl.common.errors import UsageError
from logctl.wire.records import Record


@pytest.mark.parametrize(
    "rule",
    [
        "header:.*token",
        "header:(token|cookie)",
        "header:token,header:cookie",
        "value:$.card*",
        "value:$..*card",
        "value:$.(card|pan)",
        "value:$.card.+",
        r"value:$.card\.number",
        "value:$.card,value:$.pan",
    ],
)
def test_a_rule_that_would_mask_nothing_is_refused(rule):
    with pytest.raises(UsageError) as refused:
        parse_masks([rule], json.loads)
    assert repr(rule) in refused.value.message


@pytest.mark.parametrize("rule", ["value:$.items[*].card", "$..card", "value:$.cards.*", "key:$['a|b*']", "$.$ref"])
def test_json_paths_stay_valid(rule):
    assert parse_masks([rule], json.loads) is not None


@pytest.mark.parametrize("separator", ",|")
def test_a_pattern_of_headers_masks_under_both_readings(separator):
    headers = [(name, b"secret") for name in ("X-Token", "auth.user", "authorization", f"a{separator}b", "b", "trace")]
    record = Record._make([None] * len(Record._fields))._replace(headers=headers)
    masked = parse_masks(["header:x-*", "header:auth.*", f"header:a{separator}b", f"header:c{separator}*"], json.loads)(
        record
    )
    assert [name for name, value in masked.headers if value == b"secret"] == ["trace"]
