name: raise-replication-factor
description: |
  Give every partition of a topic more replicas, and wait until they are in sync.

  Where possible, new replicas are placed in racks that hold no replica of the partition yet. A topic that has more
  replicas keeps them. Writes continue: if the topic has fewer replicas than min.insync.replicas, that setting is
  lowered during the copy.
parameters:
  topic: {type: topic, description: The topic that gets more replicas.}
  factor: {type: integer, description: The new replication factor., default: 3, check: value >= 1}
  throttle: {type: text, description: "Replication limit per broker and second: 50MiB, auto or none.", default: auto}
  allow: {type: list, description: "Comma-separated safety checks that may fail, such as racks or disk.", default: []}
steps:
  - name: every partition of ${topic} has a leader
    check: partitions.all(p, p.topic != topic || p.leader in p.isr)
    otherwise: an offline partition cannot be copied; see `logctl partition list --offline`, and start its brokers
  - name: no partition would lose a replica
    when: partitions.exists(p, p.topic == topic && size(p.replicas) < factor)
    check: partitions.all(p, p.topic != topic || size(p.replicas) <= factor)
    otherwise: >-
      some partitions of ${topic} have more than ${factor} replicas, and others fewer; give a higher factor, or
      even them out with `logctl topic alter ${topic} --replication-factor ${factor}`
  - name: give ${topic} ${factor} replicas
    when: partitions.all(p, p.topic != topic || size(p.replicas) <= factor)
    change: topic alter
    with: {topic: "${topic}", replication_factor: "${factor}", throttle: "${throttle}", allow: "${allow}"}
  - name: every partition has ${factor} replicas in sync
    until: partitions.all(p, p.topic != topic || size(p.isr) >= factor)
    deadline: 30m
    otherwise: some replicas are behind; `logctl partition list ${topic} --under-replicated` shows them
