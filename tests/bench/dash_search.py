"""How fast the dashboard answers keys while it searches a topic, in a pseudo-terminal of 120x40.

    .venv/bin/python tests/bench/dash_search.py [--records 600000] [--seconds 6]

One node holds JSON orders in six partitions. For each search, `*` searches the whole topic, and the search is begun
again whenever it ends. Meanwhile rows are marked, and the keys are timed until the title counts the new mark. The
machine should be quiet. The dashboard's CPU time during a key is less sensitive to that.
"""

from __future__ import annotations

import argparse
import os
import random
import sys
import tempfile
import time
from pathlib import Path
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.dash import KEYS_TITLE, LOGCTL, PATIENCE_S, Terminal, keys_text
from bench.table import verdict
from support.clients.filled_topics import fill
from support.clusters.node import running_node
from support.ordinary_site.running import exit_on_signals

GOAL_MS: Final = 100
SEARCHES: Final = {
    "a rare text": "Reykjavik",
    "a rare field": "$.customer.id = 47",
    "a regular expression": "re:Reykja?vik",
    "every second record": "$.total >= 250",
}
END, UP, MARK, ESCAPE = b"\x1b[F", b"\x1b[A", b" ", b"\x1b"
SEARCHING, SEARCHED = b"searching: ", b"searched all"


def order(number: int) -> tuple[bytes, bytes]:
    city = b"Austin" if number % 500 else b"Reykjavik"
    value = b'{"id": %d, "customer": {"id": %d, "city": "%s"}, "total": %d, "note": "%s"}'
    return b"order-%d" % number, value % (number, number % 500, city, number % 499, b"leave at the door " * 9)


def measure(terminal: Terminal, search: str, records: int, seconds: float) -> tuple[list[float], float]:
    """Return the milliseconds of each key during the search, and the most CPU milliseconds that passed during a key."""
    keys_ms: list[float] = []
    chance, left_s, cpu_ms = random.Random(7), seconds, 0.0
    while left_s > 0:
        terminal.press(f"t{records // 6 - 4000}\r".encode())  # so that the first search covers only the last records
        terminal.rest(0.3)
        terminal.press(f"/{search}\r".encode())
        terminal.until(b"press *")
        terminal.press(b"*")
        terminal.until(SEARCHING)
        terminal.press(END + UP)
        began_s, marks = time.monotonic(), 0
        text = read_for(terminal, 0.1)
        while SEARCHED not in text and time.monotonic() - began_s < left_s:
            marks, pressed_s, text = marks + 1, time.monotonic(), b""
            cpu_s = terminal.cpu_s()
            terminal.press(MARK)
            while b" %d marked" % marks not in text:
                text += terminal.read(1.0)
                assert time.monotonic() - pressed_s < PATIENCE_S, "the row is not marked"
            keys_ms.append((time.monotonic() - pressed_s) * 1000)
            cpu_ms = max(cpu_ms, (terminal.cpu_s() - cpu_s) * 1000)
            for _ in range(2):  # marking has moved the cursor down
                terminal.press(UP)
                text += read_for(terminal, chance.uniform(0.03, 0.07))
        left_s -= time.monotonic() - began_s
        for _ in range(2 if marks else 1):  # the search, then the marks
            terminal.press(ESCAPE)
            terminal.rest(0.25)
    return keys_ms, cpu_ms


def read_for(terminal: Terminal, seconds: float) -> bytes:
    end_s, text = time.monotonic() + seconds, b""
    while (left_s := end_s - time.monotonic()) > 0:
        text += terminal.read(left_s)
    return text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, default=600_000)
    parser.add_argument("--seconds", type=float, default=6.0, help="of searching, for each search")
    options = parser.parse_args()
    exit_on_signals()
    with tempfile.TemporaryDirectory(prefix="logctl-search-") as folder, running_node(Path(folder)) as node:
        os.environ.update(XDG_STATE_HOME=f"{folder}/state", XDG_CONFIG_HOME=f"{folder}/config")
        fill(node.address, "orders", map(order, range(options.records)), partitions=6)
        terminal = Terminal([LOGCTL, "dash", "-b", node.address, "records", "orders"])
        try:
            terminal.until(b"newest records shown")
            for name, search in SEARCHES.items():
                keys_ms, cpu_ms = measure(terminal, search, options.records, options.seconds)
                print(f"{name}, {len(keys_ms)} keys; {KEYS_TITLE}: {keys_text(keys_ms)}; most CPU ms: {cpu_ms:.0f}")
                print(verdict(f"{name}: slowest key, ms", max(keys_ms), GOAL_MS), flush=True)
        finally:
            terminal.end()


if __name__ == "__main__":
    main()
