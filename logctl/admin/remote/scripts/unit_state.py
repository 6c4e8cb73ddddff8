"""Prints as JSON whether a systemd unit is running, is starting, and is enabled.

A unit that fails again and again is running and starting between its attempts.
"""

import json
import subprocess
import sys


def systemctl(verb: str, unit: str) -> str:
    return subprocess.run(["systemctl", verb, unit], capture_output=True).stdout.decode().strip()


def main(unit: str) -> None:
    state = systemctl("is-active", unit)
    running = state in ("active", "activating", "deactivating", "reloading")
    enabled = systemctl("is-enabled", unit).startswith("enabled")
    print(json.dumps({"running": running, "starting": state == "activating", "enabled": enabled}))


if __name__ == "__main__":
    main(*sys.argv[1:])
