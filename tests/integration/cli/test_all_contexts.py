"""--all-contexts with two clusters, a context that is refused, and one that is unreachable."""

import csv
import io
import threading

import jsonschema
import pytest
from support.clusters.scram_node import scram_node
from support.command_runner import run_command
from support.ports import free_port

from logctl import api
from logctl.admin.contexts.all_contexts import AllContexts
from logctl.admin.contexts.contexts import Context, Contexts, update_contexts
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.health.causes.listing import HEALTH
from logctl.cli.shell import session as shell_session

pytestmark = pytest.mark.xdist_group("all-contexts")
PASSWORDS = {"prod": "oranges-of-prod", "stage": "lemons-of-stage"}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    settings = {"super.users": "User:ANONYMOUS;User:ann"}
    with (
        scram_node(tmp_path_factory.mktemp("prod"), settings) as prod,
        scram_node(tmp_path_factory.mktemp("stage"), settings) as stage,
    ):
        for name, node in (("prod", prod), ("stage", stage)):
            assert node.logctl("user", "create", "ann", "--password", "env:P", P=PASSWORDS[name]).code == 0
            assert node.logctl("topic", "create", "orders").code == 0
            assert node.logctl("group", "reset", f"of-{name}", "--topic", "orders", "--to-earliest", "-y").code == 0
        assert run_command("record", "produce", "orders", "-b", stage.address, stdin=b"x\n").code == 0
        yield {"prod": prod, "stage": stage}


@pytest.fixture
def save(nodes, tmp_path, monkeypatch):
    """Save both clusters as contexts, and further contexts."""
    for kind in ("config", "state"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))

    def call(*more):
        every = [*(Context(name, node.address) for name, node in nodes.items()), *more]
        update_contexts(lambda _: Contexts(None, {context.name: context for context in every}))

    return call


def with_login(name, node, password):
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "ann"}
    return Context(name, node.login_address, login | {"sasl.password": password})


def ask(command, *options):
    return run_command(*command.split(), "--all-contexts", *options)


def outcomes(document):
    return {context["name"]: context["outcome"] for context in document["contexts"]}


@pytest.mark.parametrize(("command", "noun"), [("cluster health", "clusters"), ("group lag", "groups")])
def test_a_context_without_an_answer_is_a_row(save, nodes, command, noun):
    save()
    assert ask(command).code == 0
    save(with_login("refused", nodes["prod"], PASSWORDS["stage"]), with_login("unset", nodes["prod"], "env:UNSET"))
    done = ask(command, "-o", "json")
    jsonschema.validate(done.json, ask(command, "--schema").json)
    assert (done.code, [item["context"] for item in done.json[noun]]) == (4, ["prod", "stage"])
    assert outcomes(done.json) == {"prod": "ok", "stage": "ok", "refused": "denied", "unset": "usage"}
    assert PASSWORDS["stage"] not in done.out + done.err
    for options in [(), *[("--summary",)] * (noun == "groups")]:
        rows = csv.DictReader(io.StringIO(ask(command, *options, "-o", "csv", "--sort", "context").out))
        failed = {row["context"]: bool(row["error"]) for row in rows}
        assert failed == {"prod": False, "refused": True, "stage": False, "unset": True}
        assert all(name in ask(command, *options, "-o", "wide").out for name in failed)


def test_a_failed_check_outweighs_an_unreachable_cluster(save):
    save(Context("gone", f"127.0.0.1:{free_port()}"))
    done = ask("group lag", "--lag", ">0", "--fail-on", "any", "-o", "json")
    assert (done.code, done.json["complete"], "context gone" in done.err) == (1, False, True)
    assert outcomes(done.json) == {"prod": "ok", "stage": "failed", "gone": "unreachable"}


def test_advice_names_its_own_context(save, monkeypatch):
    save()
    monkeypatch.setenv("LOGCTL_CONTEXT", "prod")
    clusters = ask("cluster health", "-o", "json").json["clusters"]
    advice = [
        (item["context"], fix["command"]) for item in clusters for one in item["causes"] for fix in one["remedies"]
    ]
    assert advice
    assert all(command.endswith(f" -C {context}") for context, command in advice)


def test_each_context_prompts_for_itself_in_the_main_thread(save, nodes, monkeypatch):
    save(*(with_login(name, node, "prompt:") for name, node in nodes.items()))
    threads = []

    def typed(purpose):
        threads.append(threading.current_thread())
        return PASSWORDS[purpose.split()[-1]]

    monkeypatch.setattr(shell_session, "ask_unseen", typed)
    assert ask("group lag").code == 0
    assert threads == [threading.current_thread()] * 2


def test_the_contexts_are_read_at_the_same_time(save, nodes):
    save()
    both = threading.Barrier(2, timeout=60)

    def poll(session):
        both.wait()
        return HEALTH.view([])

    with open_session(ClusterTarget(nodes["prod"].address), 30) as session:
        view = AllContexts(HEALTH, lambda: poll).look(session._replace(target=ClusterTarget()))
    assert outcomes(view.document()) == {"prod": "ok", "stage": "ok"}


@pytest.mark.parametrize("words", ["-C prod", "-b 127.0.0.1:1", "-X client.id=x", "-o name", "no-such-check"])
def test_wrong_input_is_one_usage_error(save, words):
    save()
    done = ask("cluster health", *words.split())
    assert (done.code, done.out) == (2, "")


def test_the_api_asks_all_contexts(save, nodes):
    save(with_login("refused", nodes["prod"], "wrong"))
    with api.connect() as kafka, pytest.raises(api.IncompleteRead) as partial:
        kafka.group.lag(all_contexts=True)
    assert [(row["context"], row["name"]) for row in partial.value.rows] == [("prod", "of-prod"), ("stage", "of-stage")]
    assert list(partial.value.errors) == ["context refused"]
    with api.connect(context="prod") as kafka, pytest.raises(api.UsageError):
        kafka.group.lag(all_contexts=True)
