#!/bin/sh
# Runs in a virtual machine that has the peer's package: pins through its unit, and removes the package.
# The host serves Kubo at KUBO_PORT and CQL at CQL_PORT.  Kubo holds the block of CID.
set -eux
exec >/dev/console 2>&1
trap 'journalctl --no-pager -n 100 -u "ipfs-cluster-scylla*"' EXIT

ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
socat TCP-LISTEN:5001,fork "TCP:10.0.2.2:${KUBO_PORT:?}" &
socat TCP-LISTEN:9042,fork "TCP:10.0.2.2:${CQL_PORT:?}" &

useradd --create-home ipfs
runuser -u ipfs -- env HOME=/home/ipfs CLUSTER_MDNSINTERVAL=0s ipfs-cluster-scylla init
systemctl enable --now ipfs-cluster-scylla@ipfs
curl -f -X POST "127.0.0.1:9094/pins/${CID:?}"
systemctl restart ipfs-cluster-scylla@ipfs
curl -f "127.0.0.1:9094/allocations/$CID"
until curl -fsS "127.0.0.1:9094/pins/$CID" | grep -q '"status":"pinned"'; do
	sleep 1
done
test "$(systemctl show -P NRestarts ipfs-cluster-scylla@ipfs)" = 0

dpkg --purge ipfs-cluster-scylla
test "$(systemctl is-active ipfs-cluster-scylla@ipfs)" = inactive
test -s /home/ipfs/.ipfs-cluster/identity.json
trap - EXIT
echo "peer: passed"
