/* A small PKCS#11 module for the tests of the second token. It runs in the child process, and
 * shares this structure with the test through the file that $TOKEN_SCRIPT names.
 *
 * It has the keys 1 and 2. Their signatures and ciphertexts are the input itself. It has no
 * function that creates or changes an object, and normally opens only read-only sessions. */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdatomic.h>
#include <stdbool.h>

#define SCRIPTED_PIN "right-pin"

/* An input that begins with this byte gets CKR_GENERAL_ERROR, and leaves the operation active. */
#define SCRIPTED_BAD_INPUT '!'

/* The byte with which the token fills the IV of AES-GCM. */
#define SCRIPTED_IV_BYTE 7

enum scripted_fault { SCRIPTED_WORKS, SCRIPTED_CRASHES, SCRIPTED_HANGS, SCRIPTED_GARBLES };

struct token_script {
	/* The test sets these. */
	_Atomic enum scripted_fault in_login, in_operation;
	_Atomic CK_RV login_rv;
	_Atomic CK_FLAGS flags;
	_Atomic bool has_one_session, lacks_locking, is_dead;
	_Atomic bool lacks_read_only, logs_in_each_session;

	/* True if the slot reports no token, although the token is listed. */
	_Atomic bool is_absent;

	/* True if only one key can be used in each login, as in a small TPM. */
	_Atomic bool loads_one_key;

	/* True if no key works until the next logout, as in a TPM that was reset. */
	_Atomic bool has_lost_keys;

	/* A file that C_Initialize opens, unless the path is empty. */
	char store[128];

	/* The token sets these. */
	_Atomic int pid, logins, sessions, hanging;
	_Atomic bool is_logged_in;

	/* The number of operations that were begun and not finished. */
	_Atomic int unfinished;
};
