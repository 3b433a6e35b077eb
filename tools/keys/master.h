/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* Wrapping and unwrapping with a master key. `name` is the key's name (tools/keys/naming.h). The
 * caller owns all buffers with secrets. */
#pragma once
#include "tools/keys/version_store.h"
#include "tools/keys/wrapped_file.h"

/* Results of this file, beside the module's own. */
/* no version encrypts; or no key has the file's id */
#define MASTER_NO_KEY (CKR_VENDOR_DEFINED | 0x43720101UL)
/* several keys that no rotation has made encrypt under the name */
#define MASTER_AMBIGUOUS (CKR_VENDOR_DEFINED | 0x43720102UL)
/* the key has no CKA_ID by which a file could name it */
#define MASTER_NO_ID (CKR_VENDOR_DEFINED | 0x43720103UL)
/* the file belongs to a key of another name */
#define MASTER_OTHER_KEY (CKR_VENDOR_DEFINED | 0x43720104UL)
/* a new file does not unwrap to its secret */
#define MASTER_GARBLED (CKR_VENDOR_DEFINED | 0x43720105UL)

#define EARLIER_SUFFIX ".earlier"

/* The version that wraps. Call key_slot_synchronize first: an outdated view may name one that has
 * been replaced or destroyed. */
CK_RV master_find_newest(const struct key_slot *slot, const char *name, struct key_version *out);
/* Unwraps the result once as a check, into `scratch` of size + WRAPPED_TAG_SIZE bytes.
 * CKR_KEY_FUNCTION_NOT_PERMITTED: a rotation may have switched the version off since the search.
 * Finish `out` after an error, too. */
CK_RV master_wrap(const struct key_slot *slot, const struct key_version *key, const uint8_t *plain,
                  size_t size, uint8_t *scratch, struct wrapped_file *out);

/* In constant time. */
bool master_secrets_equal(const void *a, const void *b, size_t size);

struct master_unwrapped {
	size_t size;
	CK_OBJECT_HANDLE key;
	struct version_label name; /* of the key that was tried last, also after an error */
};

/* `plain` has file->size bytes; `name` NULL: any key. It needs no majority, but reports
 * MASTER_NO_KEY only from a current view, and otherwise CKR_CRATON_NOT_CURRENT after waiting for
 * one. CKR_ENCRYPTED_DATA_INVALID: the file is not authentic. The checksum inside a file of
 * slot-secret is the caller's to verify. */
CK_RV master_unwrap(const struct key_slot *slot, const char *name, const struct wrapped_file *file,
                    uint8_t *plain, struct master_unwrapped *out);

/* FILE.earlier holds a file's envelope under a version that the latest backup has, for as long as
 * that backup cannot open the file itself. */
enum earlier_action {
	EARLIER_KEEP,   /* leave it as it is, or absent */
	EARLIER_SAVE,   /* write the present envelope there, durably, before the file is replaced */
	EARLIER_REMOVE, /* once the file is durable under the newest version */
};

struct earlier_facts {
	/* CK_CRATON_BACKUP_* of the newest version, and of the version that the file has now */
	CK_ULONG newest, present;
	bool is_replaced; /* the file is about to move to the newest version */
	/* of FILE.earlier; `opens`: it unwraps now, to the same secret as the file */
	bool exists, opens;
};

/* Pure. */
enum earlier_action master_plan_earlier(const struct earlier_facts *facts);
