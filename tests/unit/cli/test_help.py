"""The help groups the commands under headings, and lists one command for each task."""

from __future__ import annotations

import re
import textwrap
from copy import copy

import pytest
from support.command_parser import command_of

from logctl.admin.command_nesting import PARENTS, unnested
from logctl.cli.completion.complete import tree
from logctl.cli.help_screens import arrange_help, grouped_options, split_help
from logctl.cli.main import HEADINGS, main
from logctl.cli.option_groups import OWN_GROUPS
from tools.cli_page import commands, pages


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


@pytest.mark.slow
def test_the_step_of_a_playbook_is_hidden_and_names_the_playbook(capsys):
    assert "Use`logctlplaybookrunerase-key`" in "".join(help_of("compact erase-key", capsys).split())
    assert {"status", "erase-key"} & {*listed_commands(help_of("compact", capsys))} == {"status"}
    assert "erase-key" not in tree()["commands"]["compact"]["commands"]


@pytest.mark.slow
def test_every_help_has_at_most_six_lines_of_text_before_its_examples():
    def lines(command):
        paragraphs = split_help(command.click.help).opening.split("\n\n")
        return sum(len(textwrap.wrap(paragraph, 76)) for paragraph in paragraphs)

    assert [command.path for command in commands() if lines(command) > 6] == [], "move text below a line `Details:`"


@pytest.mark.slow
def test_details_are_in_the_reference_and_hold_no_warning_of_data_loss():
    reference = pages()
    for command in commands():
        details = split_help(command.click.help).details
        assert details in reference[f"{command.noun}.md"], command.path
        assert not re.search(r"(are|is|be) lost|cannot be undone|deletes records", " ".join(details.split()))


def test_only_the_help_command_prints_the_details(capsys):
    brief = help_of("group lag", capsys)
    assert "`logctl help group lag`" in brief
    assert "COMMITTED" not in brief
    assert main(["help", "group", "lag"]) == 0
    assert "COMMITTED" in capsys.readouterr().out.partition("Examples:")[2]


@pytest.mark.slow
def test_the_help_has_the_preferred_spelling_and_the_reference_has_all(capsys):
    assert re.findall(r"--(?:group-)?type\b", help_of("group list", capsys)) == ["--type"]
    assert "`--type`, `--group-type`" in pages()["group.md"]


def screen_of(command, with_details):
    shown = copy(command.click)
    vars(shown).pop("commands", None)
    arrange_help(shown, tuple(unnested(command.path.split()[1:])), with_details=with_details)
    return shown.get_help(shown.context_class(shown, info_name=command.path, terminal_width=78))


@pytest.mark.slow
def test_every_help_fits_two_screens_of_30_lines_and_names_every_option():
    too_long = {}
    for command in commands():
        brief, whole = screen_of(command, False), "".join(screen_of(command, True).split())
        for option in (option for option in command.click.params if option.opts[0][0] == "-" and not option.hidden):
            assert any(re.search(rf"[ /]{name}\b", brief) for name in option.opts), (command.path, option.opts)
            assert "".join(option.help.split()) in whole
        if brief.count("\n") >= 60:
            too_long[command.path] = brief.count("\n")
    assert too_long == {}, "name groups of options in logctl/cli/option_groups.py"


@pytest.mark.slow
def test_a_group_names_only_options_of_its_command():
    for path, groups in OWN_GROUPS.items():
        grouped = grouped_options(command_of(path.split())[0], path.split())
        assert [len(grouped[group]) for group in groups] == [len(group.names.split()) for group in groups], path


def test_the_common_options_take_a_few_lines_after_the_own_options(capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    own, _, common = help_of("state apply", capsys).partition("Other options:\n")
    assert ("--on-drift" in own, "--context" in own, "-C/--context" in common) == (True, False, True)
    assert len(common.split("\n\n")[0].splitlines()) <= 6
