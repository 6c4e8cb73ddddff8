name: rolling-upgrade
description: |
  Install a new version on the machines of all brokers, and restart one after the other, the active controller last.

  The context's inventory must list each broker's machine with its node id. The command in the parameter `install`
  is run on each machine. Feature levels are raised at the end, if a release is given.
parameters:
  install:
    type: list
    description: "The command that installs the new version: its program and arguments, separated by commas."
  release:
    type: text
    description: The release whose feature levels are set when all brokers run it, such as 4.4; none if not given.
    default: null
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - for_each: broker
    order: active controller last
    steps:
      - name: install the new version for broker ${broker.id}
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
  - name: raise the feature levels to those of ${release}
    change: cluster feature-upgrade
    with: {release: "${release}"}
    when: release != null
