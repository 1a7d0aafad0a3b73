/*
 * pinset.c -- counts the pins of a keyspace with libpinfold.
 *
 *	cc pinset.c $(pkg-config --cflags --libs pinfold) -o pinset
 *	./pinset '{"scylladb": {"hosts": ["127.0.0.1"]}}'
 */
#include <pinfold.h>
#include <stdio.h>

static int count(void *ctx, const void *pin, size_t len)
{
	(void)pin;
	(void)len;
	++*(size_t *)ctx;
	return 0;
}

int main(int argc, char **argv)
{
	struct pinfold_call *call = pinfold_call_new();
	struct pinfold_state *state = NULL;
	size_t pins = 0;
	int failed = pinfold_open(call, argc > 1 ? argv[1] : "{}", NULL, NULL, &state) ||
		     pinfold_list(call, state, count, &pins);

	if (failed)
		fprintf(stderr, "pinset: %s\n", pinfold_call_error(call));
	else
		printf("%zu pins\n", pins);
	pinfold_close(state);
	pinfold_call_free(call);
	return failed;
}
