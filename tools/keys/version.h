/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The versions of a key, and the protocol by which `craton key create` and `rotate` make one. Pure:
 * no session, no clock.
 *
 * A new version is made pending, which means without any use. The first of its number in creation
 * order wins. The others are destroyed, the winner is switched on, and earlier versions are
 * switched off. A run lists the versions again after each step, so any run can complete the work of
 * another, and none needs a lock.
 *
 * Any holder of the PIN can give a key this label and any id. So a version counts for how it was
 * made, which no client can forge. A pending version of doubtful origin is abandoned, and the next
 * number is used. It is not destroyed, because a live run may be switching it on. */
#pragma once
#include "tools/keys/naming.h"
#include <p11-kit/pkcs11.h>

#define KEY_MECHANISMS_MAX 32

enum version_state {
	VERSION_PENDING, /* it has never had a use */
	VERSION_ON,      /* it encrypts or signs */
	VERSION_OFF,     /* old or retired */
	VERSION_FOREIGN, /* a public object with this label */
	VERSION_UNUSED,  /* it has no use, and no run will give it one */
};

/* CKA_ALLOWED_MECHANISMS. */
struct key_mechanisms {
	size_t count; /* 0: all are allowed */
	CK_MECHANISM_TYPE list[KEY_MECHANISMS_MAX];
};

struct key_version {
	enum version_state state;
	uint32_t number;   /* 0: its id is not that of a version */
	bool is_generated; /* it has a number and CKA_LOCAL, is sensitive, and is not extractable */
	bool is_escrowed;  /* it is generated, but was extractable once */
	bool is_fixed;     /* CKA_MODIFIABLE is false */
	bool is_permanent; /* CKA_DESTROYABLE is false */
	bool is_retired;   /* it has a CKA_END_DATE */
	bool is_renamed;   /* its label is not the key's name */
	CK_OBJECT_CLASS class;

	/* The run sets these. */
	bool is_own;      /* this run has made it */
	bool is_trusted;  /* this run may switch it on */
	bool is_suitable; /* it has all that this run would give its own version */

	/* The protocol does not read these. */
	struct key_id id;
	/* the second is 0 unless the key is pending and has a public half */
	CK_OBJECT_HANDLE handle, public_handle;
	CK_KEY_TYPE type;
	CK_ULONG size;   /* bytes of a secret key */
	bool is_started; /* it has a CKA_START_DATE */
	/* generated, always sensitive, never extractable, and without a use that no version gets */
	bool is_proven;
	/* it has CKA_WRAP_WITH_TRUSTED, which a key that is not extractable has no other use for */
	bool marks_renaming;
	bool is_kmip; /* a search leaves such an object out */
	struct key_mechanisms mechanisms;
};

struct key_versions {
	/* in creation order, but renamed ones last; not NULL after a search; free() */
	struct key_version *list;
	size_t count;
	bool renames; /* a numbered version marks the key as one that renames its versions */
	bool has_kmip_namesake; /* a KMIP object has the label; it is not in the list */
	uint32_t last_number;   /* version_read_last_number; a search leaves it 0 */
};

/* The version that wraps: the highest generated one that is on, and of two with one number the
 * first. Another key wraps only if no generated version has been in use, and it alone is on. NULL
 * if none does. */
const struct key_version *version_find_newest(const struct key_versions *versions);
/* The version that keeps the label: the one that wraps, or else the highest generated one. May be
 * NULL. */
const struct key_version *version_find_current(const struct key_versions *versions);
/* The keys that are on while no generated version has been in use. With `counts_numbered` false,
 * only those of number 0. */
size_t version_count_rivals(const struct key_versions *versions, bool counts_numbered);
/* A version that must be switched off or renamed, so that the name leads to the newest alone. NULL
 * if there is none that can be changed. */
const struct key_version *version_find_superseded(const struct key_versions *versions);
/* The mechanisms that all versions allow, and that a further one inherits. */
struct key_mechanisms version_find_limits(const struct key_versions *versions);
/* Whether `limits` allows all that `mechanisms` does. */
bool key_mechanisms_within(const struct key_mechanisms *mechanisms,
                           const struct key_mechanisms *limits);

enum escrow_choice { ESCROW_UNSAID, ESCROW_WANTED, ESCROW_DROPPED };

struct version_run {
	bool is_rotation;
	enum escrow_choice escrow;
	/* the number to reach; 0 before the first step, then that of the last step */
	uint32_t goal;
};

enum version_action {
	VERSION_MAKE, /* a pending version with the number `goal` */
	VERSION_DESTROY,
	VERSION_ABANDON,
	VERSION_SWITCH_ON,
	VERSION_SWITCH_OFF,
	/* The rest end the run. */
	VERSION_DONE, /* `version` is the result */
	VERSION_LABEL_TAKEN,
	VERSION_NO_KEY,
	VERSION_NEEDS_ESCROW,
	VERSION_EXHAUSTED, /* there is no higher number */
};

struct version_step {
	enum version_action action;
	const struct key_version *version;
	uint32_t goal;
};

/* The list may be out of date, and its states may have been read one by one after the search. */
struct version_step version_next(const struct version_run *run,
                                 const struct key_versions *versions);
