#include "kubo/probes.h"

#include <assert.h>

static const char *const fixed[PROBE_COMMANDS] = {
	[PROBE_VERSION] = "version",
	[PROBE_REPO] = "repo/stat?size-only=true",
	[PROBE_HASH_ON_READ] = PROBE_HASH_ON_READ_COMMAND,
	[PROBE_IMPORT] = "config?arg=Import",
	[PROBE_NO_FETCH] = "config?arg=Gateway.NoFetch",
	[PROBE_ROUTING] = "config?arg=Routing.Type",
	[PROBE_FILESTORE] = "config?arg=Experimental.FilestoreEnabled",
	[PROBE_PROVIDING] = "provide/stat",
	[PROBE_REACHABILITY] = "swarm/addrs/autonat",
	[PROBE_COMMAND_LINE] = PROBE_EXPVAR,
	[PROBE_GATEWAY] = "GET /ipfs/bafkqaaa\nX-Forwarded-Host: 127.0.0.1",
	[PROBE_LARGE_BODY] = ("add" PROBE_NO_EFFECT),
	[PROBE_FILES_CP] = ("files/cp" PROBE_NO_EFFECT),
	[PROBE_FILES_RM] = ("files/rm" PROBE_NO_EFFECT),
	[PROBE_SYSTEM] = "diag/sys",
	[PROBE_BOOTSTRAP] = "config?arg=Bootstrap",
	[PROBE_STRATEGY] = "config?arg=Provide.Strategy",
	[PROBE_OLD_STRATEGY] = "config?arg=Reprovider.Strategy",
};

static const char *const needed[] = {
	"add",     "block/get",    "block/put",    "block/stat", "cat",         "dag/export",
	"dag/get", "dag/import",   "dag/put",      "dag/stat",   "files/stat",  "id",
	"ls",      "name/inspect", "name/resolve", "pin/add",    "pin/ls",      "pin/rm",
	"repo/gc", "repo/stat",    "repo/verify",  "resolve",    "routing/get", "swarm/connect",
};
static_assert(sizeof(needed) / sizeof(needed[0]) == KUBO_NEEDED_COMMANDS, "one probe for each");

const char *kubo_needed_command(unsigned i)
{
	assert(i < KUBO_NEEDED_COMMANDS);
	return needed[i];
}

const char *kubo_probe_command(unsigned probe, struct arena *mem)
{
	if (probe < PROBE_COMMANDS)
		return fixed[probe];
	return arena_printf(mem, "%s" PROBE_NO_EFFECT, kubo_needed_command(probe - PROBE_COMMANDS));
}

bool kubo_is_probe(const char *command)
{
	struct slice name = slice_str(command);

	for (size_t i = 0; i < ARRAY_LEN(fixed); i++)
		if (strcmp(command, fixed[i]) == 0)
			return true;
	if (strcmp(command, PROBE_ID_COMMAND) == 0 ||
	    strcmp(command, PROBE_BLOOM_FILTER_COMMAND) == 0)
		return true;
	if (!slice_ends_with(name, PROBE_NO_EFFECT))
		return false;
	name.len -= strlen(PROBE_NO_EFFECT);
	for (size_t i = 0; i < ARRAY_LEN(needed); i++)
		if (slice_eq_str(name, needed[i]))
			return true;
	return false;
}
