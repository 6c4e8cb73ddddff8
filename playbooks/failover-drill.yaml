name: failover-drill
description: |
  Stop the active controller of a cluster on this machine, start the node again, and check that another node took over.

  Producers and consumers of replicated topics keep working during the drill.
parameters:
  data: {type: text, description: The data folder of the nodes; by default your own data folder., default: null}
  blocking:
    type: boolean
    description: Restart a node even if partitions become unreadable or refuse writes meanwhile.
    default: false
steps:
  - name: the cluster can lose a node
    check: size(brokers) >= 3 && cluster.under_replicated == 0
    otherwise: a drill needs three brokers, and every replica in sync
  - for_each: broker
    where: broker.controller
    steps:
      - name: restart node ${broker.id}, the active controller
        change: node restart
        with: {nodes: ["${string(broker.id)}"], data: "${data}", blocking: "${blocking}"}
        undo: none
      - name: another node is the controller
        until: cluster.controller >= 0 && cluster.controller != broker.id
        deadline: 1m
        otherwise: no other node has taken over as the controller
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - tell: the drill is over; node ${cluster.controller} is the controller now
