name: rolling-restart-ssh
description: |
  Restart the nodes of other machines one after the other, the active controller last.

  The context's inventory must list each node's machine with its node id.
  A restart that would make partitions unreadable or refuse writes is refused without `-p blocking=true`.
parameters:
  blocking:
    type: boolean
    description: Restart a node even if partitions become unreadable or refuse writes meanwhile.
    default: false
  node_timeout:
    type: duration
    description: Longest time for a node to restart, and then to catch up without progress.
    default: 15m
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - name: restart one node after the other
    change: node restart
    with: {rolling: true, ssh: true, blocking: "${blocking}", node_timeout: "${node_timeout}"}
    undo: none
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
    otherwise: some replicas are not back in sync; run `logctl cluster health` for details
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
