/* A cryptographic operation of a session. C_*Init only prepares it, as a rule without a request;
 * the call that has the data performs it in one round trip. */
#pragma once
#include "pkcs11/operation/digest.h"
#include "pkcs11/operation/parts.h"
#include "pkcs11/operation/stream.h"
#include "pkcs11/session/offer.h"
#include "common/base/buf.h"
#include "common/base/secret.h"
#include "ha/cache/objects.h"
#include "common/cryptoki/mechanism_table.h"

struct session;

#define OPERATION_KINDS 6 /* indexed by Craton__CryptKind */

struct result_size {
	size_t size;   /* SIZE_MAX: only a member can tell */
	bool is_exact; /* false: `size` is the maximum */
};

struct operation {
	Craton__CryptKind kind;
	bool is_active;
	bool has_parts;   /* C_*Update was called: a single-part call is refused */
	bool hashes_here; /* hash-then-sign: only the hash is sent to a member */
	bool needs_pin; /* CKA_ALWAYS_AUTHENTICATE: C_Login(CKU_CONTEXT_SPECIFIC) must come first */
	struct secret *pin; /* from that login; sent to the node with this operation only */
	/* login_ends() at the start: a private key may be used until that login ends */
	unsigned login;
	struct object *key;
	bool is_private; /* CKA_PRIVATE of the key */
	Craton__Mechanism *mechanism;
	const struct mechanism_facts *facts; /* NULL: mechanism unknown to the library */
	struct prehash prehash;              /* hash-then-sign in parts */
	struct cipher_stream stream;         /* cipher in parts, cut into complete operations */
	/* other operations in parts, or with more data than one request holds */
	struct parts_state parts;
	bool uses_parts;                  /* false: `parts` is empty */
	struct continuation continuation; /* of `stream` or `parts` */
	bool has_fixed_size;              /* the length of the result does not depend on the data */
	struct result_size fixed_size;
	struct iv_place iv; /* the application's IV buffer, for tokens that generate the IV */
	uint8_t *given_iv;  /* its contents before a token's IV replaced them; NULL: none has */
	/* C_VerifySignatureInit's argument; NULL: another function began the operation */
	uint8_t *signature;
	size_t signature_size;
	/* A result that did not fit into the output buffer, and the hash of the data that it
	 * belongs to. */
	bool has_result;
	struct buf result;
	uint8_t result_of[32];
};

/* Starts the session's operation of this kind. `mechanism` NULL: ends the active operation.
 * CKR_ARGUMENTS_BAD, CKR_OPERATION_ACTIVE, CKR_MECHANISM_INVALID, CKR_MECHANISM_PARAM_INVALID,
 * CKR_KEY_HANDLE_INVALID, CKR_KEY_TYPE_INCONSISTENT, CKR_KEY_FUNCTION_NOT_PERMITTED,
 * CKR_HOST_MEMORY, and the errors of fitness_check. */
CK_RV operation_begin(struct session *session, Craton__CryptKind kind,
                      const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE handle);
/* The same as a whole call, such as C_SignInit: also the errors of session_enter. */
CK_RV operation_init(CK_SESSION_HANDLE handle, Craton__CryptKind kind,
                     const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key);
/* The two steps of operation_begin, for the operations of messages, which the session does not hold
 * itself. Step 1: finds the key and the offered mechanism, and checks that the key permits the
 * use. */
CK_RV operation_find_key(struct session *session, Craton__CryptKind kind,
                         CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE handle,
                         struct offered *offered, struct object **key);
/* The checks of the key in step 1, also for a use that is no operation. `permission`: CKA_SIGN … */
CK_RV operation_check_key(struct session *session, CK_ATTRIBUTE_TYPE permission,
                          CK_MECHANISM_TYPE mechanism, struct object *key);
/* Step 2: starts the operation and takes mechanism and key over. `operation` is zero. */
void operation_start(struct session *session, struct operation *operation, Craton__CryptKind kind,
                     Craton__Mechanism *mechanism, struct object *key);
/* Frees and wipes the operation. Does nothing if it is not active. */
void operation_end(struct operation *operation);
/* Ends the operation and returns rv. */
CK_RV operation_end_with(struct operation *operation, CK_RV rv);
/* The operation of this kind; NULL if it is not active, for which the caller returns
 * CKR_OPERATION_NOT_INITIALIZED. */
struct operation *operation_find(struct session *session, Craton__CryptKind kind);
/* Finds the operation for a call that continues it, and checks the login. Call it before checking
 * the arguments: a missing login is reported before any other error. `is_length_query`: the output
 * buffer is NULL, so the key is not used. CKR_OPERATION_NOT_INITIALIZED. CKR_USER_NOT_LOGGED_IN,
 * also for the context-specific login, and CKR_KEY_HANDLE_INVALID end the operation. */
CK_RV operation_enter(struct session *session, Craton__CryptKind kind, bool is_length_query,
                      struct operation **operation);

CK_FLAGS operation_use(Craton__CryptKind kind); /* CKF_SIGN … */

/* One request: a whole operation, one stage of an operation in parts, or a trial (fitness.h). */
struct crypt_request {
	const Craton__Mechanism *mechanism;
	Craton__CryptStage stage;
	struct bytes data, signature;
	struct continuation *continuation; /* NULL: the request is the operation's only one */
	bool has_more; /* from the reply: another LAST returns more of the result */
};
/* Sends the request and appends the result to `out` (NULL for VERIFY and for a trial). */
CK_RV operation_request(struct session *session, struct operation *operation,
                        struct crypt_request *crypt, struct buf *out);

/* Length of the result for `input_size` bytes; SIZE_MAX: only a member can tell. *exact: exactly
 * this length, otherwise the maximum. */
size_t operation_result_size(const struct operation *operation, size_t input_size, bool *exact);
/* Whether the data is too long for one request and tokens support the mechanism in parts. */
bool operation_is_long(const struct operation *operation, size_t size);

/* operation_enter for a single-part call; checks its arguments, too. CKR_ARGUMENTS_BAD, and
 * CKR_OPERATION_NOT_INITIALIZED after C_*Update, end the operation. */
CK_RV operation_enter_whole(struct session *session, Craton__CryptKind kind, struct bytes data,
                            const void *out, const CK_ULONG *out_size,
                            struct operation **operation);
/* Completes an operation that returns bytes. A request for the length needs no round trip if the
 * length can be computed. A result that does not fit into the output buffer is kept, so that the
 * operation is not performed twice. Ends the operation, except after a request for the length and
 * after CKR_BUFFER_TOO_SMALL. */
CK_RV operation_finish(struct session *session, struct operation *operation, struct bytes data,
                       CK_BYTE_PTR out, CK_ULONG_PTR out_size);
/* Keeps a copy of the signature that VERIFY is to check. CKR_ARGUMENTS_BAD, CKR_HOST_MEMORY;
 * CKR_SIGNATURE_LEN_RANGE: no mechanism has one so long. */
CK_RV operation_keep_signature(struct operation *operation, struct bytes signature);
/* Completes VERIFY and ends the operation. */
CK_RV operation_verify(struct session *session, struct operation *operation, struct bytes data,
                       struct bytes signature);

/* Changes to an operation in parts and drops what an earlier single-part call has left (a result
 * that did not fit). */
void operation_begin_parts(struct operation *operation);
/* The same for C_*Update. CKR_OPERATION_NOT_INITIALIZED: the final call was made already, and only
 * its result is still to be returned. */
CK_RV operation_continue_parts(struct operation *operation);
/* Adds data to SIGN or VERIFY in parts. Every error ends the operation. */
CK_RV operation_add_part(struct session *session, struct operation *operation, struct bytes part);
/* The data added so far, as far as the library still keeps it. */
struct bytes operation_parts(const struct operation *operation);
/* Stores the PIN of C_Login(CKU_CONTEXT_SPECIFIC), which a member has accepted, if the operation
 * needs it. CKR_HOST_MEMORY. */
CK_RV operation_store_pin(struct operation *operation, const void *pin, size_t size);
/* Wipes the PIN after its use. The next use needs another login. */
void operation_wipe_pin(struct operation *operation);

/* C_Encrypt*, C_Decrypt* (cipher.c): one implementation for both directions, selected by `kind`. */
CK_RV cipher_once(struct session *session, Craton__CryptKind kind, struct bytes data,
                  CK_BYTE_PTR out, CK_ULONG_PTR size);
CK_RV cipher_update(struct session *session, Craton__CryptKind kind, struct bytes part,
                    CK_BYTE_PTR out, CK_ULONG_PTR size);
CK_RV cipher_final(struct session *session, Craton__CryptKind kind, CK_BYTE_PTR out,
                   CK_ULONG_PTR size);
