"""Prints the texts of files by path as JSON, leaving out missing files."""

import json
import sys


def main(*paths: str) -> None:
    texts = {}
    for path in paths:
        try:
            with open(path, encoding="utf-8", errors="surrogateescape", newline="") as file:
                texts[path] = file.read()
        except FileNotFoundError:
            pass
    print(json.dumps(texts))


if __name__ == "__main__":
    main(*sys.argv[1:])
