# One production node: Pinfold with its gateway and daily backups, and Kubo.  In this directory:
#
#   docker compose up -d --build --wait
#
# docs/operating/containers.md describes the variables, which belong in a file .env here.
name: pinfold

x-pinfold: &pinfold
  image: pinfold
  pull_policy: never
  volumes: ["pinfold:/var/lib/pinfold", "backups:/var/backups/pinfold"]
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped

services:
  pinfold:
    <<: *pinfold
    build: {context: ../.., dockerfile: Containerfile}
    environment:
      PINFOLD_KUBO: http://kubo:5001
      PINFOLD_GATEWAY_LISTEN: 0.0.0.0:9488
      PINFOLD_GATEWAY_PUBLIC_URL: ${GATEWAY_URL:-http://127.0.0.1:9488}
    ports: ["127.0.0.1:9480:9480", "127.0.0.1:9488:9488"]
    depends_on:
      kubo: {condition: service_healthy}
    stop_grace_period: 1m

  # A restart makes no further backup, so that it cannot push out the older ones.
  backup:
    <<: *pinfold
    init: true
    entrypoint: [sh, -c]
    command:
      - |
        while :; do
          find /var/backups/pinfold -maxdepth 1 -name 'pinfold-*Z' -mmin -1410 | grep -q . ||
            pinfold store backup /var/backups/pinfold --keep 14 --server http://pinfold:9480 --key-file /var/lib/pinfold/admin.key
          sleep 1800
        done
    healthcheck: {test: [CMD-SHELL, "find /var/backups/pinfold -maxdepth 1 -name 'pinfold-*Z' -mmin -1560 | grep -q ."]}
    depends_on:
      pinfold: {condition: service_healthy}

  # Do not publish port 5001: the RPC API has no authentication.
  kubo:
    image: ipfs/kubo:v0.43.2
    environment:
      STORAGE_MAX: ${STORAGE_MAX:-}
    ports: ["4001:4001", "4001:4001/udp"]
    volumes: ["kubo:/data/ipfs", "./kubo-init.sh:/container-init.d/pinfold.sh:ro"]
    restart: unless-stopped

volumes:
  pinfold:
  backups:
  kubo:
