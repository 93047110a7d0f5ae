verdicts:
  pass: passed
  fail: failed
  inconclusive: inconclusive
  skipped: skipped
  infra_error: infrastructure error
roles:
  leader: leader
  sync_standby: sync standby
  quorum_standby: quorum standby
  replica: replica
  standby_leader: standby leader
  primary: primary without the leader key
  down: down
  unknown: role unknown
  running: running
  frozen: frozen
  failing: keeps failing
services:
  zookeeper: ZooKeeper
  etcd: etcd
  postgres: PostgreSQL with its agent
  named_agent: PostgreSQL and {}
  haproxy: HAProxy
  pgbouncer: PgBouncer
phases:
  fault: usual pause between writes
  detected: waiting for the old leader to stop
  lock_free: waiting for a free leader key
  lock_taken: waiting for the election
  promoted: waiting for the promotion
  role_taken: waiting for the change of role
  proxy_up: waiting for HAProxy checks
  first_ack: waiting for a successful write
  unacknowledged: waiting in vain for a write
  first_success: waiting for a successful request
  no_success: waiting in vain for an answer
  waiting: in progress
  recovered: the leader accepts writes again
paths:
  entry: "through {}"
  proxy: through HAProxy
  proxies: through each HAProxy in turn (in place of a virtual address)
  clients: where clients connect
  pooler: through PgBouncer
  direct: on direct connections
  commands: by the client's commands
  http: HTTP requests
faults:
  stop: stop
  kill: SIGKILL
  start: start
  restart: restart
  recreate: a new container
  crash: SIGKILL to the postmaster
  hang: SIGSTOP to PostgreSQL
  freeze: SIGSTOP to the agent
  pause: SIGSTOP to the whole node
  isolate: isolation
  cut: connection cut
  slow: slow network
  heal: undo
  switchover: switchover
  reinitialize: reinitialize
  configure: configuration change
page:
  report: Report
  topic: Topic
  contents: Contents
  goal: Goal
  outcome: Result
  assumptions: Assumptions and limits
  one_computer: All hosts were simulated on one computer, without the delays of a real network.
  losses: Each loss
  outcome_parts: "parts passed:"
  of: of
  points: points
  part: Part
  verdict: Verdict
  points_column: Points
  proved: What this proves
  proved_or_not: What this proves, or why it does not
  numbers: Key figures
  figure: Figure
  value: Value
  facts_column: Facts
  ready: Time from the start of the deployment until the cluster was ready
  outage: Writes unavailable
  pause: Longest pause between writes
  resolution: "Resolution: time between two writes"
  resolution_value: "{}, at most {}"
  http_gap: Longest time without a successful HTTP request
  http_failed: Failed HTTP requests
  http_picture: The outage and its phases
  http_picture_gap: no successful request for {}
  more_than: more than
  lost: Acknowledged writes lost
  topology: Topology
  topology_roles: The diagram shows the initial roles of the nodes.
  node: Node
  runs: Service
  member: Name in the cluster
  address: Address
  ports: Ports
  published: Host ports
  role_change: "Role: at the start → at the end"
  versions: Versions
  lanes: Roles over time
  lanes_note: >-
    Roles change during a run, and node names do not. Each lane is a node, and its colour is the node's role. TL is
    PostgreSQL's timeline; dashed lines are faults.
  intended: Goal of this part
  not_reached: This part was not run.
  files: Files
  proves: Proved
  should_prove: Not proved
  incomplete: >-
    Some facts of this check are missing from the run's record. The verdict is recorded, but statements based on these
    facts are left out.
  stopped_at: "Where the check stopped"
  step_not_passed: "This step did not pass:"
  collected: "Collected for the diagnosis:"
  commands: Commands
  by_hand_preparation: >-
    To repeat the lab by hand, start bash and paste this block. Then paste the blocks of all checks into the same shell, in
    their order. A line that begins with “until” waits for its condition; Ctrl-C ends it.
  by_hand: "The same by hand, on the docker compose project:"
  by_hand_clean_up: "At the end, remove what you have started:"
  with_labrun: The same with labrun
  with_labrun_note: These commands need the deployment of this run. If it is gone, `labrun deploy` with the same lab creates a new one.
  as_text: The same as text
  steps: Steps
  step: Step
  took: Duration
  deadline: Deadline
  deadline_derivation: how the deadline was calculated
  fact: Fact
  fact_missing: missing from the record
  questions: Answers to the control questions
  not_written: This text could not be written.
  answer_correct: correct
  answer_wrong: wrong
  answer_missing: no answer
  answer_by_hand: graded by hand
  no_answer: The lab has no template in English for an answer to this question.
  no_answer_facts: This run does not have the facts for an answer.
  appendix: Appendix. Evidence
  appendix_note: >-
    Every statement of this report about the run is based on the facts listed here. Times are relative to the start of the
    run. The output of each fact is also in the folder facts; sha256sum -c SHA256SUMS verifies it.
  record: The run
  run: Run
  started: Started
  lasted: Duration
  deployment: Deployment
  backend: Where the nodes run
  backend_local: processes on one computer
  backend_docker: containers that labrun started
  backend_attached: a cluster that was started separately
  lab_file: Lab file, SHA-256
  settings: settings
  settings_heading: Settings that affect times
  setting: Setting
  not_read: not read from the cluster; the deadlines use assumed values
  not_measured: not measured
  service_down: down
  service_roles_note: >-
    It asks each service with the lab's command, with pauses of 0.2 s during checks with faults or workloads and of 0.5 s otherwise.
    A service is down if it does not run or cannot be reached. If the command fails for another reason, the role is unknown.
  roles_heading: Roles of the nodes over time
  roles_note: >-
    The times are those at which labrun saw a change. It asks the nodes and the DCS separately, so a role that lasts a
    fraction of a second can be the result of a late answer.
  role: Role
  timeline: Timeline
  time: Time
  project_heading: Files of the project
  project_note: "The complete project is in the folder project beside this report, and runs without labrun:"
  project_secrets: Secrets are replaced by hidden-by-labrun there. labrun export compose writes the project with them.
  file: File
  bytes: Bytes
  facts_heading: Facts
  source: Source
  output_cut: bytes are not shown; the folder facts of the run contains the complete output
  empty_output: (no output)
  ran_local: The nodes ran as processes on one computer, not in containers of their own.
  ran_docker: The nodes ran in containers that labrun started.
  ran_attached: The program labrun ran the checks on a cluster that was already running.
  ran_own_project: The nodes ran in containers of Docker Compose. The program labrun ran the checks, and also the commands in the terminals.
  added_statistics: the project has no statistics page, so labrun added one
  ran_labrun_agent: PostgreSQL was managed by labrun-agent, which replaces Patroni and reads the same configuration.
  ran_patroni: PostgreSQL was managed by Patroni.
  ran_no_agent: No agent managed PostgreSQL.
  nodes_in_project: The nodes have other names in the project
  ran_both_agents: PostgreSQL was managed by Patroni on some nodes, and by labrun-agent on the others.
  files_not_used: The files below are for Docker Compose; this run did not build or start containers.
  files_of_services: The files below are shown as they are in containers. This run used local processes, with their own addresses and paths.
  answers_without_docker: What the answers say about Docker follows from the project's files; none of its containers ran.
  dockerfile_not_used: This Dockerfile was not built. The containers ran labrun's own image, with labrun-agent instead of Patroni.
  answers_with_other_image: The answers describe the project's files. The experiments used labrun's own image with labrun-agent.
  author: Author
  group: Group
  instructor: Instructor
  date: Date
  environment: Test environment
  task: Task
  start_command: The project is built and started with
  observations: Results
  conclusion: Conclusion
  evidence: Evidence
  evidence_link: Labels such as F1 lead to the complete facts in
  evidence_note: The facts on which the statements of the report are based. Times are relative to the start of the run.
  output_cut_short: bytes are not shown
  picture_number: Figure
  observed: labrun's observation
  observations_note: Terminals show what commands have printed; tables and excerpts without a prompt are labrun's own observations.
  agent: the agent
  not_run: "Parts that were not run:"
  mistakes: "Errors in the project's files:"
  remedy: "What to do:"
  differences: Its differences from
  no_differences: It is the same as
  whole_file: whole file
  check_not_run: There is no answer, because the check “{}” did not run.
  check_not_passed: There is no answer, because the check “{}” did not pass.
  state: State
  server: Server
  entry_point: Entry point
  host_named: host {}
  zone_named: zone {}
  close: Close
  by_hand_title: Repeating the lab by hand
  evidence_name: the evidence
  source_data: What was recorded
  server_check: Health check
  log_of: log of
  all_passed: All checks passed.
  not_all_passed: Not all checks passed.
  ran_in_compose: The nodes ran in containers of Docker Compose.
  record_label: run
  this_file: This file
  differs_from: differs from
  is_same_as: is the same as
  hidden_value: hidden-by-labrun
  start_heading: Start
  services_after_start: The services right after the start
  store_log: "The start of {} · log of {}"
  source_edit: edit
  source_cluster: cluster
  source_status: status
  source_exec: exec
  source_log: log
  source_fault: fault
  source_experiment: experiment
  source_workload: workload
  drill: "Failover drill"
  drill_file: "Plan of the drill, SHA-256"
  drill_cluster: "The cluster before the drill"
  drill_fault: "Fault"
  drill_table: "Each time is the longest that clients went without an acknowledged write. Each fault was tried once. The total of lost writes includes the clients that write to one node only."
  drill_phases: "Where the time went"
  drill_phases_note: "The phases of the longest outage of each fault, named by what the clients waited for."
  drill_after: "What is different after the drill"
  drill_not_restored: "The cluster was not restored. The differences are listed below."
  drill_needs_action: "Needs action:"
  drill_not_compared: "The cluster was not compared with its earlier state."
  drill_compared: "labrun saw no other difference in roles, settings, replication slots or their consumers."
  drill_same: "labrun saw no difference in roles, settings, replication slots or their consumers."
  drill_risks: "Risks"
  drill_no_risks: "The settings that labrun could read show none of the risks that it looks for."
  drill_unknown: "labrun could not find out:"
  drill_version: "Version"
  drill_tags: "Tags"
  drill_entry: "Entry point"
  drill_config: "The settings of the cluster that this report uses:"
  drill_over_rest: "labrun did not read the store. It saw changes of the leader key through the REST API, which can show them late. This affects the phases, but not the length of an outage."
without_agents:
  primary: one of several primaries
  postgres: PostgreSQL
  roles_note: >-
    The times are those at which labrun saw a change. It asks each server by SQL: the leader is the only one that is not in
    recovery. A server that does not answer, or has no data yet, is shown as down.
terms: {}
without_postgres:
  lanes_note: Roles change during a run, and node names do not. Each lane is a node, and its colour is the node's role. Dashed lines are faults.
  roles_note: The times are those at which labrun saw a change.
  ready: Time from the start of the deployment until all nodes were ready
  backend_attached: a project that was started separately
  ran_attached: The program labrun ran the checks on nodes that were already running.
  whole_cluster: all nodes
picture:
  topology: The lab's topology
  client: client
  sessions: SQL sessions
  health_check: health check only
  replication: replication
  dcs: connection to {}
  needs: needs
  member: "{}"
  lanes: Roles of the nodes over time
  outage: The write outage and its phases
  gap: no acknowledgement for {}
  budget: "limit from the settings {}"
  bound_ttl: ttl {}
  bound_proxy: rise {} × inter {} = {}
  more_lines: "… and {} more lines"
  terminal: "Terminal: {}"
  whole_cluster: the whole cluster
  workload: "workload {}"
  rate: "writes · {}"
  peak: "up to {}/s"
