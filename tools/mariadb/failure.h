/* SPDX-License-Identifier: GPL-2.0-only */
/* The reason why a step has failed, for the error log and the status variable. */
#pragma once
#include <stdbool.h>

/* The causes for which the earlier envelope is tried. */
enum failure_cause {
	CAUSE_OTHER,
	CAUSE_VIEW_OUTDATED,  /* no member is in contact with a majority */
	CAUSE_MASTER_LACKING, /* by a current view */
	/* the file is damaged, or another key has the id of its master version */
	CAUSE_NOT_AUTHENTIC,
};

struct failure {
	enum failure_cause cause;
	bool is_transient; /* the step may succeed later without an administrator */
	char text[480];    /* MariaDB cuts a message at 512 bytes */
};

/* Records a permanent failure. Control characters become `?`. */
void failure_set(struct failure *failure, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* The same as an expression, for `return FAIL(…)`. */
#define FAIL(...) (failure_set(__VA_ARGS__), false)
