/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The versions of a key, and the protocol by which `craton key create` and `rotate` make one. Pure: no session, no clock.
 *
 * All versions have the same label. A new one is made pending, which means without any use. The first of its number in creation order wins.
 * The others are destroyed, the winner is switched on, and earlier versions are switched off. A run lists the versions again after each
 * step, so any run can complete the work of another, and none needs a lock. */
#pragma once
#include "keys/naming.h"
#include <p11-kit/pkcs11.h>

enum version_state {
	VERSION_PENDING, /* it has never had a use */
	VERSION_ON,      /* it encrypts or signs */
	VERSION_OFF,     /* old or retired */
	VERSION_FOREIGN, /* another key or a certificate with this label */
};

struct key_version {
	enum version_state state;
	uint32_t number;      /* 0: the key was made by another program */
	bool is_escrowed;
	bool is_fixed;        /* CKA_MODIFIABLE is false */
	bool is_own;          /* this run has made it */
	bool has_escrow_file; /* for this run's recipient, in this run's folder */

	/* The protocol does not read these. */
	struct key_id id;
	CK_OBJECT_HANDLE handle, public_handle; /* the second is 0 unless the key has a public half */
	CK_OBJECT_CLASS class;
	CK_KEY_TYPE type;
	CK_ULONG size;                          /* bytes of a secret key */
};

struct key_versions {
	struct key_version *list; /* in creation order; not NULL after a search; free() */
	size_t count;
};

/* The version that wraps: the highest that is on, and of two with one number the first. NULL if none is on. */
const struct key_version *version_find_newest(const struct key_versions *versions);

enum escrow_choice { ESCROW_UNSAID, ESCROW_WANTED, ESCROW_DROPPED };

struct version_run {
	bool is_rotation;
	enum escrow_choice escrow;
	uint32_t goal; /* the number to reach; 0 before the first step, then that of the last step */
};

enum version_action {
	VERSION_MAKE,       /* a pending version with the number `goal` */
	VERSION_DESTROY,
	VERSION_SWITCH_ON,
	VERSION_SWITCH_OFF,
	/* The rest end the run. */
	VERSION_DONE,       /* `version` is the result */
	VERSION_LABEL_TAKEN,
	VERSION_NO_KEY,
	VERSION_NEEDS_ESCROW,
	VERSION_EXHAUSTED,  /* there is no higher number */
};

struct version_step {
	enum version_action action;
	const struct key_version *version;
	uint32_t goal;
};

/* The list may be out of date, and its states may have been read one by one after the search. */
struct version_step version_next(const struct version_run *run, const struct key_versions *versions);
