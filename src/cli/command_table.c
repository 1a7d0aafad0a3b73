#include "cli/commands.h"

#define MANY      4000000000u
#define TO_SERVER .takes = TAKES_CLIENT | TAKES_JSON

/* Options of the store commands that a server on another machine can carry out. */
#define NEW_STORE            \
	{ "new-store", NULL, \
	  "Create an empty embedded store although the data directory has had one." }
#define REMOTE_STORE                                                                    \
	{ "server", "URL", "Use the store of this server instead of a local one." },    \
		{ "key", "KEY", "With --server: an admin key. Default: PINFOLD_KEY." }, \
		{ "key-file", "FILE", "With --server: read the key from a file." },     \
		{ "ca", "FILE", "With --server: CA certificates to trust. Default: PINFOLD_CA." }

/* Options of pin add and pin update. */
#define PIN_NAME     { "name", "NAME", "Name of the pin, up to 255 characters." }
#define PIN_TAG      { "tag", "TAG", "Tag; may be repeated." }
#define PIN_META     { "meta", "NAME=VALUE", "Metadata entry; may be repeated." }
#define PIN_REPLICAS { "copies", "N", "Number of copies: 2, a range such as 2-3, or all." }
#define PIN_ZONE     { "zone", "ZONE", "Zone in which copies may be placed; may be repeated." }
#define PIN_PEER_TAG \
	{ "node-tag", "TAG", "Use only nodes with this tag; if repeated, with all of them." }
#define PIN_PRIORITY \
	{ "priority", "N", "Fetch priority from -100 to 100; higher goes first. Default: 0." }
#define PIN_TTL     { "ttl", "DURATION", "Time to live, such as 12h or 30d." }
#define PIN_EXPIRES { "expires", "TIME", "Expiry time, such as 2027-01-31T12:00:00Z, or never." }
#define PIN_GATEWAY \
	{ "gateway", "on|off", "Whether the gateway may serve the pin. Default: the owner's." }
#define PIN_ORIGIN             \
	{ "origin", "ADDRESS", \
	  "A node's multiaddr or a gateway's URL to fetch from; may be repeated." }
/* The settings of a new pin, other than its name and tags. */
#define PIN_NEW_SETTINGS                                                                    \
	PIN_META, PIN_REPLICAS, PIN_ZONE, PIN_PEER_TAG, PIN_PRIORITY, PIN_TTL, PIN_EXPIRES, \
		PIN_GATEWAY, PIN_ORIGIN
#define PIN_SINCE                   \
	{ "since", "TIME|DURATION", \
	  "Only pins that ended since this time or within this duration, such as 2h." }
/* Options of pin ls and pin rm. */
#define PIN_CONTAINS                                                                        \
	{ "contains", "CID",                                                                \
	  "Only pins that have this CID at any depth. It searches each pin that the other " \
	  "filters match." }
#define PIN_FILTERS                                                                                \
	{ "cid", "CID", "Only pins of this CID; may be repeated." },                               \
		{ "status", "queued|pinning|pinned|failed|expiring",                               \
		  "Only pins with this status; may be repeated." },                                \
		{ "name", "NAME", "Only pins with this name; see --match." },                      \
		{ "match", "exact|iexact|partial|ipartial",                                        \
		  "How --name is compared; i ignores case. Default: exact." },                     \
		{ "tag", "TAG", "Only pins with this tag; if repeated, with all of them." },       \
		{ "before", "TIME", "Only pins created before this time." },                       \
		{ "after", "TIME", "Only pins created after this time." },                         \
		{ "expires-before", "TIME|DURATION",                                               \
		  "Only pins that expire before this time or within this duration, such as 7d." }, \
		{ "node", "NODE", "Only pins with a current or planned copy on this node." }
#define PEER_FETCHES \
	{ "max-fetches", "N", "Concurrent fetches; default or 0 means worker.max_fetches." }
#define PEER_MAP                                                        \
	{ "peer-map", "FILE",                                           \
	  "Maps ipfs-cluster peers to their Kubo nodes: the output of " \
	  "ipfs-cluster-ctl "                                           \
	  "--enc=json peers ls, or lines of CLUSTER_ID KUBO_ID." }
#define LIST_ENCODING         \
	{ "encoding", "NAME", \
	  "Encoding of the list, such as Windows-1252 or UTF-16. Default: UTF-8." }
#define ALL_OWNERS_OPTION(help) { "all-owners", NULL, help }
#define WEBHOOK_OF_ALL          ALL_OWNERS_OPTION("Select a webhook that was added with --all-owners.")
#define AUDIT_FILTERS                                                            \
	{ "until", "TIME", "End of the period. Default: now." },                 \
		{ "subject", "SUBJECT", "Only this caller." },                   \
		{ "action", "ACTION", "Only this action, such as pins:write." }, \
		{ "denied", NULL, "Only denials." },                             \
		ALL_OWNERS_OPTION(                                               \
			"Records of all owners, and of callers who were not authenticated.")

/* The formatter gives up on an initialiser of this size. */
/* clang-format off */
const struct command commands[] = {
	{ "up", "", "Run the server in the foreground.",
	  "The server is ready when GET /readyz returns 200. Its first start writes admin.key into "
	  "the data directory. SIGTERM and SIGINT stop it after running requests finish, and "
	  "SIGHUP reloads the TLS certificate.",
	  cmd_up, .takes = TAKES_CONFIG, .options = { NEW_STORE } },
	{ "cluster", "", "Run one of several active servers on a shared store.",
	  "All servers answer the API and divide the background work. They need --store scylla, "
	  "and `pinfold worker` for the Kubo nodes. A server writes admin.key only if the store "
	  "has no admin key. Signals and /readyz are as for `pinfold up`.",
	  cmd_cluster, .takes = TAKES_CONFIG },
	{ "worker", "", "Run a worker beside Kubo nodes on another machine.",
	  "The worker connects to a server and opens no port unless worker.metrics_listen is set. A Kubo node is bound to the key or "
	  "certificate of the first worker that manages it. Workers with other credentials are "
	  "refused until `pinfold node unbind`. While no server is reachable, nothing is "
	  "unpinned.",
	  cmd_worker, .takes = TAKES_CONFIG,
	  .options = { { "server", "URL", "Server to connect to; may be repeated for failover." },
		       { "key-file", "FILE", "File with a key of scope worker." } } },

	{ "add", "PATH...", "Upload files and pin them.",
	  "Each PATH becomes one pin, and - reads a file from stdin. The content is streamed to "
	  "the nodes that will hold it. An upload that the server "
	  "cannot take now is retried, unless it comes from a pipe.",
	  cmd_add, 1, MANY, TO_SERVER,
	  .options = { { "recursive", NULL, "Upload directories; -r for short." },
		       { "hidden", NULL, "Include files whose names start with a dot; -H for short." },
		       { "ignore", "RULE",
			 "Skip what matches a rule in the syntax of .gitignore; may be repeated." },
		       { "ignore-rules-path", "FILE", "A file of such rules." },
		       { "wrap", NULL, "Put all paths into one directory, as one pin; -w for short." },
		       { "car", NULL, "Import all CAR files, then pin each of their roots." },
		       { "root", "CID", "With --car: pin this CID instead." },
		       { "replace", "ID|NAME",
			 "Replace this pin and inherit its settings. Its copies stay until the new "
			 "ones are pinned." },
		       { "create", NULL, "With --replace: create the pin if none has that name." },
		       { "only-hash", NULL, "Print the CID and store nothing; -n for short." },
		       { "quieter", NULL, "Print only the CID of each pin; -Q for short." },
		       { "profile", "NAME", "Import profile: unixfs-v0-2015 or unixfs-v1-2025. Default: the server's upload.profile." },
		       { "cid-version", "0|1", "CID version. Default: Kubo's." },
		       { "raw-leaves", NULL, "Store file data in raw blocks. Default for CIDv1." },
		       { "no-raw-leaves", NULL, "Store file data in UnixFS blocks." },
		       { "hash", "NAME", "Hash function, such as blake3. Default: Kubo's." },
		       { "chunker", "CHUNKER", "Kubo's chunker, such as size-1048576." },
		       PIN_NAME,
		       PIN_TAG,
		       PIN_META,
		       PIN_REPLICAS,
		       PIN_ZONE,
		       PIN_PEER_TAG,
		       PIN_PRIORITY,
		       PIN_TTL,
		       PIN_EXPIRES,
		       PIN_GATEWAY,
		       { "wait", NULL, "Wait until every pin is pinned or has failed." },
		       { "timeout", "DURATION", "Total time limit for --wait." } } },
	{ "publish", "[PATH|CID]", "Publish a site at an address that stays.",
	  "PATH is a directory, a file, or a CAR whose name ends with .car. Only the blocks that have changed are sent. "
	  "The command prints the address once that leads to the new version. Settings that a call does not name stay as "
	  "they are. `pinfold follow ls` shows sites, and `pinfold follow rm` removes one.",
	  cmd_publish, 0, 1, TO_SERVER,
	  .options = { { "name", "NAME", "The site: up to 40 letters, digits, hyphens and underscores. Required." },
		       { "rollback", NULL, "Remove the newest version, and serve the one before it." },
		       { "keep", "N", "Number of versions to keep, up to 100. A new site keeps 3." },
		       { "domain", "HOST", "Also serve the site on this domain; may be repeated. none removes all." },
		       { "export-key", "FILE", "Write the site's key to a new file, for `ipfs key import`." },
		       { "import-key", "FILE", "Give a new site the key in a file of `ipfs key export`." },
		       { "hidden", NULL, "Include files whose names start with a dot; .well-known needs no option." },
		       { "ignore", "RULE",
			 "Skip what matches a rule in the syntax of .gitignore; may be repeated." },
		       { "root", "CID", "The root of a CAR that has several." },
		       { "origin", "ADDRESS", "A node's multiaddr or a gateway's URL to fetch the CID from; may be repeated." },
		       PIN_TAG,
		       PIN_META,
		       PIN_REPLICAS,
		       PIN_ZONE,
		       PIN_PEER_TAG,
		       PIN_TTL,
		       PIN_EXPIRES,
		       { "gateway", "on|off", "Whether Pinfold's gateway serves the site. A new site is served." },
		       { "timeout", "DURATION", "How long to wait until the version is pinned." } } },
	{ "cat", "REF[/PATH]", "Write a pinned file to stdout.",
	  "REF is a pin's id, CID or unique name. The exit code is 0 only if the whole file was "
	  "written.",
	  cmd_cat, 1, 1, .takes = TAKES_CLIENT },
	{ "get", "REF[/PATH]", "Download a pinned file or directory.",
	  "REF is a pin's id, CID or unique name. Each block is verified, and nothing is "
	  "overwritten. After a failure, the same command continues the download.",
	  cmd_get, 1, 1, TO_SERVER,
	  .options = { { "output", "DEST",
			 "Where to save it, or - for stdout; -o for short. Default: the last "
			 "segment of PATH, or the CID." },
		       { "car", NULL, "Download the whole DAG as a CAR file." } } },
	{ "ls", "REF[/PATH]", "List a pinned directory.",
	  "REF is a pin's id, CID or unique name. `pinfold pin ls` lists the pins themselves.",
	  cmd_ls, 1, 1, TO_SERVER },
	{ "link", "REF[/PATH] | --upload", "Print a link that downloads or uploads without a key.",
	  "A directory is downloaded as a CAR file, or with --tar as a tar. An upload link takes a "
	  "form with files by POST, and makes one pin for each use. A link ends early if the key or "
	  "session that made it is revoked.",
	  cmd_link, 0, 1, TO_SERVER,
	  .options = { { "ttl", "DURATION",
			 "Lifetime of the link. Default: 5m, up to 1h; with --upload 15m, up to 7d." },
		       { "car", NULL, "Link to the whole DAG as a CAR file." },
		       { "tar", NULL, "Link to the files as a tar archive." },
		       { "upload", NULL, "Print an upload link. The options below apply to it." },
		       { "max-size", "SIZE", "Size limit of each upload. Default: upload.max_size." },
		       { "uses", "N", "Number of uploads. Default: 1." },
		       PIN_NAME,
		       PIN_TAG,
		       PIN_META,
		       PIN_REPLICAS,
		       PIN_GATEWAY } },
	{ "pin add", "CID... | -", "Pin one or more CIDs.",
	  "With -, stdin is a list: CIDs or gateway URLs, CSV with a cid column, JSON, or the "
	  "output of ipfs pin ls or ipfs-cluster-ctl pin ls. Options are defaults for entries that "
	  "do not set them. An entry that equals one of your pins adds nothing. Refused lines and skipped fields are reported on stderr. A warning is "
	  "printed if no node can meet the request.",
	  cmd_pin_add, 1, MANY, TO_SERVER,
	  .options = { PIN_NAME,
		       PIN_TAG,
		       PIN_NEW_SETTINGS,
		       { "node", "PEERID", "Preferred node; may be repeated." },
		       { "mode", "recursive|direct",
			 "Pin the whole DAG, or only its root block. Default: recursive." },
		       { "wait", NULL, "Wait until every pin is pinned or has failed." },
		       { "timeout", "DURATION", "Total time limit of --wait." },
		       LIST_ENCODING,
		       { "roots", NULL, "With -, accept paths such as ipfs://CID/1.json, and pin each root CID once." },
		       { "verbose", NULL, "With -, print the id and CID of every pin." } } },
	{ "pin sync", "FILE|- --tag TAG", "Make the pins with one tag match a list.",
	  "The list is in any format that `pin add -` reads, and options are defaults for its entries. "
	  "Missing pins are added, those that differ are updated, and those that the list lacks are removed. "
	  "A new CID under the same name replaces the pin. A list that is empty, damaged or has a refused "
	  "entry removes nothing.",
	  cmd_pin_sync, 1, 1, TO_SERVER,
	  .options = { { "tag", "TAG", "The tag of the list's pins. No pin without it is changed." },
		       PIN_NEW_SETTINGS,
		       LIST_ENCODING,
		       { "dry-run", NULL, "Print the whole plan, and change nothing." },
		       { "yes", NULL, "Remove pins without asking." },
		       { "force", NULL, "With --yes, allow removing over half of the pins." },
		       { "wait", NULL, "Wait until every pin of the list is pinned or has failed." },
		       { "timeout", "DURATION", "Total time limit of --wait." } } },
	{ "pin ls", "[CID...]", "List pins, newest first.", NULL, cmd_pin_ls, 0, MANY, TO_SERVER,
	  .options = { PIN_FILTERS,
		       PIN_CONTAINS,
		       { "all-owners", NULL,
			 "List the pins of all owners. Requires a role for all owners." },
		       { "limit", "N", "Maximum number of rows. Default: 100." },
		       { "all", NULL, "List all matching pins." },
		       { "lost", NULL, "Only pins that had content and have no whole copy left." },
		       { "removed", NULL, "List the pins that have ended instead, all of them and oldest first." },
		       PIN_SINCE } },
	{ "pin get", "ID|CID|NAME...", "Show a pin and each of its copies.", NULL, cmd_pin_get, 1, MANY,
	  TO_SERVER },
	{ "pin wait", "ID|CID|NAME...", "Wait until pins are pinned or have failed.",
	  "The exit code is 1 if any pin fails or the timeout is reached.", cmd_pin_wait, 1, MANY,
	  TO_SERVER, .options = { { "timeout", "DURATION", "Total time limit." } } },
	{ "pin update", "ID|CID|NAME...", "Change a pin's name, tags, metadata, expiry or placement.",
	  "A given list of tags, zones, node tags, origins or metadata replaces the whole old list.",
	  cmd_pin_update, 1, MANY, TO_SERVER,
	  .options = { PIN_NAME, PIN_TAG, PIN_META, PIN_REPLICAS, PIN_ZONE, PIN_PEER_TAG,
		       PIN_PRIORITY, PIN_TTL, PIN_EXPIRES, PIN_GATEWAY,
		       { "origin", "ADDRESS", "A multiaddr or a gateway's URL to fetch from. Failed copies are tried again. Repeatable." },
		       { "cid", "CID",
			 "Replace the pin with one of this CID, which has a new id. The old copies "
			 "stay until the new ones are pinned." } } },
	{ "pin retry", "ID|CID|NAME...", "Retry failed copies now.",
	  "Copies recorded as pinned are verified on their nodes as well.", cmd_pin_retry, 1, MANY,
	  TO_SERVER,
	  .options = { { "origin", "ADDRESS", "Add a multiaddr or a gateway's URL to fetch from first. Repeatable." } } },
	{ "pin verify", "ID|CID|NAME...", "Check every block of a pin's copies now, and repair them.",
	  "With --wait, exits with 1 unless each copy is intact or was repaired.", cmd_pin_verify, 1, MANY, TO_SERVER,
	  .options = { { "wait", NULL, "Wait for the check and its repairs, and print the result." },
		       { "timeout", "DURATION", "With --wait: fail after this long. The check continues." } } },
	{ "pin refs", "REF[/PATH]", "List the IPFS links in a pin's JSON files.",
	  "A pin does not keep what its files only name, such as the images of an NFT collection. This reads the files "
	  "that end with .json or have no extension, and lists the root CIDs of their ipfs:// links, gateway links and bare CIDs. "
	  "The exit code is 1 if a root has no pin, a link has no valid CID, or a file was skipped.",
	  cmd_pin_refs, 1, 1, TO_SERVER,
	  .options = { { "pin", NULL, "Pin the roots that have no pin, with the settings of this pin." },
		       { "origin", "ADDRESS", "With --pin: a multiaddr or a gateway's URL to fetch them from." } } },
	{ "pin replicate", "COPIES [CID...]", "Raise the number of copies of all pins that match.",
	  "It raises the maximum and keeps the minimum, so the pins stay pinned meanwhile. It never lowers a number.",
	  cmd_pin_replicate, 1, MANY, TO_SERVER,
	  .options = { { "tag", "TAG", "Only pins with this tag. Repeatable." },
		       { "name", "NAME", "Only pins with this name." },
		       { "before", "TIME", "Only pins created before this time." },
		       { "after", "TIME", "Only pins created after this time." },
		       { "node", "NODE", "Only pins with a copy on this node." },
		       { "all-owners", NULL, "The pins of all owners. Requires a role for all owners." },
		       { "dry-run", NULL, "Only count them." } } },
	{ "pin rm", "[ID|CID|NAME...|-]", "Remove pins, by reference or by filter.",
	  "Copies are removed when no owner has a pin of the content. With -, stdin is a list of "
	  "pin IDs or CIDs in any format that `pin add -` reads. Without arguments it "
	  "removes every pin that matches the filters, and needs at least one filter and --yes. "
	  "A CID as an argument or in --cid also names replaced content that a pin still keeps; that pin stays.",
	  cmd_pin_rm, 0, MANY, TO_SERVER,
	  .options = { { "all", NULL, "Remove all of the owner's pins of each CID argument." },
		       LIST_ENCODING,
		       PIN_FILTERS,
		       PIN_CONTAINS,
		       ALL_OWNERS_OPTION("Apply the filters to all owners. Requires a role for all owners."),
		       { "dry-run", NULL, "List the pins that match the filters, and remove none." },
		       { "redundant", NULL,
			 "With --owner lost+found, only entries whose CID has another pin that is pinned, "
			 "has at least the entry's mode, and does not expire." },
		       { "include-lost", NULL, "With --status, also remove pins that once had content and are not pinned now." },
		       { "yes", NULL, "Confirm a removal by filter, or by the other version of a CID (v0 or v1)." } } },
	{ "pin restore", "[ID|CID|NAME...]", "Undo a pin's removal, expiry or replacement.",
	  "Each pin is created again with its settings and a new id, on the nodes that held it. That "
	  "needs no network until their next garbage collection. A filter skips replaced pins and "
	  "versions of follows. A pin whose new content has not arrived goes back to its old content. "
	  "The exit code is 1 unless every pin is back.",
	  cmd_pin_restore, 0, MANY, TO_SERVER,
	  .options = { PIN_SINCE,
		       { "cid", "CID", "Only pins of this CID; may be repeated." },
		       { "name", "NAME", "Only pins with this name; see --match." },
		       { "match", "exact|iexact|partial|ipartial",
			 "How --name is compared; i ignores case. Default: exact." },
		       { "tag", "TAG", "Only pins with this tag; if repeated, with all of them." },
		       ALL_OWNERS_OPTION("Apply the filters to all owners. Requires a role for all owners."),
		       { "replace", NULL, "Put a replaced pin back in place of its successor." },
		       { "ttl", "DURATION", "A new time to live. An expired pin needs this or --expires." },
		       PIN_EXPIRES,
		       { "dry-run", NULL, "List the pins, and restore none." },
		       { "timeout", "DURATION", "How long to wait for them. Default: until none has come back for 30s." } } },
	{ "pin hand-back", "", "Give the entries of lost+found back to their former owners.",
	  "After a restore, the off-site copy names the owner of each pin that is newer than the backup. Each gets a new pin, "
	  "with the gateway off, and its entry ends once that is pinned. No owner is created, and an owner that is newer than "
	  "the pin gets nothing. The exit code is 1 if an entry is kept.",
	  cmd_pin_hand_back, TO_SERVER,
	  .options = { { "dry-run", NULL, "List the entries, and change nothing. Quotas and policies are not checked." },
		       { "timeout", "DURATION", "How long to wait for the pins. Default: until none has arrived for 30s." } } },

	{ "follow add", "NAME", "Keep the target of an IPNS or DNSLink name pinned.",
	  "Each new target becomes a pin with these options and your rights. The oldest version is "
	  "removed only after the new one is pinned. Adding a name again replaces all its settings "
	  "and checks it at once.",
	  cmd_follow_add, 1, 1, TO_SERVER,
	  .options = { { "every", "DURATION", "Interval between checks of the name. Default: 10m." },
		       { "keep", "N", "Number of pinned versions to keep, up to 100. Default: 1." },
		       { "max-size", "SIZE", "Skip versions that are larger, such as 500MiB. Default: unlimited." },
		       { "name", "NAME", "Name of the pins. Default: the followed name." },
		       PIN_TAG,
		       PIN_NEW_SETTINGS,
		       { "node", "PEERID", "Preferred node; may be repeated." },
		       { "mode", "recursive|direct",
			 "Pin the whole DAG, or only its root block. Default: recursive." },
		       { "wait", NULL, "Wait until the current target is pinned or has failed." },
		       { "timeout", "DURATION", "Time limit of --wait." } } },
	{ "follow ls", "[NAME]", "List followed names and sites, or show one with its versions.", NULL,
	  cmd_follow_ls, 0, 1, TO_SERVER },
	{ "follow check", "NAME", "Check a followed name or a site now.",
	  "No setting changes. For a site, this checks its domains and announces its record.",
	  cmd_follow_check, 1, 1, TO_SERVER,
	  .options = { { "wait", NULL, "Wait for the check, and until a new target is pinned or has failed." },
		       { "timeout", "DURATION", "Time limit of --wait." } } },
	{ "follow rm", "NAME", "Stop following a name, or remove a site.", NULL, cmd_follow_rm, 1, 1, TO_SERVER,
	  .options = { { "unpin", NULL, "Also remove the pins of its versions." },
		       { "delete-key", NULL, "Also delete a site's key, and so give up its address for good." } } },
	{ "gateway default", "[SETTING]", "Show or set whether an owner's new pins are published.",
	  "SETTING is on, off or server. With off, a new pin opts out of the gateway unless it is given "
	  "--gateway on. With server, the option gateway.default applies. Existing pins do not change. "
	  "Setting it needs the role owner-admin.",
	  cmd_gateway_default, 0, 1, TO_SERVER },
	{ "gateway publish", "", "Publish the pins that were made while there was no gateway.",
	  "The gateway does not serve such pins until you publish them. Pins that have opted out do "
	  "not change. To publish one pin, use `pinfold pin update --gateway on`.",
	  cmd_gateway_publish, TO_SERVER,
	  .options = { { "tag", "TAG", "Only pins with this tag." },
		       ALL_OWNERS_OPTION("Publish the pins of all owners."),
		       { "yes", NULL, "Do not ask." } } },
	{ "watch", "", "Print status changes of pins as they happen.",
	  "It reconnects when the server restarts, and says so if changes may have been missed.",
	  cmd_watch, 0, 0, TO_SERVER,
	  .options = { { "after", "EVENT_ID",
			 "Resume after the event with this id, taken from an earlier --json "
			 "output." } } },

	{ "node ls", "", "List the nodes with their state, copies and space.",
	  "COPIES counts pinned copies. IN/OUT counts copies that are still to be pinned and to be "
	  "removed. Both need the role operator or admin; above 100,000 they are estimates, "
	  "marked with ~.",
	  cmd_peer_ls, TO_SERVER },
	{ "node add", "URL|PEERID", "Add a node, or re-add a removed one.", NULL, cmd_peer_add, 1,
	  1, TO_SERVER,
	  .options = { { "name", "NAME", "Display name." },
		       { "zone", "ZONE", "Zone of the node. Copies are spread over zones." },
		       { "tag", "TAG", "Tag; may be repeated." },
		       PEER_FETCHES } },
	{ "node set", "NODE...", "Change a node's name, zone, tags or fetch concurrency.",
	  "A new fetch concurrency takes effect at the worker's next report (the option "
	  "worker.report).", cmd_peer_set, 1, MANY,
	  TO_SERVER,
	  .options = { { "name", "NAME", "Display name." },
		       { "zone", "ZONE", "Zone of the node. Copies are spread over zones." },
		       { "tag", "TAG",
			 "Tag; may be repeated. The given tags replace the old ones." },
		       PEER_FETCHES } },
	{ "node drain", "NODE...", "Move all copies off a node.",
	  "`pin ls --node NODE --all-owners` lists the pins that still depend on the node.", cmd_peer_drain, 1,
	  MANY, TO_SERVER,
	  .options = { { "wait", NULL, "Wait until the node is empty, with a progress bar." },
		       { "allow-fewer", NULL, "Finish even if pins are left below their minimum, once every other eligible node, at least one, has a copy." },
		       { "timeout", "DURATION",
			 "With --wait: fail after this long. The drain continues." } } },
	{ "node check", "[NODE...]", "Check how nodes are set up, and show the remedies.",
	  "Checks connections, identity, credentials, proxies and Kubo's settings, and changes "
	  "none of them. Without NODE it checks all nodes. Exits with 1 if a check fails.",
	  cmd_peer_check, 0, MANY, TO_SERVER },
	{ "node verify", "NODE...", "Check a node's pins now and repair lost ones.",
	  "Compares the node's pins with the copies it should have. With --wait, reports the pins "
	  "found, lost and repaired, and exits with 1 if a lost pin is not repaired.",
	  cmd_peer_verify, 1, MANY, TO_SERVER,
	  .options = { { "deep", NULL, "Also read every block, at scrub.rate, and repair damaged copies." },
		       { "acknowledge", "ID", "Stop reporting the pins of the store with this id, on all nodes." },
{ "wait", NULL,
			 "Wait for the check and its repairs, and print the result." },
		       { "timeout", "DURATION",
			 "With --wait: stop waiting and fail after this long. The check itself "
			 "continues in the background." } } },
	{ "node pause", "NODE...",
	  "Stop placing copies on a node, without moving its existing ones.", NULL, cmd_peer_pause,
	  1, MANY, TO_SERVER },
	{ "node resume", "NODE...", "Return a paused or draining node to service.", NULL,
	  cmd_peer_resume, 1, MANY, TO_SERVER },
	{ "node gc", "NODE...", "Run garbage collection on a node.",
	  "Pinfold first restores lost pins and waits for running fetches, and starts no new ones "
	  "until the collection ends. What has arrived of an unfinished pin is kept, unless it "
	  "exceeds a limit or the node stays nearly full. Only one node collects at a time.",
	  cmd_peer_gc, 1, MANY, TO_SERVER,
	  .options = { { "force", NULL, "Also delete what has arrived of unfinished pins." },
		       { "wait", NULL, "Wait for the result, and exit with 1 if the collection fails or is skipped." },
		       { "timeout", "DURATION", "With --wait: stop waiting and fail after this long." } } },
	{ "node unbind", "NODE...", "Let a worker with another key or certificate serve a node.",
	  "Stop the old worker first. The next worker that offers to manage this Kubo node is "
	  "then accepted.",
	  cmd_peer_unbind, 1, MANY, TO_SERVER },
	{ "node rm", "NODE...", "Remove an empty node.",
	  "NODE may also be the URL of an added node that never responded.", cmd_peer_rm, 1, MANY,
	  TO_SERVER,
	  .options = { { "lost", NULL, "The node is gone for good: replace its copies now." },
 { "dry-run", NULL, "With --lost: only list the pins whose last copy is on the node." } } },

	{ "key create", "", "Create an API key and print it.",
	  "The key is shown only once. Use --owner NAME to create it for another owner, which "
	  "is created if it is new. With --role owner-admin, the key can also manage the owner's "
	  "keys and read its invoices.",
	  cmd_key_create, TO_SERVER,
	  .options = { { "scope", "read|write|admin|metrics|worker|none",
			 "Key scope: read, write (includes read), admin, metrics, worker, or none for a "
			 "key that has only its roles. Default: write, or read if no --role changes pins." },
		       { "role", "viewer|pinner|owner-admin|billing|auditor",
			 "Also grant this role within the owner; may be repeated." },
		       { "max-pins", "N", "With --owner: also set the owner's maximum number of pins." },
		       { "max-bytes", "SIZE", "With --owner: also set the owner's size limit, such as 100GiB." },
		       { "name", "NAME", "Display name." },
		       { "ttl", "DURATION", "Lifetime of the key, such as 12h or 30d." },
		       { "expires", "TIME", "Expiry time of the key, or never." } } },
	{ "key ls", "", "List API keys.", NULL, cmd_key_ls, TO_SERVER,
	  .options = { { "all-owners", NULL,
			 "List the keys of all owners. Requires a role for all owners." } } },
	{ "key rotate", "ID", "Replace the secret of an API key and print the new key.", NULL,
	  cmd_key_rotate, 1, 1, TO_SERVER,
	  .options = { { "overlap", "DURATION",
			 "How long the old secret keeps working. Default: 24h." } } },
	{ "key revoke", "ID...", "Revoke API keys.",
	  "Revocation is immediate and permanent. If you revoke the admin key, the next server "
	  "start writes a new admin.key.",
	  cmd_key_revoke, 1, MANY, TO_SERVER },

	{ "login", "", "Sign in and save the session for later commands.",
	  "Uses the device flow of the server's OIDC issuer, or the API key if one is given. The "
	  "session is saved in login.json in the data directory.",
	  cmd_login, TO_SERVER,
	  .options = { { "code", "CODE", "TOTP or recovery code, if TOTP is enabled." },
		       { "issuer", "NAME", "Name or URL of the issuer. Default: the first." },
		       { "issuer-ca", "FILE", "Certificates to trust for the issuer." } } },
	{ "console", "", "Print a one-time link that signs a browser in to the web console.",
	  "The session has the permissions of this command's key or login. The link works once, "
	  "within five minutes.",
	  cmd_console, TO_SERVER },
	{ "logout", "", "Revoke and forget the saved session.", NULL, cmd_logout, TO_SERVER },
	{ "auth", "", "Run a server that only authenticates and authorises, for --auth-server.",
	  "It serves the gRPC service pinfold.v1.Auth and needs the same cluster store as its "
	  "clients.",
	  cmd_auth, .takes = TAKES_CONFIG },
	{ "auth whoami", "", "Show your subject, owner, roles and memberships.", NULL,
	  cmd_auth_whoami, TO_SERVER },
	{ "auth revoke", "SUBJECT", "Revoke the access tokens and sessions of a subject.",
	  "Those that are issued later work. API keys are not affected.", cmd_auth_revoke, 1, 1, TO_SERVER,
	  .options = { { "before", "TIME", "Only those issued before this RFC 3339 time. Default: now." } } },
	{ "auth can-i", "ACTION [CID]", "Explain whether you may do an action.",
	  "Exits with 1 if not. With a CID or pin options, rules about pins are checked too.",
	  cmd_auth_can_i, 1, 2, TO_SERVER,
	  .options = { PIN_NAME, PIN_TAG, PIN_REPLICAS, PIN_ZONE, PIN_PRIORITY, PIN_TTL } },
	{ "session ls", "", "List your sessions, or as an owner admin all of the owner's.", NULL,
	  cmd_session_ls, TO_SERVER },
	{ "session revoke", "ID...", "Revoke sessions.", NULL, cmd_session_revoke, 1, MANY,
	  TO_SERVER },
	{ "totp enable", "", "Start setting up a second factor.",
	  "Once it is confirmed, sessions need a code, and sensitive actions need a recent "
	  "`pinfold login --code`.",
	  cmd_totp_enable, TO_SERVER },
	{ "totp confirm", "CODE", "Finish setting up a second factor and print recovery codes.",
	  NULL, cmd_totp_confirm, 1, 1, TO_SERVER },
	{ "totp disable", "[SUBJECT]", "Remove your second factor, or as an admin another's.", NULL,
	  cmd_totp_disable, 0, 1, TO_SERVER },

	{ "role add", "SUBJECT ROLE...", "Grant a user or key roles within one owner.",
	  "SUBJECT is key:ID, oidc:ISSUER:IDENTITY or a DID. ROLE is viewer, pinner, owner-admin, "
	  "billing or auditor, or with --all-owners also operator or admin.",
	  cmd_role_add, 2, MANY, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("Grant the roles within every owner instead of one."),
		       { "default", NULL, "Also make this owner the DID's default. Only an admin may." } } },
	{ "role ls", "", "List the members of an owner and their roles.", NULL, cmd_role_ls,
	  TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("List the subjects with roles for all owners.") } },
	{ "role rm", "SUBJECT [ROLE...]", "Remove some or all roles of a subject.", NULL,
	  cmd_role_rm, 1, MANY, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("Revoke roles that were granted with --all-owners, which "
	                                 "apply within every owner.") } },
	{ "policy set", "FILE",
	  "Replace an owner's policy with a JSON file; - reads standard input.",
	  "A policy has caps such as max_replicas, allow lists such as allow_cids, and rules. It "
	  "can only deny what roles allow.",
	  cmd_policy_set, 1, 1, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("Set the policy that applies to all owners.") } },
	{ "policy show", "", "Print an owner's policy.", NULL, cmd_policy_show, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("Print the policy that applies to all owners.") } },
	{ "policy rm", "", "Remove an owner's policy.", NULL, cmd_policy_rm, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("Remove the policy that applies to all owners.") } },

	{ "audit ls", "", "List audit records, oldest first.", NULL, cmd_audit_ls, TO_SERVER,
	  .options = { { "since", "TIME",
			 "Start of the period: a time, or a duration before now. Default: 1h." },
		       AUDIT_FILTERS,
		       { "changes", NULL, "Leave out reads that were granted." } } },
	{ "audit export", "",
	  "Write audit records to standard output for an archive or an auditor.", NULL,
	  cmd_audit_export, TO_SERVER,
	  .options = { { "preset", "full|sox|hipaa|gdpr",
			 "Which records and fields to export. Default: full." },
		       { "format", "ndjson|csv", "Output format. Default: ndjson." },
		       { "since", "TIME",
			 "Start of the period: a time, or a duration before now. Default: all "
			 "records." },
		       AUDIT_FILTERS } },
	{ "audit verify", "", "Check that no audit record was changed, removed or reordered.",
	  "Exits with 1 if it finds a problem.", cmd_audit_verify, TO_SERVER,
	  .options = { { "since", "TIME",
			 "A time, or a duration before now. Default: all records." } } },
	{ "audit erase", "OWNER", "Erase the personal fields of an owner's audit records.",
	  "Subjects, addresses, targets and reasons become unreadable. The log still verifies. "
	  "The records of its removed pins are deleted.",
	  cmd_audit_erase, 1, 1, TO_SERVER,
	  .options = { { "yes", NULL, "Confirm the erasure, which cannot be undone." } } },

	{ "usage", "", "Show an owner's storage usage by day.",
	  "USAGE is size multiplied by time: 1 GiB that is stored for a day is 1 GiB-day. In a "
	  "pipe, the table also has the exact byte-seconds.", cmd_usage, TO_SERVER,
	  .options = { { "from", "DATE", "First day. Default: the first of the month." },
		       { "to", "DATE", "Last day. Default: today." },
		       ALL_OWNERS_OPTION("Show one line for each owner, summed over the days."),
		       { "csv", NULL, "Print CSV." } } },
	{ "usage traffic", "", "Show an owner's traffic by day.",
	  "It counts the bytes of downloads, download links, the IPFS proxy and the gateway. Days "
	  "are in UTC.", cmd_usage_traffic, TO_SERVER,
	  .options = { { "from", "DATE", "First day. Default: the first of the month." },
		       { "to", "DATE", "Last day. Default: today." },
		       ALL_OWNERS_OPTION("Show one line for each owner, summed over the days."),
		       { "csv", NULL, "Print CSV." } } },
	{ "usage check", "", "Compare an owner's metered bytes with its pins.",
	  "METERED is the storage that billing has recorded, and PINNED is what the owner's pins "
	  "hold now. The lines with ALL count every copy.",
	  cmd_usage_check, TO_SERVER },
	{ "usage recompute", "", "Rebuild an owner's daily usage from its usage events.", NULL,
	  cmd_usage_recompute, TO_SERVER },
	{ "price set", "NAME", "Add a version of a price.",
	  "Options that are not given get their defaults; `price update` keeps them. It prints what "
	  "changes. On each day, the version with the latest effective date applies.",
	  cmd_price_set, 1, 1, TO_SERVER,
	  .options = { { "currency", "CODE", "Currency or token, such as USD." },
		       { "decimals", "N", "Decimal places of the currency. Default: by ISO 4217, else 2." },
		       { "rate", "AMOUNT", "Price of storing one GiB for 30 days. With --tier, it "
		                           "applies to storage above the last tier." },
		       { "tier", "SIZE=RATE", "Price per GiB and 30 days for the part of the "
		                              "storage up to a size, such as 1TiB=0.03; may be "
		                              "repeated." },
		       { "volume", NULL,
			 "Charge all of an owner's storage at the rate of the tier that its total "
			 "falls in, instead of each part at its own tier's rate." },
		       { "included", "SIZE", "Storage that is free." },
		       { "minimum", "AMOUNT", "Minimum charge per month." },
		       { "traffic-rate", "AMOUNT", "Price of one GiB of traffic, or 0. It needs --traffic-cap." },
		       { "traffic-included", "SIZE", "Traffic per month that is free." },
		       { "traffic-cap", "SIZE", "Monthly traffic cap of owners that have none of their own." },
		       { "per-copy", NULL, "Charge for each pinned copy." },
		       { "fill", "PERCENT=FACTOR",
			 "Multiply the charge on days when the nodes' disks are at least this "
			 "full, such as 80=1.25; may be repeated." },
		       { "provider", "NAME",
			 "Payment provider: manual, stripe, evm, http or grpc. Default: manual." },
		       { "due-days", "N", "Days until an invoice is due. Default: 14." },
		       { "effective", "DATE",
			 "First day on which it applies. Default: today." } } },
	{ "price update", "NAME", "Add a version of a price that keeps the other settings.",
	  "It builds on the version that applies on the effective date. The options are those of "
	  "`price set`.",
	  cmd_price_update, 1, 1, TO_SERVER,
	  .options = { { "currency", "CODE", "Currency; it can change on the first of a month." },
		       { "decimals", "N", "Decimal places of the currency." },
		       { "rate", "AMOUNT", "Price of one GiB for 30 days. It replaces all tiers." },
		       { "tier", "SIZE=RATE", "Price up to a size, with --rate; may be repeated." },
		       { "volume", "true|false", "Charge all storage at the rate of its highest tier." },
		       { "included", "SIZE", "Storage that is free." },
		       { "minimum", "AMOUNT", "Minimum charge per month." },
		       { "traffic-rate", "AMOUNT", "Price of one GiB of traffic, or 0. It needs --traffic-cap." },
		       { "traffic-included", "SIZE", "Traffic per month that is free." },
		       { "traffic-cap", "SIZE", "Monthly traffic cap of owners that have none of their own." },
		       { "per-copy", "true|false", "Charge for each pinned copy." },
		       { "fill", "PERCENT=FACTOR", "Multiplier for full disks, or none; may be repeated." },
		       { "provider", "NAME", "Payment provider." },
		       { "due-days", "N", "Days until an invoice is due." },
		       { "effective", "DATE", "First day on which it applies. Default: today." } } },
	{ "price rm", "NAME", "Remove a price, or one of its versions.",
	  "A version that applies to an invoiced month stays, and so does a price that was assigned.",
	  cmd_price_rm, 1, 1, TO_SERVER,
	  .options = { { "version", "N", "The version, as `price ls` shows it. Default: all." } } },
	{ "price ls", "", "List all versions of all prices.", NULL, cmd_price_ls, TO_SERVER },
	{ "price assign", "NAME", "Give an owner a price other than the default.", NULL,
	  cmd_price_assign, 1, 1, TO_SERVER,
	  .options = { { "effective", "DATE",
			 "First day on which it applies. Default: today." } } },
	{ "invoice preview", "", "Show what `invoice issue` would bill now, and how it is "
	                         "calculated.", NULL,
	  cmd_invoice_preview, TO_SERVER,
	  .options = { { "period", "MONTH", "A month such as 2027-01. Default: this month." } } },
	{ "invoice issue", "", "Invoice what a month has not been billed for yet.", NULL,
	  cmd_invoice_issue, TO_SERVER,
	  .options = { { "period", "MONTH", "A month such as 2027-01. Default: this month." },
		       ALL_OWNERS_OPTION("Invoice every owner."),
		       { "csv", NULL, "With --all-owners, print CSV." } } },
	{ "invoice ls", "", "List invoices and credit notes.", NULL, cmd_invoice_ls, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("List those of every owner."),
		       { "status", "LIST",
			 "unpaid, draft, issued, past_due, paid, credited, deferred, written_off, "
			 "refunded or void." },
		       { "period", "MONTH", "Only those for a month such as 2027-01." },
		       { "csv", NULL, "Print CSV." } } },
	{ "invoice show", "NUMBER", "Show an invoice.",
	  "Here and in the other commands, NUMBER is the owner's number, such as 2027-01-001, or "
	  "the serial number, which needs no --owner.",
	  cmd_invoice_show, 1, 1, TO_SERVER,
	  .options = { { "html", NULL, "Print it as a web page." } } },
	{ "invoice void", "NUMBER", "Cancel an unpaid invoice and its credit notes.", NULL,
	  cmd_invoice_void, 1, 1, TO_SERVER },
	{ "invoice mark-paid", "NUMBER", "Record a payment, or the refund of a credit note.", NULL,
	  cmd_invoice_mark_paid, 1, 1, TO_SERVER,
	  .options = { { "amount", "AMOUNT",
			 "Default: the balance. A surplus becomes credit, and a negative amount "
			 "pays it back." },
		       { "date", "DATE", "When the money arrived. Default: today." },
		       { "reference", "TEXT", "The bank's reference, or a transaction hash." } } },
	{ "invoice credit", "NUMBER", "Issue a credit note for an invoice, even a paid one.",
	  "Without --amount it cancels the invoice, and `invoice issue` bills the month again with "
	  "today's details. What was paid becomes credit, which pays the new invoice.",
	  cmd_invoice_credit, 1, 1, TO_SERVER,
	  .options = { { "amount", "AMOUNT", "A discount, including tax, that is not billed again." } } },
	{ "invoice write-off", "NUMBER", "Stop collecting an invoice that will not be paid.", NULL,
	  cmd_invoice_write_off, 1, 1, TO_SERVER },
	{ "invoice undo", "NUMBER", "Undo a manual payment or a write-off.", NULL, cmd_invoice_undo,
	  1, 1, TO_SERVER,
	  .options = { { "payment", "N", "Its number in `invoice show`. Default: the last." } } },
	{ "invoice reconcile", "", "Compare a restored store with the payment providers.",
	  "It recovers invoices from Stripe and records the payments since the backup, and changes "
	  "nothing at a provider. Run `billing resume` afterwards.",
	  cmd_invoice_reconcile, TO_SERVER },
	{ "payment ls", "", "List payments and refunds.", NULL, cmd_payment_ls, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("List those of every owner."),
		       { "period", "MONTH", "Only those made in a month such as 2027-01." },
		       { "unmatched", NULL, "List the transfers on a chain that belong to no invoice." },
		       { "csv", NULL, "Print CSV." } } },
	{ "payment assign", "NUMBER TRANSFER", "Book an unmatched transfer on an invoice.",
	  "TRANSFER is its id in `payment ls --unmatched`, or its transaction hash.",
	  cmd_payment_assign, 2, 2, TO_SERVER },
	{ "payment dismiss", "TRANSFER", "Take an unmatched transfer off the list without booking it.",
	  "This cannot be undone. `dust` stands for all negligible transfers.",
	  cmd_payment_dismiss, 1, 1, TO_SERVER },
	{ "account ls", "", "List the accounts of all owners, with what they owe.", NULL,
	  cmd_account_ls, TO_SERVER,
	  .options = { { "status", "LIST", "overdue, owing, closed, exempt, credit or settled." },
		       { "csv", NULL, "Print CSV." } } },
	{ "account show", "", "Show an owner's billing details, and any action taken on overdue "
	                      "invoices.", NULL,
	  cmd_account_show, TO_SERVER },
	{ "account set", "", "Change an owner's billing details.",
	  "An empty value removes a detail. Invoices that were issued keep theirs. An owner's admin "
	  "can set the address, the tax id and the e-mail address, and has to confirm the last.",
	  cmd_account_set, TO_SERVER,
	  .options = { { "name", "TEXT", "The legal name on invoices." },
		       { "address", "LINE", "A line of the postal address; may be repeated." },
		       { "tax-id", "TEXT", "The owner's tax id." },
		       { "tax-rate", "PERCENT", "Tax that is added to the charges. Default: the seller's." },
		       { "tax-note", "TEXT", "A note on invoices, such as the reason for no tax." },
		       { "email", "ADDRESS", "Where invoices and notices are sent." },
		       { "email-code", "CODE", "Confirm a new e-mail address with the code that it was sent." },
		       { "payer", "ADDRESS", "The 0x address from which the owner pays on an EVM chain." },
		       { "stripe-customer", "ID", "The customer at Stripe. Without one, Pinfold creates it." },
		       { "auto-charge", "true|false", "Stripe charges the customer's default payment method." },
		       { "start", "DATE", "First day that is charged. Default: the owner's first day." },
		       { "end", "DATE", "Last day that is charged." },
		       { "exempt", "true|false", "Never invoice this owner." },
		       { "hold", "true|false",
			 "Suspend overdue notices, the ban on new pins and unpinning for this "
			 "owner, for example during a dispute." } } },
	{ "account removed-pins", "", "Print the pins that were removed for debt.",
	  "Pipe the list into `pin add -` to restore them.", cmd_account_removed_pins, TO_SERVER,
	  .options = { { "since", "DATE",
			 "List the pins removed on or after this day. Default: those of the latest "
			 "removal." } } },
	{ "seller show", "", "Show your own details on invoices.", NULL, cmd_seller_show, TO_SERVER },
	{ "seller set", "", "Change your own details on new invoices.", NULL, cmd_seller_set,
	  TO_SERVER,
	  .options = { { "name", "TEXT", "The legal name." },
		       { "address", "LINE", "A line of the postal address; may be repeated." },
		       { "tax-id", "TEXT", "The tax id." },
		       { "tax-rate", "PERCENT", "Tax for the accounts that have no rate of their own." },
		       { "payment-instructions", "LINE",
			 "How to pay an invoice of the provider manual; may be repeated." } } },
	{ "billing", "", "Run a process that only issues invoices, collects them and delivers webhooks.",
	  "It needs the same ScyllaDB or Cassandra keyspace as the servers. You can run any "
	  "number of these processes.", cmd_billing,
	  .takes = TAKES_CONFIG },
	{ "billing resume", "", "Resume billing after a restore.",
	  "Run `invoice reconcile` before it. It lists the open invoices and asks first, because "
	  "some may have been paid since the backup. Every debtor's grace starts again.",
	  cmd_billing_resume, TO_SERVER,
	  .options = { { "yes", NULL, "Do not ask." },
		       { "last-serial", "N", "The last serial number that was issued before the restore." },
		       { "force", NULL, "Resume although `invoice reconcile` has not succeeded." },
		       { "skip-months", NULL, "Do not invoice the months that have ended since the backup." } } },

	{ "webhook add", "URL", "Send signed invoice, debt and pin events to a URL.", NULL,
	  cmd_webhook_add, 1, 1, TO_SERVER,
	  .options = { { "events", "LIST",
			 "invoice, debt, pin, follow, or single types such as pin.failed. Default: all." },
		       ALL_OWNERS_OPTION("Send the events of every owner.") } },
	{ "webhook ls", "", "List webhooks.", NULL, cmd_webhook_ls, TO_SERVER,
	  .options = { ALL_OWNERS_OPTION("List the webhooks that receive every owner's events.") } },
	{ "webhook test", "ID", "Send a test message to a webhook and show the result.", NULL,
	  cmd_webhook_test, 1, 1, TO_SERVER, .options = { WEBHOOK_OF_ALL } },
	{ "webhook log", "ID", "List the delivery attempts of a webhook.", NULL, cmd_webhook_log, 1,
	  1, TO_SERVER,
	  .options = { { "since", "TIME", "A time, or a duration such as 2h. Default: 24h." },
		       WEBHOOK_OF_ALL } },
	{ "webhook replay", "ID [MESSAGE]", "Send messages from a webhook's log again.", NULL,
	  cmd_webhook_replay, 1, 2, TO_SERVER,
	  .options = { { "since", "TIME", "All messages since a time, or a duration such as 2h." },
		       WEBHOOK_OF_ALL } },
	{ "webhook rotate", "ID", "Replace the signing secret of a webhook and print the new one.", NULL,
	  cmd_webhook_rotate, 1, 1, TO_SERVER,
	  .options = { { "overlap", "DURATION", "How long messages are also signed with the old secret. Default: 24h." }, WEBHOOK_OF_ALL } },
	{ "webhook rm", "ID", "Remove a webhook, its log and its undelivered messages.", NULL,
	  cmd_webhook_rm, 1, 1, TO_SERVER, .options = { WEBHOOK_OF_ALL } },

	{ "owner ls", "", "List owners with settings, keys or pins.", NULL, cmd_owner_ls,
	  TO_SERVER },
	{ "owner show", "NAME...", "Show the settings of an owner.", NULL, cmd_owner_show, 1, MANY,
	  TO_SERVER },
	{ "owner rm", "NAME...", "Close an owner that has no pins and no open invoices.",
	  "Its keys, members, policy, follows, webhooks and the IPNS keys of its sites go, and its charges end today. An owner with past "
	  "usage or invoices stays listed as disabled.",
	  cmd_owner_rm, 1, MANY, TO_SERVER },
	{ "owner set", "NAME...", "Set defaults and limits of an owner.",
	  "A default applies when a request does not set that field, and a request may override "
	  "it. For limits, 0 means unlimited. For limits and --copies, the word 'default' "
	  "restores the value from the server's configuration.",
	  cmd_owner_set, 1, MANY, TO_SERVER,
	  .options = { { "copies", "N", "Number of copies: 2, a range such as 2-3, or all." },
		       { "ttl", "DURATION", "Default time to live; 0s means no expiry." },
		       { "max-ttl", "DURATION", "Maximum time to live; 0s means unlimited." },
		       { "zone", "ZONE",
			 "Default zone; may be repeated. The given zones replace the old ones." },
		       { "node-tag", "TAG",
			 "Default node tag; may be repeated. The given tags replace the old "
			 "ones." },
		       { "priority", "N", "Default priority, from -100 to 100." },
		       { "max-pins", "N", "Maximum number of pins." },
		       { "max-bytes", "SIZE", "Soft limit on total size, such as 100GiB." },
		       { "max-requests", "N", "Maximum requests per second." },
		       { "max-traffic", "SIZE", "Traffic per calendar month, beyond which the "
		                                "gateway stops serving this owner's pins." },
		       { "max-fetches", "N",
			 "Maximum concurrent fetches per node, capped by "
			 "owner.concurrent_fetches." },
		       { "gateway", "on|off", "With off, the gateway serves none of this owner's pins, "
		                              "whatever they say." },
		       { "offsite", "on|off", "With off, no more content of this owner goes to the off-site copy." },
		       { "disabled", "true|false", "Refuse to create or change this owner's pins. "
		                                   "It can still read and remove them." } } },

	{ "deny add", "CID|KEY|DIGEST... | -", "Add content or an IPNS name to the deny list.",
	  "Denied content is no longer fetched, and its unfinished pins fail. Existing copies stay "
	  "until their pins are removed; the pins of each CID are counted and listed. "
	  "An IPNS KEY is no longer served, followed, signed or published to. DIGEST is the SHA-256 of a multihash in hex, or a // rule "
	  "of the IPFS compact denylist format. With -, stdin is such a denylist (for example Bad "
	  "Bits) or any list that `pin add -` reads; skipped rules are reported.",
	  cmd_deny_add, 1, MANY, TO_SERVER,
	  .options = { { "reason", "TEXT", "Reason, shown to owners whose pins are refused." },
		       LIST_ENCODING } },
	{ "deny ls", "", "List the deny list.", NULL, cmd_deny_ls, TO_SERVER },
	{ "deny rm", "CID|KEY|DIGEST...", "Remove content from the deny list.",
	  "Pins that were blocked by the entry resume automatically.", cmd_deny_rm, 1, MANY,
	  TO_SERVER },

	{ "store check", "", "Verify the consistency of the store.",
	  "If a server has the store open, that server runs the check. The exit code is 1 if "
	  "errors remain.",
	  cmd_store_check, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "repair", NULL, "Rebuild the index rows that do not match the pins." },
		       REMOTE_STORE } },
	{ "offsite status", "", "Show what the off-site copy holds, and its backlog.", NULL, cmd_offsite_status, TO_SERVER },
	{ "offsite sync", "[CID...]", "Wait until the off-site copy is complete, and back up the store there.",
	  "All pins are compared with a listing of the files, and the files of each given CID are read. What is missing "
	  "or damaged is written again. The exit code is 1 if "
	  "something could not be written.",
	  cmd_offsite_sync, 0, MANY, TO_SERVER,
	  .options = { { "timeout", "DURATION", "Fail after this long. The server continues." },
		       { "take-over", NULL, "Write the copy from now on, although another installation with this store has marked "
		                            "it. Never use it in a rehearsal." } } },
	{ "offsite check", "[STORE_ID]", "Read and verify the off-site copy, and change nothing.",
	  "It needs no server, only its configuration, and room for the newest backup of the store in TMPDIR. The exit "
	  "code is 1 if that backup cannot be read, or if the content of a pin is damaged or missing.",
	  cmd_offsite_check, 0, 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "quick", NULL, "Compare only the sizes of the content's files." } } },
	{ "offsite rm", "CID...", "Delete the off-site files of a CID that has no pin.",
	  "Without this command, they are deleted owner.keep_removed after the last pin has ended. A new backup of the "
	  "store follows.",
	  cmd_offsite_rm, 1, MANY, TO_SERVER,
	  .options = { { "timeout", "DURATION", "Fail after this long. The server continues. Default: 1m." } } },

	{ "store backup", "DIR|-", "Back up the embedded store into a new directory, or as a tar stream.",
	  "If a server has the store open, it sends the backup while it keeps serving. The backup "
	  "is verified on arrival. A directory is itself a store; - writes an archive to stdout."
	  " Verifying an archive needs room for a temporary copy in TMPDIR, by default /var/tmp.",
	  cmd_store_backup, 1, 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "keep", "N", "Create a dated backup inside DIR, and then delete all but "
		                      "the newest N there. A DIR whose newest backup is of "
		                      "another store is refused." },
		       REMOTE_STORE } },
	{ "store restore", "[DIR|FILE|-]", "Restore the embedded store from a backup directory or archive.",
	  "Stop the server first. The whole backup is verified. "
	  "- reads an archive from stdin.",
	  cmd_store_restore, 0, 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "replace", NULL, "Once the backup is verified, rename the existing store to "
		                          "store.old-TIME and put the backup in its place." },
		       { "dry-run", NULL, "Only check that the backup can be restored. This needs room for a "
		                          "temporary copy in TMPDIR, and the server may keep running." },
		       { "from-offsite", NULL, "Use the newest intact backup at offsite.url. If several stores "
		                               "are there, the argument is the id of one." },
		       { "backup", "NAME", "With --from-offsite, use this backup. pinfold offsite check lists them." } } },
	{ "store mark-restored", "", "Turn restore mode on after restoring a snapshot or a disk image.",
	  "Run it before you start a server. In restore mode nothing is unpinned, deleted by "
	  "retention or billed, and the service is closed until pinfold store open. It also unlocks a keyspace from pinfold schema apply --for-restore.",
	  cmd_store_mark_restored, .takes = TAKES_CONFIG },
	{ "store open", "", "Open the service to all clients after a restore.",
	  "First repeat what was revoked, suspended, denied or kept off the gateway since the backup. "
	  "Restore mode stays on, so nothing is deleted until pinfold resume.",
	  cmd_store_open, TO_SERVER },
	{ "clock confirm", "", "Confirm the server's time after a clock jump or a long downtime.",
	  "Expiry, retention, follows, webhooks and billing wait while the clock is more than clock.max_gap "
	  "from the last time that the store saw. The command is refused if the clock of this "
	  "machine differs from the server's.",
	  cmd_clock_confirm, TO_SERVER,
	  .options = { { "force", NULL, "Do not compare the clock of this machine." } } },

	{ "store export", "[FILE]", "Export pins in ipfs-cluster's format.",
	  "Writes one JSON line per pin to stdout or a new file. Of an owner's pins of one CID, "
	  "only the newest is exported, without tags, zones and priority. --all-owners adds the "
	  "field owner, which ipfs-cluster ignores. Each pin is allocated to the cluster peers of "
	  "the nodes that hold it, using the peer map of the migration or --peer-map. It fails "
	  "if ipfs-cluster would lose content by importing the result. Works while the server runs.",
	  cmd_store_export, .max_args = 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "owner", "NAME", "Owner whose pins are exported. Default: admin." },
		       { "all-owners", NULL, "Export the pins of all owners." },
		       { "force", NULL,
			 "Export even if ipfs-cluster would lose content. Use it for `store import` "
			 "or another reader." },
		       PEER_MAP } },
	{ "store import", "[FILE]", "Import pins exported by ipfs-cluster or by store export.",
	  "Reads FILE or stdin. Also accepts the output of ipfs-cluster-ctl --enc=json pin ls and "
	  "of pinfold pin ls --json. A pin replaces the one imported earlier for its CID, so an "
	  "import can be repeated. Refused pins are reported on stderr with their line. Stop the "
	  "server first, unless the store is a cluster. A missing store is created.",
	  cmd_store_import, .max_args = 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "owner", "NAME",
			 "Owner of all imported pins. Default: each line's owner, else admin." },
		       { "copies", "N",
			 "Override the number of copies: 2, a range such as 2-3, or all." },
		       { "node", "PEERID", "Prefer this Kubo node for the imported pins, instead "
		                           "of the nodes that the file names; may be repeated." },
		       NEW_STORE,
		       PEER_MAP,
		       LIST_ENCODING,
		       { "take", NULL,
			 "Take over the Kubo pins that ipfs-cluster made, so that removing a pin "
			 "later also unpins it. This takes effect after `pinfold migrate finish`." } } },
	{ "store adopt", "", "Take over the pins that ipfs-cluster-scylla peers left in the store.",
	  "Stop all peers first. Records which Kubo nodes hold each pin, takes over their Kubo "
	  "pins, and turns each sharded pin into one recursive pin. It covers all owners, moves no "
	  "content and can be repeated. Then run `pinfold up` and `pinfold migrate finish`.",
	  cmd_store_adopt, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { PEER_MAP,
		       { "skip-unreachable", NULL,
			 "Continue without the nodes that do not answer. Their content may be "
			 "fetched again." } } },

	{ "migrate", "[FILE|-]",
	  "Import pins from ipfs-cluster, Kubo, a pinning service or Pinfold.",
	  "FILE is the output of ipfs-cluster-service state export, or any list that `pin add -` "
	  "reads, such as another service's export. Content stays on the nodes "
	  "that hold it. Run the command again to resume or to pick up changes. Each import ends "
	  "with a verification, which lists the differences and exits with status 1 if there is "
	  "one. Requires the role admin.",
	  cmd_migrate, .max_args = 1, TO_SERVER,
	  .options = { LIST_ENCODING,
		       { "from-ipfs-cluster", "URL", "The REST API of a running ipfs-cluster." },
		       { "from-kubo", "URL", "The RPC API of a Kubo node." },
		       { "mfs", NULL, "With --from-kubo: also pin the files of IPFS Desktop (MFS)." },
		       { "from-psa", "URL", "A Pinning Service API endpoint." },
		       { "from-store", "PATH",
			 "The data directory, store directory or configuration file of another "
			 "Pinfold." },
		       { "same-owner", "NAME",
			 "With --from-store: confirm that this name is the same owner in both "
			 "stores. Repeatable." },
		       { "all-same-owners", NULL, "The same for every name that both stores have." },
		       { "token-file", "FILE", "The Bearer token for the source." },
		       PEER_MAP,
		       { "copies", "N",
			 "Override the number of copies: 2, 2-3 or all. Sources without one default "
			 "to 1." },
		       { "take", NULL, "With --from-kubo: let Pinfold unpin the node's existing "
		                       "pins when you remove them later." },
		       { "keep-existing", NULL, "Never unpin the Kubo pins that already exist." },
		       { "skip-missing-nodes", NULL,
			 "Continue without nodes that are unknown or down, and fetch their content "
			 "again." },
		       { "dry-run", NULL, "Count what would change, and change nothing." },
		       { "verify", NULL,
			 "Only compare. Also lists migrated pins that the source no longer "
			 "has." } } },
	{ "migrate finish", "", "Confirm that the previous system has stopped.",
	  "Pinfold unpins no migrated content until this command is run. Afterwards, removing a "
	  "migrated pin also unpins it in Kubo.",
	  cmd_migrate_finish, TO_SERVER },

	{ "schema print", "", "Print the CQL statements that create the cluster store.",
	  "Comments explain the options of each table.", cmd_schema_print, .takes = TAKES_CONFIG,
	  .options = { { "for", "scylla|cassandra|cassandra4", "Target database. Default: scylla." } } },
	{ "schema status", "", "Show the schema version of the keyspace.",
	  "It also warns of database settings that put pins at risk. The exit code is 1 if this "
	  "Pinfold cannot use the keyspace.", cmd_schema_status,
	  .takes = TAKES_CONFIG | TAKES_JSON },
	{ "schema apply", "", "Create the keyspace and tables if they do not exist.",
	  "pinfold up --store scylla creates a new keyspace too. This command also finishes one "
	  "that was partly created, and on ScyllaDB sets tombstone_gc to fit the replication. It is "
	  "safe to run concurrently.",
	  cmd_schema_apply, .takes = TAKES_CONFIG,
	  .options = { { "for-restore", NULL,
			 "Create a new keyspace to load a snapshot into. Nothing can open it until "
			 "you run pinfold store mark-restored." } } },
	{ "schema upgrade", "", "Upgrade the keyspace to the current schema version.",
	  "Stop all servers, standbys and peers first; it refuses while one of them holds a lease. "
	  "It adds the tables and columns that are missing. From schema version 4 it copies and "
	  "verifies every table, and keeps the old ones. If it is interrupted, run it again.",
	  cmd_schema_upgrade, .takes = TAKES_CONFIG,
	  .options = { { "drop-old", NULL, "Also drop the tables of schema version 4." },
		       { "finish", NULL, "Has no effect, because every upgrade is complete." },
		       { "assume-stopped", NULL,
			 "Declare that no server or import is running. Without this, a process "
			 "that was killed blocks the upgrade for up to an hour." } } },
	{ "schema stripes", "OWNER", "Show or raise the number of database partitions (stripes) "
	                             "that share an owner's pins.",
	  "A cluster store spreads a large owner over up to 256 token ranges, called stripes. "
	  "Their number follows the owner's size; raise it ahead of a large migration. New "
	  "stripes apply at once if no other process uses the store, and otherwise after 35 "
	  "minutes.",
	  cmd_schema_stripes, 1, 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "pins", "N", "Prepare for importing this many more pins, by spreading "
	                              "the owner's pins over more database partitions. Default: "
	                              "0." } } },
	{ "model", "", "Estimate sizes and request rates for a cluster store.",
	  "Prints each table's partitions, their typical and largest size, the disk space of all "
	  "replicas before compression, and the nodes needed. A table gets the flag 'large' if a "
	  "partition exceeds 100000 rows or 100 MB. It gets the flag 'near' if its partitions "
	  "have such close tokens that one database node would have to store too many. It also "
	  "prints the database requests per second of idling, of a repair, and of an import at "
	  "--rate, or of all pins in a day. N may be written as 1e9.",
	  cmd_model, .takes = TAKES_JSON,
	  .options = { { "pins", "N", "Number of live pins. Default: 1e9." },
		       { "nodes", "N", "Number of Kubo nodes. Default: 300." },
		       { "owners", "N", "Number of owners. Default: 1e5." },
		       { "largest-owner", "N",
			 "Share of the largest owner, in percent. Default: 10." },
		       { "copies", "N", "Copies per pin. Default: 3." },
		       { "kept", "DURATION", "Lifetime of a pin. Default: 365d." },
		       { "expiring", "N",
			 "Share of pins with an expiry, in percent. Default: 20." },
		       { "rate", "N",
			 "Peak new pins per second. Default: as many as expire per second." },
		       { "servers", "N", "Number of Pinfold servers. Default: 3." },
		       { "replication", "N", "Replication factor of the database. Default: 3." },
		       { "disk", "SIZE",
			 "Usable disk per database node; leave a third free for compaction. "
			 "Default: 2TB." } } },

	{ "bus status", "", "Show the NATS streams and their waiting messages.", NULL,
	  cmd_bus_status, .takes = TAKES_CONFIG | TAKES_JSON },
	{ "bus dlq", "ls|retry|drop [NUMBER...]", "List, resend or delete refused NATS messages.",
	  "ls shows why each was refused. Use retry after you have fixed the cause, such as a "
	  "worker's clock. drop loses no pin, because every message can be rebuilt from the store.",
	  cmd_bus_dlq, 1, MANY, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "all", NULL, "Retry or drop all of them." } } },
	{ "cql", "STATEMENT", "Run a CQL statement on the store's database.",
	  "Uses the server's hosts, TLS, user and consistency options. Use it for inspection: "
	  "manual changes make the tables inconsistent.",
	  cmd_cql, 1, 1, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "trace", NULL,
			 "Print the database's trace of the statement, for its first page." } } },
	{ "cql check", "[HOST...]", "Test whether a database cluster can serve as the store.",
	  "Uses the server's options, with any hosts given here. It creates a temporary keyspace "
	  "and prints the result of each check, with a remedy if it fails.",
	  cmd_cql_check, .max_args = 16, .takes = TAKES_CONFIG | TAKES_JSON,
	  .options = { { "keyspace", "NAME",
			 "Name of the temporary keyspace, which must not exist. Default: "
			 "pinfold_check." } } },

	{ "config check", "", "Validate the configuration and report every error.", NULL,
	  cmd_config_check, .takes = TAKES_CONFIG | TAKES_JSON },
	{ "config show", "", "Print every option with its value and source.",
	  "Secrets are not shown.", cmd_config_show, .takes = TAKES_CONFIG | TAKES_JSON },
	{ "config import", "FILE", "Convert the service.json of ipfs-cluster.",
	  "Prints a Pinfold configuration on stdout, and the settings that do not carry over on "
	  "stderr.",
	  cmd_config_import, 1, 1, .takes = TAKES_JSON },
	{ "config doc", "", "Print the reference of all options.", NULL, cmd_config_doc,
	  .takes = TAKES_JSON },

	{ "status", "", "Show what needs attention, the server and the owner's usage.",
	  "An operator gets the items of the whole service, and anybody else those of the owner.", cmd_status,
	  TO_SERVER, .options = { { "check", NULL, "Exit with status 1 if an item is critical." },
				  { "strict", NULL, "As --check, but also fail on a warning." },
				  { "dismiss", "CODE", "Acknowledge an item whose cause is known or intended, such as nodes_corrupt_blocks." } } },
	{ "slo", "", "Show the service level objectives over the last 30 minutes.",
	  "The objectives cover the time from request to pinned, the time that nodes take to pin, "
	  "missing or surplus copies, failed requests, and whether one hash range of CIDs gets far more requests "
	  "than the others. The server keeps the history in memory, so a restart clears it. "
	  "Requires the role operator or admin.",
	  cmd_slo, TO_SERVER,
	  .options = { { "check", NULL, "Exit with status 1 if an objective is breached." } } },
	{ "drift", "", "List missing and surplus copies.",
	  "CIDs whose copies no node can take are listed last. Pinfold never removes foreign pins; "
	  "use `ipfs pin rm` on the node.",
	  cmd_drift, TO_SERVER,
	  .options = { { "limit", "N",
			 "Maximum number of rows, except with --foreign. Default: 100." },
		       { "foreign", NULL, "List pins on the nodes that Pinfold did not create." },
		       { "node", "NODE", "With --foreign, list only this node." },
		       { "held-back", NULL,
			 "List the surplus copies that were kept because too many would have been "
			 "unpinned at once. In restore mode, also list the entries of lost+found." },
		       { "adopt", NULL, "With --held-back and --owner, create a pin for each listed "
		                        "CID, in place of its entry." },
		       { "release", NULL, "Unpin the held-back copies, and end restore mode. That "
		                          "also removes the entries that were listed in it." } } },
	{ "resume", "", "Show everything that waits for an operator, and end the wait.",
	  "Covers restore mode, a closed service, a clock in doubt, held-back copies and paused billing. It says "
	  "what will happen and asks first. The entries of lost+found stay.",
	  cmd_resume, TO_SERVER,
	  .options = { { "yes", NULL, "Do not ask." },
		       { "last-serial", "N", "The last invoice serial number that was issued before the restore." },
		       { "force", NULL, "Resume billing although a payment provider is gone." },
		       { "skip-months", NULL, "Do not invoice the months that have ended since the backup." } } },
	{ "rebalance", "", "Move copies to even out the nodes.", NULL, cmd_rebalance, TO_SERVER,
	  .options = { { "dry-run", NULL, "Only count the copies that would move." },
		       { "force", NULL, "Ignore the safety limit on unpins while the moves are planned. "
		                        "Moves that finish later count against it." } } },
	{ "buckets", "", "Show how evenly CIDs and pin activity are spread over groups of CIDs.",
	  "A group, or mh_prefix, is the first two hex digits of a keyed hash of the CID. The "
	  "busiest comes first. CID counts are from the last periodic check of all CIDs. Events "
	  "are the pin requests, commands to nodes, status changes and expiries of the last few "
	  "minutes. Each count is also shown as a multiple of the average group's. NORMAL is "
	  "false if a count exceeds normal statistical variation.",
	  cmd_buckets, TO_SERVER,
	  .options = { { "bits", "8|16",
			 "Bits of the CID's hash to group by: 8 give 256 groups, 16 give 65536. "
			 "Default: 8." },
		       { "limit", "N", "Maximum number of rows. Default: 20." } } },
	{ "throttle add", "PREFIX", "Temporarily limit the pin rate of one of the CID groups that "
	                            "`pinfold buckets` lists.",
	  "PREFIX is the group's two hex digits, as `pinfold buckets` shows them. Pins over the "
	  "limit are delayed, not dropped. Unpins and other groups are not affected.",
	  cmd_throttle_add, 1, 1, TO_SERVER,
	  .options = { { "rate", "N", "Maximum new copies per second that nodes are asked to pin." },
		       { "for", "DURATION",
			 "Duration of the throttle, such as 1h; at most 7d." } } },
	{ "throttle ls", "", "List the active throttles.", NULL, cmd_throttle_ls, TO_SERVER },
	{ "throttle rm", "PREFIX...", "Remove a throttle before it expires.", NULL, cmd_throttle_rm,
	  1, MANY, TO_SERVER },
	{ "bench", "", "Benchmark a server.",
	  "Creates pins of non-existent content, reads and lists them, and removes them. Nodes try "
	  "to fetch that content meanwhile, so prefer --self to a production server. Supports only "
	  "plain HTTP.",
	  cmd_bench, TO_SERVER,
	  .options = { { "self", NULL,
			 "Benchmark a temporary server with an empty store and no nodes." },
		       { "pins", "N", "Number of pins in the bulk test. Default: 20000." },
		       { "seconds", "N", "Duration of each other test, in seconds. Default: 5." },
		       { "connections", "N", "Concurrent connections. Default: 64." } } },
	{ "completion", "bash|zsh|fish", "Print the completion script for a shell.",
	  "It also completes owners, nodes and the newest 1,000 pins, by asking the server.",
	  cmd_completion, 0, MANY, TAKES_CLIENT,
	  .options = { { "list", "owners|pins|nodes", "Print these names instead; the scripts use it." } } },
	{ "doc", "man|metrics|config", "Print the man page, or the metric or option reference.",
	  NULL, cmd_doc, 1, 1 },
	{ "help", "[COMMAND]", "Show help for a command.", NULL, cmd_help, .max_args = 2,
	  .options = { { "all", NULL, "List every command." } } },
	{ "version", "", "Print the version, the commit and the store formats.", NULL, cmd_version, .takes = TAKES_JSON },
};
/* clang-format on */
const size_t n_commands = ARRAY_LEN(commands);
