"""Exits with an error unless an address accepts connections."""

import socket
import sys


def main(host: str, port: str) -> None:
    socket.create_connection((host, int(port)), 2).close()


if __name__ == "__main__":
    main(*sys.argv[1:])
