lab: labrun/v1
name: app-db
title: An application with its database
topology:
  defaults: {postgres: {agent: none}}
  nodes:
    app: {kind: service, ports: {http: 8080}}   # stores notes: POST /notes and GET /notes
    init: {kind: service}                       # creates the schema, and ends
    db: {kind: postgres}
parts:
  - id: notes
    title: The application stores a note
    steps:
      - http: {on: app, method: POST, path: /notes, json: {text: "{{ run.random }}"}}
      - {http: {on: app, path: /notes}, expect: [run.random in body | string]}
  - id: image
    title: The application has its own image, and does not run as root
    steps:
      - {container: {on: app}, expect: [image.is_built, user != 'root']}
  - id: schema
    title: A service creates the schema once, before the application starts
    steps:
      - {container: {on: app}, expect: ["'init' in depends_on_completed"]}
      - {container: {on: init}, expect: [state == 'exited', exit_code == 0]}
  - id: database
    title: The database is healthy, and is not published
    steps:
      - {container: {on: db}, expect: ["ports == []", health is not none]}
      - {container: {on: db}, within: 60s, expect: [health == 'healthy']}
  - id: password
    title: The database's password is only in .env
    steps:
      - {container: {on: db}, expect: ["password_files == ['.env']"]}
  - id: volume
    title: The note outlives the containers
    needs: [notes]
    steps:
      - fault: {do: recreate, on: all}          # docker compose down, then up
        hint: Each service must also work when the database already has its data
      - {sql: {on: db, run: SELECT 1}, within: 60s}
      - http: {on: app, path: /notes}
        within: 20s
        expect: [run.random in body | string]
        hint: The note must be there after down and up. Keep the database's folder in a named volume, and do not drop the table at each start
