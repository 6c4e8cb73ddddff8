"""An expression needs the lag of only the groups that can affect it."""

import pytest

from logctl.admin.expressions.expressions import expression
from logctl.admin.expressions.relevance import relevant_keys

NAMES = ["a", "ab", "c"]
KNOWN = {"group": "c", "wanted": ["a", "c"]}


def relevant(text, scopes=(KNOWN,)):
    return relevant_keys([expression(text)], "lags", "group", scopes, lambda: NAMES)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("lags.exists(g, g.group == group && g.records == 0)", ["c"]),
        ("lags.exists(g, (g.records == 0 || g.records > 9) && 'a' == g.group)", ["a"]),
        ("lags.all(g, !(g.group in wanted) || g.records == 0)", ["a", "c"]),
        ("lags.all(g, !(g.group == 'a' && g.records > 0))", ["a"]),
        ("lags.filter(g, g.group.startsWith('a')).map(g, g.records)", ["a", "ab"]),
        ("true && wanted.all(n, lags.exists(g, g.group == n && g.records == 0))", ["a", "c"]),
        ("['ab'].all(n, lags.exists(g, g.group == n))", ["ab"]),
        ("lags.exists(g, g.group == 'a') || lags.exists(g, g.group == 'c')", ["a", "c"]),
        ("lags.exists(g, g.group == 'gone')", []),
        ("lags.exists(g, g.group == 'a' || g.records == 0)", None),
        ("lags.all(g, g.group == 'a' && g.records == 0)", None),
        ("lags.exists(g, g.group == 'a' && g.records == 0 ? false : true)", None),
        ("lags.exists(g, g.group == 'a') && size(lags) > 1", None),
        ("groups.all(group, lags.exists(g, g.group == group.name))", None),
    ],
)
def test_the_other_groups_do_not_change_the_value(text, expected):
    assert relevant(text) == expected
    for records in (0, 5) if expected is not None else ():
        whole, part = ([{"group": name, "records": records} for name in names] for names in (NAMES, expected))
        assert expression(text).value({**KNOWN, "lags": part}) == expression(text).value({**KNOWN, "lags": whole})


def test_a_loop_needs_the_groups_of_all_its_items():
    assert relevant("lags.exists(g, g.group == item)", [{"item": "a"}, {"item": "c"}]) == ["a", "c"]
