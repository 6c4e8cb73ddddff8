"""Scores the warnings of logctl and of Burrow on a site whose applications record what they really do.

    python tests/bench/verdicts.py --out run [--engine apache] [--logctl NAME=PATH]... [--burrow PATH]
    python tests/bench/verdicts.py --score run                  score a saved or running run
    python tests/bench/verdicts.py --keep --stories healthy     run the site until Ctrl-C, and print its address

The phases are plain; crowd, from which on 500 more partitions lag; silent, in which a broker does not answer; resumed;
and down, in which that broker is killed. The faults begin after 30 s, so `--phases crowd=5` lets them begin in a crowd.

The benchmark reads `cluster health --watch 10s`, `group lag --watch 10s` and, every 15 s, the exporter. It also repeats
`cluster health` and `group lag --fail-on warning` with pauses of 90 s, as a timer would. A warning from any of these
counts; "unknown" and single runs of `cluster health` do not count as calling a story fine. The batch job is declared
with a mute in each release that has mutes.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from support.ordinary_site.running import PHASES, Site, exit_on_signals, running_site
from support.ordinary_site.scoring.report import report
from support.ordinary_site.scoring.watchers import Watchers
from support.ordinary_site.stories import STORIES, select

DEFAULT_PHASES = "plain=7,crowd=4,silent=3,resumed=3,down=3"
FAULTS_AFTER_S = 30
REPORT_INTERVAL_S = 120


def phases(text: str) -> list[tuple[str, float]]:
    pairs = [(name, float(minutes) * 60) for name, minutes in (part.split("=") for part in text.split(","))]
    if any(name not in PHASES for name, _ in pairs) or "down" in dict(pairs[:-1]):
        raise argparse.ArgumentTypeError(f"the phases are {', '.join(PHASES)}, and no phase can follow down")
    return pairs


def program(path: str) -> str:
    if not (executable := shutil.which(path)):
        raise argparse.ArgumentTypeError(f"{path} is not an executable file")
    return os.path.abspath(executable)


def named_program(text: str) -> tuple[str, list[str]]:
    name, _, path = text.rpartition("=")
    return name, [program(path)]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("--out", type=Path, metavar="FOLDER", help="a new folder for the observations and the score")
    mode.add_argument("--score", type=Path, metavar="FOLDER")
    mode.add_argument("--keep", action="store_true")
    parser.add_argument("--engine", choices=("logctl", "apache"), default="logctl")
    parser.add_argument("--stories", default="*", help="names, shell patterns, healthy or sick, with commas between")
    parser.add_argument("--phases", type=phases, help=f"in minutes; default {DEFAULT_PHASES}, and plain with --keep")
    parser.add_argument(
        "--logctl", type=named_program, action="append", metavar="[NAME=]PATH", help="default: this tree"
    )
    parser.add_argument("--burrow", type=program, metavar="PATH")
    parser.add_argument("--brief", action="store_true", help="print only the totals of the score")
    options = parser.parse_args()
    try:
        options.stories = select(*options.stories.split(","))
    except ValueError as error:
        parser.error(str(error))
    if (options.logctl or options.burrow) and not options.out:
        parser.error("--logctl and --burrow need --out")
    if options.out and options.out.exists():
        parser.error(f"{options.out} exists; name a new folder")
    return options


def play(site: Site, schedule: list[tuple[str, float]], faults_after_s: float, show: Callable[[], None]) -> None:
    """Go through the phases, and call `show` at intervals and at the end."""
    steps, end_s = [(faults_after_s, site.play)], 0.0
    for phase, duration_s in schedule:
        steps.append((end_s, partial(site.enter, phase)))
        end_s += duration_s
    steps += [(at_s, show) for at_s in range(REPORT_INTERVAL_S, int(end_s), REPORT_INTERVAL_S)]
    start_s = time.monotonic()
    for at_s, step in sorted([*steps, (end_s, show)], key=lambda step: step[0]):
        time.sleep(max(0, start_s + at_s - time.monotonic()))
        step()


def show_progress(site: Site, out: Path | None = None) -> None:
    if out:  # in another process, so that the threads of the site keep their schedule
        subprocess.run([sys.executable, __file__, "--score", out, "--brief"], check=False)
    for failure in site.failures():
        print(f"SITE FAILURE: {failure}")


def watch(site: Site, out: Path, options: argparse.Namespace) -> None:
    try:
        with closing(Watchers(out, site.bootstrap)) as watchers:
            for number, (name, command) in enumerate(options.logctl or [("logctl", [sys.executable, "-m", "logctl"])]):
                watchers.watch_logctl(name or f"logctl-{number + 1}", command)
            if options.burrow:
                watchers.watch_burrow(options.burrow)
            play(site, options.phases or phases(DEFAULT_PHASES), FAULTS_AFTER_S, partial(show_progress, site, out))
    finally:
        for pattern in ("*.log", "*/*.log", "brokers/apache/*.log", "brokers/diary"):
            for log in site.folder.glob(pattern):
                shutil.copy(log, out / "-".join(log.relative_to(site.folder).parts))
        text = report(out)
        (out / "score.txt").write_text(text + "\n")
        print(text if not options.brief else f"The details are in {out / 'score.txt'}.")


def main() -> int:
    options = parse_options()
    if options.score:
        print(report(options.score, with_details=not options.brief))
        return 0
    exit_on_signals()
    sys.stdout.reconfigure(line_buffering=True)
    if os.geteuid() and STORIES["disk-fills"] in options.stories:
        print("disk-fills is left out, because only root can mount its volume")
        options.stories.remove(STORIES["disk-fills"])
    if out := options.out and options.out.resolve():
        out.mkdir(parents=True)
    with (
        tempfile.TemporaryDirectory(prefix="site-") as folder,
        running_site(Path(folder), options.engine, options.stories, journal=out and out / "journal.txt") as site,
    ):
        print(f"The site runs in {folder}, as process {os.getpid()}.\nexport LOGCTL_BOOTSTRAP_SERVER={site.bootstrap}")
        if out:
            watch(site, out, options)
        else:
            play(site, options.phases or [], 0, partial(show_progress, site))
            while not site.failures():
                time.sleep(1)
            show_progress(site)
        return 1 if site.failures() else 0


if __name__ == "__main__":
    sys.exit(main())
