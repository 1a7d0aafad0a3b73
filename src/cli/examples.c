#include "cli/examples.h"

#include <string.h>

#include "base/attr.h"

static const struct {
	const char *words, *line;
} examples[] = {
	{ "up", "pinfold up --kubo http://127.0.0.1:5001" },
	{ "up", "pinfold up --data /var/lib/pinfold --listen 0.0.0.0:9480" },
	{ "add", "pinfold add -r site --replicas 2 --wait" },
	{ "add", "pinfold add --car backup.car" },
	{ "pin add", "pinfold pin add bafybei... --name site --replicas 2 --wait" },
	{ "pin add", "pinfold pin add - --ttl 30d < cids.txt" },
	{ "pin ls", "pinfold pin ls --status failed" },
	{ "pin ls", "pinfold pin ls --tag prod --all --json" },
	{ "pin get", "pinfold pin get bafybei..." },
	{ "pin wait", "pinfold pin wait bafybei... --timeout 10m" },
	{ "pin update", "pinfold pin update bafybei... --ttl 90d --replicas 3" },
	{ "pin retry", "pinfold pin retry bafybei..." },
	{ "pin rm", "pinfold pin rm bafybei..." },
	{ "pin rm", "pinfold pin rm - < cids.txt" },
	{ "peer ls", "pinfold peer ls --json" },
	{ "peer add", "pinfold peer add http://10.0.0.11:5001 --name node-a --zone a" },
	{ "peer set", "pinfold peer set node-a --tag ssd --max-fetches 30" },
	{ "peer drain", "pinfold peer drain node-a --wait" },
	{ "peer verify", "pinfold peer verify node-a --wait" },
	{ "peer pause", "pinfold peer pause node-a" },
	{ "peer resume", "pinfold peer resume node-a" },
	{ "peer gc", "pinfold peer gc node-a" },
	{ "peer rm", "pinfold peer rm node-a" },
	{ "peer rm", "pinfold peer rm node-b --lost" },
	{ "key create", "pinfold key create --owner alice --scope write" },
	{ "key create", "pinfold key create --name prometheus --scope metrics" },
	{ "key ls", "pinfold key ls --all-owners" },
	{ "key rotate", "pinfold key rotate AKdF3xQ9mZ1p --overlap 1h" },
	{ "key revoke", "pinfold key revoke AKdF3xQ9mZ1p" },
	{ "login", "pinfold login --server https://pins.example.com" },
	{ "login", "pinfold login --key-file my.key --code 123456" },
	{ "logout", "pinfold logout" },
	{ "auth whoami", "pinfold auth whoami" },
	{ "auth can-i", "pinfold auth can-i pins:write bafybei... --replicas 3" },
	{ "session ls", "pinfold session ls --owner acme" },
	{ "session revoke", "pinfold session revoke 5f0c1d2e3a4b6978" },
	{ "totp enable", "pinfold totp enable" },
	{ "totp confirm", "pinfold totp confirm 123456" },
	{ "totp disable", "pinfold totp disable" },
	{ "role add", "pinfold role add key:AKdF3xQ9mZ1p owner-admin --owner acme" },
	{ "role add", "pinfold role add oidc:corp:alice operator --all-owners" },
	{ "role ls", "pinfold role ls --owner acme" },
	{ "role rm", "pinfold role rm oidc:corp:alice --owner acme" },
	{ "policy set", "pinfold policy set policy.json --owner acme" },
	{ "policy show", "pinfold policy show --owner acme" },
	{ "policy rm", "pinfold policy rm --owner acme" },
	{ "audit ls", "pinfold audit ls --all-owners --denied --since 24h" },
	{ "audit export",
	  "pinfold audit export --all-owners --preset sox --format csv > audit.csv" },
	{ "audit verify", "pinfold audit verify --since 7d" },
	{ "audit erase", "pinfold audit erase acme --yes" },
	{ "owner ls", "pinfold owner ls --json" },
	{ "owner show", "pinfold owner show alice" },
	{ "owner set", "pinfold owner set alice --replicas 2 --max-bytes 2TiB" },
	{ "deny add", "pinfold deny add bafybei... --reason takedown" },
	{ "deny add", "pinfold deny add - < badbits.deny" },
	{ "deny ls", "pinfold deny ls --json" },
	{ "deny rm", "pinfold deny rm bafybei..." },
	{ "store check", "pinfold store check --repair" },
	{ "store check", "pinfold store check --rocksdb-path /backup/monday" },
	{ "store backup", "pinfold store backup /backup/monday" },
	{ "store restore", "pinfold store restore /backup/monday --data /var/lib/pinfold" },
	{ "store export", "pinfold store export pins.ndjson --all-owners" },
	{ "migrate", "pinfold migrate --from-ipfs-cluster http://127.0.0.1:9094 --dry-run" },
	{ "migrate", "pinfold migrate pins.json --peer-map peers.json" },
	{ "migrate finish", "pinfold migrate finish" },
	{ "config import", "pinfold config import service.json > config.json" },
	{ "store import", "pinfold store import pins.ndjson --owner alice" },
	{ "schema print", "pinfold schema print --for cassandra" },
	{ "schema status", "pinfold schema status --scylla-hosts 10.0.0.1" },
	{ "schema apply", "pinfold schema apply --scylla-hosts 10.0.0.1" },
	{ "schema upgrade", "pinfold schema upgrade --scylla-hosts 10.0.0.1" },
	{ "model", "pinfold model --pins 1e9 --peers 300 --owners 1e5" },
	{ "cql", "pinfold cql \"SELECT owner FROM ipfs_pins.owners\"" },
	{ "cql check", "pinfold cql check 10.0.0.1" },
	{ "config check", "pinfold config check --data /var/lib/pinfold" },
	{ "config show", "pinfold config show --json" },
	{ "config doc", "pinfold config doc > options.md" },
	{ "status", "pinfold status --json" },
	{ "slo", "pinfold slo --json" },
	{ "drift", "pinfold drift --held-back" },
	{ "drift", "pinfold drift --foreign --peer node-a" },
	{ "rebalance", "pinfold rebalance --dry-run" },
	{ "buckets", "pinfold buckets --bits 16" },
	{ "throttle add", "pinfold throttle add 3f --rate 5 --for 1h" },
	{ "throttle ls", "pinfold throttle ls --json" },
	{ "throttle rm", "pinfold throttle rm 3f" },
	{ "bench", "pinfold bench --self" },
	{ "completion", "pinfold completion bash > /etc/bash_completion.d/pinfold" },
	{ "doc", "pinfold doc metrics" },
	{ "help", "pinfold help pin add" },
	{ "version", "pinfold version" },
};

const char *command_example(const char *words, size_t i)
{
	for (size_t k = 0; k < ARRAY_LEN(examples); k++) {
		if (strcmp(examples[k].words, words) != 0)
			continue;
		if (i == 0)
			return examples[k].line;
		i--;
	}
	return NULL;
}
