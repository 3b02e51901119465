# The defaults of a member in a container. Files in /etc/kornak/conf.d and environment variables override them.
restapi:
  listen: 0.0.0.0:8008
bootstrap:
  dcs:
    synchronous_mode: true
    failsafe_mode: true
    postgresql:
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - data-checksums
postgresql:
  listen: 0.0.0.0:5432
  # Below the volume's root, so that the state directory, restores and upgrades fit beside it.
  data_dir: /var/lib/postgresql/data
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator }
  parameters:
    password_encryption: scram-sha-256
  pg_hba:
    - local all postgres peer
    - host all all all scram-sha-256
    - host replication all all scram-sha-256
