name: add-broker-and-rebalance
description: |
  Give a broker that was added its share of the replicas, and of the leaders.

  Start it first, with `logctl node join` on this machine or as your cluster is run.
parameters:
  node: {type: broker, description: The id of the new broker.}
  throttle: {type: text, description: "What each broker may send and take for it a second: 50MiB, auto or none.", default: auto}
steps:
  - name: broker ${node} is in the cluster
    until: brokers.exists(b, b.id == node)
    deadline: 2m
    otherwise: broker ${node} is not in the cluster; start it, and run this again
  - name: no replica is missing
    until: cluster.under_replicated == 0
    deadline: 10m
  - name: move replicas to broker ${node}
    change: node fill
    with: {node: "${node}", throttle: "${throttle}"}
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
