/* Message-based operations (PKCS#11 3.0, sections 5.9, 5.11, 5.14 and 5.16), which use one key for
 * many messages. The library performs each message as a separate ordinary operation
 * (pkcs11/operation/operation.h). Between messages only the library holds state, so each message
 * may go to a different member (a node of the cluster).
 *
 * As in the standard, a "process" is everything from C_Message*Init to C_Message*Final. A message
 * "in parts" is one that the application passes with C_*MessageBegin and C_*MessageNext. */
#pragma once
#include "ha/cache/iv_counters.h"
#include "pkcs11/operation/operation.h"

/* The number of kinds of message-based operation. They are the first four values of
 * Craton__CryptKind: SIGN, VERIFY, ENCRYPT and DECRYPT. */
#define MESSAGE_KINDS 4

/* The largest IV or nonce of a message, in bytes. */
#define MESSAGE_IV_SIZE_MAX IV_COUNTERS_SIZE_MAX

/* The largest message, in bytes, that can be encrypted or decrypted in several parts. The library
 * collects all parts of such a message in memory. */
#define MESSAGE_PARTS_SIZE_MAX (64u << 20)

/* The state of a message-based process, which lasts from C_Message*Init to C_Message*Final. */
struct message_process {
	Craton__CryptKind kind;
	CK_MECHANISM_TYPE type;

	/* The key for all messages. The process holds a reference to it. */
	struct object *key;

	/* The value of login_ends() when the process began. A private key can be used only while
	 * that value is unchanged, that is, until the user logs out. */
	unsigned login;

	/* The mechanism and parameter with which every message is signed or verified. It is NULL
	 * for encryption and decryption, where each message has its own parameter. */
	Craton__Mechanism *mechanism;

	/* True from C_*MessageBegin until that multi-part message has ended. */
	bool is_in_parts;

	/* The operation that processes the current message. It is inactive between messages. */
	struct operation operation;

	/* The PIN of a context-specific login that was made before the next message began, or NULL.
	 * A key with CKA_ALWAYS_AUTHENTICATE needs such a login for each message, either before or
	 * after the message begins. */
	struct secret *pin;

	/* True if the last part of the message to be signed has been added. The application passes
	 * that part again after a length query, and it must not be added twice. */
	bool has_last;

	/* The data collected so far of a multi-part message that is to be encrypted or
	 * decrypted. */
	struct buf parts;

	/* The number of IVs that CKG_GENERATE_COUNTER_XOR has generated so far, which is also its
	 * counter's next value. */
	uint64_t made;

	/* The IV that the application passed for the first message. With CKG_GENERATE_COUNTER_XOR,
	 * each generated IV is this value XORed with the counter. */
	uint8_t mask[MESSAGE_IV_SIZE_MAX];
};

/* Implements C_MessageSignInit and the other C_Message*Init functions, including entering and
 * leaving the session. A NULL `mechanism` ends the current process, even in the middle of a
 * message, or returns CKR_ARGUMENTS_BAD if there is none.
 *
 * Returns CKR_OPERATION_ACTIVE if the session already has a process of this `kind`. The other
 * errors are those of operation_init. */
CK_RV message_init(CK_SESSION_HANDLE handle, Craton__CryptKind kind, const CK_MECHANISM *mechanism,
                   CK_OBJECT_HANDLE key);

/* Implements the C_Message*Final functions, including entering and leaving the session. Returns
 * CKR_OPERATION_NOT_INITIALIZED if the session has no process of this `kind`, and
 * CKR_OPERATION_ACTIVE if a multi-part message is unfinished. */
CK_RV message_final(CK_SESSION_HANDLE handle, Craton__CryptKind kind);

/* Ends the session's message-based process of this `kind`, even in the middle of a message. It does
 * nothing if there is no such process. */
void message_end(struct session *session, Craton__CryptKind kind);

/* Wipes and frees a message-based process, and releases its key. `message` may be NULL. */
void message_destroy(struct message_process *message);

/* Stores the session's message-based process of this `kind` in `*message`, and checks its state.
 * `in_parts` is true for a call that continues a multi-part message, and false for a call between
 * messages.
 *
 * Returns CKR_OPERATION_NOT_INITIALIZED if there is no process, or no message to continue. Returns
 * CKR_OPERATION_ACTIVE if `in_parts` is false but a multi-part message is unfinished. */
CK_RV message_find(struct session *session, Craton__CryptKind kind, bool in_parts,
                   struct message_process **message);

/* Finds the process as message_find does, and also checks the login, for a call that uses the key.
 * The caller does this before it checks its arguments, so that a missing login is reported first.
 * `is_length_query` is true if the output buffer is NULL. Such a call needs no context-specific
 * login.
 *
 * Returns CKR_USER_NOT_LOGGED_IN if a login is missing, and CKR_KEY_HANDLE_INVALID if the key is
 * private and the user has logged out and in again. Both errors end the current message. */
CK_RV message_enter(struct session *session, Craton__CryptKind kind, bool in_parts,
                    bool is_length_query, struct message_process **message);

/* Returns true if the current message still needs a context-specific login, because the key has
 * CKA_ALWAYS_AUTHENTICATE. Between messages, the result applies to the next message. */
bool message_needs_pin(const struct message_process *message);

/* Stores a copy of the PIN of a context-specific login for the current or next message, if that
 * message needs one. A member must already have accepted the PIN. Returns CKR_HOST_MEMORY if memory
 * runs out. */
CK_RV message_store_pin(struct message_process *message, const void *pin, size_t size);

/* Wipes any stored PIN of a context-specific login, so that the message needs a new login. */
void message_wipe_pin(struct message_process *message);

/* Starts the operation for the next message, and takes ownership of `mechanism`. A NULL `mechanism`
 * means that the caller could not allocate it, and the function returns CKR_HOST_MEMORY. */
CK_RV message_start(struct session *session, struct message_process *message,
                    Craton__Mechanism *mechanism);

/* Ends the current message, and returns `rv` unchanged. The process stays ready for the next
 * message. */
CK_RV message_end_current(struct message_process *message, CK_RV rv);

/* The parameter of one message to encrypt or decrypt. It is the common form of the three parameter
 * structures for AES-GCM, AES-CCM and ChaCha20-Poly1305 (Current Mechanisms 3.0, sections 2.11.4,
 * 2.11.6 and 2.63). The pointers refer to the application's memory. */
struct message_parameter {
	/* The application's buffer for the IV or nonce. A generated IV is written here. */
	CK_BYTE_PTR iv;

	/* `iv_size` is the length of the IV in bytes. `fixed_bits` is the number of its leading
	 * bits that the application supplies, and that a generator leaves unchanged. */
	size_t iv_size, fixed_bits;

	/* The method by which the IV is generated, or CKG_NO_GENERATE if the application supplies
	 * the whole IV. */
	CK_GENERATOR_FUNCTION generator;

	/* The application's buffer for the tag. Encryption writes it, and decryption reads it. */
	CK_BYTE_PTR tag;

	/* The length of the tag in bytes. */
	size_t tag_size;

	/* The length of the plaintext in bytes, which CCM declares in advance. It is SIZE_MAX for
	 * the other mechanisms. */
	size_t data_size;
};

/* Converts the application's per-message `parameter` for the mechanism `type` into `*out`. Returns
 * CKR_MECHANISM_PARAM_INVALID if `size` is not that of the mechanism's structure, if the IV or tag
 * buffer is missing, or if a length is out of range. */
CK_RV message_parameter_read(CK_MECHANISM_TYPE type, const void *parameter, CK_ULONG size,
                             struct message_parameter *out);

/* Generates an IV by the method in parameter->generator, and writes it to the application's IV
 * buffer. It does nothing for CKG_NO_GENERATE. `message` is NULL outside a message-based
 * process, as in C_WrapKeyAuthenticated.
 *
 * Returns CKR_MECHANISM_PARAM_INVALID if the generator is unknown, or if a random IV would have
 * fewer than 64 random bits. It returns the same for a counter without `message`, and for
 * CKG_GENERATE_COUNTER with a token key or its copy, because these counters would repeat. Returns
 * CKR_TOKEN_RESOURCE_EXCEEDED if the counter is used up. */
CK_RV message_make_iv(struct session *session, struct message_process *message,
                      const struct message_parameter *parameter);

/* Returns the CK_GCM_PARAMS with which ordinary single-part AES-GCM processes the message. The
 * result points to the IV buffer of `parameter` and to the additional data `aad`. */
CK_GCM_PARAMS message_gcm_parameter(const struct message_parameter *parameter, struct bytes aad);

/* Creates the mechanism with which a member encrypts or decrypts the message as one ordinary
 * operation. `data_size` is the length of the plaintext in bytes. The caller owns `*out`, and
 * passes it to message_start or frees it with mechanism_free. */
CK_RV message_mechanism(const struct message_process *message,
                        const struct message_parameter *parameter, struct bytes aad,
                        size_t data_size, Craton__Mechanism **out);
