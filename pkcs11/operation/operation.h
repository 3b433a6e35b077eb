/* A session's cryptographic operation with a key: signing, verifying, encrypting or decrypting.
 * C_*Init only prepares the operation inside the library, and normally sends no request. The call
 * that supplies the data then has a member (a node of the cluster) perform it in one round trip.
 *
 * Multi-part operations and very long data are handled in one of three ways:
 *
 * - For hash-then-sign mechanisms, the library hashes the data (pkcs11/operation/digest.h).
 * - Block ciphers are split into independent single-part operations (pkcs11/operation/stream.h).
 * - Other mechanisms are buffered, or run on one member (pkcs11/operation/parts.h).
 *
 * A "length query" is a call whose output buffer is NULL (PKCS#11, section 5.2). Except for
 * operation_init, the functions that take a session expect the caller to have entered it with
 * session_enter. */
#pragma once
#include "pkcs11/operation/digest.h"
#include "pkcs11/operation/parts.h"
#include "pkcs11/operation/stream.h"
#include "pkcs11/session/offer.h"
#include "common/base/buf.h"
#include "common/base/secret.h"
#include "ha/cache/objects.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

struct session;

/* The number of values of Craton__CryptKind. A session can have one active operation of each
 * kind. */
#define OPERATION_KINDS 6

/* The predicted length of an operation's result. */
struct result_size {
	/* The length in bytes, or SIZE_MAX if only performing the operation can tell. */
	size_t size;

	/* True if `size` is the exact length, and false if it is an upper bound. */
	bool is_exact;
};

/* The state of one operation. All fields are zero while the operation is not active. */
struct operation {
	Craton__CryptKind kind;
	bool is_active;

	/* True once C_*Update or C_*Final has been called. A single-part call such as C_Sign is
	 * refused from then on. */
	bool has_parts;

	/* True if the library hashes the data itself, and sends only the hash to a member for
	 * signing or verifying. */
	bool hashes_here;

	/* True if the key has CKA_ALWAYS_AUTHENTICATE and the operation still waits for
	 * C_Login(CKU_CONTEXT_SPECIFIC). */
	bool needs_pin;

	/* The PIN from C_Login(CKU_CONTEXT_SPECIFIC), or NULL. It is sent to the member with this
	 * operation only. */
	struct secret *pin;

	/* The value of login_ends() when the operation began. A private key can be used only while
	 * that value is unchanged, that is, until the user logs out. */
	unsigned login;

	/* The operation's key. The operation holds a reference to it. */
	struct object *key;

	/* The value of the key's CKA_PRIVATE. */
	bool is_private;

	/* The mechanism and its parameter, in the form that is sent to members. The operation owns
	 * it. */
	Craton__Mechanism *mechanism;

	/* The mechanism's entry in the library's table of mechanisms. It is NULL for a mechanism
	 * that the library does not know. */
	const struct mechanism_facts *facts;

	/* The running hash of the data, if the library hashes it (`hashes_here`). */
	struct prehash prehash;

	/* The state of a block cipher whose data is split into independent single-part
	 * operations. */
	struct cipher_stream stream;

	/* The buffered input and output of a multi-part operation, or of a single-part call with
	 * more data than fits into one request. */
	struct parts_state parts;

	/* True if `parts` may hold memory or a connection, and so must be cleaned up when the
	 * operation ends. */
	bool uses_parts;

	/* The check that successive requests of this operation give consistent output, even if
	 * different members serve them. Both `stream` and `parts` use it. */
	struct continuation continuation;

	/* True if the length of the result does not depend on the data, as with a signature. The
	 * length is then in `fixed_size`. */
	bool has_fixed_size;

	struct result_size fixed_size;

	/* The IV buffer in the application's mechanism parameter. If the token generates the IV for
	 * an encryption, the library writes it there. */
	struct iv_place iv;

	/* A copy of the application's original IV, made before a token's IV overwrote it. It is
	 * restored if the operation restarts on a token that generates no IV. The field is NULL
	 * while the IV has not been overwritten. */
	uint8_t *given_iv;

	/* A copy of the signature that was passed to C_VerifySignatureInit. It is NULL if another
	 * function began the operation. */
	uint8_t *signature;

	size_t signature_size;

	/* True if `result` is in use. The operation has then been performed, but the application
	 * has not received the result yet. */
	bool has_result;

	/* The result, which is kept after a length query or CKR_BUFFER_TOO_SMALL until the
	 * application calls again. */
	struct buf result;

	/* The SHA-256 hash of the input that produced `result`. The kept result is returned only to
	 * a repeated call with the same input. */
	uint8_t result_of[32];
};

/* Starts the session's operation of this `kind` with the key `handle`. A NULL `mechanism` ends the
 * active operation instead, or returns CKR_ARGUMENTS_BAD if there is none.
 *
 * The other errors are CKR_OPERATION_ACTIVE, CKR_MECHANISM_INVALID, CKR_MECHANISM_PARAM_INVALID,
 * CKR_KEY_HANDLE_INVALID, CKR_KEY_TYPE_INCONSISTENT, CKR_KEY_FUNCTION_NOT_PERMITTED,
 * CKR_HOST_MEMORY, and those of fitness_check and request_send. */
CK_RV operation_begin(struct session *session, Craton__CryptKind kind,
                      const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE handle);

/* Implements C_SignInit and the other C_*Init functions that take a key. It enters the session,
 * calls operation_begin, and leaves the session. Returns the errors of session_enter and
 * operation_begin. */
CK_RV operation_init(CK_SESSION_HANDLE handle, Craton__CryptKind kind,
                     const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key);

/* Looks up `mechanism` and the key `handle`, and checks that both permit an operation of this
 * `kind`. This is the first step of operation_begin. Message-based operations call it directly,
 * because they keep their own struct operation.
 *
 * On CKR_OK, `*offered` describes the mechanism, and the caller owns a reference to `*key`. On
 * failure, `*key` is NULL. */
CK_RV operation_find_key(struct session *session, Craton__CryptKind kind,
                         CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE handle,
                         struct offered *offered, struct object **key);

/* Checks that `key` may be used with `mechanism`, and that its attribute `permission` (such as
 * CKA_SIGN) is true. If the cached attribute is not true, the function asks a member before it
 * refuses. Functions that use a key without starting an operation call it too.
 *
 * Returns CKR_KEY_HANDLE_INVALID if the object is not a key, CKR_KEY_TYPE_INCONSISTENT,
 * CKR_KEY_FUNCTION_NOT_PERMITTED, or CKR_MECHANISM_INVALID if CKA_ALLOWED_MECHANISMS excludes
 * `mechanism`. */
CK_RV operation_check_key(struct session *session, CK_ATTRIBUTE_TYPE permission,
                          CK_MECHANISM_TYPE mechanism, struct object *key);

/* Activates `operation`, which must be all zeros. This is the second step of operation_begin, after
 * operation_find_key. The operation takes ownership of `mechanism` and of the caller's reference to
 * `key`. */
void operation_start(struct session *session, struct operation *operation, Craton__CryptKind kind,
                     Craton__Mechanism *mechanism, struct object *key);

/* Ends the operation, frees everything that it holds, and wipes the struct. It does nothing if the
 * operation is not active. */
void operation_end(struct operation *operation);

/* Ends the operation as operation_end does, and returns `rv` unchanged. */
CK_RV operation_end_with(struct operation *operation, CK_RV rv);

/* Returns the session's active operation of this `kind`. Returns NULL if there is none, which the
 * caller reports as CKR_OPERATION_NOT_INITIALIZED. */
struct operation *operation_find(struct session *session, Craton__CryptKind kind);

/* Finds the session's active operation of this `kind` for a call that continues it, and checks the
 * login. The caller does this before it checks its arguments, so that a missing login is reported
 * first. `is_length_query` is true if the output buffer is NULL. Such a call needs no
 * context-specific login.
 *
 * Returns CKR_OPERATION_NOT_INITIALIZED if no such operation is active. Returns
 * CKR_USER_NOT_LOGGED_IN if the user's login or a context-specific login is missing, and
 * CKR_KEY_HANDLE_INVALID if the key is private and the user has logged out and in again. These two
 * errors end the operation. */
CK_RV operation_enter(struct session *session, Craton__CryptKind kind, bool is_length_query,
                      struct operation **operation);

/* Returns the mechanism flag that an operation of this `kind` requires, such as CKF_SIGN. */
CK_FLAGS operation_use(Craton__CryptKind kind);

/* One request that an operation sends to a member. It performs a whole operation or one stage of a
 * multi-part operation, or it only tries the key and the mechanism (pkcs11/operation/fitness.h). */
struct crypt_request {
	/* The mechanism to send. It can differ from the operation's mechanism, for example when the
	 * library has already hashed the data. */
	const Craton__Mechanism *mechanism;

	/* The request's role. WHOLE is a complete operation, and TRY is a trial without data.
	 * FIRST, PART and LAST are the stages of a multi-part operation. */
	Craton__CryptStage stage;

	/* The input data, and for a verification the signature to check. */
	struct bytes data, signature;

	/* The earlier output that the reply must reproduce. It is NULL if this is the operation's
	 * only request. */
	struct continuation *continuation;

	/* True if the reply could not hold the whole result, so that another LAST request must
	 * fetch the rest. operation_request sets it. */
	bool has_more;
};

/* Sends the request `crypt` to a member with the operation's key, and appends the result to `out`.
 * `out` is NULL for a verification and for a trial, which return no data.
 *
 * Returns the errors of request_send, CKR_KEY_HANDLE_INVALID if the key has been destroyed, and
 * CKR_USER_NOT_LOGGED_IN if a context-specific login is missing. The function does not end the
 * operation. */
CK_RV operation_request(struct session *session, struct operation *operation,
                        struct crypt_request *crypt, struct buf *out);

/* Returns the length in bytes of the operation's result for `input_size` bytes of input, or
 * SIZE_MAX if the library cannot predict it. `*exact` is set to true if the length is exact, and to
 * false if it is an upper bound. */
size_t operation_result_size(const struct operation *operation, size_t input_size, bool *exact);

/* Returns true if a result of `size` bytes has lost data, where operation_result_size has predicted
 * exactly `exact_size`. A few kinds of result may be shorter without any loss. */
bool operation_is_cut_short(const struct operation *operation, size_t size, size_t exact_size);

/* Returns true if `size` bytes of data have to be sent in several requests. That is so if they are
 * too long for one request, and tokens support multi-part operations with the mechanism. */
bool operation_is_long(const struct operation *operation, size_t size);

/* Finds the operation for a single-part call such as C_Sign, as operation_enter does, and also
 * checks the call's arguments. Returns CKR_ARGUMENTS_BAD if `data` is invalid or `out_size` is
 * NULL, and CKR_OPERATION_NOT_INITIALIZED if C_*Update has been called. Both errors end the
 * operation. */
CK_RV operation_enter_whole(struct session *session, Craton__CryptKind kind, struct bytes data,
                            const void *out, const CK_ULONG *out_size,
                            struct operation **operation);

/* Completes an operation that produces output, such as signing, and writes the result to `out`.
 * The operation ends, except after a length query (`out` is NULL) or CKR_BUFFER_TOO_SMALL.
 *
 * A length query needs no request if the library can compute the length. A result that was computed
 * but not delivered is kept for the repeated call, so that the operation is not performed twice. */
CK_RV operation_finish(struct session *session, struct operation *operation, struct bytes data,
                       CK_BYTE_PTR out, CK_ULONG_PTR out_size);

/* Stores a copy of the signature that the verification will check, for C_VerifySignatureInit.
 * Returns CKR_SIGNATURE_LEN_RANGE if the signature is longer than any mechanism produces. The other
 * errors are CKR_ARGUMENTS_BAD and CKR_HOST_MEMORY. */
CK_RV operation_keep_signature(struct operation *operation, struct bytes signature);

/* Completes a verification by checking `signature` against `data`, and ends the operation in every
 * case. A signature of the wrong length gives CKR_SIGNATURE_LEN_RANGE, without a request if the
 * library knows the right length. */
CK_RV operation_verify(struct session *session, struct operation *operation, struct bytes data,
                       struct bytes signature);

/* Turns the operation into a multi-part operation, unless it is one already. It discards anything
 * that an earlier single-part call has left, such as a result that did not fit into its buffer. */
void operation_begin_parts(struct operation *operation);

/* Prepares the operation for a C_*Update call, as operation_begin_parts does. Returns
 * CKR_OPERATION_NOT_INITIALIZED if C_*Final has already been called, and only its result remains to
 * be fetched. */
CK_RV operation_continue_parts(struct operation *operation);

/* Adds `part` to a multi-part signature or verification, for C_SignUpdate and C_VerifyUpdate. Every
 * error ends the operation. */
CK_RV operation_add_part(struct session *session, struct operation *operation, struct bytes part);

/* Returns the input that the library has buffered for a multi-part operation. The bytes belong to
 * the operation. They are empty if the library hashes the data, or if the input has outgrown the
 * buffer. */
struct bytes operation_parts(const struct operation *operation);

/* Stores a copy of the PIN of C_Login(CKU_CONTEXT_SPECIFIC), if the operation is waiting for that
 * login. A member must already have accepted the PIN. Returns CKR_HOST_MEMORY if memory runs
 * out. */
CK_RV operation_store_pin(struct operation *operation, const void *pin, size_t size);

/* Wipes the stored PIN of a context-specific login, if there is one. The next use of the key then
 * needs another such login. */
void operation_wipe_pin(struct operation *operation);

/* ---- Encryption and decryption (pkcs11/operation/cipher.c)
 *
 * Each function serves both directions, and `kind` selects ENCRYPT or DECRYPT. */

/* Implements C_Encrypt and C_Decrypt, as `kind` selects. The operation ends, except after a length
 * query (`out` is NULL) or CKR_BUFFER_TOO_SMALL. */
CK_RV cipher_once(struct session *session, Craton__CryptKind kind, struct bytes data,
                  CK_BYTE_PTR out, CK_ULONG_PTR size);

/* Implements C_EncryptUpdate and C_DecryptUpdate, as `kind` selects. Every error except
 * CKR_BUFFER_TOO_SMALL ends the operation. */
CK_RV cipher_update(struct session *session, Craton__CryptKind kind, struct bytes part,
                    CK_BYTE_PTR out, CK_ULONG_PTR size);

/* Implements C_EncryptFinal and C_DecryptFinal, as `kind` selects. The operation ends, except after
 * a length query (`out` is NULL) or CKR_BUFFER_TOO_SMALL. */
CK_RV cipher_final(struct session *session, Craton__CryptKind kind, CK_BYTE_PTR out,
                   CK_ULONG_PTR size);
