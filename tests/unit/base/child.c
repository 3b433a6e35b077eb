/* The child is this program, with an argument. */
#include "base/child.h"
#include "tests/check.h"
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define GREETING "hello"

/* Writes to descriptor 3, and then waits for ever. */
__attribute__((constructor)) static void become_child(int argc, char **argv)
{
	if (argc != 2 || strcmp(argv[1], "child") != 0)
		return;
	bool is_written = write(3, GREETING, sizeof GREETING) == sizeof GREETING;
	close(3);
	while (is_written && fcntl(4, F_GETFD) < 0)
		pause();
	_exit(1);
}

static int ends[2];
static pid_t pid;

static void *start_and_end(void *context)
{
	char *arguments[] = { "child", "child", NULL };
	const int fds[] = { STDIN_FILENO, STDERR_FILENO, STDERR_FILENO, ends[1] };
	char text[sizeof GREETING] = "";
	(void)context;
	pid = child_start(arguments, fds, 4);
	CU_ASSERT(pid > 0);
	CU_ASSERT_EQUAL(read(ends[0], text, sizeof text), sizeof text);
	CU_ASSERT_STRING_EQUAL(text, GREETING);
	return NULL;
}

static void child_ends_with_the_thread_that_started_it(void)
{
	pthread_t thread;
	int status = 0;
	CU_ASSERT_EQUAL_FATAL(pipe2(ends, O_CLOEXEC), 0);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, start_and_end, NULL), 0);
	AWAIT_THREAD(thread, NULL);
	AWAIT("the child to end", waitpid(pid, &status, WNOHANG) == pid);
	CU_ASSERT_TRUE(WIFSIGNALED(status));
	CU_ASSERT_EQUAL(WTERMSIG(status), SIGKILL);
	close(ends[0]);
	close(ends[1]);
}

TESTS("child", SAY(child_ends_with_the_thread_that_started_it))
