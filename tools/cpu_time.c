/*
 * cpu_time COMMAND... -- runs a command, and prints the CPU time that it used on stderr.
 *
 * The time includes daemons that the command started and stopped, such as Kubo nodes.  Their parents
 * exit first, so time(1) would miss them; here they become children of this process.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_CANNOT_RUN = 127, EXIT_SIGNAL_BASE = 128 };

static int fail(const char *what)
{
	fprintf(stderr, "cpu_time: %s: %s\n", what, strerror(errno));
	return EXIT_CANNOT_RUN;
}

static double seconds(struct timeval time)
{
	return (double)time.tv_sec + (double)time.tv_usec / 1e6;
}

int main(int argc, char **argv)
{
	struct rusage used;
	pid_t command, ended;
	int status;

	if (argc < 2) {
		fputs("usage: cpu_time COMMAND...\n", stderr);
		return 2;
	}
	if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
		return fail("prctl");
	command = fork();
	if (command < 0)
		return fail("fork");
	if (command == 0) {
		execvp(argv[1], argv + 1);
		_exit(fail(argv[1]));
	}
	/* These go to the whole process group.  The command needs time to stop its servers. */
	signal(SIGTERM, SIG_IGN);
	signal(SIGINT, SIG_IGN);
	do {
		ended = wait(&status);
		if (ended < 0)
			return fail("wait");
	} while (ended != command);

	if (WIFSIGNALED(status))
		fprintf(stderr, "\nError: ended by a signal: %s\n", strsignal(WTERMSIG(status)));
	getrusage(RUSAGE_CHILDREN, &used);
	fprintf(stderr, "\ncpu_time: %.2f s\n", seconds(used.ru_utime) + seconds(used.ru_stime));
	return WIFSIGNALED(status) ? EXIT_SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status);
}
