#include "cli/table.h"

#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const char *shown(const struct table *t, unsigned width, bool colour, struct buf *out)
{
	buf_drop(out, out->len);
	table_put(t, (struct table_look){ width, colour }, out);
	buf_add_byte(out, '\0');
	return (const char *)out->ptr;
}

static struct table *sample(struct arena *mem)
{
	struct table *t = table_new(mem, (const char *const[]){ "CID", ">SIZE", "STATUS" }, 3);

	table_add(t,
		  (const char *const[]){ "bafybeigdyrzt5sfp7udm7hu76uh7y26", "1048576", "pinned" },
		  2, TONE_GOOD);
	table_add(t, (const char *const[]){ "Qm", "7", "failed" }, 2, TONE_BAD);
	return t;
}

static void a_pipe_gets_every_column_whole(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };

	assert_string_equal(shown(sample(mem), 0, false, &out),
			    "CID                                  SIZE  STATUS\n"
			    "bafybeigdyrzt5sfp7udm7hu76uh7y26  1048576  pinned\n"
			    "Qm                                      7  failed\n");
}

static void a_terminal_cuts_the_widest_text_and_no_number(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };

	assert_string_equal(shown(sample(mem), 30, false, &out),
			    "CID               SIZE  STATUS\n"
			    "bafybeigdyrz…  1048576  pinned\n"
			    "Qm                   7  failed\n");
}

static void
what_people_copy_is_never_cut_and_columns_that_do_not_fit_are_left_out(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *t =
		table_new(mem, (const char *const[]){ "!ID", "CID", ">SIZE", "EXPIRES" }, 4);

	table_add(t, (const char *const[]){ "01M84HFXXA48", "bafybeigdyr", "1234567", "25 s ago" },
		  0, TONE_PLAIN);
	assert_string_equal(shown(t, 39, false, &out), "ID            CID         SIZE  EXPIRES\n"
						       "01M84HFXXA48  bafybe…  1234567  25 s a…\n");
	assert_string_equal(shown(t, 36, false, &out), "ID            CID             SIZE\n"
						       "01M84HFXXA48  bafybeigdyr  1234567\n");
	assert_string_equal(shown(t, 5, false, &out), "ID\n01M84HFXXA48\n");
}

static void empty_columns_go_first_and_then_the_less_important(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *t =
		table_new(mem, (const char *const[]){ "ID", "ZONE", "SEEN", ">SIZE", "OWNER" }, 5);

	table_add(t, (const char *const[]){ "1", "-", "now", "7", "acme" }, 0, TONE_PLAIN);
	assert_string_equal(shown(t, 26, false, &out),
			    "ID  SEEN  SIZE  OWNER\n1   now      7  acme\n");
	assert_string_equal(shown(t, 20, false, &out), "ID  SIZE  OWNER\n1      7  acme\n");
	assert_string_equal(shown(t, 14, false, &out), "ID  OWNER\n1   acme\n");
}

static void what_begins_alike_is_cut_in_the_middle(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *t = table_new(mem, (const char *const[]){ "~CID", "!STATUS" }, 2);

	table_add(t, (const char *const[]){ "bafybeigdyrzt5sfp7udm7hu76uh7y26", "pinned" }, 1,
		  TONE_PLAIN);
	table_add(t, (const char *const[]){ "ééééééééééééé", "failed" }, 1, TONE_PLAIN);
	assert_string_equal(shown(t, 20, false, &out), "CID           STATUS\n"
						       "bafybe…h7y26  pinned\n"
						       "ééééééééééé…  failed\n");
	assert_string_equal(shown(t, 16, false, &out), "CID\n"
						       "bafybeig…6uh7y26\n"
						       "ééééééééééééé\n");
}

static void a_long_table_in_pieces_has_one_head_and_grows_no_narrower(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *pieces[2] = { sample(mem), NULL };
	unsigned widths[TABLE_PIECE_LEN] = { 0 };

	table_piece(pieces[0], widths);
	assert_non_null(strstr(shown(pieces[0], 0, false, &out), "CID "));
	pieces[1] = table_new(mem, (const char *const[]){ "CID", ">SIZE", "STATUS" }, 3);
	table_piece(pieces[1], widths);
	table_add(pieces[1], (const char *const[]){ "Qm", "12345678", "queued" }, 2, TONE_PLAIN);
	assert_string_equal(shown(pieces[1], 0, false, &out),
			    "Qm                                12345678  queued\n");
	assert_int_equal(widths[1], 8);
}

static void characters_count_by_the_columns_they_take(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *t = table_new(mem, (const char *const[]){ "NAME", "X" }, 2);

	table_add(t, (const char *const[]){ "日本語のなまえ", "1" }, 0, TONE_PLAIN);
	table_add(t, (const char *const[]){ "é", "2" }, 0, TONE_PLAIN);
	assert_int_equal(text_width("日本語"), 6);
	assert_string_equal(shown(t, 12, false, &out), "NAME       X\n"
						       "日本語の…  1\n"
						       "é          2\n");
}

static void texts_of_strangers_cannot_steer_the_terminal(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *t = table_new(mem, (const char *const[]){ "NAME" }, 1);

	table_add(t, (const char *const[]){ "a\x1b[2J\nb\xff" }, 0, TONE_PLAIN);
	assert_string_equal(shown(t, 0, false, &out), "NAME\na?[2J?b?\n");
}

static void colour_is_only_used_where_it_was_asked_for(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };

	assert_null(strchr(shown(sample(mem), 80, false, &out), '\x1b'));
	assert_non_null(strstr(shown(sample(mem), 80, true, &out), "\x1b[31mfailed\x1b[0m\n"));
}

static void a_narrow_list_of_pins_drops_the_id_unless_a_row_needs_it(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct table *t = table_new(mem, (const char *const[]){ "!ID", "~CID", "NAME" }, 3);

	table_add(t, (const char *const[]){ "01M84HFXXA48", "bafybeigdyrzt5sfp7", "site" }, 0,
		  TONE_PLAIN);
	assert_string_equal(shown(t, 29, false, &out),
			    "CID                 NAME\nbafybeigdyrzt5sfp7  site\n");
	table_add(t, (const char *const[]){ "01M84HFXXA49", "bafybeigdyrzt5sfp8", "site" }, 0,
		  TONE_PLAIN);
	assert_non_null(strstr(shown(t, 29, false, &out), "01M84HFXXA49  bafy…sfp8  site\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pipe_gets_every_column_whole),
		cmocka_unit_test(a_terminal_cuts_the_widest_text_and_no_number),
		cmocka_unit_test(
			what_people_copy_is_never_cut_and_columns_that_do_not_fit_are_left_out),
		cmocka_unit_test(empty_columns_go_first_and_then_the_less_important),
		cmocka_unit_test(what_begins_alike_is_cut_in_the_middle),
		cmocka_unit_test(a_long_table_in_pieces_has_one_head_and_grows_no_narrower),
		cmocka_unit_test(characters_count_by_the_columns_they_take),
		cmocka_unit_test(texts_of_strangers_cannot_steer_the_terminal),
		cmocka_unit_test(colour_is_only_used_where_it_was_asked_for),
		cmocka_unit_test(a_narrow_list_of_pins_drops_the_id_unless_a_row_needs_it),
	};

	setlocale(LC_CTYPE, "C.UTF-8");
	return cmocka_run_group_tests_name("bin/table", tests, NULL, NULL);
}
