"""Prints the digests of a node's files, the state of its service, and the machine's Python as JSON."""

import hashlib
import json
import subprocess
import sys


def digest(path: str) -> "str | None":
    try:
        with open(path, "rb") as file:
            return hashlib.sha256(file.read()).hexdigest()[:16]
    except FileNotFoundError:
        return None


def main(service: str, executable: str, settings: str, unit: str) -> None:
    report = {"executable": digest(executable), "settings": digest(settings), "unit": digest(unit)}
    state = subprocess.run(["systemctl", "is-active", service], stdout=subprocess.PIPE).stdout.decode().strip()
    report.update(service="active" if state == "active" else "inactive")
    report.update(python=sys.executable)
    print(json.dumps(report))


if __name__ == "__main__":
    main(*sys.argv[1:])
