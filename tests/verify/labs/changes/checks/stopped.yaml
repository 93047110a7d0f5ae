check: labrun/v1
name: stopped
title: Changes while the node is stopped
proves: The key is deleted, and the node starts with the edited file.
steps:
  - fault: {do: stop, on: pg}
  - dcs: {get: initialize, delete: true}
    expect: [exists]
  - dcs: {get: initialize}
    expect: [not exists]
  - edit: {on: pg, set: {tags: {folder: "{{ nodes.pg.data_dir }}"}}}
    expect: [changed]
  - fault: {do: start, on: pg}
  - http: {on: pg, path: /patroni}
    within: rejoin
    expect: [body.tags.folder == nodes.pg.data_dir]
  - title: A captured value hides the built-in one
    cluster: {}
    capture: {nodes: "3"}
    expect: [nodes + 1 == 4]
