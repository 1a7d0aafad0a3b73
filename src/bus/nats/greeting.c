#include "bus/nats/greeting.h"

#include <jansson.h>
#include <stdio.h>
#include <sys/time.h>
#include <unistd.h>

#define PREFIX       "INFO "
#define LINE_MAX_LEN 16384

void nats_greeting_version(struct slice line, char out[NATS_VERSION_MAX])
{
	const size_t skip = strlen(PREFIX);
	const char *version;
	json_t *info = NULL;

	if (slice_starts_with(line, PREFIX))
		info = json_loadb((const char *)line.ptr + skip, line.len - skip,
				  JSON_DISABLE_EOF_CHECK, NULL);
	version = json_string_value(json_object_get(info, "version"));
	snprintf(out, NATS_VERSION_MAX, "%s",
		 version && strlen(version) < NATS_VERSION_MAX ? version : "");
	json_decref(info);
}

/* The server writes the line at once. */
void nats_ask_version(const struct sockaddr_storage *address, char out[NATS_VERSION_MAX])
{
	const struct timeval limit = { .tv_sec = 1 };
	const int fd = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	uint8_t line[LINE_MAX_LEN];
	ssize_t n = 0;

	*out = '\0';
	if (fd < 0)
		return;
	if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0 &&
	    connect(fd, (const struct sockaddr *)address, sizeof(*address)) == 0)
		n = read(fd, line, sizeof(line));
	close(fd);
	if (n > 0)
		nats_greeting_version(SLICE_OF(line, (size_t)n), out);
}
