name: weekly-health-report
description: |
  Report the health of the cluster and its groups, the brokers' disk usage, and the largest topics. Changes nothing.

  Each fault gets one line, for its root cause. The exit code is 0 whatever the report finds, unless `fail_on` is set.
parameters:
  fail_on:
    type: text
    description: Exit with 4 after the report if a fault that is not muted has at least this severity.
    default: never
    choices: [never, critical, warning]
steps:
  - name: count brokers, topics and partitions
    tell: >-
      Cluster ${cluster.id}: ${size(brokers)} broker${size(brokers) == 1 ? '' : 's'},
      ${size(topics)} topic${size(topics) == 1 ? '' : 's'},
      ${size(partitions)} partition${size(partitions) == 1 ? '' : 's'}
  # Joins four lists, whose entries are printed one per line.
  - name: list the faults
    tell: >-
      ${known_causes.filter(c, c.severity != 'info' || !c.repeats_finding)
        .map(c, (c.muted_until_ms == null ? c.severity : 'muted') + ': ' + c.subject + ': ' + c.summary)
      + health.filter(h, h.offered && !h.has_cause)
        .map(h, h.severity + ': ' + h.subject + ': ' + h.sentence + ' (health check ' + h.check + ')')
      + (size(known_causes) > 0 || health.exists(h, h.offered) ? [] : ['No finding'])
      + (health.all(h, h.offered) ? []
        : ['This cluster does not offer all health checks; see `logctl cluster health`'])}
  - name: list the brokers
    for_each: broker
    steps:
      - name: show broker ${broker.id}
        tell: >-
          Broker ${broker.id}: leads ${broker.leaders} partition${broker.leaders == 1 ? '' : 's'},
          ${broker.replicas >= broker.leaders ? 'holds ' + string(broker.replicas) +
          (broker.replicas == 1 ? ' replica' : ' replicas') : 'replicas unknown'},
          disk ${broker.disk_used == null ? 'unknown' : string(int(broker.disk_used * 100.0 + 0.5)) + '% full'}
  - name: list the largest topics
    for_each: topic
    order: largest first
    where: topic.large
    steps:
      - name: show topic ${topic.name}
        tell: >-
          Topic ${topic.name}:
          ${topic.size_bytes >= 1000000 ? string(topic.size_bytes / 1000000) + ' MB' :
          string((topic.size_bytes + 999) / 1000) + ' kB'} on all brokers
  - name: no fault is severe enough to fail the run
    when: fail_on != 'never'
    check: >-
      !known_causes.exists(c, c.muted_until_ms == null && c.severity in ['critical', fail_on])
      && !health.exists(h, h.offered && !h.has_cause && h.severity == fail_on)
    otherwise: the report has a fault of severity ${fail_on} or higher; `logctl cluster health` gives the remedies
    on_failure: continue  # without this line, a failing check would refuse the run before the report
