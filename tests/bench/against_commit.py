"""Compares this checkout with a commit: start-up, and the CPU time of the broker, the record commands and the mirror.

    .venv/bin/python tests/bench/against_commit.py COMMIT [--pairs 6] [--seconds 1.5] [--only records mirror]

  node       from the start of a node to its first answer
  commands   CPU time of short commands
  changes    CPU time of `quota set`, and of `state plan` for 300 topics with ACLs and quotas, with 0, 3 and 300 edits
  broker     broker CPU per record, under the loads of compare.py
  records    CPU per record of `record produce` and `record consume`, less their start-up, as in record_commands.py
  mirror     CPU per GB of `mirror run` for large and for small batches, as in mirror.py; both use the same two nodes

Both versions run with this interpreter and its packages. Each measurement runs in pairs whose order alternates, after
one pair that warms caches up. A ratio is this checkout divided by the commit within one pair, so below 1 is better.
The table shows medians, with the range in brackets: a range of ratios that includes 1 shows no difference. The nodes
do not flush. All measurements together take about four minutes.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import count
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "tests")]

from bench import admin, compare, mirror, record_commands  # noqa: E402
from bench.brokers import COMMON, FLUSH, OurNode, starting_s  # noqa: E402
from bench.table import spread  # noqa: E402
from support.clusters.mirrors import MirrorSide  # noqa: E402
from support.ports import free_port  # noqa: E402

MEASUREMENTS = ("node", "commands", "changes", "broker", "records", "mirror")
COMMANDS = ("--version", "--help", "topic list", "record consume --help", "playbook list")
LOADS = {"produce": "produce", "singles": "produce, one record a request", "consume": "consume"}
START_UP_PAIRS_FACTOR = 3
FILL_BYTES_PER_S = 200_000_000
FIRST_SCRUB_S = 1.5
"""A node scrubs the logs that it has a second after its start. Their CPU time would count for the loads."""
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
DECLARED_TOPICS = 300
RECORDS = 400_000
MIRROR_SIZES = argparse.Namespace(mib=192, records=200_000, partitions=1000)


def main() -> None:
    options = parse()
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # an installed logctl has compiled modules
    start_up_pairs = options.pairs * START_UP_PAIRS_FACTOR
    with tempfile.TemporaryDirectory(prefix="logctl-bench-") as scratch, ExitStack() as running:
        sources = export(options.commit, Path(scratch)), ROOT
        nodes = [node_of(source, Path(scratch, f"node-{number}")) for number, source in enumerate(sources)]
        for node in nodes:
            running.callback(node.stop)
        print(f"| measurement | {options.commit} | this checkout | ratio |\n| --- | --- | --- | --- |")
        if "node" in options.only:
            print_pairs("node start to first answer: ms", restart_ms, nodes, start_up_pairs)
        else:
            for node in nodes:
                node.start()
        time.sleep(FIRST_SCRUB_S)
        for node in nodes if {"commands", "broker"} & set(options.only) else ():
            compare.create(node, compare.FILLED)
            compare.load(node, "fill", compare.FILLED, "--total", str(int(options.seconds * FILL_BYTES_PER_S)))
        for command in COMMANDS if "commands" in options.only else ():
            print_pairs(f"logctl {command}: CPU ms", partial(command_cpu_ms, command), nodes, start_up_pairs)
        if "changes" in options.only:
            print_changes(sources, Path(scratch), start_up_pairs)
        for load, title in LOADS.items() if "broker" in options.only else ():
            measure = partial(record_cpu_us, load, options.seconds)
            print_pairs(f"{title}: broker CPU µs/record", measure, nodes, options.pairs)
        if "records" in options.only:
            print_record_commands(nodes, Path(scratch), options.pairs)
        for part in ("large", "small") if "mirror" in options.only else ():
            print_mirror(part, nodes, options.pairs)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit")
    parser.add_argument("--pairs", type=int, default=6, help="pairs of each load; start-ups get three times as many")
    parser.add_argument("--seconds", type=float, default=1.5, help="duration of each load")
    parser.add_argument("--only", nargs="+", choices=MEASUREMENTS, default=MEASUREMENTS, help="what to measure")
    return parser.parse_args()


def export(commit: str, folder: Path) -> Path:
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    subprocess.run(["tar", "x", "-C", folder], input=archive.stdout, check=True)
    return folder


def node_of(source: Path, directory: Path, settings: dict[str, str] | None = None) -> OurNode:
    program = ("env", f"PYTHONPATH={source}", sys.executable, "-P", "-m", "logctl")
    return OurNode(directory, free_port(), COMMON | FLUSH["logctl"]["os"] | (settings or {}), program=program)


def print_pairs(title: str, measure: Callable[[OurNode], float], nodes: Sequence[OurNode], pairs: int) -> None:
    samples: tuple[list[float], ...] = [], []
    for pair in range(pairs + 1):
        for side in (0, 1) if pair % 2 else (1, 0):
            samples[side].append(measure(nodes[side]))
    old, new = (values[1:] for values in samples)
    ratios = [after / before for before, after in zip(old, new, strict=True)]
    print(f"| {title} | {spread(old)} | {spread(new)} | {spread(ratios)} |", flush=True)


def restart_ms(node: OurNode) -> float:
    node.stop()
    return starting_s(node) * 1000


def command_cpu_ms(command: str, node: OurNode) -> float:
    target = ("-b", node.address) if command.startswith(("topic", "quota", "state")) else ()
    return admin.run(admin.Row(command, (*node.program, *command.split(), *target)), str(node.directory)).cpu_ms


def print_changes(sources: Sequence[Path], directory: Path, pairs: int) -> None:
    nodes = [node_of(source, directory / f"changed-{number}", AUTHORIZER) for number, source in enumerate(sources)]
    with ExitStack() as running:
        for node in nodes:
            running.callback(node.stop)
            node.start()
            command_cpu_ms(f"state apply {state_file(directory, 0)} -y", node)
        for edits in (0, 3, DECLARED_TOPICS):
            measure = partial(command_cpu_ms, f"state plan {state_file(directory, edits)}")
            print_pairs(f"logctl state plan, {edits} edits: CPU ms", measure, nodes, pairs)
        commands = (f"quota set --client web producer_byte_rate={rate}MiB" for rate in count(1))
        print_pairs("logctl quota set: CPU ms", lambda node: command_cpu_ms(next(commands), node), nodes, pairs)


def state_file(directory: Path, edits: int) -> Path:
    """Write a state file in which this many topics have a lower retention than in the first file."""
    topics = [
        {"name": f"t{number}", "partitions": 1, "configs": {"retention.ms": "1d" if number < edits else "2d"}}
        for number in range(DECLARED_TOPICS)
    ]
    acls = [{"preset": "producer", "principal": f"User:u{number}", "topic": f"t{number}"} for number in range(30)]
    quotas = [{"client_id": f"c{number}", "limits": {"producer_byte_rate": "1MiB"}} for number in range(10)]
    path = directory / "state.yaml"
    path.write_text(json.dumps({"owner": "shop", "topics": topics, "acls": acls, "quotas": quotas}))
    return path


def record_cpu_us(load: str, seconds: float, node: OurNode) -> float:
    run = compare.run_once(node, compare.Row(load, load), seconds)
    return run.cpu_s / run.result["records"] * 1e6


def print_record_commands(nodes: Sequence[OurNode], directory: Path, pairs: int) -> None:
    record_commands.write_inputs(directory, RECORDS)
    benches = {node.port: record_commands.Bench(node.address, directory, RECORDS, node.program) for node in nodes}
    for bench in benches.values():
        for source in ("one", "distinct"):
            bench.cpu_s(record_commands.PEER, "produce", source)  # fills the topics that are consumed

    def cpu_us(job: str, node: OurNode) -> float:
        whole_s, start_up_s = (benches[node.port].cpu_s("logctl", job, source) for source in ("distinct", "one"))
        return (whole_s - start_up_s) / RECORDS * 1e6

    for title, job in record_commands.START_UPS.items():
        print_pairs(f"logctl record {title}: CPU µs/record", partial(cpu_us, job), nodes, pairs)


def print_mirror(part: str, nodes: Sequence[OurNode], pairs: int) -> None:
    load, sides = mirror.load_of(part, MIRROR_SIZES), [MirrorSide(node.address) for node in nodes]
    with ExitStack() as running:
        copies = {
            node.port: running.enter_context(
                mirror.our_copy(node.directory, *sides, load, f"{part}-{number}", node.program)
            )
            for number, node in enumerate(nodes)
        }
        source, target = (running.enter_context(side.cluster()) for side in sides)

        def cpu_s_per_gb(node: OurNode) -> float:
            return mirror.copy_round(source, target, copies[node.port], load).cpu_s_per_gb

        print_pairs(f"logctl mirror run, {part} batches: CPU s/GB", cpu_s_per_gb, nodes, pairs)


if __name__ == "__main__":
    main()
