lab: labrun/v1
name: application
title: {ru: Моё приложение при смене лидера, en: My application during a failover}
topology:
  preset: ha
  defaults:
    postgres:
      patroni: {bootstrap: {dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5}}}
  nodes:
    etcd: {kind: etcd}
    pg-1: {kind: postgres}
    pg-2: {kind: postgres}
    lb: {kind: haproxy, settings: {shutdown_sessions: false}}   # closes no session, like a virtual address
    schema:                                                     # creates the database, and loads the schema once
      kind: service
      needs: [lb]
      program: {command: [./setup.sh], package: postgresql-client}
      files: {setup.sh: {copy: files/setup.sh}, schema.sql: {copy: files/schema.sql}}
      ready: {exec: [test, -e, done]}
      environment: &database
        PGHOST: "{{ nodes.lb.address }}"
        PGPORT: "{{ nodes.lb.ports.sql }}"
        PGUSER: "{{ postgres.user }}"
        PGPASSWORD: "{{ postgres.password }}"
        PGDATABASE: shop
    app:                                                        # for your own image, write `build: FOLDER` in place of `program` and `files`
      kind: service
      needs: [schema]
      program: {command: [/usr/bin/python3, app.py], package: python3, tools: {/usr/lib/python3/dist-packages/psycopg2/__init__.py: python3-psycopg2}}
      files: {app.py: {copy: files/app.py}}
      environment: {<<: *database, LISTEN: "{{ node.listen }}", PORT: "{{ node.ports.http }}"}
      ports: {http: 8080}
parts:
  - id: failover
    checks:
      - use: application
        with:
          write: {on: app, method: POST, path: "/orders/{{ id }}"}   # a request that stores the number `id`
          stored: SELECT number FROM orders                          # the numbers that are stored
          database: shop
          probe: {on: app, path: /notifications}                     # optional: a request that needs LISTEN or a lock
