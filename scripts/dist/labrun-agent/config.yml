# An example of /etc/labrun-agent/config.yml.
# Replace 192.0.2.11 with the address of this machine, list your ZooKeeper servers, and choose three passwords.
# The agent does not start with the passwords of this example.
# The settings are those of Patroni: https://patroni.readthedocs.io/en/latest/yaml_configuration.html
scope: my_cluster                           # the same on all nodes
name: node1                                 # different on each node

zookeeper:                                  # or, for etcd 3.4 and later, etcd3: with hosts: [192.0.2.11:2379]
  hosts: [192.0.2.11:2181]

restapi:
  listen: 192.0.2.11:8008
  connect_address: 192.0.2.11:8008
  authentication:                           # the same on all nodes; without it, anybody can run commands as postgres
    username: admin
    password: change-me

bootstrap:                                  # only for the first start of the first node
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      use_slots: true
  initdb: [{encoding: UTF8}, data-checksums]

postgresql:
  listen: 192.0.2.11:5432
  connect_address: 192.0.2.11:5432
  bin_dir: /usr/lib/postgresql/15/bin       # the installed version
  data_dir: /var/lib/postgresql/15/my_cluster
  authentication:
    superuser: {username: postgres, password: change-me}
    replication: {username: replicator, password: change-me}
  pg_hba:                                   # samenet: all addresses in this machine's networks
    - local all postgres peer
    - host all all samenet scram-sha-256
    - host replication replicator samenet scram-sha-256
