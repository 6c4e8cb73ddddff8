name: rolling-restart
description: |
  Restart all nodes one after the other, the active controller last.

  Without `data`, a context that lists machines restarts these over SSH; otherwise the nodes are those of one data
  folder on this machine, and a warning names the other nodes.
  A restart that would make partitions unreadable or refuse writes is refused without `-p blocking=true`.
  The next node is stopped once every replica is in sync. At the end the preferred replicas lead again.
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
  - name: restart one node after the other
    change: node restart
    with: {rolling: true, data: "${data}", blocking: "${blocking}"}
    gate: [offline-partitions, under-replicated]
    undo: none
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
    otherwise: some replicas are not back in sync; run `logctl cluster health` for details
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: the preferred replicas lead
    until: partitions.all(p, p.leader == p.replicas[0])
    deadline: 1m
    otherwise: some preferred replicas do not lead; run `logctl cluster health` to find stopped brokers and moves
