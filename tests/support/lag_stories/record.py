"""Renews the recordings of a site in `applications.py`, which takes 21 or 30 minutes.

    logctl up --data FOLDER --port 29600 --detach -c offsets.topic.num.partitions=50
    python tests/support/lag_stories/record.py cycles DUMP 127.0.0.1:29600

The cluster must be new. A logctl node compacts the neighbour's partition of the offsets topic about every six minutes.
The file DUMP gets the raw observations. Without an address, the recordings are written from an earlier dump.
"""

from __future__ import annotations

import argparse
import sys
import time
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from functools import partial
from pathlib import Path
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[2]))

from support.lag_stories.applications import NEIGHBOUR, SITES, Site
from support.lag_stories.clients import clients, create_topics
from support.lag_stories.condense import write_recordings
from support.lag_stories.observer import OFFSETS_TOPIC, Run, note_records, note_remains, note_samples

_SPARE_S: Final = 15
"""For the second sample of a command that starts at the end."""


def record(run: Run, site: Site) -> None:
    """Run the applications and the observers."""
    create_topics(run, site)
    compacted = [name for name, app in site.applications.items() if app.is_compacted]
    tasks = [
        *clients(run, site),
        partial(note_samples, run, list(site.applications), list(site.topic_of)),
        partial(note_records, run, [OFFSETS_TOPIC, *site.applications], NEIGHBOUR),
        partial(note_remains, run, compacted, 10),
        partial(note_remains, run, [OFFSETS_TOPIC, *site.applications], 60),
    ]
    run.start_s = time.time()
    run.note("start", start_s=run.start_s)
    with ThreadPoolExecutor(len(tasks)) as pool:
        try:
            ended, _ = wait([pool.submit(task) for task in tasks], site.duration_s + _SPARE_S, FIRST_EXCEPTION)
        finally:
            run.ended.set()
    for future in ended:
        future.result()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("site", choices=SITES)
    parser.add_argument("dump", type=Path)
    parser.add_argument("bootstrap", nargs="?")
    arguments = parser.parse_args()
    if arguments.bootstrap:
        with arguments.dump.open("w") as dump:
            record(Run(arguments.bootstrap, dump), SITES[arguments.site])
    write_recordings(arguments.dump, SITES[arguments.site])


if __name__ == "__main__":
    main()
