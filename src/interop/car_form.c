#include "interop/car_form.h"

#include <inttypes.h>

struct car_form car_form_new(struct rand *rand, struct arena *mem)
{
	const char *boundary =
		arena_printf(mem, "%016" PRIx64 "%016" PRIx64, rand_u64(rand), rand_u64(rand));

	return (struct car_form){
		.content_type = arena_printf(mem, "multipart/form-data; boundary=%s", boundary),
		.head = slice_str(arena_printf(mem,
					       "--%s\r\nContent-Disposition: form-data; "
					       "name=\"file\"; filename=\"car\"\r\n\r\n",
					       boundary)),
		.tail = slice_str(arena_printf(mem, "\r\n--%s--\r\n", boundary)),
	};
}
