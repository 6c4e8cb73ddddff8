name: raise-replication-factor
description: |
  Give every partition of a topic more replicas, and wait until they are in sync.

  Where possible, new replicas are placed in racks that hold no replica of the partition yet.
parameters:
  topic: {type: topic, description: The topic that gets more replicas.}
  factor: {type: integer, description: The new replication factor., default: 3, check: value >= 1}
  throttle: {type: text, description: "Replication limit per broker and second: 50MiB, auto or none.", default: auto}
  allow: {type: list, description: "Comma-separated safety checks that may fail, such as racks or disk.", default: []}
steps:
  - name: no partition is without a leader
    check: cluster.offline_partitions == 0
    otherwise: there are partitions without a leader, which cannot be copied; start their brokers first
  - name: give ${topic} ${factor} replicas
    change: topic alter
    with: {topic: "${topic}", replication_factor: "${factor}", throttle: "${throttle}", allow: "${allow}"}
  - name: every replica is in sync
    until: partitions.all(p, p.topic != topic || size(p.isr) == size(p.replicas))
    deadline: 30m
