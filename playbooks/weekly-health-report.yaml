name: weekly-health-report
description: |
  Report the health of the cluster and its groups, the brokers' disk usage, and the largest topics. Changes nothing.
steps:
  - tell: >-
      Cluster ${cluster.id}: ${size(brokers)} broker${size(brokers) == 1 ? '' : 's'},
      ${size(topics)} topic${size(topics) == 1 ? '' : 's'},
      ${size(partitions)} partition${size(partitions) == 1 ? '' : 's'}
  # Leaves out the causes that only repeat a finding.
  - tell: >-
      ${known_causes.filter(c, c.kind != 'throttle-left' && !health.exists(h, c.detail.endsWith(h.sentence))).map(c,
      (c.muted_until_ms == null ? c.severity : 'muted') + ': ' + c.subject + ': ' +
      (c.detail.startsWith('no members') ? c.detail : c.title + (c.detail == '' ? '' : '; ' + c.detail))) +
      (size(known_causes) == 0 && !health.exists(h, h.offered) ? ['No finding'] : health.filter(h, h.offered).map(h,
      h.severity + ': ' + h.subject + ': ' + h.sentence + ' (health check ' + h.check + ')')) +
      (health.all(h, h.offered) ? [] : ['This cluster does not offer all health checks; see `logctl cluster health`'])}
  - for_each: broker
    steps:
      - tell: >-
          Broker ${broker.id}: leads ${broker.leaders} partition${broker.leaders == 1 ? '' : 's'},
          ${broker.replicas >= broker.leaders ? 'holds ' + string(broker.replicas) +
          (broker.replicas == 1 ? ' replica' : ' replicas') : 'replicas unknown'},
          disk ${broker.disk_used == null ? 'unknown' : string(int(broker.disk_used * 100.0 + 0.5)) + '% full'}
  # Lists the topics above 100 MB. If no topic exceeds 1 GB, the threshold is at most a tenth of the largest topic.
  - name: largest topics
    for_each: >-
      ${[[100000000, 10000000, 1000000, 100000, 10000, 1000, 0].filter(n,
      n == 0 || topics.exists(t, t.size_bytes != null && t.size_bytes > 10 * n))[0]]}
    as: threshold
    steps:
      - for_each: topic
        order: largest first
        where: topic.size_bytes != null && topic.size_bytes > threshold
        steps:
          - tell: >-
              Topic ${topic.name}:
              ${topic.size_bytes >= 1000000 ? string(topic.size_bytes / 1000000) + ' MB' :
              string((topic.size_bytes + 999) / 1000) + ' kB'} on all brokers
