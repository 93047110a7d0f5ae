check: labrun/v1
name: greets
title: "{{ params.node }} says {{ params.word }}"
proves: The node {{ params.node }} is polite.
params:
  node: {about: the node}
  word: {about: what it says, default: "{{ vars.word }}"}
steps:
  - {exec: {on: replica, argv: ["true"]}, expect: [code == 0]}
  - {exec: {on: leader, argv: ["true"]}, expect: [code == 0]}
  - {title: The node starts again, fault: {do: restart, on: "{{ params.node }}"}}
  - title: The node answers
    exec: {on: "{{ params.node }}", argv: [printf, "{{ params.word }}"]}
    capture: {said: stdout}
    expect: [stdout == 'hello']
    hint: It must say hello
