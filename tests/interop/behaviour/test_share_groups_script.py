"""kafka-share-groups prints what Apache's class prints, and its changes have the same effect."""

from __future__ import annotations

from support.clients.share_worker import share_worker
from support.clusters.engine_matrix import OURS, only
from support.command_runner import run_command


@only(OURS)
def test_the_script_answers_like_apaches_class(cluster, logctl, fresh, reference, tmp_path) -> None:
    name, missing = fresh("jobs"), fresh("missing")

    def ours(line: str, code: int = 0) -> str:
        words = ("kafka-share-groups.sh", "--bootstrap-server", cluster.bootstrap, *line.split())
        result = run_command("apache", *words, env={"HOME": str(tmp_path)})
        assert result.code == code, result.err
        return result.out

    def both(line: str, code: int = 0) -> str:
        text = ours(line, code)
        assert text.strip() == reference.script("kafka-share-groups", *line.split(), code=code).strip()
        return text

    logctl("topic", "create", name, "--partitions", "1")
    logctl("record", "produce", name, stdin=b"job\n" * 10)
    reset = f"--reset-offsets --group {name} --topic {name} --to-offset 3"
    with share_worker(cluster.bootstrap, name, name):
        assert name in ours("--list").split()
        assert name not in ours("--list --state empty").split()
        for view in ("--members", "--members --verbose", "--state", "--state --verbose"):
            assert name in both(f"--describe --group {name} {view}")
        both(f"--delete --group {name}")
        ours(f"{reset} --execute", 1)
    both(f"{reset} --dry-run")
    both(reset, 1)
    ours(f"{reset} --execute")
    for view in ("", "--verbose"):
        assert both(f"--describe --group {name} {view}").split()[-2:] == ["3", "7"]
    ours(f"--reset-offsets --group {missing} --topic {name} --to-earliest --execute", 1)
    both(f"--delete --group {missing}")
    assert "Successful" in ours(f"--delete-offsets --group {name} --topic {name}")
    assert "no offset information" in both(f"--describe --group {name}")
    assert "was successful" in ours(f"--delete --group {name}")
    assert name not in ours("--list").split()
