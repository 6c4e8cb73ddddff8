"""Forms as data: the text of fields, the choice of a form, and the request that its values make."""

from __future__ import annotations

import pytest

from logctl.admin.changes.registry import changes, find
from logctl.client.routing import refusal
from logctl.common.errors import UsageError
from logctl.security.secrets import Secret
from logctl.tui.dialogs.panel import command_lines, error_text
from logctl.tui.forms.fields import (
    ANY_COMMA,
    COMMA_BEFORE_TOPIC,
    COMMA_BEFORE_USER,
    LAST_COMMA,
    FieldKind,
    FieldProblem,
    FormField,
    mask_secrets,
)
from logctl.tui.forms.generic_form import GenericForm
from logctl.tui.forms.opening import HAND_MADE, form_of
from logctl.tui.forms.tasks import ChangeTask
from logctl.wire.errors import TOPIC_AUTHORIZATION_FAILED

NAMES = [
    "t\x1b]0;TITLE\x1b\\z\x1b[2J",
    "[b]x",
    "two words",
    "it's",
    '"',
    "'a'",
    "$'a'",
    "--all",
    " a ",
    "a,b",
    "a,",
    "",
]


def form(name: str, **arguments):
    return form_of(find(*name.split(maxsplit=1)), arguments)


def command(opened, **values) -> str:
    values = {**opened.initial, **values}
    opened.check(values)
    task, arguments = opened.request(values)
    return task.command_line(arguments).removeprefix("logctl ")


@pytest.mark.parametrize("name", NAMES)
def test_a_field_shows_any_name_as_printable_text_and_reads_it_back(name):
    single = FormField("group", "Group")
    several = FormField("groups", "Groups", FieldKind.LIST, comma=ANY_COMMA)
    for field, value in ((single, name), (several, (name, "other", name))):
        assert field.text_of(value).isprintable()
        assert field.read(field.text_of(value)) == value


@pytest.mark.parametrize(
    ("comma", "text", "values"),
    [
        (ANY_COMMA, "read,describe write, alter", ("read", "describe", "write", "alter")),
        (COMMA_BEFORE_TOPIC, "orders:0,1,prices:2", ("orders:0,1", "prices:2")),
        (COMMA_BEFORE_USER, "User:CN=a,O=b,User:c", ("User:CN=a,O=b", "User:c")),
        (LAST_COMMA, "a,b, c", ("a,b", "c")),
    ],
)
def test_a_comma_separates_only_where_no_value_can_hold_it(comma, text, values):
    assert FormField("names", "Names", FieldKind.LIST, comma=comma).read(text) == values


@pytest.mark.parametrize(
    "pair", ["ssl.key.password=sesame", "ssl.key.password='open sesame'", "'a.password=open sesame"]
)
def test_a_secret_among_settings_is_masked(pair):
    masked = mask_secrets(f"retention.ms=1d {pair}")
    assert masked.startswith("retention.ms=1d ")
    assert "sesame" not in masked
    assert len(masked) == len(f"retention.ms=1d {pair}")


def test_a_typed_secret_is_accepted_and_stays_out_of_the_command():
    opened = form("config set", broker=["1"], settings=None)
    values = {**opened.initial, "settings": ("ssl.key.password=sesame",)}
    assert opened.request(values).arguments["settings"] == {"ssl.key.password": Secret("sesame")}
    assert command(opened, **values) == "config set ssl.key.password=prompt: --broker 1"


@pytest.mark.slow
@pytest.mark.parametrize("change", list(changes()), ids=lambda change: change.name)
def test_no_form_drops_an_argument(change):
    for field in change.fields:
        samples = {bool: True, int: 7, float: 7.5, tuple: ["7"], dict: {"producer_byte_rate": "7"}}
        given = {**change.example, field.name: field.choices[-1] if field.choices else samples.get(field.type, "env:7")}
        opened = form_of(change, given)
        task, arguments = opened.request(opened.initial)
        made = {
            one.name: one.convert(arguments[one.name]) if one.name in arguments else one.default for one in task.fields
        }
        assert task.name == change.name
        assert {one.name: one.convert(given[one.name]) for one in change.fields_named(*given)}.items() <= made.items()


@pytest.mark.parametrize("name", [name for name in HAND_MADE if name not in ("config set", "topic alter")])
def test_a_duty_opens_its_own_form_which_asks_for_what_is_missing(name):
    opened = form(name)
    assert not isinstance(opened, GenericForm)
    if name != "reassign execute":  # its default, to balance sizes, is complete
        with pytest.raises(FieldProblem):
            opened.check(opened.initial)


@pytest.mark.parametrize(
    ("values", "flags"),
    [
        ({}, "--to-earliest"),
        ({"target": "to_latest", "to_offset": "5"}, "--to-latest"),
        ({"target": "to_offset", "to_offset": "0"}, "--to-offset 0"),
        ({"target": "shift_by", "shift_by": "-5"}, "--shift-by -5"),
        ({"target": "time", "time": "5m"}, "--by-duration 5m"),
        ({"target": "time", "time": "2026-01-31T12:00"}, "--to-datetime 2026-01-31T12:00"),
    ],
)
def test_a_reset_has_one_target(values, flags):
    assert command(form("group reset", groups=["a"]), **values) == f"group reset a --all-topics {flags}"


def test_a_retention_needs_a_unit():
    opened = form("topic create", topics=["a"])
    assert command(opened, retention="forever", policy="compact").endswith(
        "retention.ms=-1 --config cleanup.policy=compact"
    )
    with pytest.raises(FieldProblem, match="add a unit"):
        command(opened, retention="7")


def test_an_emptied_limit_is_removed_and_never_ignored():
    opened = form("quota set", user_defaults=True, limits={"producer_byte_rate": "1MiB", "consumer_byte_rate": "2MiB"})
    assert command(opened, producer_byte_rate=None) == "quota unset producer_byte_rate --user-defaults"
    both = command(opened, producer_byte_rate=None, consumer_byte_rate="3MiB")
    assert both == "quota set consumer_byte_rate=3MiB producer_byte_rate=none --user-defaults"


def test_a_role_becomes_a_preset_and_a_hidden_field_is_left_out():
    typed = {"principal": ("bob",), "names": ("orders",), "group": ("g",), "operation": ("write",)}
    assert command(form("acl grant"), role="acl preset consumer", **typed) == (
        "acl preset consumer --principal User:bob --topic orders --group g"
    )
    assert command(form("acl grant"), role="deny", **typed) == (
        "acl grant --deny-principal User:bob --operation write --topic orders"
    )


def test_the_node_form_changes_its_action():
    opened = form("node drain", node=2, throttle="1MiB")
    assert command(opened, action="node restart") == "node restart 2"
    assert command(opened, action="node decommission") == "node decommission 2 --drain --throttle 1MiB"


def test_a_form_does_not_read_the_keyboard_as_a_file():
    with pytest.raises(UsageError, match="cannot read an input file or password from stdin"):
        ChangeTask(find("acl", "import")).operation({"file": "-"})


@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [
        ("retention.ms", "604800000", "7d"),
        ("segment.bytes", "1073741824", "1GiB"),
        ("segment.bytes", "1048588", "1048588"),
    ],
)
def test_a_setting_is_edited_with_a_unit_where_that_is_exact(name, value, shown):
    opened = form("config set", topic=["a"], settings={name: value})
    assert (opened.title, opened.initial) == (f"Set {name} of topic a", {"value": shown})
    assert command(opened, value="5x") == f"config set {name}=5x --topic a"


def test_a_long_command_fills_its_lines_and_ends_with_one_ellipsis():
    def lines(text, most):
        return ["".join(part for part, _ in line) for line in command_lines(text, 30, most)]

    piped = "echo 0123456789 | logctl record produce orders --json -p 0"
    assert lines(piped, 3) == ["$ echo 0123456789 | logctl", "  record produce orders --json", "  -p 0"]
    assert lines(f"echo {'x' * 99}", 2) == [f"$ echo {'x' * 23}", f"  {'x' * 27}…"]


def test_a_refused_authorization_names_the_resource_of_the_missing_permission():
    assert "lacks a permission on the topic" in error_text(refusal("cannot delete a", TOPIC_AUTHORIZATION_FAILED))
