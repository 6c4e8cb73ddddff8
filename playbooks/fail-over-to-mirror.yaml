name: fail-over-to-mirror
description: |
  Continue on a mirror's target after its source cluster was lost.

  Run against the target; the source is not contacted. Records that the mirror has not copied are given up, and groups
  read again what they consumed after the mirror last saw their offsets. If the source still works, use the playbook
  `migrate-cluster`, which loses nothing.
parameters:
  mirror: {type: text, description: "The name of the mirror, as in `logctl mirror list`."}
  leave:
    type: list
    description: Selected items that are not copied and may stay behind, as topic:NAME or group:NAME.
    default: []
steps:
  - name: mirror ${mirror} copies to this cluster
    check: mirrors.exists(m, m.name == mirror)
    otherwise: this cluster is not the target of a mirror ${mirror}; see `logctl mirror list`
  - name: this cluster can take the applications
    check: cluster.offline_partitions == 0 && (!cluster.reports_replicas || cluster.under_min_isr == 0)
    otherwise: some partitions of this cluster cannot be written; see `logctl cluster health`
  - name: show what the mirror copies
    tell: ${mirrors.filter(m, m.name == mirror)[0].account}
  - name: nothing is left behind without a decision
    check: mirrors.all(m, m.name != mirror || m.undecided.all(n, n in leave)) || leave.exists(n, n.contains('*'))
    otherwise: >-
      selected records or offsets are not copied; to leave them behind, name each of
      ${mirrors.filter(m, m.name == mirror)[0].undecided} in -p leave=A,B
  - name: the applications are cut off from the source
    when: mirrors.exists(m, m.name == mirror && m.state != 'failed-over')
    approve: Are the applications blocked from writing to the source cluster, even if it comes back?
  - name: stop the mirror and move the groups
    change: mirror failover
    with: {mirror: "${mirror}", leave: "${leave}", source_lost: true}
  - name: mirror ${mirror} has failed over
    until: mirrors.exists(m, m.name == mirror && m.state == 'failed-over')
    deadline: 1m
    otherwise: the failover is incomplete; see `logctl mirror status ${mirror}`, and run the playbook again
  - name: start the applications
    tell: >-
      run the commands that the failover has printed for SQL queries and connectors, and start the applications with
      the addresses of this cluster; when the source is repaired, the playbook `fail-back` returns to it
