"""Renames the log directories and the settings file of a decommissioned node, and prints the data's paths as JSON."""

import itertools
import json
import os
import re
import sys
from collections.abc import Callable


def free_path(path: str, is_taken: "Callable[[str], bool]") -> str:
    names = (f"{path}.{number}" if number > 1 else path for number in itertools.count(1))
    return next(name for name in names if not is_taken(name))


def set_aside(directory: str) -> str:
    """Move the data of a log directory away, and return its new path."""
    parent, name = os.path.split(directory)
    target = free_path(os.path.join(parent, "removed-" + name), os.path.lexists)
    try:
        if os.path.islink(directory):
            raise OSError
        os.rename(directory, target)
    except OSError:  # a mount point keeps its data on its own disk; meta.properties moves last, for a resumed run
        ignored = directory + "/lost+found"  # the only folder that a new node accepts in its log directory
        os.makedirs(ignored, 0o700, exist_ok=True)
        target = free_path(ignored + "/removed", lambda path: os.path.exists(path + "/meta.properties"))
        os.makedirs(target, 0o700, exist_ok=True)
        for name in sorted(os.listdir(directory), key="meta.properties".__eq__):
            if name != "lost+found":
                os.rename(os.path.join(directory, name), os.path.join(target, name))
    return target


def main(node_id: str, cluster_id: str, settings: str, kept_settings: str, *directories: str) -> None:
    for directory in directories:
        with open(directory + "/meta.properties", encoding="utf-8") as file:
            ids = dict(re.findall(r"(?m)^\s*(node|broker|cluster)\.id\s*=\s*(\S+)", file.read()))
        if (ids.get("node", ids.get("broker")), ids.get("cluster", cluster_id)) != (node_id, cluster_id):
            sys.exit(f"{directory} does not belong to node {node_id} of cluster {cluster_id}")
    kept = [set_aside(os.path.normpath(directory)) for directory in directories]
    if os.path.exists(settings):
        os.replace(settings, kept_settings)
    os.sync()
    print(json.dumps({"kept": kept}))


if __name__ == "__main__":
    main(*sys.argv[1:])
