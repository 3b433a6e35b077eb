/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* The versions of a key as the slot has them, and the changes that tools/keys/version.h plans.
 *
 * Only private objects count as versions: a client needs no PIN to create a public one with any
 * label, id and value. */
#pragma once
#include "tools/keys/slot.h"
#include "tools/keys/version.h"

enum version_scope {
	VERSIONS_OF_ANY_TYPE, /* all keys and certificates */
	VERSIONS_OF_MASTER,   /* AES keys */
	/* AES keys that encrypt at the moment of the search; their state is VERSION_ON */
	VERSIONS_THAT_WRAP,
};

/* Finds renamed versions too. out->list is the caller's, also after an error. */
CK_RV version_search(const struct key_slot *slot, const char *name, enum version_scope scope,
                     struct key_versions *out);
/* The label of a key, without the ending of a renamed version. A label that is too long, or has a
 * NUL, reads as empty. */
CK_RV version_read_name(const struct key_slot *slot, CK_OBJECT_HANDLE key,
                        struct version_label *out);

/* Today in UTC, for CKA_START_DATE and CKA_END_DATE. */
CK_DATE version_format_today(void);
/* Gives a pending version its uses, and in the same step the CKA_ID `id`, unless that is NULL. */
CK_RV version_switch_on(const struct key_slot *slot, const struct key_version *version,
                        const struct key_id *id);
/* The version is no longer pending. It keeps any use that another run has just given it. */
CK_RV version_abandon(const struct key_slot *slot, const struct key_version *version);
/* The version goes on decrypting, and is renamed if `versions->renames`. */
CK_RV version_switch_off(const struct key_slot *slot, const char *name,
                         const struct key_versions *versions, const struct key_version *version);
/* Makes the key one that renames its versions. It cannot be undone. */
CK_RV version_mark_renaming(const struct key_slot *slot, const struct key_version *version);
CK_RV version_destroy(const struct key_slot *slot, const struct key_version *version);

/* A number is never given twice. While the highest version exists, it is its own record; otherwise
 * a private data object holds the number. */

/* 0: there is no such object. */
CK_RV version_read_last_number(const struct key_slot *slot, const char *name, uint32_t *out);
/* Call it before the highest version is destroyed while others stay. The record only grows, but 0
 * removes it, for a key whose versions are all gone. */
CK_RV version_write_last_number(const struct key_slot *slot, const char *name, uint32_t number);
