#include "content/resolve.h"

#include "base/percent.h"

#define RESOLVE_US (30 * US_PER_S)
#define PREFIX_LEN 6 /* of /ipfs/ and /ipld/ */

static void take_path(void *cid, const json_t *object)
{
	const char *path = json_string_value(json_object_get(object, "Path"));

	if (path && !strncmp(path, "/ip", 3) && strlen(path) > PREFIX_LEN)
		buf_add_str(cid, path + PREFIX_LEN);
}

bool content_resolve(struct node_link *node, struct slice path, struct arena *mem,
		     struct slice *cid, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	if (!node_ask(node, arena_printf(mem, "resolve?arg=/%s", percent_encode(path, mem)),
		      RESOLVE_US, take_path, &text, err))
		return false;
	*cid = arena_copy(mem, buf_slice(&text));
	return true;
}
