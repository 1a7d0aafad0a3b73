#include "cli/help_sections.h"

#include "base/attr.h"

/* clang-format off */
const struct help_section help_sections[] = {
	{ "Content and pins",
	  { "add", "publish", "cat", "get", "ls", "link", "pin", "follow", "gateway", "watch",
	    "console" } },
	{ "Nodes and health",
	  { "status", "node", "drift", "rebalance", "resume", "slo" } },
	{ "Owners and access",
	  { "owner", "key", "role", "policy", "login", "logout", "session", "totp", "auth",
	    "deny", "audit" } },
	{ "Billing",
	  { "usage", "price", "invoice", "payment", "account", "seller", "billing",
	    "webhook" } },
	{ "Servers and the store",
	  { "up", "cluster", "worker", "config", "store", "offsite", "migrate", "schema" } },
	{ "Help",
	  { "help", "doc", "completion", "version" } },
	{ "Rarely needed",
	  { "buckets", "throttle", "model", "bench", "cql", "bus", "schema stripes", "clock",
	    "billing resume" } },
};
/* clang-format on */
const size_t n_help_sections = ARRAY_LEN(help_sections);

const struct help_starter help_starters[] = {
	{ "up", "Run the server." },
	{ "login --server URL", "Sign in to a server on another machine." },
	{ "status", "Show what needs attention." },
	{ "console", "Print a sign-in link for the web console." },
	{ "", "" },
	{ "add PATH...", "Upload files and pin them." },
	{ "publish DIR --name NAME", "Publish a website." },
	{ "pin add CID...", "Pin content that is on IPFS." },
	{ "pin ls", "List pins." },
	{ "pin get NAME", "Show a pin and its copies." },
	{ "pin rm NAME", "Remove a pin." },
	{ "pin restore NAME", "Undo a removal." },
	{ "get NAME", "Download a pin's content." },
	{ "", "" },
	{ "node ls", "List the Kubo nodes." },
	{ "node add URL", "Add a node." },
	{ "key create --owner NAME", "Create an API key for an owner." },
	{ "store backup DIR", "Back up the store." },
};
const size_t n_help_starters = ARRAY_LEN(help_starters);
