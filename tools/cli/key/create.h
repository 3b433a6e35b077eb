/* The steps of `craton key create` and `craton key rotate`, which `craton key rotate --due` also
 * performs. tools/keys/version.h explains the protocol. */
#pragma once
#include "tools/cli/key/escrow.h"
#include "tools/cli/key/kind.h"

/* The work of one command on one key. */
struct key_create_task {
	const struct options *options;
	struct key_session session;

	/* The version to make. Its id is that of the version that this run has made last. A
	 * rotation fills in the rest after each search. */
	struct key_order order;

	/* The value of --mechanisms. */
	struct key_mechanisms asked;

	struct version_run run;

	/* The recipient and the folder, which are used only with ESCROW_WANTED. */
	struct escrow escrow;

	/* The version that this run has made last, or 0. */
	CK_OBJECT_HANDLE own;

	/* The result of the first search. While it is empty, every version must prove its origin.
	 */
	struct key_versions first;

	bool are_members_checked, has_switched_on;

	/* True once the rotation has passed the checks of tools/cli/key/period/by_label.h. */
	bool is_permitted;
};

/* Gives the task's order the size, mechanisms and naming of `versions`, and reads their
 * `last_number`. A rotation calls it after each search. */
enum err key_create_inherit(struct key_create_task *creation, struct key_versions *versions,
                            struct complaint *complaint);

/* Sets `is_own`, `is_trusted` and `is_suitable` of each version. If the task's own version has lost
 * against another run's, its escrow file is removed. */
void key_create_annotate(const struct key_create_task *creation, struct key_versions *versions);

/* Performs a step that does not end the run. */
enum err key_create_perform(struct key_create_task *creation, const struct key_versions *versions,
                            struct version_step step, struct complaint *complaint);

/* Records the number of the new version `result`, if the rotation has skipped a number. */
void key_create_record_number(const struct key_create_task *creation,
                              const struct key_versions *versions,
                              const struct key_version *result);

/* Returns the identity with which the task reaches most members. */
struct admin *key_create_choose_identity(struct key_create_task *creation);

/* Runs `craton key rotate LABEL`. */
enum err key_create_rotate(const struct options *options, struct complaint *complaint);
