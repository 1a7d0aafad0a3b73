#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/client.h"
#include "cli/guess.h"
#include "cli/saved_login.h"

#define SAVED "https://saved.example.org"

/* No call is made.  NULL: the command finds no server. */
static const char *server_with(const char *dir, const char *variable, struct arena *mem)
{
	const char *const env[] = { arena_printf(mem, "PINFOLD_DATA=%s", dir), variable, NULL };
	struct invocation in = { .mem = mem,
				 .command = command_named("pin ls"),
				 .flags = &(struct config_flag){ 0 },
				 .env = env };
	CLEANUP(client_close) struct client client = { 0 };

	return client_open_without_login(&in, &client) == EXIT_DONE ? client.base : NULL;
}

static void a_key_of_its_own_never_goes_to_the_saved_server(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char *dir = arena_printf(mem, "%s/pinfold-login-XXXXXX",
				 getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
	struct err err;

	assert_non_null(mkdtemp(dir));
	assert_true(saved_login_write(dir, (struct saved_server){ .url = SAVED }, "token", &err));
	assert_string_equal(server_with(dir, NULL, mem), SAVED);
	assert_null(server_with(dir, "PINFOLD_KEY=other", mem));
	assert_string_equal(server_with(dir, "PINFOLD_SERVER=https://named.example.org", mem),
			    "https://named.example.org");
	assert_int_equal(unlink(arena_printf(mem, "%s/login.json", dir)), 0);
	assert_int_equal(rmdir(dir), 0);
}

static void a_ca_file_that_cannot_be_saved_is_refused(void **state UNUSED)
{
	const struct saved_server server = { .url = SAVED, .ca_file = "/caf\xe9.pem" };
	struct err err;

	assert_false(saved_login_write("/dev/null/unused", server, "token", &err));
	assert_int_equal(err.code, ERR_INVALID);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_of_its_own_never_goes_to_the_saved_server),
		cmocka_unit_test(a_ca_file_that_cannot_be_saved_is_refused),
	};

	return cmocka_run_group_tests_name("cli/client_open", tests, NULL, NULL);
}
