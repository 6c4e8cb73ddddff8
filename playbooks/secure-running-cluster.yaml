name: secure-running-cluster
description: |
  Give the nodes of this machine TLS, passwords and ACLs without stopping the cluster or changing its addresses.

  Clients without a login keep working. Once all clients log in, run `logctl node secure require` to require logins.
  The nodes must run logctl's own broker. Nodes that are secured already are not restarted.
  A restart that would make partitions unreadable or refuse writes is refused without `-p blocking=true`.
parameters:
  data: {type: text, description: The data folder of the nodes; by default the cluster's folder., default: null}
  blocking:
    type: boolean
    description: Restart a node even if partitions become unreadable or refuse writes meanwhile.
    default: false
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - name: listeners accept TLS and logins
    change: node secure
    with: {stage: allow, at_least: true, data: "${data}", blocking: "${blocking}"}
    undo: none
  - name: nodes use TLS among themselves
    change: node secure
    with: {stage: prefer, at_least: true, data: "${data}", blocking: "${blocking}"}
    gate: [offline-partitions, under-replicated]
    register: secured
    undo: none
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
    otherwise: some replicas are not back in sync; run `logctl cluster health` for details
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: show the next steps
    when: secured.changed
    tell: Next, give each client a user and ACLs; then run `logctl node secure require`.
