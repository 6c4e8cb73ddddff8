"""Writes what Apache's classes answer to the lines of tests/interop/behaviour/scripts/cases.txt, on one of its nodes.

PYTHONPATH=tests python tests/support/generators/record_scripts.py
"""

from __future__ import annotations

import json
import os
import tempfile
from pathlib import Path
from typing import Final

from support.clients.tools import Tools
from support.clusters.engine_matrix import APACHE, start_cluster
from support.generators.script_cases import HERE, ScriptCase, answer, sections, write_files

CLASSES: Final = {
    "kafka-topics": "TopicCommand",
    "kafka-consumer-groups": "consumer.group.ConsumerGroupCommand",
    "kafka-configs": "ConfigCommand",
    "kafka-get-offsets": "GetOffsetShell",
    "kafka-console-producer": "ConsoleProducer",
    "kafka-console-consumer": "consumer.ConsoleConsumer",
    "kafka-broker-api-versions": "BrokerApiVersionsCommand",
    "kafka-acls": "AclCommand",
    "kafka-reassign-partitions": "reassign.ReassignPartitionsCommand",
    "kafka-delete-records": "DeleteRecordsCommand",
    "kafka-leader-election": "LeaderElectionCommand",
    "kafka-log-dirs": "LogDirsCommand",
    "kafka-groups": "GroupsCommand",
    "kafka-metadata-quorum": "MetadataQuorumCommand",
    "kafka-features": "FeatureCommand",
    "kafka-transactions": "TransactionsCommand",
    "kafka-cluster": "ClusterTool",
    "kafka-storage": "kafka.tools.StorageTool",
}


def main() -> None:
    found: dict[str, list[dict[str, object]]] = {}
    with (
        tempfile.TemporaryDirectory() as data,
        tempfile.TemporaryDirectory() as folder,
        Tools() as tools,
        start_cluster(APACHE, Path(data)) as cluster,
    ):
        write_files(Path(folder))
        os.chdir(folder)
        for section, cases in sections().items():
            found[section] = [_run(tools, case, cluster.bootstrap) for case in cases]
    document = json.dumps(found, indent=1, ensure_ascii=False)
    (HERE / "recorded.json").write_text(document + "\n", encoding="utf-8")


def _run(tools: Tools, case: ScriptCase, bootstrap: str) -> dict[str, object]:
    """The JVM's directory is where it was started: the files are named in full."""
    script, *words = case.words(bootstrap)
    words = [str(Path(word).absolute()) if word.endswith(".json") else word for word in words]
    done = tools.run(CLASSES[script.removesuffix(".sh")], *words, stdin=case.stdin)
    here = f"{Path.cwd()}/"
    return answer(done.code, done.stdout.replace(here, ""), done.stderr.replace(here, ""))._asdict()


if __name__ == "__main__":
    main()
