/* Runs a command whose work continues in the background once it has succeeded, such as `cratond
 * join`. The work runs in a child process. The parent is the process that the operator started. It
 * keeps the operator's privileges, waits, and shows the child's progress. If the parent ends before
 * the child has detached, the child is terminated too. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"

/* The size of the largest request that the child may pass to detach_call, in bytes. */
#define DETACH_REQUEST_SIZE_MAX (128u << 10)

/* The child's connection to its parent. */
struct detach_link;

struct detach_job {
	/* Does the work in the child process, and returns the child's exit status. It calls
	 * detach_complete once the work has succeeded. */
	int (*run)(void *context, struct detach_link *link);

	/* Runs in the parent process, and handles a request that the child has sent with
	 * detach_call. */
	enum err (*serve)(void *context, const struct bytes *request, struct complaint *complaint);

	/* The first argument of `run` and `serve`. */
	void *context;
};

/* Starts a child process for `job`, and waits until the child detaches or ends. Returns 0 if the
 * child has detached. Otherwise returns an exit status that is not 0, normally the child's. Call it
 * before any thread starts. */
int detach_run(const struct detach_job *job);

/* Makes the child receive SIGTERM when its parent ends. The child must call this after it has
 * changed its user, because the kernel then clears that setting. If the parent has ended already,
 * the child exits at once. */
void detach_tie(struct detach_link *link);

/* Tells the parent what the child is waiting for. The parent prints `text` to stderr if the wait
 * lasts for a second. An empty `text` ends the wait. */
void detach_show_wait(struct detach_link *link, const char *text);

/* Has the parent print `text` as a line to stderr. */
void detach_show_line(struct detach_link *link, const char *text);

/* Sends `request` from the child to the parent, and returns the result of the job's `serve`
 * callback there. Returns ERR_CLOSED if the parent cannot be reached. */
enum err detach_call(struct detach_link *link, const struct bytes *request,
                     struct complaint *complaint);

/* Tells the parent that the work has succeeded. The child then continues on its own, without the
 * parent and without its terminal. */
void detach_complete(struct detach_link *link);
