#include "role/worker/store_ids.h"

#include <string.h>

bool store_ids_add(struct store_ids *list, struct slice id)
{
	const size_t len = strlen(list->text);

	if (id.len != STORE_ID_LEN || len + id.len + 1 >= sizeof(list->text))
		return false;
	if (memmem(list->text, len, id.ptr, id.len))
		return false;
	memcpy(mempcpy(list->text + len, id.ptr, id.len), " ", 2);
	return true;
}

struct slice store_ids_at(const struct store_ids *list, size_t i)
{
	const size_t at = i * (STORE_ID_LEN + 1);

	return at < strlen(list->text) ? SLICE_OF(list->text + at, STORE_ID_LEN) : SLICE_LIT("");
}
