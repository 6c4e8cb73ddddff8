"""Words of rpk, kafkactl and Apache's scripts work where they mean the same, and otherwise name logctl's command."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable
from typing import Any

import pytest
from support.command_parser import command_of, suggestion_fault
from typer.core import TyperCommand

from logctl import __version__
from logctl.admin.command_nesting import unnested
from logctl.cli.completion.complete import answer
from logctl.cli.known_words import KNOWN_LINES, KNOWN_WORDS, Advice, ByValue
from logctl.cli.main import main

Parse = Callable[[str], tuple[list[str], dict[str, Any]]]


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """The parsed commands; none of them runs."""
    contexts: list[Any] = []
    monkeypatch.setattr(TyperCommand, "invoke", lambda _, context: contexts.append(context))
    return contexts


@pytest.fixture
def parse(calls: list[Any]) -> Parse:
    def parsed(line: str) -> tuple[list[str], dict[str, Any]]:
        assert main(shlex.split(line)) == 0
        context = calls.pop()
        return unnested(context.command_path.split()[1:]), context.params

    return parsed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("given", "meant"),
    [
        ("broker list", "node list"),
        ("consume t --from-timestamp 1h -e", "record consume t --from-timestamp 1h"),
        ("consume t -b -k -t -b a:1", "record consume t --from-beginning --print key --print timestamp -b a:1"),
        ("consume t -p 0 -o 0 -e -f '%k %s'", "record consume t -p 0 --from 0 --format '%k %s'"),
        ("consume -f t -o json", "record consume t --follow -o json"),
        ("consume t -o earliest", "record consume t --from beginning"),
        ("topic list --under-replicated", "topic describe --under-replicated-partitions"),
        ("topic ls t --offline", "topic describe t --unavailable-partitions"),
        ("partition list --under-min-isr-partitions", "partition list --under-min-isr"),
        ("leader elect --preferred --all", "partition elect --preferred --all"),
        ("broker config get 1 log.retention.ms", "config get --broker 1 log.retention.ms"),
        ("node config list 1", "config list --broker 1 --all"),
        ("broker config set 1 a b", "config set --broker 1 a=b"),
        ("topic config set t a=b", "config set --topic t a=b"),
        ("consume -b t", "record consume t --from-beginning"),
        ("consume t --grep -b", "record consume t --grep -b"),
        ("topic consume t -o -5 -f", "record consume t --from -5 --follow"),
        ("topic consume t -o json --offset=3:9", "record consume t -o json --from 3 --to 9"),
        (r"topic consume t -f '%k %v\n'", r"record consume t --format '%k %s\n'"),
        (r"topic produce t -f '%k %v\n'", "record produce t --key-separator ' '"),
        ("produce t -k a -v 'b c' -H h:x== -H u=a:b", "record produce t -k a --value 'b c' -H h=x== -H u=a:b"),
        ("produce t --null-value -k a", "record produce t -k a --value '' --null-value ''"),
        ("produce t --file in.txt", "record produce t in.txt"),
        ("playbook run p --check --diff -e a=1", "playbook run p --dry-run -v -p a=1"),
        ("group seek g --to end --topics t", "group reset g --to-latest --topic t"),
        ("reset offset g -t t --newest", "group reset g --topic t --to-latest --dry-run"),
        ("reset offset g -t t --oldest -e", "group reset g --topic t --to-earliest --execute"),
        ("create topic t -p 3 -v", "topic create t --partitions 3 --dry-run"),
        ("create acl -t t -o read -p User:a --allow", "acl grant --topic t --operation read --principal User:a"),
        ("cluster quotas alter --add a=1 --name client-id=c", "quota set --add-config a=1 --client-id c"),
        ("playbook a.yml -e 'a=1 b=2' --check", "playbook run a.yml -p a=1 -p b=2 --dry-run"),
        ("playbook a.yml --syntax-check", "playbook lint a.yml"),
        ("quota alter --delete a --name user=u,client-id=c", "quota unset a --user u --client-id c"),
        ("acl delete --group a,b --allow-principal u", "acl revoke --group a --group b --allow-principal User:u"),
        ("acl create --allow-principal User:CN=a,O=b", "acl grant --allow-principal User:CN=a,O=b"),
        ("create acl --deny -p User:a -t t", "acl grant --deny-principal User:a --topic t"),
        ("topic consume t -p 0,1 -n 0", "record consume t -p 0 -p 1"),
        ("group seek g --to start", "group reset g --to-earliest --all-topics"),
        ("group seek g --to-group=h --topics a,b", "group clone-offsets h g --topic a --topic b"),
        ("-C c reset offset g -t t -p 1 --offset 3", "group reset g --topic t:1 --to-offset 3 --dry-run -C c"),
        ("topic trim-prefix t -o 5 -p 0,1", "topic trim t:0,1 --before-offset 5"),
        ("alter partition T 0 -r 2,3", "reassign move T:0 --to 2,3"),
        ("describe cg g -l", "group lag g --filter lag>0"),
        ("topic list -d -i", "partition list"),
        ("topic produce t -H dc:id=1", "record produce t -H dc:id=1"),
        ("topic rm t", "topic delete t"),
        ("topic list -r a|b", "topic list --filter re:^(a|b)$"),
        ("quota set --user u --consumer-byte-rate 2MB", "quota set --user u consumer_byte_rate=2MB"),
        ("topic set-rf t 3 --throttle none -y", "topic alter t --replication-factor 3 --throttle none -y"),
        ("-b a:1 topic set-rf t 3", "topic alter t --replication-factor 3 -b a:1"),
        ("topic set-rf --plan p.json", "topic alter --plan p.json"),
        ("topic add-partitions t 4 -y", "topic alter t --partitions 4 -y"),
        ("topic add-partitions --topic t --partitions 4", "topic alter --topic t --partitions 4"),
        ("partition move a:0 b --to 2,1 --batch 1", "reassign move a:0 b --to 2,1 --batch 1"),
        ("partition move --reassignment-json-file m.json -y", "reassign execute m.json -y"),
        ("partition balance --tolerance 9", "reassign execute --balance bytes --tolerance 9"),
        ("partition balance --exclude 1 --by=replicas", "reassign execute --balance replicas --pin 1"),
        ("partition cancel-move t:0 -y", "reassign cancel t:0 -y"),
        ("partition cancel-move --all -y", "reassign cancel -y"),
        ("partition unthrottle -y", "reassign throttle clear --all -y"),
        ("partition move t --partition 0 --replicas 2,1", "reassign move t:0 --to 2,1"),
        ("group seek g --to 1700000000 -t t", "group reset g --to-datetime @1700000000000 --topic t"),
        ("cluster health -e", "cluster health --wait"),
        ("sql query show q", "sql query describe q"),
        ("show cg g", "group describe g"),
        ("get contexts", "context list"),
        ("-b a:1 topic ls", "topic ls -b a:1"),
        ("--context=prod get topics", "topic list -C prod"),
        ("-C prod sql query list", "sql query list -C prod"),
        ("topic -C prod consume t", "record consume t -C prod"),
        ("topic consume t --num 3 --read-committed", "record consume t -n 3 --isolation read_committed"),
        ("acl add --allow-principal User:a -t t", "acl grant --allow-principal User:a --topic t"),
        ("security acl create --topic t", "acl grant --topic t"),
        ("sql list", "query list"),
        ("topic create t -p 3 -r2 -c a=-d -d",
         "topic create t --partitions 3 --replication-factor 2 --config a=-d --dry-run"),
        ("topic create t -c -d", "topic create t --config -d"),
        ("topic alter-config t --set a=1 -d b --dry", "topic alter t --config a=1 --delete-config b --dry-run"),
        ("get topics --format json --brokers a:1", "topic list -o json -b a:1"),
        ("topics ls -i", "topic ls"),
        ("connect plugin list", "service connect plugin list"),
        ("registry run --port 1", "service registry run --port 1"),
        ("flink run", "service flink run"),
        ("query pause q --force", "sql query pause q -y"),
        ("observe --record f", "dash observe --record f"),
        ("topic delete a --force", "topic delete a --yes"),
        ("group members g --verbose", "group members g --output wide"),
        ("record produce a --sync --batch-size 10 --key k", "record produce a --key k"),
        ("record produce a --producer-property linger.ms=5", "record produce a --command-property linger.ms=5"),
        ("record produce a --producer-property=linger.ms=5", "record produce a --command-property linger.ms=5"),
        ("record consume a --consumer.config c.properties", "record consume a --command-config c.properties"),
        ("quota list --entity-type users --entity-name al", "quota list --user al"),
        ("quota list --entity-type users --entity-default", "quota list --user-defaults"),
        ("quota list --entity-type=users --entity-type clients --entity-name a --entity-name b",
         "quota list --user a --client b"),
        ("record produce a --sync --key --force", "record produce a --key --force"),
        ("record produce a --sync -k --sync", "record produce a -k --sync"),
        ("record produce a --sync -- --sync", "record produce a -- --sync"),
    ],
)  # fmt: skip
def test_a_word_with_the_same_meaning_works(parse: Parse, given: str, meant: str) -> None:
    assert parse(given) == parse(meant)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("given", "named"),
    [
        ("alter partition t 0 -r 2,3 -v", "No such command 'alter partition'"),
        ("reset offset g -t t --oldest -y", "`logctl group reset`"),
        ("reset offset g -t a -t b -p 1 --oldest -e", "TOPIC:PARTITION"),
        ("playbook run p -e 'a=two words'", "--parameter"),
        ("partition move t -p 0:3,2", "TOPIC:PARTITION --to"),
        ("topic alter t --retention 7", "unit"),
        ("-b a:1", "options follow the command"),
        ("-o json topic list", "options follow the command"),
        ("group seek g --to yesterday", "--to-datetime"),
        ("drop topic t", "`logctl topic delete`?"),
        ("compact frob", "the commands are status, watch"),
        ("quota set --frob", "for example: logctl quota set "),
        ("quota alter --add a=1 --delete b --name user=u", "separately with `logctl quota unset LIMIT`"),
        ("cluster quotas alter --delete b --producer-byte-rate 1", "separately with `logctl quota unset LIMIT`"),
        ("broker config get 1 a b", "`logctl config get --broker"),
        ("topic list a b --under-replicated", "`logctl partition list --under-replicated`"),
        ("consume t -o soon", "--from POSITION"),
        ("leader", "`logctl partition elect"),
        ("topic compact t", "`logctl compact trigger"),
        ("topic reassign t", "`logctl reassign plan --topic"),
        ("connect list", "`logctl connector list`"),
        ("service connect list", "`logctl connector list`"),
        ("sql pause q", "`logctl sql query"),
        ("rebalance", "`logctl reassign plan --balance"),
        ("topic produce t -Z -k a", "--tombstones"),
        ("topic produce t -f %k", "--key-separator"),
        ("topic produce t --format %k", "--key-separator"),
        ("topic delete -r a.*", "--matching"),
        ("record consume t --since 1h", "--from TIME"),
        ("consume t --until=5m", "--to TIME"),
        ("topic set-rf t", "`logctl topic alter TOPIC --replication-factor N`"),
        ("partition moves -o json", "`logctl reassign status`"),
        ("partition cancel-move -y", "`logctl reassign cancel TOPIC:PARTITION`"),
        ("partition cancel-move t --all", "`logctl reassign cancel TOPIC:PARTITION`"),
        ("partition move --reassignment-json-file -", "`logctl reassign execute FILE`"),
        ("topic add-partitions t -n 2", "--partitions N"),
        ("topic --bootstrap-server a:1 --list", "`logctl topic list`"),
        ("acl add --allow-principal User:a --producer --topic t", "`logctl acl preset producer"),
        ("acl --remove", "`logctl acl revoke`"),
        ("kafka-topics.sh --list", "`logctl apache kafka-topics`"),
        ("cluster lag", "`logctl group lag`"),
        ("topic list --sync", "`logctl topic list --help`"),
        ("topic create t -p", "`logctl topic create --help`"),
        ("topic create t -dy", "--dry-run"),
    ],
)
def test_another_word_runs_nothing_and_names_the_right_one(calls: list[Any], capsys, given: str, named: str) -> None:
    assert (main(given.split()), calls) == (2, [])
    assert named in capsys.readouterr().err


def test_a_typed_option_replaces_that_of_the_row(parse: Parse, capsys) -> None:
    assert parse("partition balance --by replicas")[1]["balance"] == "replicas"
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("given", "printed"),
    [
        ("version", f"logctl {__version__}"),
        ("help", "Usage: logctl [OPTIONS]"),
        ("help topic", "Usage: logctl topic [OPTIONS]"),
        ("help topic delete t -y", "Usage: logctl topic delete"),
        ("topic help consume", "Usage: logctl record consume"),
        ("help service connect run", "Usage: logctl service connect run"),
    ],
)
def test_help_and_version_are_commands(calls: list[Any], capsys, given: str, printed: str) -> None:
    assert (main(given.split()), calls) == (0, [])
    assert printed in capsys.readouterr().out


def suggestions(words: tuple[str, ...], meaning: Any) -> list[str]:
    """Return the command lines that a row runs or advises. A replaced option lacks its value."""
    command = " ".join(words[:-1]) if words[-1].startswith("-") else ""
    command = KNOWN_WORDS.get(words[:-1], command) if command else ""
    match meaning:
        case Advice(hint) if "`" in hint or not command:
            return re.findall(r"`logctl (.*?)`", hint)
        case Advice(hint):
            return [f"{command} {option}" for option in re.findall(r"--[a-z-]+(?: -?[A-Z:]+\b)?", hint)]
        case ByValue(cases, otherwise):
            lines = [f"{command} {line}".replace(r"--\1", "--user") for line in cases.values()]
            return [*lines, *suggestions(words, otherwise)]
    return [f"{command} {meaning}"] if isinstance(meaning, str) and not words[0].startswith("-") else []


def test_every_row_names_commands_and_options_that_exist() -> None:
    lines = {line for words, meaning in KNOWN_WORDS.items() for line in suggestions(words, meaning)}
    lines |= {line.replace("--to POSITION", "--to-latest") for line in KNOWN_LINES.values()}
    assert {line: fault for line in lines if (fault := suggestion_fault(line.split()))} == {}


def test_no_row_is_hidden_by_a_word_of_logctl() -> None:
    hidden = []
    for words in KNOWN_WORDS:
        command, rest = command_of(list(words))
        if not rest or (len(rest) == 1 and any(rest[0] in parameter.opts for parameter in command.params)):
            hidden.append(words)
    assert hidden == []


def test_completion_offers_the_visible_spelling_and_continues_the_released_one() -> None:
    assert answer(["conn"]).split("\t")[0] == "connector"
    assert answer(["service", "conn"]).startswith("connect\t")
    assert answer(["query", "pa"]) == answer(["sql", "query", "pa"]) != ""
    assert answer(["observe", "--f"]) == answer(["dash", "observe", "--f"]) != ""
