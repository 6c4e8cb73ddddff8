"""Checks on the result of an ad-hoc query, as a playbook declares them."""

from __future__ import annotations

import pytest

from logctl.admin.expressions.expressions import template
from logctl.admin.playbooks.reader import read_playbook
from logctl.common.errors import UsageError
from logctl.services.sql.admin.playbook_check import read_query

HEAD = "name: trial\ndescription: For a test.\nparameters:\n  who: {type: text, description: A name., default: x}\n"


@pytest.mark.parametrize(
    ("text", "value", "expected"),
    [
        ("SELECT ${x}", "a' OR true --", "SELECT  'a'' OR true --' "),
        ("SELECT 1-${x}", -2, "SELECT 1- (-2) "),
        ("SELECT ${x}", ["a", None, True, 1.5], "SELECT  ['a', NULL, true, 1.5] "),
        ("SELECT 'it''s ${x}%'", "o'neil", "SELECT 'it''s o''neil%'"),
        ('FROM "eu.${x}"', 'a"b', 'FROM "eu.a""b"'),
    ],
)
def test_a_value_never_becomes_sql(text, value, expected):
    assert read_query(template(text)).text([value]) == expected


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ("{check: 'true', sql: DROP STREAM s}", "`sql` must be one SELECT without EMIT"),
        ("{check: 'true', sql: SELECT * FROM s EMIT CHANGES}", "`sql` must be one SELECT without EMIT"),
        ("{check: 'true', sql: SELECT 1; SELECT 2}", "`sql` must be one SELECT without EMIT"),
        ("{check: 'true', sql: 'SELECT 1 -- ${who}'}", "in a comment"),
        ("{check: 'true', sql: 'SELECT $$ ${who} $$'}", "in a comment"),
        ("{check: 'true', sql: 'SELECT ${rows}'}", "reads the variable `rows`, which is not defined"),
        ("{check: 'size(rows) == 0'}", "reads the variable `rows`, which is not defined"),
        ("{check: 'true', register: rows}\n  - {check: 'true', sql: SELECT 1}", "`rows` is already defined"),
    ],
)
def test_the_reader_refuses(step, message):
    with pytest.raises(UsageError) as refused:
        read_playbook(f"{HEAD}steps:\n  - {step}\n", "trial.yaml")
    assert message in str(vars(refused.value))
