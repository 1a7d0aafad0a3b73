#include "interop/car_form.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void each_form_has_its_own_boundary(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;
	struct car_form form;
	struct slice boundary;

	rand_init_seeded(&rand, 1);
	form = car_form_new(&rand.base, mem);
	boundary = slice_str(form.content_type);
	(void)slice_cut(&boundary, '=');
	assert_true(
		slice_starts_with(form.head, arena_printf(mem, "--%.*s\r\n", SLICE_FMT(boundary))));
	assert_true(slice_ends_with(form.head, "\r\n\r\n"));
	assert_true(slice_eq_str(form.tail,
				 arena_printf(mem, "\r\n--%.*s--\r\n", SLICE_FMT(boundary))));
	assert_string_not_equal(car_form_new(&rand.base, mem).content_type, form.content_type);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_form_has_its_own_boundary),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
