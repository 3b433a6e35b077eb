#include "common/base/process_id.h"
#include "tests/check.h"
#include <sys/wait.h>
#include <unistd.h>

static unsigned getpid_calls;

pid_t __real_getpid(void);
pid_t __wrap_getpid(void);

pid_t __wrap_getpid(void)
{
	getpid_calls++;
	return __real_getpid();
}

static void kernel_is_asked_once(void)
{
	pid_t own = getpid();
	CHECK_EQUAL(process_id_get(), own);
	getpid_calls = 0;
	CHECK_EQUAL(process_id_get(), own);
	CHECK_EQUAL(getpid_calls, 0);
}

/* _Fork runs no pthread_atfork handlers. */
static void child_gets_its_own_id(void)
{
	int status = -1;
	pid_t own = process_id_get(), child = _Fork();
	if (child == 0)
		_exit(process_id_get() != getpid());
	AWAIT("the child to end", waitpid(child, &status, WNOHANG) == child);
	CHECK_EQUAL(status, 0);
	CHECK_EQUAL(process_id_get(), own);
}

TESTS("base: process_id", SAY(kernel_is_asked_once), SAY(child_gets_its_own_id))
