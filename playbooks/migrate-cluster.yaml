name: migrate-cluster
description: |
  Move the applications from a mirror's source to its target, without losing or repeating a record.

  Run against the target, while `logctl mirror run --from SOURCE --to TARGET` runs. The playbook waits until the mirror
  is close behind, so that the applications are stopped only briefly. A failover cannot be rolled back; the playbook
  `fail-back` returns to the source.
parameters:
  mirror: {type: text, description: "The name of the mirror, as in `logctl mirror list`."}
  max_lag:
    type: integer
    description: Prompt to stop the applications once the mirror is at most this many offsets behind.
    default: 10000
    check: value >= 0
  leave:
    type: list
    description: Selected items that are not copied and may stay behind, as topic:NAME or group:NAME.
    default: []
steps:
  - name: mirror ${mirror} copies to this cluster
    check: mirrors.exists(m, m.name == mirror && m.state in ['running', 'failed-over'])
    otherwise: mirror ${mirror} is not running; see `logctl mirror list`, and start it with `logctl mirror run`
  - name: this cluster can take the applications
    check: cluster.offline_partitions == 0 && (!cluster.reports_replicas || cluster.under_min_isr == 0)
    otherwise: some partitions of this cluster cannot be written; see `logctl cluster health`
  - name: no partition has stopped
    check: mirrors.all(m, m.name != mirror || m.stopped == 0)
    otherwise: some partitions are not being copied; `logctl mirror status ${mirror}` shows the cause and the remedy
  - name: show what the mirror copies
    tell: ${mirrors.filter(m, m.name == mirror)[0].account}
  - name: no records or offsets are left behind without a decision
    check: mirrors.all(m, m.name != mirror || m.undecided.all(n, n in leave)) || leave.exists(n, n.contains('*'))
    otherwise: >-
      selected records or offsets are not copied; `logctl mirror account ${mirror}` shows how to copy them;
      to leave them behind, name each of
      ${mirrors.filter(m, m.name == mirror)[0].undecided} in -p leave=A,B
  - name: confirm the access that is left behind
    when: >-
      mirrors.exists(m, m.name == mirror && m.state != 'failed-over' && m.access_left_behind != null
      && m.access_left_behind > 0)
    approve: >-
      The mirror leaves ${mirrors.filter(m, m.name == mirror)[0].access_left_behind} of the source's ACLs, users and
      quotas behind; `logctl mirror account ${mirror}` lists them. Can the applications work here without them?
  - name: the mirror is at most ${max_lag} offsets behind
    until: mirrors.exists(m, m.name == mirror && (m.state == 'failed-over' || (m.lag != null && m.lag <= max_lag)))
    deadline: 24h
    otherwise: mirror ${mirror} has not caught up; `logctl mirror status ${mirror}` shows the lag
  - name: the applications are stopped
    when: mirrors.exists(m, m.name == mirror && m.state != 'failed-over')
    approve: Are all producers and consumers of the mirrored topics stopped on the source?
  - name: copy the last records, stop the mirror and move the groups
    change: mirror failover
    with: {mirror: "${mirror}", leave: "${leave}"}
  - name: mirror ${mirror} has failed over
    until: mirrors.exists(m, m.name == mirror && m.state == 'failed-over')
    deadline: 1m
    otherwise: the failover is incomplete; see `logctl mirror status ${mirror}`, and run the playbook again
  - name: start the applications
    tell: >-
      start the applications with the addresses of this cluster; `logctl mirror verify ${mirror}` compares the records
      while the source exists
