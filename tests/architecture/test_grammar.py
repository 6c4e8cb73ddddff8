"""All commands follow the grammar in CONTRIBUTING.md. The manual shows the exceptions, whose lists may only shrink."""

from collections import defaultdict

import pytest

from logctl.admin.changes.registry import changes
from logctl.admin.command_nesting import unnested
from logctl.cli.known_words import SYNONYMS
from logctl.cli.main import main
from tools.cli_page import commands

pytestmark = pytest.mark.slow

OTHER_VERBS = {
    "audit show": "describe",
    "context show": "describe",
    "metrics show": "describe",
    "playbook show": "describe",
    "reassign show": "describe",
    "reassign throttle show": "describe",
    "schema show": "describe",
    "cluster info": "describe",
    "context add": "create",
    "context remove": "delete",
    "connect plugin remove": "delete",
}
"""Commands that were released before the grammar, each with the usual verb, which works too."""
VERBS_WITH_A_REASON = {
    "connector info": "describes the Connect cluster, and `connector describe` a connector",
    "acl preset producer": "names a role",
    "acl preset consumer": "names a role",
}

KINDS_OF_VALUE = {
    "number": {"int", "integer", "int range", "integer range", "float", "N", "NUMBER", "TOTAL", "PORT", "[TOPIC=]N"},
    "name": {
        "str", "text", "choice", "NAME", "NEW", "ID", "BROKER", "CONNECTOR", "GROUP", "KIND", "MIRROR", "SETTING",
        "SUBJECT", "TOPIC", "TOPIC[:0,1]", "TXN", "User:NAME",
    },
}  # fmt: skip
"""Placeholders that count as one kind of value. Any other placeholder is a kind of its own."""

SEVERAL_MEANINGS = {
    "one of the meanings is that of Apache Kafka's tools, kcat or tail": {
        "--config": {"NAME=VALUE", "FILE"},
        "--follow": {"switch", "name"},
        "--format": {"TEMPLATE", "name"},
        "--cluster": {"switch", "name"},
        "--release": {"switch", "4.2"},
        "--time": {"switch", "TIME"},
        "--topic": {"name", "REGEX", "PATTERN"},
        "-c": {"-c", "--count"},
        "-f": {"--follow", "--file"},
        "-p": {"--partition", "--parameter"},
    },
    "a filter, an export or a mirror takes a pattern where other commands take a value": {
        "--exclude": {"name", "PATTERN"},
        "--group": {"name", "PATTERN"},
        "--header": {"NAME=VALUE", "NAME[=PATTERN]"},
        "--key": {"name", "PATTERN"},
        "--principal": {"name", "PATTERN"},
        "--subject": {"name", "PATTERN"},
        "--user": {"name", "PATTERN", "NAME=SECRET"},
    },
    "the role is the same, and the noun decides the kind of value": {
        "--from": {"POSITION", "CLUSTER", "name"},
        "--to": {"POSITION", "CLUSTER", "PATH", "name"},
        "--drain": {"switch", "name"},
        "--node": {"HOST", "HOST:PORT"},
        "--owner": {"PRINCIPAL", "name"},
        "--partition": {"number", "JSON"},
        "--rate": {"number", "SIZE"},
        "--search": {"EXPRESSION", "TEXT"},
        "--ssh": {"switch", "[USER@]HOST[:PORT]"},
        "--version": {"VERSION", "X.Y.Z"},
        "--watch": {"switch", "DURATION"},
        "-X": {"-X", "--command-property"},
        "-n": {"--after", "--max-messages", "--num-records", "--lines", "--limit"},
    },
    "unrelated meanings that were released before the grammar, and that scripts rely on": {
        "--after": {"number", "DURATION"},
        "--before": {"number", "TIME", "TEXT"},
        "--full": {"switch", "PERCENT"},
        "--keep": {"switch", "name"},
        "--offset": {"POSITION", "JSON"},
        "--partitions": {"switch", "number"},
        "--pattern": {"switch", "name", "REGEX"},
        "--replace": {"switch", "BROKER=NEW-BROKER"},
        "--schema": {"switch", "FILE[:MESSAGE]"},
    },
}

WITHOUT_MATCHING = {
    "the topics do not exist yet": {"topic create"},
    "an ACL has Kafka's own patterns": {"acl grant", "acl revoke", "acl preset producer", "acl preset consumer"},
    "--topic was released as a pattern, which also selects among saved topics": {"backup create", "backup restore"},
    "the operator accepts the loss of each stopped topic by name": {"mirror resume"},
}


def test_no_verb_is_a_synonym_of_a_usual_verb():
    synonyms = {word for words in SYNONYMS.values() for word in words} - {"get", "set"}
    paths = [unnested(command.path.split()[1:]) for command in commands()]
    assert {" ".join(path) for path in paths if path[-1] in synonyms} == {*OTHER_VERBS, *VERBS_WITH_A_REASON}


@pytest.mark.parametrize(("command", "verb"), OTHER_VERBS.items())
def test_the_usual_verb_works_in_place_of_a_released_synonym(command, verb, capsys):
    assert main([*command.split()[:-1], verb, "--help"]) == 0
    assert f"{command} [OPTIONS]" in capsys.readouterr().out


def test_all_stands_for_all_groups_in_listings_only():
    assert main(["group", "lag", "--all", "--schema"]) == 0
    assert main(["group", "delete", "--all", "--help"]) == 2


def meaning(option, spelling):
    """Return the long name for a letter, and the kind of value for a long name."""
    if not spelling.startswith("--"):
        return next((name for name in option.opts if name.startswith("--")), spelling)
    value = "switch" if option.is_flag else (option.metavar or option.type.name).removesuffix(",...")
    return "name" if "|" in value else next((kind for kind, values in KINDS_OF_VALUE.items() if value in values), value)


def test_an_option_has_one_meaning():
    meanings = defaultdict(set)
    for option in (parameter for command in commands() for parameter in command.click.params):
        if option.param_type_name == "option" and not option.hidden:
            for spelling in option.opts:
                meanings[spelling].add(meaning(option, spelling))
    released = {flag: kinds for flags in SEVERAL_MEANINGS.values() for flag, kinds in flags.items()}
    assert {flag: kinds for flag, kinds in meanings.items() if len(kinds) > 1} == released


def test_a_change_of_several_topics_selects_them_by_pattern():
    lacking = {
        change.name
        for change in changes()
        for field in change.fields
        if field.type is tuple and not change.replaced_by
        if (field.about.value.startswith("TOPIC") if field.positional else field.option == "--topic")
        if not change.fields_named("matching" if field.positional else "topics_matching")
    }
    assert lacking == set().union(*WITHOUT_MATCHING.values())
