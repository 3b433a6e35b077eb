/* The decisions of `craton key rotate --due` about one master key. All functions are pure.
 *
 * The steps are those of tools/keys/version.h, with two differences that keep concurrent runs to
 * one new version. A run only ever replaces the version that it has first found due. And it never
 * skips a pending version with the next number, because another run may be switching that one on.
 */
#pragma once
#include "tools/keys/interface.h"
#include "tools/keys/version.h"

enum due_verdict {
	/* Perform the step, list the versions again, and repeat the call. */
	DUE_PROCEED,

	/* The key needs no change. */
	DUE_SETTLED,

	/* ---- obstacles that normally end by themselves */

	DUE_NO_BACKUP,
	DUE_UNKNOWN_BACKUP,

	/* Another run has begun the next version, and this run cannot verify it or its escrow. */
	DUE_OTHER_RUN,

	/* ---- obstacles that need an operator */

	/* The key is resident or another program's, and an application may encrypt with it. */
	DUE_FOREIGN_KEY,

	DUE_EXTRACTABLE,

	/* A rotation would for the first time leave two keys with one label, which stops Java. */
	DUE_SHARED_LABEL,

	DUE_NEEDS_ESCROW,

	/* The key is in escrow for another recipient than the run's, or does not tell for which. */
	DUE_OTHER_RECIPIENT,
	DUE_UNKNOWN_RECIPIENT,

	DUE_EXHAUSTED,
};

/* The facts about the version that wraps (version_find_newest). */
struct due_facts {
	/* True if a node has judged it due, and it is the version that this run has begun with. */
	bool is_due;

	/* The obstacle to writing an escrow file for this key, or DUE_PROCEED. */
	enum due_verdict escrow_obstacle;

	/* A CK_CRATON_BACKUP_* value. */
	CK_ULONG backup_state;
};

/* Returns the version whose escrow the next version continues, or NULL if that needs none. */
const struct key_version *due_find_escrowed(const struct key_versions *versions);

/* Returns the obstacle that keeps every unattended run from replacing `present`, or DUE_PROCEED. */
enum due_verdict due_find_obstacle(const struct key_versions *versions,
                                   const struct key_version *present);

/* Decides the next step, which is valid only with DUE_PROCEED. */
enum due_verdict due_next(const struct key_versions *versions, const struct due_facts *facts,
                          struct version_step *step);
