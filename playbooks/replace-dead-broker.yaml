name: replace-dead-broker
description: |
  Give the replicas of a broker that is lost to a new one, and unregister it.

  Start the new broker first, with another id. Partitions whose only replica was on the lost broker cannot be copied.
parameters:
  dead: {type: broker, description: The id of the broker that is lost.}
  new: {type: broker, description: The id of the broker that takes its place.}
  throttle: {type: text, description: "What each broker may send and take for it a second: 50MiB, auto or none.", default: auto}
steps:
  - name: broker ${dead} is down
    check: "!brokers.exists(b, b.id == dead)"
    otherwise: broker ${dead} is running; take it out with the playbook drain-and-decommission
  - name: broker ${new} is in the cluster
    until: brokers.exists(b, b.id == new)
    deadline: 2m
    otherwise: broker ${new} is not in the cluster; start it, and run this again
  - name: copy the replicas of broker ${dead} to broker ${new}
    change: reassign execute
    with: {replace: ["${dead}=${new}"], throttle: "${throttle}"}
    when: partitions.exists(p, dead in p.replicas)
    undo: none
  - name: unregister broker ${dead}
    change: node decommission
    with: {node: "${dead}", drain: true}
    undo: none
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
