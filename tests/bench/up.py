"""`logctl up --detach --with registry,sql,metrics` on a new data folder: the time until all are ready.

    .venv/bin/python tests/bench/up.py [--rounds 5] [--secure]

A first round, which is not counted, fills the caches of bytecode and files.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time

GOAL_S = 3.0
SERVICES = "registry,sql,metrics"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--secure", action="store_true", help="a secured folder, whose services require logins")
    options = parser.parse_args()
    flags = ["--secure"] if options.secure else []
    times_s = [start_s(flags) for _ in range(options.rounds + 1)][1:]
    median_s = statistics.median(times_s)
    print(
        f"up --detach --with {' '.join([SERVICES, *flags])}: median {median_s:.2f} s "
        f"({min(times_s):.2f} to {max(times_s):.2f}); goal {GOAL_S:g} s: {'met' if median_s <= GOAL_S else 'missed'}"
    )
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}, {options.rounds} rounds")
    return 0


def start_s(flags: list[str]) -> float:
    """Start and stop a new folder, and return the duration of the start."""
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as home:
        env = {name: text for name, text in os.environ.items() if not name.startswith("LOGCTL_")}
        env.pop("PYTHONDONTWRITEBYTECODE", None)
        env |= {f"XDG_{kind}_HOME": f"{home}/{kind.lower()}" for kind in ("DATA", "STATE", "CONFIG")}

        def logctl(*words: str) -> None:
            done = subprocess.run([sys.executable, "-m", "logctl", *words], env=env, capture_output=True, text=True)
            if done.returncode:
                sys.exit(done.stderr)

        begun_s = time.monotonic()
        try:
            logctl("up", "--detach", "--port", "0", "--with", SERVICES, *flags)
            return time.monotonic() - begun_s
        finally:
            logctl("down")


if __name__ == "__main__":
    sys.exit(main())
