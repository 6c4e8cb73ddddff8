"""Series from format strings equal those from rows."""

import random

from logctl.common.metrics.exposition import Family, render
from logctl.common.metrics.partition_lines import PartitionLines


def test_lines_equal_the_rows_for_any_name_and_missing_values():
    chance, lines = random.Random(1), PartitionLines()
    for _ in range(300):
        name = "".join(chance.choices(["%", "s", '"', "\\", "\n", "}", "é", "\udcff"], k=chance.randrange(4)))
        partitions = tuple(sorted(chance.sample(range(4), chance.randrange(4))))
        values = chance.choices([None, 0, 2**63 - 1, 0.25, 7], k=len(partitions))
        by_lines, by_rows = (Family("lag", "gauge", "Lag.", ("group", "partition")) for _ in range(2))
        lines.forget_unused()
        lines.add(by_lines, (name,), partitions, values)
        by_rows.rows += [((name, number), value) for number, value in zip(partitions, values, strict=True)]
        assert render([by_lines]) == render([by_rows])
