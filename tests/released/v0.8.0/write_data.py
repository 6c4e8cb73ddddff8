"""Writes the data of release 0.8.0 into the folder that is its argument. `make.py` runs it with that release.

The archive has all that `v0.7.0/write_data.py` lists, with the last location of each data folder, the command of each
service, and the time of each open problem's last notification, and:

declared/        data folder with the resources of `infra/`, and a query that has taken over the state of another query
home/declared/   the applied values with the locations of their files, and the owner of a quota that an apply removed
infra/           a git repository with the state files of two owners
export.csv       a record with a binary key and a header, and a tombstone
"""

from __future__ import annotations

import json
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

from released.shell import KEEP, Shell
from released.writer_v0_3 import save_answers
from support.waiting import settles

RELEASES = Path(__file__).parents[1]
previous = SimpleNamespace(**runpy.run_path(str(RELEASES / "v0.7.0" / "write_data.py")))
v0_4_0 = SimpleNamespace(**runpy.run_path(str(RELEASES / "v0.4.0" / "write_data.py")))
PORT = 9626
STATEMENTS = """
CREATE STREAM sales (shop VARCHAR KEY, sold BIGINT) WITH (KAFKA_TOPIC = 'sales', VALUE_FORMAT = 'JSON');
CREATE TABLE totals AS SELECT shop, SUM(sold) AS total FROM sales GROUP BY shop;
"""
EXPORTED = r"""{"key": "/wA=", "key_encoding": "base64", "value": "=1+1", "headers": {"trace": "a,b"}}
{"key": "gone", "value": null}
"""


def write(folder: Path) -> None:
    os.environ["PYTHONPATH"] += f"{os.pathsep}{RELEASES / 'v0.6.0' / 'site'}"
    os.environ.pop("SUDO_USER", None)
    os.chdir(folder)  # a service stores its working folder
    with v0_4_0.running(folder, "declared", PORT, "--with", "sql") as shell:
        _inherited_state(shell)
        _export(shell, folder / "export.csv")
        _state_files(shell, folder / "infra")
        save_answers(shell, folder / "answers" / "declared", {"quotas": ("quota", "list")})
    _keep_for_good(folder / "home" / "declared" / "state" / "logctl" / "pruned-values.json")
    previous.write(folder)


def _inherited_state(shell: Shell) -> None:
    """Restarts a query whose total is 5 after the deletion of its input, so that only the state has that total."""
    shell("topic", "create", "sales", *KEEP)
    shell("record", "produce", "sales", "-K", "=", given='north={"sold": 2}\nnorth={"sold": 3}\n')
    shell("sql", STATEMENTS, "-y")
    v0_4_0.await_rows(shell, "totals", 1)
    shell("sql", "query", "pause", "totals", "-y")
    settles(lambda: shell.json("query", "describe", "totals")["queries"][0]["state"], "paused", 60)
    shell("topic", "trim", "sales", "--to-latest", "-y")
    shell("sql", "query", "restart", "totals", "--from", "state", "-y")
    v0_4_0.await_rows(shell, "totals", 1)


def _export(shell: Shell, path: Path) -> None:
    shell("topic", "create", "exported", *KEEP)
    shell("record", "produce", "exported", "--json", given=EXPORTED)
    path.write_text(shell("record", "consume", "exported", "-o", "csv"), encoding="utf-8")


def _state_files(shell: Shell, repository: Path) -> None:
    """Applies the files of the owners `shop` and `mail`, and then prunes the quota of the user `bob`."""
    repository.mkdir()
    _git(repository, "init", "--template=", "--initial-branch=main")
    _git(repository, "remote", "add", "origin", "https://git.example/shop/infra.git")
    (repository / "mail.yaml").write_text(json.dumps({"owner": "mail", "topics": [{"name": "letters"}]}))
    for users in (["alice", "bob"], ["alice"]):
        quotas = [{"user": user, "limits": {"producer_byte_rate": "1MiB"}} for user in users]
        state = {"owner": "shop", "topics": [{"name": "orders"}], "quotas": quotas}
        (repository / "shop.yaml").write_text(json.dumps(state))
        _git(repository, "add", ".")
        _git(repository, "commit", "-m", f"Limit {' and '.join(users)}")
        shell("state", "apply", str(repository), "--prune", "-y")


def _git(repository: Path, *arguments: str) -> None:
    author = ("-c", "user.name=operator", "-c", "user.email=operator@example")
    subprocess.run(["git", *author, *arguments], cwd=repository, check=True, capture_output=True)


def _keep_for_good(pruned_values: Path) -> None:
    """Moves the entries' times into the future, because an entry expires after 90 days."""
    text, count = re.subn(r'"at": "\d{4}', '"at": "2400', pruned_values.read_text(encoding="utf-8"))
    assert count == 1
    pruned_values.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    write(Path(sys.argv[1]))
