/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
/* Wraps and unwraps secrets with a master key. A master key is a series of AES keys in a slot,
 * called its versions, which share a name (common/naming/naming.h). The newest version wraps, and
 * all versions unwrap. A wrapped secret is stored as a wrapped file (tools/keys/wrapped_file.h).
 *
 * The functions return the PKCS#11 module's own codes, or one of the MASTER_* codes. The caller
 * provides, and wipes, all buffers that hold secrets. */
#pragma once
#include "tools/keys/version_store.h"
#include "tools/keys/wrapped_file.h"

/* The return code if no version of the master key can encrypt, or no key has the CKA_ID that a
 * wrapped file names. */
#define MASTER_NO_KEY (CKR_VENDOR_DEFINED | 0x43720101UL)

/* The return code if several keys with the master key's name can encrypt, and no rotation has
 * established which of them is the newest version. */
#define MASTER_AMBIGUOUS (CKR_VENDOR_DEFINED | 0x43720102UL)

/* The return code if the master key has no CKA_ID. A file with a wrapped secret names its key by
 * that attribute. */
#define MASTER_NO_ID (CKR_VENDOR_DEFINED | 0x43720103UL)

/* The file was wrapped with a key whose name is not the one that the caller asked for. */
#define MASTER_OTHER_KEY (CKR_VENDOR_DEFINED | 0x43720104UL)

/* The check after wrapping has failed: the new file does not unwrap to the original secret. */
#define MASTER_GARBLED (CKR_VENDOR_DEFINED | 0x43720105UL)

/* The file name suffix for a second copy of a wrapped secret, which is encrypted under an earlier
 * version of the master key (see enum earlier_action). */
#define EARLIER_SUFFIX ".earlier"

/* Finds the version of the master key `name` that wraps new secrets. Call key_slot_synchronize
 * first, because an outdated view of the slot may show a version that has been replaced or
 * destroyed. Returns MASTER_NO_KEY, MASTER_AMBIGUOUS or MASTER_NO_ID if there is no usable
 * version. */
CK_RV master_find_newest(const struct key_slot *slot, const char *name, struct key_version *out);

/* Encrypts `plain` with AES-GCM under the version `key`. As a check, it then unwraps the result
 * into `scratch`, which must have `size` + WRAPPED_TAG_SIZE bytes. The caller calls
 * wrapped_file_finish on `out`, also after an error.
 *
 * CKR_KEY_FUNCTION_NOT_PERMITTED may mean that a rotation has replaced this version since the
 * caller found it. */
CK_RV master_wrap(const struct key_slot *slot, const struct key_version *key, const uint8_t *plain,
                  size_t size, uint8_t *scratch, struct wrapped_file *out);

/* Returns true if the two buffers are equal. The comparison takes constant time. */
bool master_secrets_equal(const void *a, const void *b, size_t size);

/* The result of master_unwrap. */
struct master_unwrapped {
	/* The size of the unwrapped secret, in bytes. */
	size_t size;

	/* The handle of the key version that has unwrapped the file. */
	CK_OBJECT_HANDLE key;

	/* The name of the key that has unwrapped the file. After an error, this is the name of the
	 * key that caused the error, if any key was tried. */
	struct version_label name;
};

/* Decrypts `file` into `plain`, which must have file->size bytes. The key is found by the file's
 * CKA_ID. It must belong to the master key `name`, unless `name` is NULL. If the file has the older
 * format of the script slot-secret (file->is_slot_secret), the caller must verify the checksum
 * inside the plaintext.
 *
 * Unwrapping works without a majority of the cluster. But if the key seems to be missing, the
 * function waits for a current view of the slot, and searches again. It returns MASTER_NO_KEY only
 * from a current view, and CKR_CRATON_NOT_CURRENT if it gets none. CKR_ENCRYPTED_DATA_INVALID means
 * that the file is not authentic. */
CK_RV master_unwrap(const struct key_slot *slot, const char *name, const struct wrapped_file *file,
                    uint8_t *plain, struct master_unwrapped *out);

/*
 * Decrypts `file` again after master_unwrap, until two results in a row agree, and leaves that
 * result in `plain`. The tag does not cover a bit that a token flips in its output, and a secret
 * that is wrapped again would keep that bit. `scratch` is as large as `plain`, and the caller wipes
 * it. Returns CKR_DEVICE_ERROR if the results keep differing.
 */
CK_RV master_confirm(const struct key_slot *slot, const struct wrapped_file *file,
                     const struct master_unwrapped *first, uint8_t *plain, uint8_t *scratch);

/* Says what to do with FILE.earlier when a wrapped file is rewrapped. FILE.earlier holds the same
 * secret under an older key version, so that the secret survives the restore of a backup that lacks
 * the file's own version. Any backup may be lost unnoticed. So FILE.earlier is kept until its
 * version is destroyed, and two backups contain the file's own. */
enum earlier_action {
	/* Leave FILE.earlier (the secret's copy under an older key version) as it is, and do not
	 * create it if it is absent. */
	EARLIER_KEEP,

	/* Copy the file's present content to FILE.earlier, and sync it, before replacing the
	 * file. */
	EARLIER_SAVE,

	/* Remove FILE.earlier (the secret's copy under an older key version), once FILE is on disk
	 * under the newest key version. */
	EARLIER_REMOVE,

	/* Keep FILE.earlier as FILE.ID.earlier, with the id of its key version, and go on as for
	 * EARLIER_SAVE. Each of the two envelopes may be the only one that some backup opens. */
	EARLIER_SET_ASIDE,
};

/* The facts from which master_plan_earlier decides what to do with FILE.earlier, the copy of a
 * wrapped secret under an older version of the master key. */
struct earlier_facts {
	/* The state (CK_CRATON_BACKUP_*) of the newest version in the backup before the latest. */
	CK_ULONG newest_in_second;

	/* The state of the version that wraps the file at present, in the latest backup and in the
	 * one before it. */
	CK_ULONG present, present_in_second;

	/* True if the file is about to be rewrapped under the newest key version. */
	bool is_replaced;

	/* `exists` is true if FILE.earlier, the secret's copy under an older key version, exists.
	 * `opens` is true if it can be unwrapped at present, and holds the same secret as the
	 * file. */
	bool exists, opens;

	/* True if FILE.earlier exists, and the slot no longer has its key version. */
	bool is_destroyed;
};

/* Decides whether to keep, write or remove FILE.earlier. That file holds a wrapped secret under an
 * older version of the master key. The function is pure, so the caller performs the action. */
enum earlier_action master_plan_earlier(const struct earlier_facts *facts);
