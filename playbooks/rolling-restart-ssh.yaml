name: rolling-restart-ssh
description: |
  Restart the brokers of other machines one after the other, the active controller last.

  The context's inventory must list each broker's machine with its node id.
parameters:
  blocking:
    type: boolean
    description: Restart a broker even if partitions without another in-sync replica go offline meanwhile.
    default: false
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - for_each: broker
    order: active controller last
    steps:
      - name: every partition of broker ${broker.id} has another replica in sync
        check: blocking || partitions.all(p, !(broker.id in p.isr) || size(p.isr) > 1)
        otherwise: some partitions have no other replica in sync; add replicas, or set the parameter blocking
      - name: restart broker ${broker.id}
        service: restart
        hosts: ${string(broker.id)}
        undo: none
      - name: broker ${broker.id} is back, and every replica in sync
        until: brokers.exists(b, b.id == broker.id) && cluster.under_replicated == 0
        deadline: 15m
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
