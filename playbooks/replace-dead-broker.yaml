name: replace-dead-broker
description: |
  Reassign the replicas of a lost broker to a new broker, and unregister the lost broker.

  Start the new broker first, with another id. Partitions whose only replica was on the lost broker cannot be copied.
parameters:
  dead: {type: broker, description: The id of the broker that is lost.}
  new: {type: broker, description: The id of the replacement broker.}
  throttle: {type: text, description: "Replication limit per broker and second: 50MiB, auto or none.", default: auto}
  allow: {type: list, description: "Comma-separated safety checks that may fail, such as racks or disk.", default: []}
steps:
  - name: broker ${dead} is down
    check: "!brokers.exists(b, b.id == dead)"
    otherwise: broker ${dead} is running; remove a running broker with the playbook drain-and-decommission
  - name: broker ${new} is in the cluster
    until: brokers.exists(b, b.id == new)
    deadline: 2m
    otherwise: broker ${new} is not in the cluster; start the broker, and run the playbook again
  - name: copy the replicas of broker ${dead} to broker ${new}
    change: reassign execute
    with: {replace: ["${dead}=${new}"], throttle: "${throttle}", allow: "${allow}"}
    when: partitions.exists(p, dead in p.replicas)
    undo: none
  - name: unregister broker ${dead}
    change: node decommission
    with: {node: "${dead}", drain: true}
    undo: none
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
