/* kill-at N COMMAND...: kill_at.h for any program. Exits with the command's status; with 137 where
 * the command was killed. */
#include "tests/support/kill_at.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static void run(void *context)
{
	char **command = context;
	execvp(command[0], command);
	perror(command[0]);
	_exit(127);
}

int main(int argc, char **argv)
{
	int status;
	if (argc < 3 || !kill_at((unsigned)strtoul(argv[1], NULL, 10), run, argv + 2, &status)) {
		fprintf(stderr, argc < 3 ? "usage: kill-at N COMMAND...\n"
		                         : "kill-at: processes can't be traced here\n");
		return 126;
	}
	return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}
