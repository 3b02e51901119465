# A development cluster on one machine: run "docker compose up --build". See docs/install/packages.md.
name: kornak

x-service: &service
  image: localhost/kornak
  pull_policy: never
  restart: unless-stopped
  cap_drop: [ALL]

x-cluster: &cluster
  KORNAK_SCOPE: ${KORNAK_SCOPE:-shop}
  KORNAK_ETCD3_HOSTS: etcd:2379
  KORNAK_ETCD3_USERNAME: root
  KORNAK_ETCD3_PASSWORD_FILE: /etc/kornak/secrets/etcd.password

x-login: &login
  KORNAK_RESTAPI_USERNAME: kornak
  KORNAK_RESTAPI_PASSWORD_FILE: /etc/kornak/secrets/restapi.password

x-member: &member
  <<: *service
  command: [member, /usr/share/kornak/backups.yml]
  environment:
    <<: [*cluster, *login]
    KORNAK_SUPERUSER_PASSWORD_FILE: /etc/kornak/secrets/superuser.password
    KORNAK_REPLICATION_PASSWORD_FILE: /etc/kornak/secrets/replication.password
  depends_on:
    etcd: { condition: service_started }
    passwords: { condition: service_completed_successfully }
  # Parallel queries need more than the default of 64 MB.
  shm_size: 1gb
  # The shutdown checkpoint can take much longer than the default of 10 s.
  stop_grace_period: 1h
  healthcheck:
    # The second request is for a REST API with TLS.
    test: [CMD, sh, -c, 'curl -fs http://127.0.0.1:8008/health || curl -fsk https://127.0.0.1:8008/health']
    interval: 10s

services:
  # Runs once. It also builds the image for all services.
  passwords:
    <<: *service
    build: { context: ., dockerfile: packaging/container/Containerfile }
    hostname: passwords
    command: [passwords]
    restart: 'no'
    environment:
      KORNAK_SUPERUSER_PASSWORD: ${KORNAK_SUPERUSER_PASSWORD:-}
      KORNAK_REPLICATION_PASSWORD: ${KORNAK_REPLICATION_PASSWORD:-}
      KORNAK_RESTAPI_PASSWORD: ${KORNAK_RESTAPI_PASSWORD:-}
      KORNAK_DASHBOARD_PASSWORD: ${KORNAK_DASHBOARD_PASSWORD:-}
      WRITE_PORT: ${WRITE_PORT:-5000}
      READ_PORT: ${READ_PORT:-5001}
      DASHBOARD_PORT: ${DASHBOARD_PORT:-8009}
    volumes: ['secrets:/etc/kornak/secrets']
  etcd:
    <<: *service
    hostname: etcd
    command: [etcd-with-login]
    environment:
      ETCD_DATA_DIR: /var/lib/postgresql/etcd
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd:2379
      ETCD_AUTO_COMPACTION_RETENTION: 1h
    depends_on:
      passwords: { condition: service_completed_successfully }
    volumes: ['etcd:/var/lib/postgresql', 'secrets:/etc/kornak/secrets:ro']
  pg1:
    <<: *member
    hostname: pg1
    volumes: ['pg1:/var/lib/postgresql', 'backups:/var/lib/pgbackrest', 'secrets:/etc/kornak/secrets:ro']
  pg2:
    <<: *member
    hostname: pg2
    volumes: ['pg2:/var/lib/postgresql', 'backups:/var/lib/pgbackrest', 'secrets:/etc/kornak/secrets:ro']
  pg3:
    <<: *member
    hostname: pg3
    volumes: ['pg3:/var/lib/postgresql', 'backups:/var/lib/pgbackrest', 'secrets:/etc/kornak/secrets:ro']
  router:
    <<: *service
    hostname: router
    command: [router]
    environment: *cluster
    depends_on: [pg1, pg2, pg3]
    volumes: ['secrets:/etc/kornak/secrets:ro']
    ports: ['127.0.0.1:${WRITE_PORT:-5000}:5000', '127.0.0.1:${READ_PORT:-5001}:5001']
  dashboard:
    <<: *service
    hostname: dashboard
    command: [dashboard]
    environment:
      <<: [*cluster, *login]
    depends_on: [pg1, pg2, pg3]
    volumes: ['secrets:/etc/kornak/secrets:ro']
    ports: ['127.0.0.1:${DASHBOARD_PORT:-8009}:8009']

volumes:
  secrets:
  backups:
  etcd:
  pg1:
  pg2:
  pg3:
