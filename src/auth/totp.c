#include "auth/totp.h"

#include <endian.h>
#include <nettle/hmac.h>
#include <stdio.h>

#include "auth/bytes.h"
#include "base/clock.h"

#define STEP_US (30 * US_PER_S)

void totp_code(struct slice secret, int64_t step, char out[TOTP_DIGITS + 1])
{
	uint64_t counter = htobe64((uint64_t)step);
	uint8_t mac[SHA1_DIGEST_SIZE];
	struct hmac_sha1_ctx ctx;
	uint32_t word;

	hmac_sha1_set_key(&ctx, secret.len, secret.ptr);
	hmac_sha1_update(&ctx, sizeof(counter), (const uint8_t *)&counter);
	hmac_sha1_digest(&ctx, sizeof(mac), mac);
	memcpy(&word, mac + (mac[sizeof(mac) - 1] & 0x0f), sizeof(word));
	snprintf(out, TOTP_DIGITS + 1, "%06u", (be32toh(word) & INT32_MAX) % 1000000);
}

int64_t totp_match(struct slice secret, struct slice code, int64_t now_us, int64_t last_used)
{
	int64_t now = now_us / STEP_US, found = 0;

	for (int64_t step = now - 1; step <= now + 1; step++) {
		char text[TOTP_DIGITS + 1];

		totp_code(secret, step, text);
		if (secret_eq(code, slice_str(text)) && step > last_used)
			found = step;
	}
	return found;
}
