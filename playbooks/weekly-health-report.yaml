name: weekly-health-report
description: |
  Report the cluster's health findings, the disk usage of its brokers, and its largest topics. Changes nothing.
steps:
  - tell: |-
      Cluster ${cluster.id}: ${size(brokers)} brokers, ${size(topics)} topics, ${size(partitions)} partitions
  - tell: >-
      ${(!health.exists(h, h.offered) ? ['No finding'] : health.filter(h, h.offered).map(h,
      h.severity + ': ' + h.subject + ': ' + h.sentence + ' (health check ' + h.check + ')')) +
      (health.all(h, h.offered) ? [] : ['This cluster does not offer all health checks; see `logctl cluster health`'])}
  - for_each: broker
    steps:
      - tell: >-
          Broker ${broker.id}: leads ${broker.leaders} partitions,
          ${broker.replicas >= broker.leaders ? 'holds ' + string(broker.replicas) + ' replicas' : 'replicas unknown'},
          disk ${broker.disk_used == null ? 'unknown' : string(int(broker.disk_used * 100.0 + 0.5)) + '% full'}
  - for_each: topic
    order: largest first
    where: topic.size_bytes != null && topic.size_bytes > 100000000
    steps:
      - tell: "Topic ${topic.name}: ${topic.size_bytes / 1000000} MB on all brokers"
