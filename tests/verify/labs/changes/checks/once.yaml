check: labrun/v1
name: once
title: A program that would succeed the second time
proves: Nothing. It must fail.
steps:
  - exec: {on: pg, once: true, argv: [sh, -c, "test -e tried || { touch tried; exit 7; }"]}
    within: 30s
    expect: [code == 0]
