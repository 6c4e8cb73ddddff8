"""Commands refuse a file or a line above its limit in a short message."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command

LOGIN = "topic list -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=ann"
REASSIGN = "apache kafka-reassign-partitions --bootstrap-server BROKER"


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        yield node.address


def run(line: str, broker: str, file: Path) -> CommandResult:
    words = line.replace("BROKER", broker).replace("FILE", str(file)).split()
    return run_command(*words, env={"HOME": str(file.parent), "LOGCTL_BOOTSTRAP_SERVER": broker})


@pytest.mark.parametrize(
    ("line", "limit_mib"),
    [
        ("topic list --command-config FILE", 1),
        ("node format --config FILE", 1),
        (f"{LOGIN} -X sasl.password=file:FILE", 1),
        (LOGIN + " -X sasl.password=${file:FILE:key}", 1),
        ("topic list -X security.protocol=SSL -X ssl.truststore.location=FILE", 16),
        ("playbook lint FILE", 64),
        ("state plan FILE", 64),
        ("reassign execute FILE", 64),
        ("group reset billing --from-file FILE", 64),
        (f"{REASSIGN} --generate --broker-list 1 --topics-to-move-json-file FILE", 64),
        ("topic create --plan FILE", 192),
        ("record produce orders --raw FILE", 128),
        ("apache kafka-dump-log --files FILE", 512),
    ],
)
def test_a_file_of_a_gibibyte_is_refused(broker: str, tmp_path: Path, line: str, limit_mib: int) -> None:
    file = tmp_path / "00000000000000000000.index"
    file.touch(0o600)
    with file.open("wb") as sparse:
        sparse.truncate(1 << 30)
    done = run(line, broker, file)
    assert done.code in (1, 2)
    assert f"{file} is larger than {limit_mib} MiB" in done.out + done.err


@pytest.mark.parametrize("line", ["topic list --command-config FILE", "group reset billing --from-file FILE"])
def test_a_long_line_is_refused_and_not_repeated(broker: str, tmp_path: Path, line: str) -> None:
    file = tmp_path / "long"
    file.write_text("x" * 200_000)
    done = run(line, broker, file)
    assert (done.code, "line 1" in done.err, len(done.err) < 1000) == (2, True, True)
