"""Wrong flags, no cluster, a cluster that is not there: a sentence, a hint, the exit code of the contract."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fixtures.cli import run_in_process
from support.ports import free_port

NOWHERE = "127.0.0.1:1"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "sentence", "hint"),
    [
        (["topik"], "No such command 'topik'. Did you mean 'topic', 'token'?", "see `logctl --help`"),
        (["topic", "crate"], "No such command 'crate'. Did you mean 'create', 'alter'?",
         "see `logctl topic --help` for the usage"),
        (["tail", "orders"], "No such command 'tail'.", "did you mean `logctl record consume`?"),
        (["peek"], "No such command 'peek'.", "did you mean `logctl group peek`?"),
        (["list"], "No such command 'list'.", "did you mean `logctl topic list`, `logctl reassign list`, "),
        (["rm", "topic", "a"], "No such command 'rm'.\n", "did you mean `logctl topic delete`?"),
        (["topic", "list", "--frob"], "No such option: --frob", "see `logctl topic list --help` for the usage"),
        (["topic", "list", "--zookeeper", "z:1"], "No such option: --zookeeper", "use --bootstrap-server HOST:PORT"),
        (["topic", "list", "--broker-list", "b:1"], "No such option: --broker-list", "use --bootstrap-server"),
        (["topic", "create"], "no topic was named", "`logctl topic create --help` lists the arguments"),
        (["topic", "create", "a", "--topic", "b"], "two different values were given for TOPIC: a and b", ""),
        (["topic", "alter", "a", "--topic", "b"], "two different values were given for TOPIC: a and b", ""),
        (["quota", "unset", "--client-id", "a", "--client-id", "b"], "were given for --client: a and b", ""),
        (["topic", "alter", "a", "--partitions", "0"], "number of partitions must be 1 or more, not 0", ""),
        (["topic", "alter", "a", "--partitions", "+2"], "+2 is not a total", "write the new total"),
        (["topic", "clone", "a"], "the new topic was not named", ""),
        (["topic", "trim", "a"], "select the records to delete with exactly one of --before-offset", ""),
        (["topic", "trim", "--to-latest"], "no topic was named", ""),
        (["topic", "create", "a b"], "'a b' is not a valid topic name", "use 1 to 249 letters"),
        (["topic", "create", "a", "--config", "x"], "--config x: a setting has the form name=value", ""),
        (["topic", "create", "a", "--config", "x=1", "--config", "x=2"], "--config x is given twice", ""),
        (["topic", "create", "a", "--replica-assignment", "1:x"], "separate broker ids with ':'", ""),
        (["topic", "create", "a", "--replica-assignment", "1:1"], "partition 0 names a broker twice", ""),
        (["topic", "create", "a", "--replica-assignment", "1:2,3"], "needs the same number of replicas", ""),
        (["topic", "create", "a", "--replica-assignment", "1", "--partitions", "1"], "cannot be combined with", ""),
        (["topic", "create", "a", "--partitions", "0"], "number of partitions must be 1 or more, not 0", ""),
        (["topic", "create", "a", "-p", "-1"], "must be 1 or more, not -1", "leave out the number of partitions"),
        (["topic", "list", "--timeout", "soon"], "'soon' is not a duration", "write a duration such as 30, 30s, 500ms"),
        (["topic", "list", "-b", "host:port"], "'host:port' is not an address of the form HOST:PORT", ""),
        (
            ["topic", "list", "-X", "ssl.ca=x"],
            "-X ssl.ca: unknown client property",
            "did you mean the client property ssl.ca.pem?",
        ),
        (["topic", "list", "--topic", "("], "'(' is not a regular expression", ""),
        (["topic", "delete"], "no topic was named", ""),
        (["record", "produce", "a", "--json", "--raw"], "--json reads whole records from the input", ""),
        (["record", "produce", "a", "--key-separator", ""], "the key separator cannot be empty", ""),
        (["record", "produce", "a", "-H", "x"], "a header has the form name=value", ""),
        (
            ["record", "consume", "a", "--from", "soon"],
            "'soon' is not a position",
            "for a position in a partition, write beginning, end, an offset",
        ),
        (["record", "consume", "a", "-o", "0"], "Invalid value for '-o'", "-o selects the output format; to start at"),
        (["record", "consume", "a", "-f", "--to", "3"], "--follow cannot be combined with --to", ""),
        (
            ["record", "consume", "a", "--format", "%q"],
            "%q in the output template '%q' is not a known placeholder",
            "an output template may use the placeholders",
        ),
        (["record", "consume", "a", "-n", "-1"], "-n -1: the number of records must be 0 or more", ""),
    ],
)  # fmt: skip
def test_usage_errors_are_reported_before_any_request(arguments: list[str], sentence: str, hint: str) -> None:
    done = run_in_process(*arguments, bootstrap=NOWHERE)
    assert (done.code, done.out) == (2, "")
    assert done.err.startswith("error: ")
    assert sentence in done.err
    assert f"hint: {hint}" in done.err if hint else True


def test_no_cluster_was_named_and_none_is_running(tmp_path: Path) -> None:
    done = run_in_process("topic", "list", env={"XDG_DATA_HOME": str(tmp_path)})
    assert done == (
        2,
        "",
        "error: no cluster was named, and no local node is running\n"
        "hint: start a node with `logctl up`, or name a cluster with -b HOST:PORT or -C CONTEXT\n",
    )


@pytest.mark.parametrize("arguments", [["topic", "list"], ["record", "produce", "a"], ["record", "consume", "a"]])
def test_a_cluster_that_is_not_there_is_named_with_the_reason(arguments: list[str]) -> None:
    port = free_port()
    done = run_in_process(*arguments, "-b", f"127.0.0.1:{port}", "--timeout", "5s")
    assert done == (
        7,
        "",
        f"error: no broker could be reached: 127.0.0.1:{port}: connection refused\n"
        "hint: check the broker's address, and that the broker is running\n",
    )


def test_a_file_that_cannot_be_read_is_named(tmp_path: Path) -> None:
    missing = run_in_process("record", "produce", "a", str(tmp_path / "none"), bootstrap=NOWHERE)
    folder = run_in_process("record", "produce", "a", str(tmp_path), bootstrap=NOWHERE)
    assert (missing.code, folder.code) == (2, 2)
    assert "none: No such file or directory" in missing.err
    assert "Is a directory" in folder.err
