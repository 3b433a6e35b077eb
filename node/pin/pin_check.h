/* Checks and changes the user PIN of the node's token. A process that is logged in cannot verify a
 * PIN, so a worker process does it (backend/worker/worker.h).
 *
 * A check cannot lock the token. It never tries a PIN that the token has refused before
 * (node/pin/pin_history.h). It tries no PIN at all if it could not record a refusal, or while the
 * token reports its final try. A refused PIN is tried again only if the token shows that another
 * program has logged in since. */
#pragma once
#include "node/config/config.h"
#include "node/pin/pin_history.h"
#include <limits.h>

/* The file from which the node's next start will read the token's PIN. */
struct pin_file {
	enum {
		/* No file is known. The PIN comes from an environment variable, or from a
		 * credential whose source the node does not know. */
		PIN_FILE_NONE,

		/* The setting [token] pin_file names the file. */
		PIN_FILE_SETTING,

		/* The file is token.pin of the packaged systemd unit. The service gets a copy of it
		 * at its start, and is not allowed to read the file itself. */
		PIN_FILE_CREDENTIAL,
	} kind;
	char path[PATH_MAX];
};

/* Finds the file from which a node with these settings reads the token's PIN. If there is none,
 * out->kind is PIN_FILE_NONE and out->path is empty. */
void pin_file_find(const struct node_config *config, struct pin_file *out);

/* Returns a stamp that identifies the present version of the file without reading it. The stamp is
 * a hash of the inode, size and modification time, so renaming the file does not change it. Returns
 * all zeros if the file does not exist. */
struct id pin_file_stamp(const char *path);

/* The parameters of one check or change of the token's PIN. */
struct pin_check {
	const struct node_config *config;

	/* The cluster secret, which is the key for the digests of refused PINs. */
	const struct secret *cluster_secret;

	/* The PIN to check. It may be NULL only if `new_pin` is set and the old PIN is unknown. */
	const struct secret *pin;

	/* True if the node has logged in with `pin` before. A refusal then means that the token has
	 * a new PIN, which may be one that it refused earlier. So in that case the check clears its
	 * saved list of refused PINs, which it would otherwise never try again. */
	bool has_logged_in;

	/* The version of the file that holds the PIN, as a hash of its inode, size and modification
	 * time (pin_file_stamp). The check's result is recorded for this version of the file. If
	 * the hash is all zeros, no result is recorded. */
	struct id file_stamp;

	/* A PIN to set on the token, unless the token has it already, or NULL. The result and
	 * `file_stamp` then refer to this PIN. Only pin_check_run uses this field. */
	const struct secret *new_pin;

	/* True if the node is running. The token's PIN is then not changed, because some modules,
	 * such as NSS, fail or crash in a process that is logged in with the old PIN. */
	bool is_node_running;

	/* A function that the worker calls first, to switch to another user, or NULL. Only
	 * pin_check_run uses this field. */
	enum err (*switch_user)(const struct node_config *config, struct complaint *complaint);
};

/* Checks or changes the PIN in a forked worker, and returns the result. The calling process must
 * have no other threads. For every result except PIN_ACCEPTED, `complaint` holds a message for the
 * operator. */
enum pin_verdict pin_check_run(const struct pin_check *check, struct complaint *complaint);

/* Checks the PIN for a running node, in a worker that is a new process of cratond. The worker is
 * cancelled when `*is_wanted` becomes false. For every result except PIN_ACCEPTED, `complaint`
 * holds a message for the operator. */
enum pin_verdict pin_check_run_in_node(const struct pin_check *check, const _Atomic bool *is_wanted,
                                       struct complaint *complaint);

/* Returns true if the arguments of main() show that pin_check_run_in_node has started this process
 * as its worker. main() must then call pin_check_serve. */
bool pin_check_is_worker(int argc, char *const argv[]);

/* Runs the worker process that checks the PIN, and returns its exit status. */
int pin_check_serve(void);
