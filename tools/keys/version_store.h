/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* Reads and changes the versions of a key in a slot, through PKCS#11. tools/keys/version.h explains
 * the terms, and decides which changes to make.
 *
 * Only private objects count as versions, because a client needs no PIN to create a public object
 * with any label, id and value. */
#pragma once
#include "tools/keys/slot.h"
#include "tools/keys/version.h"

/* Selects which of the token objects with a key's name version_search returns. */
enum version_scope {
	/* The search returns all keys and certificates. */
	VERSIONS_OF_ANY_TYPE,

	/* The search returns only private AES keys. */
	VERSIONS_OF_MASTER,

	/* The search returns only private AES keys that can encrypt at the moment of the search.
	 * Their state is reported as VERSION_ON. */
	VERSIONS_THAT_WRAP,
};

/* Lists the versions of the key called `name`. Versions that were renamed to "NAME (version N)" are
 * included, except with VERSIONS_THAT_WRAP. The caller frees out->list,
 * also after an error. */
CK_RV version_search(const struct key_slot *slot, const char *name, enum version_scope scope,
                     struct key_versions *out);

/* Finds the keys of any name that may be renamed versions. version_search reads all their labels.
 * The caller frees out->list. */
CK_RV version_find_renamed(const struct key_slot *slot, struct key_handles *out);

/* Works like version_search, but takes `candidates` for the result of version_find_renamed, unless
 * it is NULL. A caller with many keys thus reads each label only once. */
CK_RV version_search_among(const struct key_slot *slot, const char *name, enum version_scope scope,
                           const struct key_handles *candidates, struct key_versions *out);

/* Reads the name of a key, which is its label without the "(version ...)" suffix of a renamed
 * version. A label that is too long or contains a NUL gives an empty name. */
CK_RV version_read_name(const struct key_slot *slot, CK_OBJECT_HANDLE key,
                        struct version_label *out);

/* Returns today's date in UTC, as a value for CKA_START_DATE or CKA_END_DATE. */
CK_DATE version_format_today(void);

/* Puts a newly created key version, whose usage attributes are all false, into use: sets its
 * CKA_START_DATE, and the usage attributes that suit its key type. If `id` is not NULL, the same
 * call of C_SetAttributeValue also sets its CKA_ID. */
CK_RV version_switch_on(const struct key_slot *slot, const struct key_version *version,
                        const struct key_id *id);

/* Gives up a newly created key version that is not yet in use. The call only sets its
 * CKA_START_DATE, so that later commands do not put it into use. Its usage attributes are not
 * changed, because another command may just have enabled them. */
CK_RV version_abandon(const struct key_slot *slot, const struct key_version *version);

/* Stops a version from encrypting, wrapping and signing. It can still decrypt. If versions->renames
 * is set, its label also becomes "NAME (version N)". */
CK_RV version_switch_off(const struct key_slot *slot, const char *name,
                         const struct key_versions *versions, const struct key_version *version);

/* Undoes version_switch_off, and a retirement: the version gets the label `name`, and encrypts. Its
 * former uses are not recorded, so it may wrap if it unwraps, and sign if it verifies. */
CK_RV version_bring_back(const struct key_slot *slot, const char *name,
                         const struct key_version *version);

/* Marks a version so that the key's older versions are renamed to "NAME (version N)" when a
 * rotation replaces them. The mark is CKA_WRAP_WITH_TRUSTED, and cannot be removed. */
CK_RV version_mark_renaming(const struct key_slot *slot, const struct key_version *version);

/* Destroys a version's object. For a new key pair that is not yet in use, the public key is
 * destroyed first. */
CK_RV version_destroy(const struct key_slot *slot, const struct key_version *version);

/* ---- the last version number
 *
 * A version number is never used twice. While the highest version exists, it shows which numbers
 * are used. When that version is destroyed, a private data object records its number. */

/* Reads the highest version number that version_write_last_number has recorded for the key `name`.
 * *out is 0 if no number is recorded. */
CK_RV version_read_last_number(const struct key_slot *slot, const char *name, uint32_t *out);

/* Records `number` in a data object, so that no later version of the key reuses it. Call it before
 * destroying the highest version while other versions remain. A number below the recorded one is
 * ignored. The number 0 removes the record, for a key whose versions are all destroyed. */
CK_RV version_write_last_number(const struct key_slot *slot, const char *name, uint32_t number);
