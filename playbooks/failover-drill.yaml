name: failover-drill
description: |
  Stop the active controller of a cluster on this machine, start the node again, and check that another node took over.

  Producers and consumers of replicated topics keep working during the drill.
  Without `data`, a context that lists machines restarts the node over SSH.
  A restart that would make partitions unreadable or refuse writes is refused without `-p blocking=true`.
parameters:
  data: {type: text, description: The data folder of the nodes; by default the cluster's folder., default: null}
  blocking:
    type: boolean
    description: Restart a node even if partitions become unreadable or refuse writes meanwhile.
    default: false
steps:
  - name: the cluster can lose a node
    check: size(brokers) >= 3 && size(quorum.voters) >= 3 && quorum.leader != null && cluster.under_replicated == 0
    otherwise: a drill needs three brokers, three voters, and every replica in sync; see `logctl cluster health`
  - name: replace the active controller
    for_each: ${[quorum.leader]}
    as: node
    steps:
      - name: restart node ${node}, the active controller
        change: node restart
        with: {nodes: ["${string(node)}"], data: "${data}", blocking: "${blocking}"}
        undo: none
      - name: another node is the controller
        until: cluster.controller >= 0 && cluster.controller != node
        deadline: 1m
        otherwise: no other node has taken over as the controller; `logctl cluster quorum` shows the voters
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
    otherwise: some replicas are not back in sync; run `logctl cluster health` for details
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: show the new controller
    tell: the drill is over; node ${cluster.controller} is the controller now
