name: compact-now
description: |
  Compact topics now, and wait until compaction has finished. The newest record of each key is kept.

  Normally a log is compacted only when dirty enough (`min.cleanable.dirty.ratio`). Clients are not interrupted, and the
  topics have their own settings afterwards. On Apache Kafka, a partition without new writes needs `close_segments`.
parameters:
  compacted: {type: list, description: "Comma-separated topics to compact; each must have cleanup.policy=compact."}
  close_segments: {type: boolean, default: false, description: "On Apache Kafka, also compact quiet partitions."}
steps:
  - name: every partition of the topics has a leader
    check: partitions.all(p, !(p.topic in compacted) || p.leader != null)
    otherwise: partitions without a leader cannot be compacted; `logctl cluster health` shows them
  # This step refuses a topic that is not compacted, and checks that compaction has reached the end of each log.
  - name: compact ${compacted.join(', ')}
    change: compact trigger
    with: {topics: "${compacted}", wait: true, close_segments: "${close_segments}"}
  - name: no compaction has failed
    check: "!compactions.exists(c, c.topic in compacted && c.failure != null)"
    otherwise: a replica could not be compacted; `logctl compact status --replicas` gives the reason
  - name: show the new sizes
    tell: >-
      ${topics.filter(t, t.name in compacted).map(t, t.name + ' has '
        + (t.size_bytes == null ? 'an unknown size' : size_text(t.size_bytes)) + ' now, summed over its replicas')}
