name: rotate-tls-certificates
description: |
  Install new certificates on the machines of all brokers, and restart one after the other, the active controller last.

  The context's inventory must list each broker's machine with its node id. The command in the parameter `install`
  runs on each machine, such as certbot or a copy from a vault. Certificates of the old and the new authority must be
  trusted while both are in use.
parameters:
  install:
    type: list
    description: "The command that installs the new certificate: its program and arguments, separated by commas."
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - for_each: broker
    order: active controller last
    steps:
      - name: install the certificate of broker ${broker.id}
        run: ${install}
        hosts: ${string(broker.id)}
        undo: none
      - name: restart broker ${broker.id}
        service: restart
        hosts: ${string(broker.id)}
        gate: [offline-partitions, under-replicated]
        undo: none
      - name: broker ${broker.id} is back, and every replica in sync
        until: brokers.exists(b, b.id == broker.id) && cluster.under_replicated == 0
        deadline: 15m
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
