"""Python values become the catalogue's arguments, and mistakes are refused before any request."""

import inspect
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from logctl import api
from logctl.admin.changes.registry import CatalogueEntry, RegisteredChange, entries_of, nouns
from logctl.api.values import catalogue_arguments, parameters_of, python_name
from tools.api_methods import entries

UNCONNECTED = api.Connection(None)


@pytest.mark.parametrize(
    ("command", "given", "line"),
    [
        ("topic create", {"topics": iter("ab"), "replica_assignment": [(1, 2)]}, "a b --replica-assignment 1:2"),
        ("topic alter", {"topic": "a", "config": {"flush.ms": timedelta(seconds=2)}}, "a --config flush.ms=2000"),
        ("topic trim", {"before": datetime(2026, 1, 2, tzinfo=UTC)}, "--before 2026-01-02T00:00:00+00:00"),
        ("group lag", {"lag": 5, "for_": timedelta(minutes=1)}, "--lag '>5' --for 60000ms"),
        ("reassign execute", {"replace": {1: 4}, "throttle": 1024}, "--replace 1=4 --throttle 1024"),
        ("partition elect", {"all": True}, "--all"),
        ("state apply", {"files": Path("a.yaml")}, "a.yaml"),
    ],
)
def test_values_mean_what_the_command_line_means(command, given, line):
    noun, verb = command.split()
    entry = entries_of(noun, CatalogueEntry)[verb]
    assert entry.command_line(catalogue_arguments(entry, given)) == f"logctl {command} {line}"


def test_the_example_of_every_change_is_a_valid_call():
    for change in (entry for noun in nouns() for entry in entries(noun) if isinstance(entry, RegisteredChange)):
        names = {field.name: name for name, field in parameters_of(change).items()}
        method = getattr(getattr(UNCONNECTED, change.noun), python_name(change.verb))
        call = inspect.signature(method).bind(**{names[name]: value for name, value in change.example.items()})
        call.apply_defaults()
        arguments = catalogue_arguments(change, call.arguments)
        change.refuse_empty(arguments)
        assert change.command_line(arguments) == change.command_line(change.example)


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: api.connect(context=""), "`context` is empty"),
        (lambda: api.connect([]), "`bootstrap` is empty"),
        (lambda: api.connect(services={"registy": "x"}), "'registy' is not one of"),
        (lambda: api.connect(timeout_s=0), "not a positive number"),
        (lambda: UNCONNECTED.topic.list([]), "`topics` is empty"),
        (lambda: UNCONNECTED.topic.list(None), "`topics` is empty"),
        (lambda: UNCONNECTED.topic.list(b"orders"), "type bytes"),
        (lambda: UNCONNECTED.topic.list(idle=30), "has no unit"),
        (lambda: UNCONNECTED.topic.list(idle=timedelta(-1)), "negative"),
        (lambda: UNCONNECTED.topic.trim("a", before=datetime(2026, 1, 1)), "no time zone"),
        (lambda: UNCONNECTED.topic.create("a", config={"flush.ms": api.Secret("1")}), "cannot be a Secret"),
        (lambda: UNCONNECTED.acl.revoke(principal=[], topic="a"), "would not restrict"),
        (lambda: UNCONNECTED.quota.set({"producer_byte_rate": 1}, user=None, client="a"), "would not restrict"),
        (lambda: UNCONNECTED.undo(""), "id of the change is empty"),
    ],
)
def test_a_mistake_is_refused(call, message):
    with pytest.raises(api.UsageError, match=message):
        call()
