#include "cli/table.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "base/alloc.h"
#include "base/display_control.h"

#define GAP        2  /* columns between two columns */
#define NARROWEST  6  /* a column is not cut below this */
#define ENDS_LEAST 9  /* nor one of which both ends are kept */
#define READABLE   16 /* minor columns go before a text is cut below this */
#define NAME_UNCUT 24 /* a longer name may be cut on a narrow terminal */
#define ROWS_FIRST 64

struct row {
	const char *cells[TABLE_COLUMNS_MAX];
	unsigned widths[TABLE_COLUMNS_MAX];
	size_t toned;
	enum tone tone;
};

struct table {
	struct arena *mem;
	size_t n_columns, n_rows, cap;
	bool number[TABLE_COLUMNS_MAX];
	bool whole[TABLE_COLUMNS_MAX];    /* never cut; so are numbers */
	bool ends[TABLE_COLUMNS_MAX];     /* cut in the middle */
	bool filled[TABLE_COLUMNS_MAX];   /* some row has a value */
	bool has_gaps[TABLE_COLUMNS_MAX]; /* some row has none */
	unsigned widths[TABLE_COLUMNS_MAX];
	struct row head, *rows;
	unsigned *piece; /* the widths of the pieces before; NULL: this is all */
};

/* One character off the front: its width, and '?' for what has none.  *len is 0 at the end. */
static int next_char(const char *text, size_t *len, bool *plain)
{
	mbstate_t state = { 0 };
	wchar_t c;
	size_t n = *text ? mbrtowc(&c, text, strlen(text), &state) : 0;
	int width;

	*plain = n > 0 && n < (size_t)-2 && wcwidth(c) >= 0;
	*len = n >= (size_t)-2 ? 1 : n;
	if (*len == 0)
		return 0;
	width = *plain ? wcwidth(c) : 1;
	return width;
}

static const char *clean(struct arena *mem, const char *text, unsigned *width)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	size_t len;
	bool plain;

	*width = 0;
	for (; *text; text += len) {
		unsigned point;

		len = display_control_at((const uint8_t *)text, strnlen(text, 3), &point);
		if (len > 0) {
			buf_printf(&out, "\\u%04x", point);
			*width += (unsigned)strlen("\\u0000");
			continue;
		}
		*width += (unsigned)next_char(text, &len, &plain);
		if (plain)
			buf_add(&out, text, len);
		else
			buf_add_byte(&out, '?');
	}
	return (const char *)arena_copy(mem, buf_slice(&out)).ptr;
}

const char *text_cleaned(const char *text, struct arena *mem)
{
	unsigned width;

	return clean(mem, text, &width);
}

unsigned text_width(const char *text)
{
	unsigned width = 0;
	size_t len;
	bool plain;

	for (; *text; text += len)
		width += (unsigned)next_char(text, &len, &plain);
	return width;
}

static void fill_row(struct table *t, struct row *row, const char *const *cells)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		row->cells[i] = clean(t->mem, cells[i] ? cells[i] : "", &row->widths[i]);
		if (row->widths[i] > t->widths[i])
			t->widths[i] = row->widths[i];
	}
}

bool stdout_is_terminal(void)
{
	return isatty(STDOUT_FILENO);
}

const char *table_head_name(const char *head)
{
	return head + (*head && strchr(">!~", *head));
}

struct table *table_new(struct arena *mem, const char *const *heads, size_t n)
{
	struct table *t = arena_new_of(mem, struct table);
	const char *names[TABLE_COLUMNS_MAX];

	assert(n > 0 && n <= TABLE_COLUMNS_MAX);
	t->mem = mem;
	t->n_columns = n;
	for (size_t i = 0; i < n; i++) {
		t->number[i] = heads[i][0] == '>';
		t->whole[i] = t->number[i] || heads[i][0] == '!';
		t->ends[i] = heads[i][0] == '~';
		names[i] = table_head_name(heads[i]);
	}
	fill_row(t, &t->head, names);
	t->head.tone = TONE_FAINT;
	t->head.toned = TABLE_COLUMNS_MAX; /* all of it */
	return t;
}

void table_add(struct table *t, const char *const *cells, size_t toned, enum tone tone)
{
	if (t->n_rows == t->cap) {
		size_t cap = t->cap ? 2 * t->cap : ROWS_FIRST;
		struct row *rows = arena_new_array(t->mem, struct row, cap);

		if (t->n_rows)
			memcpy(rows, t->rows, t->n_rows * sizeof(*rows));
		t->rows = rows;
		t->cap = cap;
	}
	t->rows[t->n_rows] = (struct row){ .toned = toned, .tone = tone };
	fill_row(t, &t->rows[t->n_rows++], cells);
	for (size_t i = 0; i < t->n_columns; i++) {
		const bool has_value = cells[i] && *cells[i] && strcmp(cells[i], "-") != 0;

		t->filled[i] |= has_value;
		t->has_gaps[i] |= !has_value;
	}
}

struct layout {
	unsigned shown; /* a bit for each column */
	unsigned widths[TABLE_COLUMNS_MAX];
};

static bool is_shown(const struct layout *l, size_t column)
{
	return l->shown >> column & 1;
}

/* The widest text that can still be cut, or TABLE_COLUMNS_MAX. */
static size_t widest_text(const struct table *t, const struct layout *l, bool gently)
{
	size_t widest = TABLE_COLUMNS_MAX;

	for (size_t i = 0; i < t->n_columns; i++) {
		const unsigned least = t->ends[i] ? ENDS_LEAST : NARROWEST;

		if (!is_shown(l, i) || t->whole[i] || l->widths[i] <= (gently ? READABLE : least))
			continue;
		if (widest == TABLE_COLUMNS_MAX || l->widths[i] > l->widths[widest])
			widest = i;
	}
	return widest;
}

static unsigned full_width(const struct table *t, const struct layout *l)
{
	unsigned total = 0;

	for (size_t i = 0; i < t->n_columns; i++)
		total += is_shown(l, i) ? GAP + t->widths[i] : 0;
	return total - GAP;
}

/* Takes width off the widest texts; false: they cannot be made to fit. */
static bool cut_to(const struct table *t, unsigned width, bool gently, struct layout *l)
{
	memcpy(l->widths, t->widths, sizeof(l->widths));
	for (unsigned total = full_width(t, l); total > width; total--) {
		const size_t widest = widest_text(t, l, gently);

		if (widest == TABLE_COLUMNS_MAX)
			return false;
		l->widths[widest]--;
	}
	return true;
}

enum importance { EMPTY, MINOR, NORMAL, MAJOR };

/* n_columns if there is none. */
static size_t name_column(const struct table *t)
{
	size_t i = 0;

	while (i < t->n_columns && strcmp(t->head.cells[i], "NAME") != 0)
		i++;
	return i;
}

static bool has_id_and_name(const struct table *t)
{
	return strcmp(t->head.cells[0], "ID") == 0 && name_column(t) < t->n_columns &&
	       t->filled[name_column(t)];
}

/* Commands take a pin's name for its id, so the ids can go if each row has a name of its own. */
static bool names_identify_rows(const struct table *t)
{
	const size_t name = name_column(t);

	if (!has_id_and_name(t) || strcmp(t->head.cells[1], "CID") != 0 || !t->ends[1])
		return false;
	if (t->has_gaps[name] || t->widths[name] > NAME_UNCUT)
		return false;
	for (size_t i = 0; i < t->n_rows; i++) /* such a name may not be shown as it is */
		if (strpbrk(t->rows[i].cells[name], "?\\"))
			return false;
	for (size_t i = 0; i < t->n_rows; i++)
		for (size_t k = 0; k < i; k++)
			if (strcmp(t->rows[i].cells[name], t->rows[k].cells[name]) == 0)
				return false;
	return true;
}

static enum importance importance_of(const struct table *t, size_t column)
{
	static const char *const minor[] = { "CREATED",    "SEEN",    "SKEW",    "FETCHES",
					     "IN/OUT",     "USED",    "PEPPER",  "PRIORITY",
					     "REQUESTS/S", "MAX TTL", "CHECKED", "PROVIDER",
					     "METHOD" };
	static const char *const major[] = { "OWNER",     "NAME",  "STATUS", "STATE",   "BYTES",
					     "MAX BYTES", "ERROR", "RESULT", "BALANCE", "SERIAL" };
	const char *head = t->head.cells[column];

	if (!t->filled[column])
		return EMPTY;
	if (strcmp(head, "CID") == 0 && !t->ends[column] && has_id_and_name(t))
		return MINOR; /* its start alone would tell little */
	for (size_t i = 0; i < ARRAY_LEN(minor); i++)
		if (strcmp(head, minor[i]) == 0)
			return MINOR;
	for (size_t i = 0; i < ARRAY_LEN(major); i++)
		if (strcmp(head, major[i]) == 0)
			return MAJOR;
	return NORMAL;
}

static bool fits(const struct table *t, unsigned width, enum importance dropping, struct layout *l)
{
	const bool wants_whole_cid = dropping == MINOR && !is_shown(l, 0);

	return dropping == EMPTY || wants_whole_cid ? full_width(t, l) <= width
						    : cut_to(t, width, dropping == MINOR, l);
}

/* Of equal columns the rightmost goes first.  The first column stays, unless it is an id that is not needed. */
static struct layout fit(const struct table *t, unsigned width)
{
	struct layout l = { .shown = (1U << t->n_columns) - 1 };

	width = width ? width : UINT_MAX;
	for (enum importance dropping = EMPTY; dropping <= MAJOR; dropping++) {
		if (dropping == MINOR && !fits(t, width, dropping, &l) && names_identify_rows(t))
			l.shown &= ~1U;
		for (size_t i = t->n_columns - 1; i > 0 && !fits(t, width, dropping, &l); i--)
			if (importance_of(t, i) == dropping && l.shown != 1U << i)
				l.shown &= ~(1U << i);
	}
	(void)cut_to(t, width, false, &l);
	return l;
}

static void put_blanks(struct buf *out, unsigned n)
{
	while (n-- > 0)
		buf_add_byte(out, ' ');
}

/* Returns how many columns were written. */
static unsigned put_cut(struct buf *out, const char *text, unsigned room)
{
	unsigned used = 0;
	size_t len;
	bool plain;

	for (; *text; text += len) {
		unsigned width = (unsigned)next_char(text, &len, &plain);

		if (used + width > room - 1)
			break;
		buf_add(out, text, len);
		used += width;
	}
	buf_add_str(out, "…");
	return used + 1;
}

/* The same of a text in ASCII, of which both ends stay. */
static unsigned put_ends(struct buf *out, const char *text, unsigned width, unsigned room)
{
	unsigned first = room / 2, last = room - 1 - first;

	if (strlen(text) != width)
		return put_cut(out, text, room);
	buf_add(out, text, first);
	buf_add_str(out, "…");
	buf_add(out, text + width - last, last);
	return room;
}

static const char *tone_code(enum tone tone)
{
	static const char *const codes[] = { "", "\x1b[32m", "\x1b[33m", "\x1b[31m", "\x1b[2m" };

	return codes[tone];
}

static void put_row(const struct table *t, const struct row *row, const struct layout *l,
		    bool colour, struct buf *out)
{
	const unsigned *widths = l->widths;

	for (size_t i = 0; i < t->n_columns; i++) {
		bool toned = colour && row->tone != TONE_PLAIN &&
			     (row->toned == i || row->toned == TABLE_COLUMNS_MAX);
		bool last = l->shown >> i == 1;
		unsigned used = row->widths[i];

		if (!is_shown(l, i))
			continue;
		if (toned)
			buf_add_str(out, tone_code(row->tone));
		if (t->number[i])
			put_blanks(out, widths[i] - used);
		if (used > widths[i] && t->ends[i])
			used = put_ends(out, row->cells[i], used, widths[i]);
		else if (used > widths[i])
			used = put_cut(out, row->cells[i], widths[i]);
		else
			buf_add_str(out, row->cells[i]);
		if (toned)
			buf_add_str(out, "\x1b[0m");
		if (!last)
			put_blanks(out, GAP + (t->number[i] ? 0 : widths[i] - used));
	}
	buf_add_byte(out, '\n');
}

void table_piece(struct table *t, unsigned widths[TABLE_PIECE_LEN])
{
	t->piece = widths;
	for (size_t i = 0; i < t->n_columns; i++)
		t->widths[i] = widths[i] > t->widths[i] ? widths[i] : t->widths[i];
}

void table_put(const struct table *t, struct table_look look, struct buf *out)
{
	struct layout layout;

	if (t->n_rows == 0)
		return;
	layout = fit(t, look.width);
	if (!t->piece || t->piece[TABLE_COLUMNS_MAX] != layout.shown)
		put_row(t, &t->head, &layout, look.colour, out);
	if (t->piece) {
		memcpy(t->piece, t->widths, t->n_columns * sizeof(*t->widths));
		t->piece[TABLE_COLUMNS_MAX] = layout.shown;
	}
	for (size_t i = 0; i < t->n_rows; i++)
		put_row(t, &t->rows[i], &layout, look.colour, out);
}

struct table_look table_look_of(FILE *stream)
{
	const char *no_color = getenv("NO_COLOR"), *term = getenv("TERM");
	struct winsize size = { 0 };

	if (!isatty(fileno(stream)))
		return (struct table_look){ 0 };
	if (ioctl(fileno(stream), TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
		size.ws_col = 80;
	return (struct table_look){
		.width = size.ws_col,
		.colour = !(no_color && *no_color) && term && strcmp(term, "dumb") != 0,
	};
}

void table_print(const struct table *t)
{
	CLEANUP(buf_free) struct buf out = { 0 };

	table_put(t, table_look_of(stdout), &out);
	if (out.len)
		fwrite(out.ptr, 1, out.len, stdout);
}

const char *span_text(double seconds, struct arena *mem)
{
	if (seconds < 120)
		return arena_printf(mem, "%.0f s", seconds < 1 ? 1 : seconds);
	if (seconds < 2 * 3600)
		return arena_printf(mem, "%.0f min", seconds / 60);
	return seconds < 2 * 86400 ? arena_printf(mem, "%.0f hours", seconds / 3600)
				   : arena_printf(mem, "%.0f days", seconds / 86400);
}

enum tone tone_of(const char *state)
{
	static const struct {
		const char *word;
		enum tone tone;
	} tones[] = {
		{ "pinned", TONE_GOOD },    { "up", TONE_GOOD },        { "ok", TONE_GOOD },
		{ "queued", TONE_BUSY },    { "pinning", TONE_BUSY },   { "expiring", TONE_BUSY },
		{ "suspect", TONE_BUSY },   { "draining", TONE_BUSY },  { "drained", TONE_BUSY },
		{ "paused", TONE_BUSY },    { "failed", TONE_BAD },     { "error", TONE_BAD },
		{ "down", TONE_BAD },       { "dead", TONE_BAD },       { "revoked", TONE_BAD },
		{ "expired", TONE_BAD },    { "unresolved", TONE_BAD }, { "unserved", TONE_BAD },
		{ "superseded", TONE_BAD }, { "refused", TONE_BAD },
	};

	for (size_t i = 0; i < ARRAY_LEN(tones); i++)
		if (!strcmp(tones[i].word, state))
			return tones[i].tone;
	return TONE_PLAIN;
}
