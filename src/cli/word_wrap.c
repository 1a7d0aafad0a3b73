#include "cli/word_wrap.h"

#include <string.h>

#include "base/alloc.h"
#include "cli/table.h"

#ifdef __has_feature /* the sanitized builds use Clang */
#if __has_feature(address_sanitizer)
#include <sanitizer/lsan_interface.h>
#define CHECKS_LEAKS
#endif
#endif

static size_t word_length(struct slice text)
{
	size_t n = 0;

	for (bool is_quoted = false; n < text.len && text.ptr[n] != '\n'; n++) {
		if (text.ptr[n] == ' ' && !is_quoted)
			break;
		is_quoted ^= text.ptr[n] == '`';
	}
	return n;
}

static void add_spaces(struct word_wrap *w, struct buf *out)
{
	buf_printf(out, "%*s", (int)w->spaces, "");
	w->column += w->spaces;
	w->spaces = 0;
}

static void add_word(struct word_wrap *w, struct slice word, struct buf *out)
{
	unsigned width = 0;

	for (size_t i = 0; i < word.len; i++) {
		width += (word.ptr[i] & 0xc0) != 0x80;
		w->is_verbatim |= word.ptr[i] < ' ';
	}
	if (w->column == 0) {
		w->indent = w->spaces;
	} else if (!w->is_verbatim && w->spaces > 0 && w->column + w->spaces + width > w->width) {
		buf_add_byte(out, '\n');
		w->column = 0;
		w->spaces = w->indent;
	}
	add_spaces(w, out);
	buf_add_slice(out, word);
	w->column += width;
	if (slice_ends_with(word, "\r\x1b[K")) /* the line was erased */
		*w = (struct word_wrap){ .width = w->width };
}

void word_wrap_add(struct word_wrap *w, struct slice text, struct buf *out)
{
	for (size_t at = 0; at < text.len;) {
		const size_t n = word_length(SLICE_OF(text.ptr + at, text.len - at));

		if (n > 0) {
			add_word(w, SLICE_OF(text.ptr + at, n), out);
		} else if (text.ptr[at] == ' ') {
			w->spaces++;
		} else {
			buf_add_byte(out, '\n');
			*w = (struct word_wrap){ .width = w->width };
		}
		at += n > 0 ? n : 1;
	}
	add_spaces(w, out); /* a prompt ends with one */
}

struct wrapped_stream {
	FILE *to;
	struct word_wrap wrap;
};

static ssize_t write_wrapped(void *cookie, const char *text, size_t len)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct wrapped_stream *s = cookie;

	word_wrap_add(&s->wrap, SLICE_OF(text, len), &out);
	return fwrite(out.ptr, 1, out.len, s->to) == out.len ? (ssize_t)len : 0;
}

void print_wrapped(const char *line)
{
	struct wrapped_stream s = { .to = stdout, .wrap.width = table_look_of(stdout).width };

	if (s.wrap.width > 0)
		(void)write_wrapped(&s, line, strlen(line));
	puts(s.wrap.width > 0 ? "" : line);
}

/* glibc lets a program assign stderr, which covers every message in one place. */
void word_wrap_stderr(void)
{
	const unsigned width = table_look_of(stderr).width;
	struct wrapped_stream *s;
	FILE *wrapped;

	if (width == 0)
		return;
	s = xmalloc(sizeof(*s)); /* the stream keeps it until the process ends */
#ifdef CHECKS_LEAKS
	__lsan_ignore_object(s); /* LeakSanitizer does not see the cookie of a stream */
#endif
	*s = (struct wrapped_stream){ .to = stderr, .wrap.width = width };
	wrapped = fopencookie(s, "w", (cookie_io_functions_t){ .write = write_wrapped });
	if (!wrapped)
		alloc_failed(sizeof(*s));
	(void)setvbuf(wrapped, NULL, _IONBF, 0);
	stderr = wrapped;
}
