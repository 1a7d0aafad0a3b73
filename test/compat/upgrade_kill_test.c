/* Upgrades a released RocksDB store, killed before each system call that changes a file. */
#include <signal.h>
#include <stdio.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/ptrace.h>

#include "fault/rocksdb_fixture.h"
#include "store/kv/format.h"

static const char *archive;

static void unpack(const char *into)
{
	int status;
	pid_t child = fork();

	if (child == 0) {
		execlp("tar", "tar", "-xzf", archive, "--no-same-owner", "--strip-components=1",
		       "-C", into, NULL);
		_exit(127);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

struct dump {
	enum table table;
	struct buf *out;
};

static bool dump_row(void *ctx, const void *row)
{
	const struct dump *d = ctx;
	const struct table_schema *schema = table_schema(d->table);

	buf_add_str(d->out, schema->name);
	for (int i = 0; i < schema->n_groups; i++) {
		uint8_t group = (uint8_t)(schema->n_groups > 1 ? i + 1 : 0);

		format_key(d->table, row, group, d->out);
		format_value(d->table, row, group, d->out);
	}
	return true;
}

/* Every row of every table. */
static void dump_store(const char *path, bool read_only, struct buf *out)
{
	const struct store_rocksdb_options options = { .path = path, .read_only = read_only };
	struct store_backend *b;
	struct err err = { 0 };

	if (!store_rocksdb_open(&options, &b, &err))
		fail_msg("%s", err.text);
	for (int t = 0; t < TABLE_COUNT; t++) {
		const struct store_query all = { .table = (enum table)t };

		assert_true(
			b->ops->read(b, &all, dump_row, &(struct dump){ all.table, out }, &err));
	}
	b->ops->close(b);
}

static void assert_rows(const char *path, bool read_only, const struct buf *expected)
{
	CLEANUP(buf_free) struct buf found = { 0 };

	dump_store(path, read_only, &found);
	assert_true(slice_eq(buf_slice(&found), buf_slice(expected)));
}

static bool changes_a_file(const struct ptrace_syscall_info *call)
{
	static const uint64_t calls[] = {
		SYS_write,     SYS_pwrite64,  SYS_fsync,    SYS_fdatasync,
		SYS_ftruncate, SYS_renameat2, SYS_unlinkat,
#ifdef SYS_rename
		SYS_rename,    SYS_renameat,  SYS_unlink,
#endif
	};

	for (size_t i = 0; i < ARRAY_LEN(calls); i++)
		if (call->op == PTRACE_SYSCALL_INFO_ENTRY && call->entry.nr == calls[i])
			return true;
	return false;
}

/* Opens the store in a traced child and kills it at call number `at`; false if it finished. */
static bool upgrade_and_kill(const char *path, unsigned at)
{
	struct ptrace_syscall_info call;
	struct store_backend *b;
	struct err err;
	pid_t child = fork();
	int status;

	if (child == 0) {
		ptrace(PTRACE_TRACEME, 0, NULL, NULL);
		raise(SIGSTOP);
		_exit(!store_rocksdb_open(&(struct store_rocksdb_options){ .path = path }, &b,
					  &err));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(ptrace(PTRACE_SETOPTIONS, child, NULL, PTRACE_O_TRACESYSGOOD), 0);
	for (unsigned n = 0; n <= at; n += changes_a_file(&call)) {
		assert_int_equal(ptrace(PTRACE_SYSCALL, child, NULL, NULL), 0);
		assert_int_equal(waitpid(child, &status, 0), child);
		if (!WIFSTOPPED(status)) {
			assert_int_equal(status, 0);
			return false;
		}
		assert_true(ptrace(PTRACE_GET_SYSCALL_INFO, child, sizeof(call), &call) > 0);
	}
	kill(child, SIGKILL);
	assert_int_equal(waitpid(child, &status, 0), child);
	return true;
}

static bool format_says(const char *path, const char *text)
{
	struct files files;
	const struct buf *format;
	bool found;

	read_dir(path, &files);
	format = &find_file(&files, "FORMAT")->bytes;
	found = memmem(format->ptr, format->len, text, strlen(text)) != NULL;
	free_files(&files);
	return found;
}

/* Writes happen in a child, so that no RocksDB thread of this process holds a lock at a fork. */
static void in_child(void (*check)(const char *path, const struct buf *rows), const char *path,
		     const struct buf *rows)
{
	pid_t child = fork();
	int status;

	if (child == 0) {
		setenv("CMOCKA_TEST_ABORT", "1", 1);
		check(path, rows);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

static bool is_upgraded(const char *path)
{
	char ready[32];

	snprintf(ready, sizeof(ready), "format %d\nstate ready", STORE_ROCKSDB_FORMAT);
	return format_says(path, ready);
}

static void check_recovery(const char *path, const struct buf *rows)
{
	assert_rows(path, true, rows);
	assert_rows(path, false, rows);
	assert_true(is_upgraded(path));
	assert_rows(path, true, rows);
}

static void a_kill_at_any_point_of_the_upgrade_loses_nothing(void **state)
{
	struct fixture *f = *state;
	CLEANUP(buf_free) struct buf rows = { 0 };
	unsigned at = 0, inside_step = 0;
	struct files released;
	bool killed;

	assert_int_equal(mkdir(f->copy, 0700), 0);
	unpack(f->copy);
	read_dir(f->copy, &released);
	dump_store(f->copy, true, &rows);
	assert_false(is_upgraded(f->copy));
	assert_true(rows.len > 4000);
	do {
		write_dir(f->dir, &released);
		killed = upgrade_and_kill(f->dir, at++);
		inside_step += format_says(f->dir, "upgrading");
		in_child(check_recovery, f->dir, &rows);
	} while (killed);
	print_message("%u kills, %u of them inside the step\n", at - 1, inside_step);
	assert_true(inside_step >= 3);
	free_files(&released);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = { T(a_kill_at_any_point_of_the_upgrade_loses_nothing) };

	if (argc != 2)
		return 2;
	archive = argv[1];
	return cmocka_run_group_tests_name("compat/upgrade_kill", tests, NULL, NULL);
}
