"""The help groups the commands under headings, and lists one command for each task."""

from __future__ import annotations

import re

import pytest

from logctl.admin.command_nesting import PARENTS
from logctl.cli.completion.complete import tree
from logctl.cli.main import HEADINGS, main
from logctl.tui.control.commands import completions, parsed

REPLACED = {
    "partition balance": "reassign execute --balance bytes [--pin TOPIC]",
    "partition moves": "reassign status",
    "partition cancel-move": "reassign cancel",
    "partition unthrottle": "reassign throttle clear --all",
    "topic set-rf": "topic alter --replication-factor",
    "topic add-partitions": "topic alter --partitions",
}


def help_of(words: str, capsys) -> str:
    assert main([*words.split(), "--help"]) == 0
    return capsys.readouterr().out


def listed_commands(text: str) -> list[str]:
    return re.findall(r"(?m)^  ([a-z][a-z-]*)  ", text)


def test_every_command_is_listed_once_under_a_heading(capsys):
    text = help_of("", capsys)
    sections = dict(re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", text))
    assert {heading: tuple(listed_commands(sections[heading])) for heading in HEADINGS} == {
        heading: tuple(words) for heading, words in HEADINGS.items()
    }
    assert sorted(listed_commands(text)) == sorted(tree()["commands"])


def test_the_help_opens_with_the_six_duties_and_fits_50_lines(capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    text = help_of("", capsys)
    assert listed_commands(text)[:6] == ["topic", "reassign", "quota", "acl", "compact", "group"]
    assert len(text.splitlines()) <= 50
    assert max(map(len, text.splitlines())) <= 80


@pytest.mark.parametrize(("word", "parent"), PARENTS.items())
def test_a_nested_command_is_named_in_the_help_of_its_parent(word, parent, capsys):
    text = help_of(parent, capsys)
    assert word in listed_commands(text) or f"logctl {parent} {word} " in text


@pytest.mark.parametrize(("alias", "visible"), REPLACED.items())
def test_a_replaced_command_is_hidden_and_names_the_visible_command(alias, visible, capsys):
    noun, verb = alias.split()
    assert f"Use`logctl{visible.replace(' ', '')}`" in "".join(help_of(alias, capsys).split())
    assert {"list", verb} & {*listed_commands(help_of(noun, capsys))} == {"list"}
    assert verb not in tree()["commands"][noun]["commands"]


def test_the_dashboard_accepts_a_replaced_change_without_offering_it():
    assert "topic set-rf" not in [match.text for match in completions("topic set", [])]
    assert parsed("topic set-rf", None, []).changes == ("topic", "set-rf")
