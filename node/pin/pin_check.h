/* Checking and changing the user PIN of the node's token. A process that is logged in cannot verify
 * a PIN, so a worker does it (backend/worker/worker.h).
 *
 * A check cannot lock the token. It tries no PIN that the token has refused
 * (node/pin/pin_history.h), none if it could not record a refusal, and none while the token
 * announces its final try. A refused PIN is tried again only if the token shows that another
 * program has logged in since. */
#pragma once
#include "node/config/config.h"
#include "node/pin/pin_history.h"
#include <limits.h>

/* The file from which the node's next start takes the token's PIN. */
struct pin_file {
	enum {
		PIN_FILE_NONE,    /* the PIN is in a variable, or in a credential from elsewhere */
		PIN_FILE_SETTING, /* [token] pin_file */
		/* the packaged unit's token.pin: the service gets a copy when it starts, and may
		 * not read the file */
		PIN_FILE_CREDENTIAL,
	} kind;
	char path[PATH_MAX];
};

void pin_file_find(const struct node_config *config, struct pin_file *out);
/* Identifies a version of a file without reading it; renaming keeps it. Zero: there is no such
 * file. */
struct id pin_file_stamp(const char *path);

struct pin_check {
	const struct node_config *config;
	const struct secret *cluster_secret;
	const struct secret *pin; /* NULL only with new_pin: it is not known */
	/* with this PIN; a refusal then means that the token has a new one, which may be among
	 * those refused earlier */
	bool has_logged_in;
	/* the stamp of the file with the PIN, to record the verdict for it; zero: none */
	struct id file_stamp;
	/* pin_check_run only: the token gets this PIN, unless it has it already. The verdict and
	 * the file are this PIN's */
	const struct secret *new_pin;
	/* the token's PIN is then not changed: NSS, for one, fails or crashes in a process that is
	 * logged in with the old one */
	bool is_node_running;
	/* pin_check_run only: the worker's first step; may be NULL */
	enum err (*switch_user)(const struct node_config *config, struct complaint *complaint);
};

/* For a process without threads. Every verdict but PIN_ACCEPTED has a complaint. */
enum pin_verdict pin_check_run(const struct pin_check *check, struct complaint *complaint);
/* For a running node. The worker is cancelled when `*is_wanted` becomes false. */
enum pin_verdict pin_check_run_in_node(const struct pin_check *check, const _Atomic bool *is_wanted,
                                       struct complaint *complaint);

/* For main(): the worker of pin_check_run_in_node. Returns the exit status. */
bool pin_check_is_worker(int argc, char *const argv[]);
int pin_check_serve(void);
