check: labrun/v1
name: script
title: A script
proves: The file runs without errors, and its last query returns 2.
params:
  file: {about: the file to run}
steps:
  - sql: {on: db, file: "{{ params.file }}", user: postgres, once: true}
    within: 60s
    expect: [first == 2]
