name: compact-now
description: |
  Compact topics now, and wait until compaction has finished. The newest record of each key is kept.

  Normally a log is compacted only when dirty enough (`min.cleanable.dirty.ratio`). Clients are not interrupted.
parameters:
  compacted: {type: list, description: "Comma-separated topics to compact; each must have cleanup.policy=compact."}
  close_segments: {type: boolean, default: false, description: "On Apache Kafka, also compact quiet partitions."}
steps:
  - name: every partition has a leader
    check: cluster.offline_partitions == 0
    otherwise: partitions without a leader cannot be compacted; `logctl cluster health` shows them
  - name: compact ${compacted}
    change: compact trigger
    with: {topics: "${compacted}", wait: true, close_segments: "${close_segments}"}
  - for_each: topic
    where: topic.name in compacted
    steps:
      - tell: "${topic.name} has ${topic.size_bytes} bytes now, with all of its replicas"
