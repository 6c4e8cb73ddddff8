"""Reports the builds of a machine (`inspect`), or removes their unused unpacked copies (`remove-unpacked`)."""

import glob
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import time
import zipfile
from typing import Any


def read(path: str) -> str:
    try:
        with open(path, "rb") as file:
            return os.fsdecode(file.read())
    except OSError:
        return ""


def build_id(path: str) -> "str | None":
    try:
        with zipfile.ZipFile(path) as archive:
            return str(json.loads(archive.read("environment.json"))["build_id"])
    except (OSError, KeyError, ValueError, zipfile.BadZipFile):
        return None


def mapped_ids(pid: str) -> "set[str]":
    return set(re.findall(r"/logctl_([0-9a-f]+)/site-packages/", read(f"/proc/{pid}/maps")))


def described(path: str, pattern: str) -> "dict[str, str]":
    try:
        with zipfile.ZipFile(path) as archive:
            names = filter(re.compile(pattern).search, archive.namelist())
            return {name: archive.read(name)[:8192].decode(errors="replace") for name in names}
    except zipfile.BadZipFile:
        return {}


def suffix_of(path: str, library: str) -> str:
    try:
        with zipfile.ZipFile(path) as archive:
            return min(re.findall("(?m)" + library, "\n".join(archive.namelist())), default="")
    except zipfile.BadZipFile:
        return ""


def inspect(service: str, executable: str, previous: str, history: str, pattern: str, library: str) -> None:
    """Print the installed, the running and the replaced builds as JSON."""
    kept = [path for path in glob.glob(glob.escape(previous) + "/" + "[0-9a-f]" * 16) if zipfile.is_zipfile(path)]
    paths = {os.path.basename(path): path for path in sorted(kept, key=os.path.getctime)}
    answer: dict[str, Any] = {"installed": None, "running": None, "words": None}
    answer["history"] = read(history).split() or list(paths)
    if os.path.exists(executable):
        digest = hashlib.sha256()
        with open(executable, "rb") as file:
            while block := file.read(1 << 20):
                digest.update(block)
        answer["installed"] = digest.hexdigest()[:16]
        paths = {answer["installed"]: executable, **paths}
        shown = subprocess.run(["systemctl", "show", service, "--property=MainPID"], stdout=subprocess.PIPE).stdout
        pid = "".join(re.findall(r"(?m)^MainPID=(\d+)", shown.decode()))
        if pid and (stat := read(f"/proc/{pid}/stat")):
            answer["words"] = read(f"/proc/{pid}/cmdline").split("\0")
            started_s = (int(stat.rpartition(")")[2].split()[19]) + 1) / os.sysconf("SC_CLK_TCK")
            if ids := mapped_ids(pid):
                answer["running"] = next((name for name, path in paths.items() if build_id(path) in ids), None)
            elif time.clock_gettime(time.CLOCK_BOOTTIME) - started_s <= time.time() - os.path.getctime(executable):
                answer["running"] = answer["installed"]
    answer["files"] = {name: described(path, pattern) for name, path in paths.items()}
    answer["suffixes"] = {name: suffix_of(path, library) for name, path in paths.items()}
    print(json.dumps(answer))


def remove_unpacked(executable: str, cache: str) -> None:
    needed = {build_id(executable)}.union(*map(mapped_ids, filter(str.isdigit, os.listdir("/proc"))))
    for name in os.listdir(cache) if os.path.isdir(cache) else ():
        match, path = re.fullmatch(r"\.?logctl_([0-9a-f]+)(\.tmp|_lock)?", name), os.path.join(cache, name)
        if match and match[1] not in needed:
            if os.path.isdir(path) and not os.path.islink(path):
                shutil.rmtree(path)
            else:
                os.remove(path)


if __name__ == "__main__":
    if sys.argv[1] == "remove-unpacked":
        remove_unpacked(*sys.argv[2:])
    else:
        inspect(*sys.argv[2:])
