/* The TLS keys of the members. From ROUTINE_RENEWAL_LEVEL on, each member publishes the hashes of
 * its present key, and of the key that waits for a certificate (node/reconcile/own_keys.h). No
 * administrator can write that record, so approvals rely on it in two ways:
 *
 * - Revoking one of these keys needs votes, under any name, and also while the member is down.
 * - Recording one of them under the member's name is a renewal. It needs no votes, even if the name
 *   was once revoked.
 *
 * The record of a removed member stays, and is ignored. */
#pragma once
#include "common/cryptoki/key/key_forms.h"
#include "store/directory.h"

/* A key without hashes does not exist, or was not published. */
struct member_keys {
	struct key_forms present, next;
};

/* Appends the value of the setting SETTING_MEMBER_KEYS to `out`. Returns false if that fails. */
bool member_keys_pack(const struct member_keys *keys, struct buf *out);

/* Reads the keys that the member `id` has published. Only the thread that owns `database` may call
 * this. Returns ERR_NO_MEMORY or ERR_IO on failure. */
enum err member_keys_load(struct database *database, uint64_t id, struct member_keys *out);

/* Works like member_keys_load, and any thread may call it. */
enum err member_keys_read(struct directory *directory, uint64_t id, struct member_keys *out);

/* Returns true if `hash` is that of an encoding of the present or the next key. */
bool member_keys_has(const struct member_keys *keys, const uint8_t hash[SHA256_SIZE]);
