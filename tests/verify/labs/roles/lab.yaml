# Two services whose role and data are files in a shared folder. They have the names of built-in roles.
lab: labrun/v1
name: roles
title: Roles
topology:
  nodes:
    proxy: &server
      kind: service
      program: {command: [sleep, infinity]}
      volumes: {shared: shared}
    replica: *server
    writer:
      <<: *server
      files:
        # Of the ids, 2 is rejected, 3 is stored without an answer, 4 is lost, and 5 fails for an unknown reason.
        store:
          text: |
            #!/bin/sh
            [ "$(cat shared/chosen)" = "$1" ] || { echo READONLY; exit 1; }
            case $2 in
                2) echo FULL ;;
                3) echo 3 >>ids; exec sleep 600 ;;
                4) ;;
                5) exit 1 ;;
                *) echo "$2" >>ids ;;
            esac
  roles:
    - of: [proxy, replica]
      argv: [sh, -c, 'grep -qsx "$0" shared/chosen && echo active || echo passive', "{{ to.name }}"]
      matches: {primary: ^active, spare: ^passive}
      single: primary
parts:
  - id: move
    title: The role moves
    steps:
      - exec: {on: writer, argv: [sh, -c, echo replica >shared/chosen]}
      - roles: {}
        within: 20s
        expect: ["roles.primary == ['replica']", role_of.proxy == 'spare']
      - workload:
          start:
            name: ids
            give_up: 1s
            commands:
              on: writer
              to: primary
              prepare: [cp, /dev/null, ids]
              write: [./store, "{{ to.name }}", "{{ id }}"]
              rejected: READONLY|FULL
              list: [cat, ids]
      - wait: {until: {too few writes: workload.ids.commands.acked >= 5}}
      - fault: {do: stop, on: primary}
        expect: [node == 'replica', role == 'primary']
      - exec: {on: writer, argv: [cp, /dev/null, shared/chosen]}
      - wait: {until: {no outage: workload.ids.commands.rejected >= 10}}
      - exec: {on: writer, to: spare, argv: [sh, -c, "echo {{ to.name }} >shared/chosen"]}
      - wait: {until: {the client has not moved: workload.ids.commands.last_by == 'proxy'}}
      - id: judge
        workload: {stop: ids}
        expect: ["lost == [4]", "unexpected == []", recovered >= 1, paths.commands.rejected_by.FULL == 1, paths.commands.indeterminate >= 2]
      - fault: {do: start, on: replica}
      - exec: {on: spare, argv: ["true"]}
        within: 20s
        expect: [node == 'replica']
