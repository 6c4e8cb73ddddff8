"""Prints the process id of a service, and the names of the listeners that accept connections, as JSON."""

import json
import socket
import subprocess
import sys


def accepts(host: str, port: int) -> bool:
    try:
        socket.create_connection((host, port), 2).close()
    except (OSError, UnicodeError):  # UnicodeError: a malformed host name
        return False
    return True


def main(service: str, listeners_json: str) -> None:
    listening = [name for name, host, port in json.loads(listeners_json) if accepts(host, port)]
    shown = subprocess.run(["systemctl", "show", service, "--property=MainPID"], stdout=subprocess.PIPE).stdout.decode()
    properties = dict(line.partition("=")[::2] for line in shown.split())
    print(json.dumps([properties.get("MainPID", "0"), listening]))


if __name__ == "__main__":
    main(*sys.argv[1:])
