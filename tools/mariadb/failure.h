/* SPDX-License-Identifier: GPL-2.0-only */
/* The description of a failure in the MariaDB plugin. Its text goes to the server's error log and
 * to the status variable craton_last_error. */
#pragma once
#include <stdbool.h>

/* The class of a failure. If the key file cannot be unwrapped for any cause but CAUSE_OTHER, a
 * starting server tries PATH.earlier, the copy under an earlier master key version. */
enum failure_cause {
	/* The failure has none of the causes below. */
	CAUSE_OTHER,

	/* No member is in contact with a majority, so the plugin may not see the latest master key
	 * version. */
	CAUSE_VIEW_OUTDATED,

	/* The slot lacks the master key version that the file needs, or cannot decrypt with it. An
	 * up-to-date view of the slot has confirmed this. */
	CAUSE_MASTER_LACKING,

	/* The file does not decrypt. Either it is damaged, or a different key has the CKA_ID of its
	 * master key version. */
	CAUSE_NOT_AUTHENTIC,
};

struct failure {
	enum failure_cause cause;

	/* True if the failed step may succeed later without an administrator's help. */
	bool is_transient;

	/* The message for the administrator. It is kept short because MariaDB truncates a message
	 * at 512 bytes. */
	char text[480];
};

/* Fills `failure` with the formatted message, as a permanent failure with the cause CAUSE_OTHER.
 * Control characters in the message are replaced by `?`. */
void failure_set(struct failure *failure, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Calls failure_set and evaluates to false, so that a function can end with `return FAIL(…)`. */
#define FAIL(...) (failure_set(__VA_ARGS__), false)
