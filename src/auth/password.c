#include "auth/password.h"

#include "auth/bytes.h"

#define MEMORY_KIB_MIN 8 /* of Argon2 */
#define MEMORY_KIB_MAX (256 * 1024)
#define PASSES_MAX     16

static bool parse_number(struct slice text, uint32_t least, uint32_t most, uint32_t *out)
{
	*out = 0;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9' || *out > most)
			return false;
		*out = *out * 10 + (uint32_t)(text.ptr[i] - '0');
	}
	return *out >= least && *out <= most;
}

bool password_user_parse(struct slice text, struct password_user *out)
{
	out->name = slice_cut(&text, ':');
	for (size_t i = 0; i < out->name.len; i++)
		if (out->name.ptr[i] <= ' ' || out->name.ptr[i] > '~')
			return false;
	if (out->name.len == 0 || out->name.len > PASSWORD_NAME_MAX ||
	    !slice_eq_str(slice_cut(&text, ':'), "argon2id") ||
	    !parse_number(slice_cut(&text, ':'), MEMORY_KIB_MIN, MEMORY_KIB_MAX,
			  &out->memory_kib) ||
	    !parse_number(slice_cut(&text, ':'), 1, PASSES_MAX, &out->passes) ||
	    !hex_parse(slice_cut(&text, ':'), out->salt, sizeof(out->salt)))
		return false;
	return hex_parse(text, out->hash, sizeof(out->hash));
}
