/* The cratond process. It starts a node, serves, and stops when a signal tells it to. */
#pragma once
#include "node/config/config.h"
#include <sys/types.h>

/* Callbacks for a command that starts a node and waits until the node serves. */
struct daemon_events {
	/* Reports in `text` what the node is waiting for. Several threads may call this. */
	void (*waits)(void *context, const char *text);

	/* Reports in `text` why the node ends with an error, or gives a warning. */
	void (*fails)(void *context, const char *text);

	/* Reports that the node has begun to serve. */
	void (*serves)(void *context);

	void *context;
};

/* Runs the node until it is told to stop or fails to start, and returns the exit status for the
 * process. An error at the start is printed as one line on stderr. `events` may be NULL. If a
 * thread is stuck in the token when the node stops, the function calls _exit instead of
 * returning. */
int daemon_run(const struct node_config *config, const struct daemon_events *events);

/* Returns the exit status from sysexits.h that stands for `err`:
 * - 0 for ERR_OK,
 * - 78 for settings, files or a token that an operator must correct,
 * - 75 if something is in use,
 * - 69 for a token that is missing or fails,
 * - 65 for damaged state,
 * - 71 for all other errors. */
int exit_status(enum err err);

/* Prints the error message in `complaint` to stderr unless `err` is ERR_OK, and returns
 * exit_status(err). */
int exit_report(enum err err, const struct complaint *complaint);

/* Signals the running node with the pid `node` to reload its TLS files, and waits for its reply.
 * Returns ERR_CONFIG or ERR_NOT_YET if the node cannot use the files, and ERR_CLOSED if it cannot
 * be signalled. Returns ERR_TIMEOUT if the files are good but the node does not reply. */
enum err reload_request(const struct node_config *config, pid_t node, struct complaint *complaint);

/* ---- The takeover from a background process (takeover.c).
 *
 * `cratond join` leaves its node running in the background. A later start of the same node, by hand
 * or by its service, ends that process, waits until it is gone and takes over the state folder. */

/* The file in the state folder to which a node in the background logs. */
#define BACKGROUND_LOG_FILE "cratond.log"

/* Redirects stdout and stderr to BACKGROUND_LOG_FILE in the state folder, and stdin to /dev/null.
 * Returns false with errno set on failure. */
bool takeover_redirect_output(const struct node_config *config);

/* Marks this process as a background node that a later start of the same node may end. The mark is
 * a lock on a file in the state folder, which the process holds until it exits. Returns ERR_IO if
 * the file cannot be locked. */
enum err takeover_offer(const struct node_config *config, struct complaint *complaint);

/* Returns the pid of the node that runs in the background on this state folder and has allowed a
 * later start to end it (takeover_offer). Returns 0 if there is none. */
pid_t takeover_find(const struct node_config *config);

/* Sends SIGTERM to the node that `cratond join` has left running in the background on this state
 * folder, if there is one, and waits until it has exited. Waits for at most twice [limits] stop
 * plus 5 s. */
void takeover_take(const struct node_config *config);
