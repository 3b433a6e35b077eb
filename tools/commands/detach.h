/* A command whose work continues in the background once it has succeeded. The process that the
 * operator started is the parent: it keeps the operator's rights, waits, and shows the child's
 * progress. Until the child has detached, it ends with the parent. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"

#define DETACH_REQUEST_SIZE_MAX (128u << 10)

struct detach_link; /* the child's link to the parent */

struct detach_job {
	/* in the child; returns its exit status */
	int (*run)(void *context, struct detach_link *link);
	/* in the parent, for detach_call */
	enum err (*serve)(void *context, const struct bytes *request, struct complaint *complaint);
	void *context;
};

/* Returns 0 when the child has detached, else its exit status. Call it before there are threads. */
int detach_run(const struct detach_job *job);

/* Ties the child to the parent again after a change of user, at which the kernel forgets the
 * tie. */
void detach_tie(struct detach_link *link);
/* Names the current wait, which is shown if it lasts for a second. */
void detach_show_wait(struct detach_link *link, const char *text);
void detach_show_line(struct detach_link *link, const char *text);
/* Returns the result of the parent's `serve`, or ERR_CLOSED. */
enum err detach_call(struct detach_link *link, const struct bytes *request,
                     struct complaint *complaint);
/* The work has succeeded: the child continues without the parent and its terminal. */
void detach_complete(struct detach_link *link);
