"""The longest CPU time for which the dashboard handles no key while it opens records of 1 MB and 10 MB.

.venv/bin/python tests/bench/dash_large_records.py
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

sys.path.insert(0, str(Path(__file__).parent.parent))

from bench.table import verdict
from integration.tui.test_messages import open_large_records
from support.clusters.node import running_node

GOAL_MS = 200

if __name__ == "__main__":
    with TemporaryDirectory() as folder, running_node(Path(folder)) as node:
        print(verdict("longest stall with large records: CPU ms", open_large_records(node)[1], GOAL_MS))
