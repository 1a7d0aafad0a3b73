/* Prints the table of a pin's settings as JSON, with two sample values for each row. */
#include <stdio.h>

#include "interop/settings_json.h"
#include "model/setting_samples_test.h"

static void write_sample(struct json_writer *w, const char *key, const struct pin_setting *s,
			 unsigned n, struct arena *mem)
{
	const struct pin_settings none = { .name = { 0 } }, sample = sample_settings(n, mem);
	const struct pin_settings alone = pin_settings_merge(&none, &sample, s->bit, mem);

	json_key(w, key);
	json_begin_object(w);
	settings_json_write(w, &alone, s->bit);
	json_end_object(w);
}

int main(void)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	json_begin_array(&w);
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		json_begin_object(&w);
		json_key_cstr(&w, "name", s->name);
		json_key_cstr(&w, "option", s->option);
		json_key_bool(&w, "of_cluster", s->bit & SETTINGS_OF_CLUSTER);
		write_sample(&w, "first", s, 3, mem);
		write_sample(&w, "second", s, 4, mem);
		json_end_object(&w);
	}
	json_end_array(&w);
	return printf("%.*s\n", SLICE_FMT(buf_slice(&out))) < 0;
}
