/* `cratond domain replace` is a recovery (tools/commands/recovery_source.h) that also converts the
 * directory to a new domain. It works in these steps:
 *
 * 1. It checks the state, the token, every sealed object and the PINs, and changes nothing.
 * 2. It notes the new domain's number in the state folder, and creates the domain in the token.
 * 3. It builds the converted state in the folder `next`, with a copy of the old state inside it.
 * 4. It syncs the token's files, and commits with one rename (common/base/state/state_next.h).
 *
 * Until the commit the old cluster can start again, and a repeated command continues with the noted
 * domain. A function that fails writes the reason to task->complaint. */
#pragma once
#include "backend/domain/domain_list.h"
#include "backend/key/convert/seal_conversion.h"
#include "common/base/terminal/progress.h"
#include "store/transfer/conversion.h"
#include "tools/commands/commands_private.h"
#include "tools/commands/recovery_source.h"
#include "tools/commands/replace/slot_pins.h"

/* One pass over all sealed objects. */
struct object_pass {
	/* The word for the pass in its progress lines, such as "checking". */
	const char *verb;

	uint64_t done, refused;

	/* A hash chain over the objects with their new seals. */
	uint8_t hash[SHA256_SIZE];

	struct progress progress;
	struct progress_lines lines;
};

struct replace_task {
	const struct options *options;
	const struct node_config *config;
	struct recovery recovery;

	/* The complaint in recovery.refound. */
	struct complaint *complaint;

	/* The end of the old state, and the domains that came before its own. */
	struct directory_place last;
	struct former_domains formers;

	struct last_run *last_run;
	struct slot_pins *pins;

	/* The token's user PIN and settings. The handles are NULL while it is closed. */
	struct secret *pin;
	struct token_config token_config;
	struct token *token;
	struct domain *old_domain, *new_domain;

	uint8_t old_id[DOMAIN_ID_SIZE], new_id[DOMAIN_ID_SIZE];
	enum domain_level level;

	/* The new domain's number in the token. */
	unsigned number;

	/* True if an interrupted run or the operator has already made that domain's keys. */
	bool has_found_keys;

	/* The records of the members' tokens during the first pass, or NULL. */
	struct proof_view *tokens;

	struct sealed_counts counts;
	uint64_t routes[SEAL_ROUTE_COUNT];
	struct object_pass pass;
};

/* ---- replace_state.c: the conditions on the old state */

/* Returns ERR_IO if the disk lacks the space for the conversion. */
enum err replace_check_space(struct replace_task *task);

/* Reads the state folder, and refuses one that is damaged, left behind or not this node's. */
enum err replace_read_state(struct replace_task *task);

/* Returns the domain that an earlier run has replaced, if the node has not run since. Otherwise
 * returns NULL. */
const struct former_domain *replace_find_completed(const struct replace_task *task);

/* Refuses a state that may be an outdated copy, or is only a backup. The token must be open. */
enum err replace_check_history(struct replace_task *task);

/* Returns ERR_REFUSED if another member answers. */
enum err replace_check_stopped(struct replace_task *task);

/* ---- replace_token.c: the two domains */

/* Opens the token and the old domain. */
enum err replace_open_token(struct replace_task *task);

/* Closes the token and its domains, if they are open. */
void replace_close_token(struct replace_task *task);

/* Chooses the new domain's number, and checks that the token can hold that domain. The token is
 * open before the call, and after its success. */
enum err replace_plan_domain(struct replace_task *task);

/* Creates the new domain, and opens the token with both domains. */
enum err replace_create_domain(struct replace_task *task);

/* Removes the new domain if this run has created it. No commit may have been attempted. */
void replace_discard_domain(struct replace_task *task);

/* ---- replace_objects.c: the sealed objects */

/* Lists the objects that the token cannot convert, and returns ERR_REFUSED if there are any. */
enum err replace_check_objects(struct replace_task *task);

/* Builds the new state, and verifies that it holds exactly the objects that were proved. Sets *era
 * to the era that the state begins. */
enum err replace_convert_state(struct replace_task *task, uint64_t *era);

/* ---- replace_report.c: the output */

/* Prints the state's node, domain, position and number of objects. */
void replace_show_state(const struct replace_task *task);

/* Prints the effects that the operator is to confirm. */
void replace_show_effects(const struct replace_task *task);

/* Warns if another member may be ahead, or if the operator may be repeating a complete run. */
void replace_show_doubts(const struct replace_task *task);

/* Prints the result of the replacement that began `era`, and the next steps. */
void replace_show_result(const struct replace_task *task, uint64_t era);

/* ---- replace.c */

/* Keeps `domain replace` and `domain retire` from running at the same time for one node. The state
 * folder's own lock cannot do that, because `retire` runs beside the node. The caller closes *fd
 * unless it is -1. Returns ERR_BUSY if another command has the lock. */
enum err replace_lock_domains(const struct node_config *config, int *fd,
                              struct complaint *complaint);
