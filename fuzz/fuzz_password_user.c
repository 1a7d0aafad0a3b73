/* The items of ipfs_cluster.users. */
#include "fuzz_target.h"

#include "auth/password.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct password_user user;

	if (!password_user_parse(SLICE_OF(data, size), &user))
		return 0;
	assert(user.name.ptr == data && user.name.len <= PASSWORD_NAME_MAX);
	if (user.memory_kib < 64) /* Argon2 accepts all parameters that the parser does */
		password_matches(&user, user.name);
	return 0;
}
