/* tpm2-pkcs11 loads each key into the TPM at its first use, and unloads keys only in C_Logout. Once
 * the TPM is full, any further key gets CKR_GENERAL_ERROR, which is also the code for a wrong
 * input.
 *
 * So the child remembers which keys have worked since the login. If another key gets that code, the
 * child logs out and in again, and repeats the call. The module's handles stay valid through that.
 *
 * A key that has worked gets that code too if the TPM has been reset. The child then does the same,
 * but seldom, so that wrong inputs cannot keep it busy with logins. */
#pragma once
#include "backend/token/key_source.h"

/* This is more than tpm2-abrmd lets one process load. */
#define TPM_KEYS_LOADED_MAX 128

struct child_session;

struct tpm_keys {
	/* The accepted PIN. It becomes NULL if a further login fails. */
	struct secret *pin;

	/* The keys that are known to be loaded. The unused places at the end are 0. */
	_Atomic CK_OBJECT_HANDLE loaded[TPM_KEYS_LOADED_MAX];

	/* The time from which the failure of a loaded key may cause the next login. */
	int64_t next_login_ms;
};

/* Works like child_session_operate. The caller holds the token's login lock for reading. Returns
 * CKR_SESSION_CLOSED if the login could not be renewed. */
CK_RV tpm_keys_operate(struct child_session *session, CK_OBJECT_HANDLE key,
                       const struct source_operation *operation, struct buf *out);
