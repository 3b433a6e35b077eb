/* An fsync that fails when the test says so. For one file of a program that is linked with
 * --wrap=fsync. */
#pragma once
#include "common/base/err.h"
#include "tests/check.h"
#include <errno.h>

static _Thread_local unsigned syncs_until_failure; /* 0: none fails */

int __real_fsync(int fd);
int __wrap_fsync(int fd);

int __wrap_fsync(int fd)
{
	if (!syncs_until_failure || --syncs_until_failure)
		return __real_fsync(fd);
	errno = EIO;
	return -1;
}

/* Checks the result of an operation: ERR_IO if an fsync has failed, otherwise ERR_OK. Returns
 * whether one has failed. */
static inline bool check_sync_result(enum err err)
{
	bool has_failed = syncs_until_failure == 0;
	syncs_until_failure = 0;
	CU_ASSERT_EQUAL(err, has_failed ? ERR_IO : ERR_OK);
	return has_failed;
}

/* Repeats `attempt` with its first fsync failing, then its second, until none is left. The attempt
 * sets syncs_until_failure to `call` just before its operation, and returns check_sync_result. */
static inline void fail_each_sync(bool (*attempt)(unsigned call))
{
	unsigned call = 1;
	while (attempt(call))
		call++;
	CU_ASSERT(call > 1);
}
