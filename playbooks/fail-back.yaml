name: fail-back
description: |
  Return the applications to the cluster that they left in a failover.

  Run against the original cluster, while `logctl mirror run` runs with --from and --to exchanged. That mirror copies
  only the records that were written after the failover. If the original cluster was lost, it may hold records that never
  reached the other cluster, and their partitions stop: `logctl mirror resume` keeps those records and continues.
parameters:
  mirror: {type: text, description: "The mirror that copies back to this cluster, as in `logctl mirror list`."}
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
  - name: mirror ${mirror} copies back to this cluster
    check: mirrors.exists(m, m.name == mirror && m.reverses != null && m.state in ['running', 'failed-over'])
    otherwise: >-
      no running mirror ${mirror} reverses a failover from this cluster; start `logctl mirror run` with --from and --to
      exchanged
  - name: this cluster can take the applications
    check: cluster.offline_partitions == 0 && (!cluster.reports_replicas || cluster.under_min_isr == 0)
    otherwise: some partitions of this cluster cannot be written; see `logctl cluster health`
  - name: no partition has stopped
    check: mirrors.all(m, m.name != mirror || m.stopped == 0)
    otherwise: >-
      some partitions are not being copied, for example because this cluster has records that were lost in the
      failover; `logctl mirror status ${mirror}` shows the cause and the remedy
  - name: show what the mirror copies
    tell: ${mirrors.filter(m, m.name == mirror)[0].account}
  - name: nothing is left behind without a decision
    check: mirrors.all(m, m.name != mirror || m.undecided.all(n, n in leave)) || leave.exists(n, n.contains('*'))
    otherwise: >-
      selected records or offsets are not copied; `logctl mirror account ${mirror}` shows how to copy them;
      to leave them behind, name each of
      ${mirrors.filter(m, m.name == mirror)[0].undecided} in -p leave=A,B
  - name: the mirror is at most ${max_lag} offsets behind
    until: mirrors.exists(m, m.name == mirror && (m.state == 'failed-over' || (m.lag != null && m.lag <= max_lag)))
    deadline: 24h
    otherwise: mirror ${mirror} has not caught up; `logctl mirror status ${mirror}` shows the lag
  - name: the applications are stopped
    when: mirrors.exists(m, m.name == mirror && m.state != 'failed-over')
    approve: Are all producers and consumers of the mirrored topics stopped on the other cluster?
  - name: copy the last records, stop the mirror and move the groups
    change: mirror failover
    with: {mirror: "${mirror}", leave: "${leave}"}
  - name: mirror ${mirror} has failed over
    until: mirrors.exists(m, m.name == mirror && m.state == 'failed-over')
    deadline: 1m
    otherwise: the failover is incomplete; see `logctl mirror status ${mirror}`, and run the playbook again
  - name: start the applications
    tell: >-
      run the commands that the failover has printed for SQL queries and connectors, and start the applications with
      the addresses of this cluster; to protect it again, start `logctl mirror run` in the first direction with a new
      name in --mirror, and keep the first mirror until every group has read the records that it copied
