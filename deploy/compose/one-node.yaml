# Pinfold with its embedded store, and one Kubo node.
#
#   docker compose -f deploy/compose/one-node.yaml up -d --build
name: pinfold

services:
  pinfold:
    image: pinfold
    pull_policy: never
    build: {context: ../.., dockerfile: Containerfile}
    environment:
      PINFOLD_KUBO: http://kubo:5001
      PINFOLD_WORKER_GC_PERCENT: "90"
    ports: ["127.0.0.1:9480:9480"]
    volumes: ["pinfold:/var/lib/pinfold"]
    depends_on: [kubo]
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 1m
    restart: unless-stopped

  # Do not publish port 5001: the RPC API has no authentication.
  kubo:
    image: ipfs/kubo:v0.43.1
    ports: ["4001:4001", "4001:4001/udp"]
    volumes: ["kubo:/data/ipfs", "./kubo-init.sh:/container-init.d/pinfold.sh:ro"]
    restart: unless-stopped

volumes:
  pinfold:
  kubo:
