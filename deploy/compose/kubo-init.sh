#!/bin/sh
# Gives the Kubo repository in IPFS_PATH the settings that `pinfold node check` asks for.
# Kubo's image runs it before each start of the daemon.
set -eu

grep -q '"HashOnRead": true' "$IPFS_PATH/config" || ipfs config --json Datastore.HashOnRead true
grep -q '"NoFetch": true' "$IPFS_PATH/config" || ipfs config --json Gateway.NoFetch true

# Without STORAGE_MAX, only Kubo's default capacity is replaced, by what the node holds and 80% of the free space.
if [ -n "${STORAGE_MAX:-}" ]; then
	ipfs config Datastore.StorageMax "$STORAGE_MAX"
elif grep -q '"StorageMax": "10GB"' "$IPFS_PATH/config"; then
	used_kib=$(du -sk "$IPFS_PATH" | cut -f1)
	free_kib=$(df -Pk "$IPFS_PATH" | awk 'NR == 2 { print $4 }')
	ipfs config Datastore.StorageMax "$((used_kib + free_kib * 4 / 5))KiB"
fi
