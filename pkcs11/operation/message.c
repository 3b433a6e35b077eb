#include "pkcs11/operation/operations.h"
#include "pkcs11/session/request.h"
#include "pkcs11/session/random.h"
#include "common/base/secret.h"
#include <stdlib.h>
#include <string.h>

void message_destroy(struct message_process *message)
{
	if (!message)
		return;
	operation_end(&message->operation);
	mechanism_free(message->mechanism);
	object_release(message->key);
	secret_destroy(message->pin);
	buf_finish(&message->parts);
	secret_wipe(message, sizeof *message);
	free(message);
}

static bool is_cipher(const struct message_process *message)
{
	return message->kind == CRATON__CRYPT_KIND__ENCRYPT ||
	       message->kind == CRATON__CRYPT_KIND__DECRYPT;
}

/* For ciphers, IV and tag come with each message. Signing and verifying use one parameter for all
 * messages. */
static CK_RV take_mechanism(struct message_process *message, const CK_MECHANISM *mechanism,
                            bool takes_bytes)
{
	if (!is_cipher(message))
		return mechanism_to_wire(mechanism, takes_bytes, &message->mechanism);
	struct message_parameter ignored;
	return mechanism->ulParameterLen
	               ? message_parameter_read(message->type, mechanism->pParameter,
	                                        mechanism->ulParameterLen, &ignored)
	               : CKR_OK;
}

/* Checks key and mechanism with a temporary operation: every message becomes an operation with both
 * of them. */
static CK_RV check_fitness(struct session *session, const struct message_process *message)
{
	struct operation first = { .is_active = false };
	Craton__Mechanism *mechanism = mechanism_copy(message->mechanism);
	if (!mechanism)
		return CKR_HOST_MEMORY;
	operation_start(session, &first, message->kind, mechanism, object_hold(message->key));
	return operation_end_with(&first, fitness_check(session, &first));
}

static CK_RV fill_message(struct session *session, struct message_process *message,
                          const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	struct offered offered;
	if (is_cipher(message) && !mechanism_is_for_messages(message->type))
		return CKR_MECHANISM_INVALID;
	CK_RV rv = operation_find_key(session, message->kind, message->type, key, &offered,
	                              &message->key);
	if (rv != CKR_OK)
		return rv;
	message->login = login_ends(&session->library->login);
	rv = take_mechanism(message, mechanism, offered.takes_bytes);
	return rv == CKR_OK && message->mechanism ? check_fitness(session, message) : rv;
}

static CK_RV begin_process(struct session *session, Craton__CryptKind kind,
                           const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	bool is_active = session->operations->messages[kind] != NULL;
	if (!mechanism) {
		message_end(session, kind);
		return is_active ? CKR_OK : CKR_ARGUMENTS_BAD;
	}
	if (is_active)
		return CKR_OPERATION_ACTIVE;
	struct message_process *message = calloc(1, sizeof *message);
	if (!message)
		return CKR_HOST_MEMORY;
	message->kind = kind;
	message->type = mechanism->mechanism;
	buf_init(&message->parts, MESSAGE_PARTS_SIZE_MAX);
	CK_RV rv = fill_message(session, message, mechanism, key);
	if (rv == CKR_OK)
		session->operations->messages[kind] = message;
	else
		message_destroy(message);
	return rv;
}

CK_RV message_init(CK_SESSION_HANDLE handle, Craton__CryptKind kind, const CK_MECHANISM *mechanism,
                   CK_OBJECT_HANDLE key)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	return rv == CKR_OK ? session_leave(session, begin_process(session, kind, mechanism, key))
	                    : rv;
}

void message_end(struct session *session, Craton__CryptKind kind)
{
	message_destroy(session->operations->messages[kind]);
	session->operations->messages[kind] = NULL;
}

CK_RV message_find(struct session *session, Craton__CryptKind kind, bool in_parts,
                   struct message_process **message)
{
	*message = session->operations->messages[kind];
	if (!*message)
		return CKR_OPERATION_NOT_INITIALIZED;
	if ((*message)->is_in_parts == in_parts)
		return CKR_OK;
	return in_parts ? CKR_OPERATION_NOT_INITIALIZED : CKR_OPERATION_ACTIVE;
}

bool message_needs_pin(const struct message_process *message)
{
	const struct operation *operation = &message->operation;
	return operation->is_active ? operation->needs_pin
	                            : message->key->brief->needs_pin && !message->pin;
}

CK_RV message_store_pin(struct message_process *message, const void *pin, size_t size)
{
	if (!message_needs_pin(message))
		return CKR_OK;
	if (message->operation.is_active)
		return operation_store_pin(&message->operation, pin, size);
	message->pin = secret_create(pin, size);
	return message->pin ? CKR_OK : CKR_HOST_MEMORY;
}

void message_wipe_pin(struct message_process *message)
{
	operation_wipe_pin(&message->operation);
	secret_destroy(message->pin);
	message->pin = NULL;
}

CK_RV message_enter(struct session *session, Craton__CryptKind kind, bool in_parts,
                    bool is_length_query, struct message_process **message)
{
	CK_RV rv = message_find(session, kind, in_parts, message);
	if (rv != CKR_OK)
		return rv;
	if (message_needs_pin(*message) && !(*message)->operation.has_result && !is_length_query)
		rv = CKR_USER_NOT_LOGGED_IN;
	else if (object_is_private((*message)->key))
		rv = login_check_key(&session->library->login, (*message)->login);
	return rv == CKR_OK ? CKR_OK : message_end_current(*message, rv);
}

CK_RV message_final(CK_SESSION_HANDLE handle, Craton__CryptKind kind)
{
	struct session *session;
	struct message_process *message;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = message_find(session, kind, false, &message);
	if (rv == CKR_OK)
		message_end(session, kind);
	return session_leave(session, rv);
}

CK_RV message_start(struct session *session, struct message_process *message,
                    Craton__Mechanism *mechanism)
{
	operation_end(&message->operation);
	if (!mechanism)
		return CKR_HOST_MEMORY;
	operation_start(session, &message->operation, message->kind, mechanism,
	                object_hold(message->key));
	message->operation.pin = message->pin;
	message->operation.needs_pin &= message->pin == NULL;
	message->pin = NULL;
	return CKR_OK;
}

CK_RV message_end_current(struct message_process *message, CK_RV rv)
{
	operation_end(&message->operation);
	buf_finish(&message->parts);
	buf_init(&message->parts, MESSAGE_PARTS_SIZE_MAX);
	message->is_in_parts = message->has_last = false;
	return rv;
}

#define POLY1305_TAG_SIZE 16
#define RANDOM_BITS_MIN 64 /* with fewer, an IV would soon repeat */

static void read_gcm(const CK_GCM_MESSAGE_PARAMS *from, struct message_parameter *to)
{
	*to = (struct message_parameter){ .iv = from->pIv,
		                          .iv_size = from->ulIvLen,
		                          .fixed_bits = from->ulIvFixedBits,
		                          .generator = from->ivGenerator,
		                          .tag = from->pTag,
		                          .data_size = SIZE_MAX };
	to->tag_size = from->ulTagBits % 8 == 0 ? from->ulTagBits / 8 : SIZE_MAX;
}

static void read_ccm(const CK_CCM_MESSAGE_PARAMS *from, struct message_parameter *to)
{
	*to = (struct message_parameter){ .iv = from->pNonce,
		                          .iv_size = from->ulNonceLen,
		                          .fixed_bits = from->ulNonceFixedBits,
		                          .generator = from->nonceGenerator,
		                          .tag = from->pMAC,
		                          .tag_size = from->ulMACLen,
		                          .data_size = from->ulDataLen };
}

/* The standard's text gives the length of the nonce in bits, its header suggests bytes. Accept
 * both: 64, 96 and 192 can only be bits, 8, 12 and 24 only bytes. */
static void read_chacha(const CK_SALSA20_CHACHA20_POLY1305_MSG_PARAMS *from,
                        struct message_parameter *to)
{
	size_t size = from->ulNonceBits >= 64 ? from->ulNonceBits / 8 : from->ulNonceBits;
	*to = (struct message_parameter){ .iv = from->pNonce,
		                          .iv_size = size,
		                          .fixed_bits = 8 * size,
		                          .generator = CKG_NO_GENERATE,
		                          .tag = from->pTag,
		                          .tag_size = POLY1305_TAG_SIZE,
		                          .data_size = SIZE_MAX };
}

/* Copies the structure before reading it, because the application's pointer may be unaligned. */
static bool copy_structure(CK_MECHANISM_TYPE type, const void *parameter, CK_ULONG size,
                           struct message_parameter *out)
{
	union {
		CK_GCM_MESSAGE_PARAMS gcm;
		CK_CCM_MESSAGE_PARAMS ccm;
		CK_SALSA20_CHACHA20_POLY1305_MSG_PARAMS chacha;
	} copy;
	size_t wanted = type == CKM_AES_GCM   ? sizeof copy.gcm
	                : type == CKM_AES_CCM ? sizeof copy.ccm
	                                      : sizeof copy.chacha;
	if (!parameter || size != wanted)
		return false;
	memcpy(&copy, parameter, size);
	if (type == CKM_AES_GCM)
		read_gcm(&copy.gcm, out);
	else if (type == CKM_AES_CCM)
		read_ccm(&copy.ccm, out);
	else
		read_chacha(&copy.chacha, out);
	return true;
}

CK_RV message_parameter_read(CK_MECHANISM_TYPE type, const void *parameter, CK_ULONG size,
                             struct message_parameter *out)
{
	bool is_valid = copy_structure(type, parameter, size, out) && out->iv &&
	                out->iv_size >= 1 && out->iv_size <= MESSAGE_IV_SIZE_MAX &&
	                out->fixed_bits <= 8 * out->iv_size && out->tag_size <= 16 &&
	                (out->tag || !out->tag_size);
	return is_valid ? CKR_OK : CKR_MECHANISM_PARAM_INVALID;
}

/* ---- IVs */

/* "the ulIvFixedBits most significant bits of pIV contain the fixed IV": returns the mask of these
 * bits in byte `at`. */
static uint8_t fixed_bits_of(const struct message_parameter *parameter, size_t at)
{
	if (parameter->fixed_bits >= 8 * (at + 1))
		return 0xff;
	if (parameter->fixed_bits <= 8 * at)
		return 0;
	return (uint8_t)(0xff00u >> (parameter->fixed_bits % 8));
}

/* "CKG_GENERATE_COUNTER … by use of an incrementing counter, the initial IV counter is zero." The
 * counter belongs to the key, because a second operation would otherwise repeat the first one's
 * IVs. */
static CK_RV make_counter_iv(const struct object *key, const struct message_parameter *parameter,
                             uint8_t *made)
{
	struct iv_counters *counters = key->brief->iv_counters;
	if (!counters)
		return CKR_MECHANISM_PARAM_INVALID;

	memcpy(made, parameter->iv, parameter->iv_size);
	enum err err = iv_counters_take_next(counters, made, parameter->iv_size,
	                                     parameter->fixed_bits);
	if (err == ERR_TOO_BIG)
		return CKR_TOKEN_RESOURCE_EXCEEDED;
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

/* The peer computes this IV from the number of the message, so each operation counts from zero.
 *
 * "The value of the non-fixed portion passed must not vary from call to call": applications may
 * pass the generated IV back, so the value of the first message is stored and used for all. */
static CK_RV make_counter_xor_iv(struct message_process *message,
                                 const struct message_parameter *parameter, uint8_t *made)
{
	size_t bits = 8 * parameter->iv_size - parameter->fixed_bits;
	if (message->made == UINT64_MAX || (bits < 64 && message->made >> bits))
		return CKR_TOKEN_RESOURCE_EXCEEDED;
	if (message->made == 0)
		memcpy(message->mask, parameter->iv, parameter->iv_size);

	memcpy(made, message->mask, parameter->iv_size);
	for (size_t i = 0; i < 8 && i < parameter->iv_size; i++)
		made[parameter->iv_size - 1 - i] ^= (uint8_t)(message->made >> (8 * i));
	message->made++;
	return CKR_OK;
}

static CK_RV make_random_iv(struct session *session, const struct message_parameter *parameter,
                            uint8_t *made)
{
	if (8 * parameter->iv_size - parameter->fixed_bits < RANDOM_BITS_MIN)
		return CKR_MECHANISM_PARAM_INVALID;
	return random_request(session, made, parameter->iv_size);
}

CK_RV message_make_iv(struct session *session, struct message_process *message,
                      const struct message_parameter *parameter)
{
	uint8_t made[MESSAGE_IV_SIZE_MAX];
	CK_RV rv = CKR_MECHANISM_PARAM_INVALID;
	switch (parameter->generator) {
	case CKG_NO_GENERATE:
		return CKR_OK;
	case CKG_GENERATE:
	case CKG_GENERATE_RANDOM:
		rv = make_random_iv(session, parameter, made);
		break;
	case CKG_GENERATE_COUNTER:
		rv = message ? make_counter_iv(message->key, parameter, made) : rv;
		break;
	case CKG_GENERATE_COUNTER_XOR:
		rv = message ? make_counter_xor_iv(message, parameter, made) : rv;
		break;
	default:
		break;
	}
	for (size_t i = 0; rv == CKR_OK && i < parameter->iv_size; i++) {
		uint8_t fixed = fixed_bits_of(parameter, i);
		parameter->iv[i] = (CK_BYTE)((parameter->iv[i] & fixed) | (made[i] & ~fixed));
	}
	return rv;
}

/* ---- a message as one operation */

CK_GCM_PARAMS message_gcm_parameter(const struct message_parameter *parameter, struct bytes aad)
{
	return (CK_GCM_PARAMS){ .pIv = parameter->iv,
		                .ulIvLen = parameter->iv_size,
		                .ulIvBits = 8 * parameter->iv_size,
		                .pAAD = (CK_BYTE_PTR)(uintptr_t)aad.data /* read only */,
		                .ulAADLen = aad.size,
		                .ulTagBits = 8 * parameter->tag_size };
}

CK_RV message_mechanism(const struct message_process *message,
                        const struct message_parameter *parameter, struct bytes aad,
                        size_t data_size, Craton__Mechanism **out)
{
	CK_BYTE_PTR aad_data = (CK_BYTE_PTR)(uintptr_t)aad.data; /* read only */
	CK_GCM_PARAMS gcm = message_gcm_parameter(parameter, aad);
	CK_CCM_PARAMS ccm = { .ulDataLen = data_size,
		              .pNonce = parameter->iv,
		              .ulNonceLen = parameter->iv_size,
		              .pAAD = aad_data,
		              .ulAADLen = aad.size,
		              .ulMACLen = parameter->tag_size };
	CK_SALSA20_CHACHA20_POLY1305_PARAMS chacha = { .pNonce = parameter->iv,
		                                       .ulNonceBits = parameter->iv_size,
		                                       .pAAD = aad_data,
		                                       .ulAADLen = aad.size };
	CK_MECHANISM mechanism = { message->type, &gcm, sizeof gcm };
	if (message->type == CKM_AES_CCM)
		mechanism = (CK_MECHANISM){ message->type, &ccm, sizeof ccm };
	else if (message->type == CKM_CHACHA20_POLY1305)
		mechanism = (CK_MECHANISM){ message->type, &chacha, sizeof chacha };
	return mechanism_to_wire(&mechanism, false, out);
}
