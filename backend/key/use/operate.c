#include "backend/key/use/operate.h"
#include "backend/key/resident/source_key.h"
#include "backend/key/transfer.h"
#include "backend/key/use/operate_private.h"
#include "common/cryptoki/key/parameter_set.h"

/* More than anything a cipher adds, and than any signature of a key without a parameter set (RSA-16384: 2 KiB). */
#define RESULT_ROOM 4096
#define SHORT_ROOM (2 * RESULT_ROOM)

/* What the token wrote and did not count is as secret as what it did. */
void operate_keep(struct buf *out, uint8_t *result, size_t room, size_t result_size)
{
	secret_wipe(result + result_size, room - result_size);
	out->size -= room - result_size;
}

/* A short result is made on the stack, so that the reply takes no more memory than it needs: glibc's malloc tidies its lists of free memory
 * for each block of a kibibyte or more, which the token's many small ones pay for. */
static CK_RV run_short(run_function function, CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, size_t room,
                       struct buf *out, CK_ULONG *result_size)
{
	CK_BYTE result[SHORT_ROOM];
	*result_size = room;
	CK_RV rv = function(session, data, size, result, result_size);
	if (rv == CKR_OK && *result_size > room)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK)
		buf_add(out, result, *result_size);
	secret_wipe(result, room);
	return rv == CKR_OK && out->failed ? CKR_HOST_MEMORY : rv;
}

static CK_RV run_once(run_function function, CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, size_t room,
                      struct buf *out, CK_ULONG *result_size)
{
	if (room <= SHORT_ROOM)
		return run_short(function, session, data, size, room, out, result_size);
	CK_BYTE *result = buf_extend(out, room);
	if (!result)
		return CKR_HOST_MEMORY;
	*result_size = room;
	CK_RV rv = function(session, data, size, result, result_size);
	if (rv == CKR_OK && *result_size > room)
		rv = CKR_DEVICE_ERROR;
	operate_keep(out, result, room, rv == CKR_OK ? *result_size : 0);
	return rv;
}

/* What fits, if the owner's limit is lower than our guess. */
size_t operate_room(const struct buf *out, size_t size)
{
	size_t left = out->size_max - out->size;
	size_t wanted = size > SIZE_MAX - RESULT_ROOM ? size : size + RESULT_ROOM;
	return wanted < left ? wanted : left;
}

/* SoftHSM takes NULL for a missing argument, also where the size is 0. PKCS#11 knows no const. */
static CK_BYTE *pointer_to(const struct bytes *bytes)
{
	static const CK_BYTE nothing[1];
	return (CK_BYTE *)(bytes->data && bytes->size ? bytes->data : nothing);
}

/* Straight into `out`; asked again with more room only if the guess was too small, in which case the operation goes on. */
CK_RV operate_run(run_function function, CK_SESSION_HANDLE session, const struct bytes *data, size_t expected, struct buf *out)
{
	CK_ULONG result_size;
	size_t room = operate_room(out, expected);
	CK_RV rv = run_once(function, session, pointer_to(data), data->size, room, out, &result_size);
	if (rv == CKR_BUFFER_TOO_SMALL && result_size > room)
		rv = run_once(function, session, pointer_to(data), data->size, result_size, out, &result_size);
	return rv;
}

/* Any signature fits at once, within the limit of `out`: NSS ends the operation if the buffer is too small. */
CK_RV operate_sign_begun(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, const struct bytes *data, struct buf *out)
{
	return operate_run(p11->C_Sign, session, data, PARAMETER_SET_SIGNATURE_SIZE_MAX, out);
}

/* A token that does not check the padding may give a length that has wrapped around, or none. */
static CK_RV decrypt_begun(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, const struct bytes *data, struct buf *out)
{
	size_t before = out->size;
	CK_RV rv = operate_run(p11->C_Decrypt, session, data, data->size, out);
	if (rv != CKR_OK || out->size - before <= data->size)
		return rv;
	operate_keep(out, out->data + before, out->size - before, 0);
	return CKR_ENCRYPTED_DATA_INVALID;
}

static CK_RV call_token(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, Craton__CryptKind kind, CK_MECHANISM *mechanism,
                        CK_OBJECT_HANDLE key, const struct bytes *data, const struct bytes *signature, struct buf *out)
{
	CK_RV rv;
	switch (kind) {
	case CRATON__CRYPT_KIND__SIGN:
		rv = p11->C_SignInit(session, mechanism, key);
		return rv == CKR_OK ? operate_sign_begun(p11, session, data, out) : rv;
	case CRATON__CRYPT_KIND__VERIFY:
		rv = p11->C_VerifyInit(session, mechanism, key);
		return rv == CKR_OK ? p11->C_Verify(session, pointer_to(data), data->size, pointer_to(signature), signature->size) : rv;
	case CRATON__CRYPT_KIND__ENCRYPT:
		rv = p11->C_EncryptInit(session, mechanism, key);
		return rv == CKR_OK ? operate_run(p11->C_Encrypt, session, data, data->size, out) : rv;
	case CRATON__CRYPT_KIND__DECRYPT:
		rv = p11->C_DecryptInit(session, mechanism, key);
		return rv == CKR_OK ? decrypt_begun(p11, session, data, out) : rv;
	case CRATON__CRYPT_KIND__SIGN_RECOVER:
		rv = p11->C_SignRecoverInit(session, mechanism, key);
		return rv == CKR_OK ? operate_run(p11->C_SignRecover, session, data, data->size, out) : rv;
	case CRATON__CRYPT_KIND__VERIFY_RECOVER: /* the data is the signature */
		rv = p11->C_VerifyRecoverInit(session, mechanism, key);
		return rv == CKR_OK ? operate_run(p11->C_VerifyRecover, session, data, data->size, out) : rv;
	default:
		return CKR_ARGUMENTS_BAD;
	}
}

CK_RV operate_on(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, Craton__CryptKind kind, CK_MECHANISM *mechanism,
                 CK_OBJECT_HANDLE key, const struct bytes *data, const struct bytes *signature, struct buf *out)
{
	CK_RV rv = call_token(p11, session, kind, mechanism, key, data, signature, out);
	token_note_step();
	return rv;
}

CK_RV operate(struct token *token, Craton__CryptKind kind, CK_MECHANISM *mechanism, const struct loaded_key *key,
              const void *data, size_t size, const void *signature, size_t signature_size, struct buf *out)
{
	struct bytes input = { data, size }, signed_ = { signature, signature_size };
	if (key->is_in_second_token)
		return found_key_operate(source_key_get_found(key->resident), kind, mechanism, input, signed_, out);

	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(token, &(struct token_need){ .generation = key->generation }, &session);
	if (rv != CKR_OK)
		return rv;
	rv = call_token(token_functions(token), session, kind, mechanism, key->handle, &input, &signed_, out);
	token_return(token, session, rv);
	return rv;
}

CK_RV operate_read_value(struct token *token, const struct loaded_key *key, struct buf *out)
{
	struct attribute_list view = object_list(key->object);
	struct secret *value = NULL;
	CK_SESSION_HANDLE session;
	if (attribute_list_bool(&view, CKA_SENSITIVE, true) || !attribute_list_bool(&view, CKA_EXTRACTABLE, false))
		return CKR_ATTRIBUTE_SENSITIVE;
	CK_RV rv = token_borrow_for(token, &(struct token_need){ .generation = key->generation }, &session);
	if (rv != CKR_OK)
		return rv;
	rv = transfer_read_twice(token_module(token), session, key->handle, CKA_VALUE, &value);
	token_return(token, session, rv);
	uint64_t size = attribute_list_ulong(&view, CKA_VALUE_LEN, UINT64_MAX); /* a token may have left zeros behind the key */
	if (rv == CKR_OK)
		buf_add(out, value->data, size < value->size ? (size_t)size : value->size);
	secret_destroy(value);
	return rv;
}

CK_RV operate_random(struct token *token, uint8_t *out, size_t size)
{
	CK_SESSION_HANDLE session;
	if (size == 0)
		return CKR_OK;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;
	rv = token_functions(token)->C_GenerateRandom(session, out, size);
	token_return(token, session, rv);
	return rv;
}
