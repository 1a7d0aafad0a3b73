#include "cli/help_sections.h"

#include "base/attr.h"

/* clang-format off */
const struct help_section help_sections[] = {
	{ "Content and pins", {
		{ "add" }, { "cat" }, { "get" }, { "ls" },
		{ "link", "Print a short-lived download link" },
		{ "pin" },
		{ "follow", "Follow IPNS and DNSLink names" },
		{ "gateway", "Whether new pins are published" },
		{ "watch" },
		{ "console", "Print a sign-in link for the web console" } } },
	{ "Nodes and health", {
		{ "status", "Show health and usage" },
		{ "peer", "Nodes (or `node`)" },
		{ "drift" }, { "rebalance" },
		{ "resume", "Go on after a restore or a clock jump" },
		{ "slo", "Show the service level objectives" },
		{ "buckets", "Show how evenly CIDs are spread" },
		{ "throttle", "Rate limits on groups of CIDs" } } },
	{ "Owners and access", {
		{ "owner", "Tenants and their quotas" },
		{ "key", "API keys" },
		{ "role", "Roles of keys and users" },
		{ "policy", "Limits on what roles allow" },
		{ "login", "Sign in and save the session" },
		{ "logout" },
		{ "session", "Sessions" },
		{ "totp", "The second factor" },
		{ "auth", "Identity, and the authentication server" },
		{ "deny", "The deny list" },
		{ "audit", "The audit log" } } },
	{ "Billing", {
		{ "usage", "Daily usage" },
		{ "price", "Prices" },
		{ "invoice", "Invoices" },
		{ "payment", "Payments and unmatched transfers" },
		{ "account", "Billing accounts" },
		{ "seller", "Your details on invoices" },
		{ "billing", "The billing process" },
		{ "webhook", "Webhooks" } } },
	{ "Servers and the store", {
		{ "up" },
		{ "cluster", "Run one of several active servers" },
		{ "worker", "Run a worker beside remote Kubo nodes" },
		{ "config", "The configuration" },
		{ "store", "Backups and checks" },
		{ "migrate", "Import from another system" },
		{ "clock", "The server's time after a jump" },
		{ "schema", "The cluster store's schema" },
		{ "cql", "Query or test the database" },
		{ "bus", "NATS" },
		{ "model", "Estimate the size of a cluster store" },
		{ "bench" } } },
	{ "Help", { { "help" }, { "doc" }, { "completion" }, { "version" } } },
};
/* clang-format on */
const size_t n_help_sections = ARRAY_LEN(help_sections);
