name: weekly-health-report
description: |
  Report the health of the cluster and its groups, the brokers' disk usage, and the largest topics. Changes nothing.
steps:
  - tell: >-
      Cluster ${cluster.id}: ${size(brokers)} broker${size(brokers) == 1 ? '' : 's'},
      ${size(topics)} topic${size(topics) == 1 ? '' : 's'},
      ${size(partitions)} partition${size(partitions) == 1 ? '' : 's'}
  # Joins four lists, whose entries are printed one per line.
  - tell: >-
      ${known_causes.filter(c, !c.repeats_finding)
        .map(c, (c.muted_until_ms == null ? c.severity : 'muted') + ': ' + c.subject + ': ' + c.summary)
      + health.filter(h, h.offered)
        .map(h, h.severity + ': ' + h.subject + ': ' + h.sentence + ' (health check ' + h.check + ')')
      + (size(known_causes) > 0 || health.exists(h, h.offered) ? [] : ['No finding'])
      + (health.all(h, h.offered) ? []
        : ['This cluster does not offer all health checks; see `logctl cluster health`'])}
  - for_each: broker
    steps:
      - tell: >-
          Broker ${broker.id}: leads ${broker.leaders} partition${broker.leaders == 1 ? '' : 's'},
          ${broker.replicas >= broker.leaders ? 'holds ' + string(broker.replicas) +
          (broker.replicas == 1 ? ' replica' : ' replicas') : 'replicas unknown'},
          disk ${broker.disk_used == null ? 'unknown' : string(int(broker.disk_used * 100.0 + 0.5)) + '% full'}
  - for_each: topic
    order: largest first
    where: topic.large
    steps:
      - tell: >-
          Topic ${topic.name}:
          ${topic.size_bytes >= 1000000 ? string(topic.size_bytes / 1000000) + ' MB' :
          string((topic.size_bytes + 999) / 1000) + ' kB'} on all brokers
