"""Writes the data of release 0.5.0 into the folder that is its argument. `make.py` runs it with that release.

The archive has all that `v0.4.0/write_data.py` lists, and:

guarded/         data folder with a query that keeps time for each partition; its context has rules, a store and a mute
rules.yaml       those rules
backups/         that store, with a point of the whole cluster and the point of a topic's deletion
killed/          a killed node whose last batches are only in its flush journal
killed.json      the end offset of each of its partitions
"""

from __future__ import annotations

import runpy
import sys
from pathlib import Path
from types import SimpleNamespace

from released.shell import Shell
from released.writer_v0_3 import save, save_answers
from support.clusters.flush_journal import PARTITIONS, kill_and_cut_segments, produce_until_journalled
from support.clusters.node import Node

previous = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[1] / "v0.4.0" / "write_data.py")))
PORT = 9608
RULES = "protected:\n  - topics: [sales]\n    message: Ask the shops first.\n"
STATEMENTS = """
CREATE STREAM sales (shop VARCHAR KEY, sold BIGINT)
  WITH (KAFKA_TOPIC = 'sales', VALUE_FORMAT = 'JSON', TIMESTAMP = 'sold');
CREATE TABLE minutes AS SELECT shop, COUNT(*) AS total
  FROM sales WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 0 SECONDS) GROUP BY shop;
"""


def write(folder: Path) -> None:
    _killed(folder)
    with previous.running(folder, "guarded", PORT, "--with", "sql") as shell:
        _windows(shell)
        _context(shell, folder)
        commands = {"mutes": ("cluster", "mutes"), "topics": ("topic", "describe", "sales")}
        save_answers(shell, folder / "answers" / "guarded", commands)
    previous.write(folder)


def _killed(folder: Path) -> None:
    (folder / "killed").mkdir()
    with Node(folder / "killed", PORT, {"num.partitions": str(PARTITIONS)}) as node:
        save(folder / "killed.json", produce_until_journalled(node) + 1)
        kill_and_cut_segments(node)
    for path in filter(Path.is_file, (folder / "killed").iterdir()):
        path.unlink()


def _windows(shell: Shell) -> None:
    """The partition of the shop `north` is an hour behind the other partition."""
    shell("topic", "create", "sales", "--partitions", "2")
    for partition, line in enumerate(('north={"sold": 1000}\n', 'south={"sold": 3600000}\n')):
        shell("record", "produce", "sales", "--partition", str(partition), "-K", "=", given=line)
    shell("sql", STATEMENTS, "-y")
    previous.await_rows(shell, "minutes", 2)


def _context(shell: Shell, folder: Path) -> None:
    (folder / "rules.yaml").write_text(RULES)
    (folder / "backups").mkdir()
    files = ("--rules", str(folder / "rules.yaml"), "--backup-store", str(folder / "backups"))
    shell("context", "add", "guarded", "-b", shell.env.pop("LOGCTL_BOOTSTRAP_SERVER"), *files, "--use")
    shell("cluster", "mute", "group-stopped group readers", "--for", "3650d")
    shell("topic", "create", "letters")
    shell("record", "produce", "letters", given="a\nb\n")
    shell("group", "reset", "readers", "--topic", "letters", "--to-offset", "1", "-y")
    shell("backup", "create", "-y")
    shell("record", "produce", "letters", given="c\n")
    shell("topic", "delete", "letters", "-y")


if __name__ == "__main__":
    write(Path(sys.argv[1]))
