"""Freezes the volume of one of three nodes under load, and measures how long writes stand still.

    sudo .venv/bin/python tests/bench/frozen_volume.py [--roles leader follower controller] [--set NAME=VALUE]

Each node has its log directory and its log file on an ext4 volume of its own, on a loop device. The load is that of
failover.py. `fsfreeze` holds the volume of the partition's leader, of a follower, or of the controller, which then
leads the partition too. Each role gets a new cluster. The exit code is 1 if writes stand still for over 9 s, an
acknowledged record is lost, or `cluster health`, the metrics or the logs do not name the disk.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.request import urlopen

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1]), str(HERE.parent)]

from bench.failover import TOPIC, Load, wait  # noqa: E402
from confluent_kafka.admin import AdminClient, NewTopic  # noqa: E402

LOGCTL = [sys.executable, "-m", "logctl"]
NODES = (1, 2, 3)
ROLES = ("leader", "follower", "controller")
GOAL_S = 9.0
CONTROLLER_PORTS, METRICS_PORTS = 10, 20
"""Distances from a node's port for clients."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--roles", nargs="+", choices=ROLES, default=ROLES)
    parser.add_argument("--seconds", type=float, default=15, help="how long the volume stays frozen (15)")
    parser.add_argument("--port", type=int, default=21100, help="the nodes use the 23 ports after this port (21100)")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of all nodes")
    options, passed = parser.parse_args(), []
    for role in options.roles:
        with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch, ExitStack() as stack:
            os.environ["XDG_STATE_HOME"] = scratch
            volumes = {node: stack.enter_context(mounted(Path(scratch, f"volume-{node}"))) for node in NODES}
            for node, volume in volumes.items():
                stack.enter_context(running(node, volume, options.port, options.set))
            passed.append(trial(role, volumes, options.port, options.seconds))
    return not all(passed)


@contextmanager
def mounted(volume: Path) -> Iterator[Path]:
    image = volume.with_suffix(".image")
    volume.mkdir()
    subprocess.run(["truncate", "--size", "1G", image], check=True)
    subprocess.run(["mkfs.ext4", "-q", image], check=True)
    subprocess.run(["mount", "-o", "loop", image, volume], check=True)
    try:
        yield volume
    finally:
        subprocess.run(["umount", volume], check=True)


@contextmanager
def frozen(volume: Path) -> Iterator[None]:
    subprocess.run(["mountpoint", "-q", volume], check=True)  # or fsfreeze would freeze the file system around it
    try:
        subprocess.run(["fsfreeze", "--freeze", volume], check=True)
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", volume], check=True)


@contextmanager
def running(node: int, volume: Path, port: int, more_settings: list[str]) -> Iterator[None]:
    voters = {voter: f"127.0.0.1:{port + CONTROLLER_PORTS + voter}" for voter in NODES}
    settings = [
        f"node.id={node}",
        "process.roles=broker,controller",
        f"listeners=PLAINTEXT://127.0.0.1:{port + node},CONTROLLER://{voters[node]}",
        "controller.listener.names=CONTROLLER",
        "controller.quorum.voters=" + ",".join(f"{voter}@{address}" for voter, address in voters.items()),
        f"metrics.listener=127.0.0.1:{port + METRICS_PORTS + node}",
        f"log.dirs={volume}/data",
        "min.insync.replicas=2",
    ]
    config = volume.with_suffix(".properties")
    config.write_text("\n".join([*settings, *more_settings]))
    logctl("node", "format", "--config", config, "-t", "frozen-volume-trial-0A")
    with (volume / "node.log").open("w") as log:
        process = subprocess.Popen([*LOGCTL, "node", "start", "--config", config], stdout=log, stderr=log)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def logctl(*arguments: object, check: bool = True) -> str:
    return subprocess.run(
        [*LOGCTL, *map(str, arguments)], stdout=subprocess.PIPE, text=True, check=check, timeout=60
    ).stdout


def trial(role: str, volumes: dict[int, Path], port: int, seconds: float) -> bool:
    """Freeze the volume of the node with this role, print the outcome, and return whether the trial has passed."""
    bootstrap = ",".join(f"127.0.0.1:{port + node}" for node in NODES)
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
    wait(lambda: len(admin.list_topics(timeout=60).brokers) == len(NODES), "the brokers")
    controller = json.loads(logctl("cluster", "quorum", "-o", "json", "-b", bootstrap))["clusters"][0]["leader"]
    replicas = sorted(NODES, key=lambda node: node == controller, reverse=role == "controller")
    admin.create_topics([NewTopic(TOPIC, 1, replica_assignment=[replicas])])[TOPIC].result(60)
    node, load = replicas[1 if role == "follower" else 0], Load(bootstrap)
    log_dir = f"{volumes[node]}/data"
    try:
        wait(lambda: len(load.values) > 400, "the first acknowledgements")
        began_s = time.monotonic()
        with frozen(volumes[node]):
            time.sleep(seconds)
            health = logctl("cluster", "health", "-b", bootstrap, check=False)
            with urlopen(f"http://127.0.0.1:{port + METRICS_PORTS + node}/metrics", timeout=40) as response:
                has_metric = f'logctl_log_dir_stalled{{log_dir="{log_dir}"}} 1' in response.read().decode()
        thawed_s = time.monotonic()
        wait(lambda: load.flows_since(thawed_s), "acknowledgements")
        wait(lambda: len(admin.list_topics(TOPIC, timeout=30).topics[TOPIC].partitions[0].isrs) == 3, "the return")
        return_s = time.monotonic() - thawed_s
    finally:
        load.rest()
    gap_s, (lost, duplicated) = load.longest_gap_s(began_s), load.judge()
    is_logged = all(f"The disk of {log_dir}" in (volume / "node.log").read_text() for volume in volumes.values())
    is_named = has_metric and is_logged and log_dir in health
    print(health, file=sys.stderr)
    print(
        f"{role}: writes stood still for {gap_s:.1f} s; in sync {return_s:.0f} s after the thaw; {len(load.values):,} "
        f"acknowledged, {lost} lost, {duplicated} duplicated; the disk was {'named' if is_named else 'NOT named'}",
        flush=True,
    )
    return gap_s <= GOAL_S and not lost and not duplicated and is_named


if __name__ == "__main__":
    sys.exit(main())
