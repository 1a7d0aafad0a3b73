# A server, a worker, Kubo, ScyllaDB, NATS, Prometheus and Grafana on one machine, for evaluation.
# The database has one node, and traffic between the containers is not encrypted.
#
#   export NATS_PASSWORD=... GRAFANA_PASSWORD=...
#   docker compose -f deploy/compose/full-stack.yaml up -d --build
#   docker compose -f deploy/compose/full-stack.yaml exec server pinfold status
#
# Grafana is at http://127.0.0.1:3000, with the user admin. For the spend dashboard, set
# PINFOLD_BILLING_KEY to a key with the role billing, and run `up` again.
name: pinfold-stack

x-pinfold: &pinfold
  image: pinfold
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 1m
  restart: unless-stopped

x-store: &store
  PINFOLD_STORE_KIND: scylla
  PINFOLD_STORE_SCYLLA_HOSTS: scylla

x-nats: &nats
  PINFOLD_NATS_URLS: nats://nats:4222
  PINFOLD_NATS_USER: pinfold
  PINFOLD_NATS_PASSWORD: ${NATS_PASSWORD:?choose a password for NATS}

# Creates a key with scope SCOPE, once, in a volume that only its user mounts.
x-create-key: &create-key
  <<: *pinfold
  entrypoint: [sh, -ec]
  command:
    - |
      cd "$$PINFOLD_DATA"
      [ -s key ] || pinfold key create --server http://server:9480 --key-file /server/admin.key \
        --name "$$SCOPE" --scope "$$SCOPE" >key
      chmod a+rX . key
  healthcheck: {disable: true}
  restart: "no"
  depends_on:
    server: {condition: service_healthy}

services:
  server:
    <<: *pinfold
    build: {context: ../.., dockerfile: Containerfile}
    command: [cluster]
    environment:
      <<: [*store, *nats]
    ports: ["127.0.0.1:9480:9480"]
    volumes: ["server:/var/lib/pinfold"]
    networks: [default, store]
    depends_on:
      scylla: {condition: service_healthy}
      nats: {condition: service_started}

  worker-key:
    <<: *create-key
    environment: {SCOPE: worker}
    volumes: ["server:/server:ro", "worker-key:/var/lib/pinfold"]

  metrics-key:
    <<: *create-key
    environment: {SCOPE: metrics}
    volumes: ["server:/server:ro", "metrics-key:/var/lib/pinfold"]

  worker:
    <<: *pinfold
    command: [worker]
    environment:
      <<: *nats
      PINFOLD_WORKER_SERVERS: http://server:9480
      PINFOLD_WORKER_KEY_FILE: /var/lib/pinfold/key
      PINFOLD_KUBO: http://kubo:5001
    volumes: ["worker-key:/var/lib/pinfold:ro"]
    networks: [default, kubo]
    healthcheck: {disable: true} # a worker has no listener
    depends_on:
      worker-key: {condition: service_completed_successfully}
      kubo: {condition: service_started}

  kubo:
    image: ipfs/kubo:v0.43.2
    ports: ["4001:4001", "4001:4001/udp"]
    volumes: ["kubo:/data/ipfs", "./kubo-init.sh:/container-init.d/pinfold.sh:ro"]
    networks: [kubo]
    restart: unless-stopped

  scylla:
    image: scylladb/scylla:2026.1
    command: [--smp=1, --memory=2G, --cluster-name=pinfold, --commitlog-sync=batch]
    volumes: ["scylla:/var/lib/scylla"]
    networks: [store]
    healthcheck:
      test: [CMD, cqlsh, scylla, -e, SELECT key FROM system.local]
      interval: 10s
      start_period: 5m
    stop_grace_period: 2m
    restart: unless-stopped

  nats:
    image: nats:2.10
    command: [--jetstream, --store_dir=/data, --user=pinfold, "--pass=${NATS_PASSWORD:?}"]
    volumes: ["nats:/data"]
    restart: unless-stopped

  prometheus:
    image: prom/prometheus:v3.5.0
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=31d
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/rules.yml:/etc/prometheus/rules.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - metrics-key:/run/pinfold:ro
      - prometheus:/prometheus
    depends_on:
      metrics-key: {condition: service_completed_successfully}
    restart: unless-stopped

  grafana:
    image: grafana/grafana:11.6.0
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:?choose a password for Grafana}
      # For the spend dashboard.
      GF_PLUGINS_PREINSTALL: yesoreyeram-infinity-datasource
      PINFOLD_URL: http://server:9480
      PINFOLD_BILLING_KEY: ${PINFOLD_BILLING_KEY:-}
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - grafana:/var/lib/grafana
      - ./grafana-datasources.yml:/etc/grafana/provisioning/datasources/pinfold.yml:ro
      - ../grafana/provisioning/datasources/pinfold-api.yml:/etc/grafana/provisioning/datasources/api.yml:ro
      - ../grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ../grafana/pinfold.json:/var/lib/grafana/dashboards/pinfold/pinfold.json:ro
      - ../grafana/spend.json:/var/lib/grafana/dashboards/pinfold/spend.json:ro
    depends_on: [prometheus]
    restart: unless-stopped

networks:
  kubo:
  store: {internal: true}

volumes:
  grafana:
  kubo:
  metrics-key:
  nats:
  prometheus:
  scylla:
  server:
  worker-key:
