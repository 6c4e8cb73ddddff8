"""Prints as JSON whether a systemd unit is running, and whether it is enabled."""

import json
import subprocess
import sys


def systemctl(verb: str, unit: str) -> str:
    return subprocess.run(["systemctl", verb, unit], capture_output=True).stdout.decode().strip()


def main(unit: str) -> None:
    running = systemctl("is-active", unit) in ("active", "activating", "deactivating", "reloading")
    print(json.dumps({"running": running, "enabled": systemctl("is-enabled", unit).startswith("enabled")}))


if __name__ == "__main__":
    main(*sys.argv[1:])
