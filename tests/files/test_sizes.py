"""Every reader refuses a file above its limit in a short message."""

from __future__ import annotations

import io
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.command_runner import CommandResult, run_command
from support.node import running_node

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.cli.record import input as record_input
from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES, read_file, read_stream

LOGIN = "topic list -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=ann"
REASSIGN = "apache kafka-reassign-partitions --bootstrap-server BROKER"


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        yield node.address


def run(line: str, broker: str, file: Path) -> CommandResult:
    words = line.replace("BROKER", broker).replace("FILE", str(file)).split()
    return run_command(*words, env={"HOME": str(file.parent), "LOGCTL_BOOTSTRAP_SERVER": broker})


@pytest.mark.integration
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
        ("topic create --plan FILE", 512),
        ("record produce orders --raw FILE", 512),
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


@pytest.mark.integration
@pytest.mark.parametrize("line", ["topic list --command-config FILE", "group reset billing --from-file FILE"])
def test_a_long_line_is_refused_and_not_repeated(broker: str, tmp_path: Path, line: str) -> None:
    file = tmp_path / "long"
    file.write_text("x" * 200_000)
    done = run(line, broker, file)
    assert (done.code, "line 1" in done.err, len(done.err) < 1000) == (2, True, True)


def test_a_file_at_the_limit_is_read_and_an_endless_device_is_not(tmp_path: Path) -> None:
    (tmp_path / "full").write_bytes(bytes(SETTINGS_MAX_BYTES))
    assert len(read_file(tmp_path / "full", SETTINGS_MAX_BYTES)) == SETTINGS_MAX_BYTES
    with pytest.raises(UsageError, match="larger than 1 MiB"):
        read_file("/dev/zero", SETTINGS_MAX_BYTES)


def test_a_limit_below_a_mebibyte_is_named_in_kibibytes() -> None:
    with pytest.raises(UsageError, match="larger than 256 KiB"):
        read_file("/dev/zero", 256 << 10)


@pytest.mark.parametrize(("content", "number"), [(b"a\n123456789\nb\n", 2), (b"12345678\n\n123456789", 3)])
def test_a_record_line_above_the_limit_is_named(tmp_path: Path, monkeypatch, content: bytes, number: int) -> None:
    monkeypatch.setattr(record_input, "LINE_LIMIT_BYTES", 8)
    monkeypatch.setattr(record_input, "_CHUNK_BYTES", 4)
    (file := tmp_path / "records").write_bytes(content)
    with record_input.opened(str(file)) as descriptor, pytest.raises(UsageError, match=f"line {number} of records "):
        list(record_input.lines(descriptor, record_input.Interrupts(), name="records"))


def test_a_slow_pipe_does_not_use_up_the_timeout(monkeypatch) -> None:
    class SlowPipe(io.BytesIO):
        def read(self, size):
            clock.monotonic = lambda: 1100.0
            return b"text"

    monkeypatch.setattr("logctl.common.files.input_clock.time", clock := SimpleNamespace(monotonic=lambda: 1000.0))
    monkeypatch.setattr("logctl.common.files.input_clock._waited_s", 0.0)
    with open_session(ClusterTarget("127.0.0.1:1"), 30) as session:
        deadlines = session.deadline, session.renewed().deadline
        read_stream(SlowPipe(), "stdin", SETTINGS_MAX_BYTES)
        clock.monotonic = lambda: 1110.0
        assert [deadline.left_s for deadline in deadlines] == [20, 20]
