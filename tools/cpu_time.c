/*
 * cpu_time COMMAND... -- runs a command, and prints the CPU time that it used on stderr.
 *
 * The time includes daemons that the command started and stopped, such as Kubo nodes.  Their parents
 * exit first, so time(1) would miss them; here they become children of this process.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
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

/* Meson kills a test half a second after SIGTERM, which is too soon for it to stop its daemons. */
static void kill_daemons(pid_t command)
{
	char path[64], word[16];
	FILE *children;

	snprintf(path, sizeof(path), "/proc/self/task/%d/children", getpid());
	children = fopen(path, "re");
	if (!children) {
		fail(path);
		return;
	}
	while (fscanf(children, "%15s", word) == 1) {
		const pid_t child = (pid_t)strtol(word, NULL, 10);

		if (child > 0 && child != command)
			kill(child, SIGKILL);
	}
	fclose(children);
}

/* Returns the command's status.  The signals in `awaited` are blocked. */
static int await(pid_t command, const sigset_t *awaited)
{
	for (;;) {
		const int received = sigwaitinfo(awaited, NULL);
		pid_t ended;
		int status;

		/* The command got the signal too, because it is in the same process group. */
		if (received == SIGTERM || received == SIGINT)
			kill_daemons(command);
		while ((ended = waitpid(-1, &status, WNOHANG)) > 0)
			if (ended == command)
				return status;
	}
}

int main(int argc, char **argv)
{
	struct rusage used;
	sigset_t awaited, before;
	pid_t command;
	int status;

	if (argc < 2) {
		fputs("usage: cpu_time COMMAND...\n", stderr);
		return 2;
	}
	if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
		return fail("prctl");
	sigemptyset(&awaited);
	sigaddset(&awaited, SIGCHLD);
	sigaddset(&awaited, SIGINT);
	sigaddset(&awaited, SIGTERM);
	sigprocmask(SIG_BLOCK, &awaited, &before);
	command = fork();
	if (command < 0)
		return fail("fork");
	if (command == 0) {
		sigprocmask(SIG_SETMASK, &before, NULL);
		execvp(argv[1], argv + 1);
		_exit(fail(argv[1]));
	}
	status = await(command, &awaited);
	if (WIFSIGNALED(status))
		fprintf(stderr, "\nError: ended by a signal: %s\n", strsignal(WTERMSIG(status)));
	getrusage(RUSAGE_CHILDREN, &used);
	fprintf(stderr, "\ncpu_time: %.2f s\n", seconds(used.ru_utime) + seconds(used.ru_stime));
	return WIFSIGNALED(status) ? EXIT_SIGNAL_BASE + WTERMSIG(status) : WEXITSTATUS(status);
}
