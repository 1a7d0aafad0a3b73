#!/bin/sh
# Runs in a virtual machine that has the package: starts every unit, pins through them, and purges the package.
# The host serves Kubo at KUBO_PORT and CQL at CQL_PORT.  Kubo holds the blocks of FIRST_CID and SECOND_CID.
set -eux
exec >/dev/console 2>&1
trap 'journalctl --no-pager -n 100 -u "pinfold*"' EXIT

ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
socat TCP-LISTEN:5001,fork "TCP:10.0.2.2:${KUBO_PORT:?}" &
socat TCP-LISTEN:9042,fork "TCP:10.0.2.2:${CQL_PORT:?}" &
export PINFOLD_DATA=/var/lib/pinfold

test "$(systemctl is-enabled pinfold)" = disabled
systemctl start pinfold
pinfold pin add "${FIRST_CID:?}" --wait
systemctl reload pinfold
systemctl restart pinfold
pinfold pin ls | grep pinned

systemctl is-active pinfold-backup.timer
systemctl start pinfold-backup
pinfold store backup /tmp/backup # the server's /tmp is private
systemctl stop pinfold
mv /var/lib/pinfold/store /var/lib/pinfold/store.old
pinfold store check --rocksdb-path /tmp/backup
pinfold store restore /var/backups/pinfold/pinfold-*Z
systemctl start pinfold
pinfold pin ls | grep pinned

install -d -o pinfold /mnt/offsite
export PINFOLD_OFFSITE_URL=file:///mnt/offsite PINFOLD_OFFSITE_BACKUP_KEY=a-long-enough-passphrase
env | grep ^PINFOLD_OFFSITE_ >/etc/pinfold/pinfold.env
systemctl restart pinfold
pinfold offsite sync
ls /mnt/offsite/*/content/*/*.car
pinfold offsite check
pinfold store restore --from-offsite --dry-run
unset PINFOLD_OFFSITE_URL PINFOLD_OFFSITE_BACKUP_KEY

cat >/etc/pinfold/pinfold.env <<END
PINFOLD_STORE_KIND=scylla
PINFOLD_STORE_SCYLLA_HOSTS=127.0.0.1
END
systemctl start pinfold-backup
test "$(systemctl show -P Result pinfold-backup)" = exec-condition
systemctl start pinfold-cluster
test "$(systemctl is-active pinfold)" = inactive
pinfold key create --scope worker | install -m 640 -g pinfold /dev/stdin /etc/pinfold/worker.key
units="pinfold-cluster pinfold-worker pinfold-auth pinfold-billing"
for unit in $units; do
	systemctl start "$unit"
done
pinfold pin add "${SECOND_CID:?}" --wait
for unit in $units; do
	test "$(systemctl show -P NRestarts "$unit")" = 0
done

dpkg --purge pinfold
for unit in $units; do
	test "$(systemctl is-active "$unit")" = inactive
done
test -s /var/lib/pinfold/admin.key
echo "units: passed"
