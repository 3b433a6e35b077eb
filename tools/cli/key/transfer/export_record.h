/* The audit record that a command writes before it delivers a key of a slot. */
#pragma once
#include "tools/cli/key/module/session.h"

/* The state of a command's records, from the best to the worst. */
enum record_state {
	/* No key has left the slot. */
	RECORD_UNNEEDED,

	RECORD_COMMITTED,

	/* The record is on a member's disk, and waits for a majority. */
	RECORD_PENDING,

	RECORD_MISSING,
};

/*
 * Records that `key` goes to `recipient`. If the cluster cannot do so now, the function worsens
 * `*state`, warns on stderr once for each state, and returns CKR_OK. After any other code the slot
 * has refused the export, and the caller must not deliver the key.
 */
CK_RV export_record_write(const struct key_session *slot, CK_OBJECT_HANDLE key,
                          const char *recipient, enum record_state *state);

/* Returns the word for `state` in JSON. */
const char *export_record_name_state(enum record_state state);
