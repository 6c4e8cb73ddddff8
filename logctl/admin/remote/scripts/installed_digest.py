"""Prints a digest of what a restart of a node would load as JSON; null if that cannot be read.

Arguments: the node's process id, its systemd unit, and its keystores and truststores. Without stores, the digest
covers the node's logctl program: the files of its command line, and the version that the program prints now.
"""

import hashlib
import json
import os
import subprocess
import sys


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def program_parts(process: str) -> "list[bytes]":
    words = os.fsdecode(read(process + "/cmdline")).split("\0")
    words = ["logctl" if word == "logctl.engine" else word for word in words]  # the module of a detached node
    program = words[: [os.path.basename(word) for word in words].index("logctl") + 1]
    entries = os.fsdecode(read(process + "/environ")).split("\0")
    environment = {name: value for name, _, value in (entry.partition("=") for entry in entries) if name}
    owner = os.stat(process)

    def become_owner() -> None:  # the node's user controls the program and its environment
        if os.getuid() != owner.st_uid:
            os.setgroups([])
            os.setgid(owner.st_gid)
            os.setuid(owner.st_uid)

    version = subprocess.check_output(
        [*program, "--version"], env=environment, cwd=process + "/cwd", preexec_fn=become_owner, timeout=30
    )
    return [version, *(read(word) for word in program if os.path.isabs(word) and os.path.isfile(word))]


def digest_of(pid: str, unit: str, *stores: str) -> "str | None":
    process = "/proc/" + pid
    try:
        parts = [read(os.path.join(process, "cwd", store)) for store in stores] or program_parts(process)
        parts.append(subprocess.check_output(["systemctl", "cat", unit], timeout=10))
    except (OSError, ValueError, subprocess.SubprocessError):
        return None
    return hashlib.sha256(b"\0".join(parts)).hexdigest()


if __name__ == "__main__":
    print(json.dumps({"digest": digest_of(*sys.argv[1:])}))
