/* Wrapping (PKCS#11 2.40, 5.14), and the authenticated wrapping and unwrapping of 3.2 (5.18). Only
 * a token can tell how long the wrapped key is. So a length query wraps the key, and the session
 * keeps the reply for the next call. */
#include "pkcs11/operation/message.h"
#include "common/base/array.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

/* Where the result goes. With a tag size, that many bytes at its end go to `tag`. */
struct wrap_output {
	CK_BYTE_PTR wrapped;
	CK_ULONG_PTR size;
	CK_BYTE_PTR tag;
	size_t tag_size;
};

struct wrap_request {
	struct mechanism_argument mechanism;
	struct object *wrapping_key, *key;
	/* covers mechanism and keys, and tells whether the next call is the same */
	uint8_t digest[SHA256_SIZE];
};

static CK_RV digest_wrap_request(struct wrap_request *wrapping)
{
	ProtobufCBinaryData packed;
	if (!wire_pack(&wrapping->mechanism.wire->base, &packed))
		return CKR_HOST_MEMORY;
	struct bytes parts[] = { { wrapping->wrapping_key->id.bytes, ID_SIZE },
		                 { wrapping->key->id.bytes, ID_SIZE },
		                 { packed.data, packed.len } };
	sha256(parts, COUNT(parts), wrapping->digest);
	free(packed.data);
	return CKR_OK;
}

static CK_RV read_wrap_request(struct session *session, const CK_MECHANISM *mechanism,
                               CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key,
                               struct wrap_request *out)
{
	CK_RV rv = mechanism_argument_read(session, mechanism, CKF_WRAP, &out->mechanism);
	if (rv == CKR_OK && !(out->wrapping_key = session_object(session, wrapping_key)))
		rv = CKR_WRAPPING_KEY_HANDLE_INVALID;
	if (rv == CKR_OK && !(out->key = session_object(session, key)))
		rv = CKR_KEY_HANDLE_INVALID;
	return rv == CKR_OK ? digest_wrap_request(out) : rv;
}

static CK_RV send_wrap_key(struct session *session, const struct wrap_request *wrapping,
                           Craton__Reply **reply)
{
	struct request request = REQUEST_INIT;
	Craton__WrapKey body = CRATON__WRAP_KEY__INIT;
	Craton__ObjectRef wrapping_ref, key_ref;
	object_ref_init(wrapping->wrapping_key, &wrapping_ref);
	request_set_object(&request, wrapping->key, &key_ref);
	request.hint = wrapping->wrapping_key->hint;
	body.wrapping_key = &wrapping_ref;
	body.mechanism = wrapping->mechanism.wire;
	body.key = &key_ref;
	request.message.body_case = CRATON__REQUEST__BODY_WRAP_KEY;
	request.message.wrap_key = &body;
	return rv_for_key(session_send(session, &request, CRATON__REPLY__BODY_CRYPT, reply));
}

static Craton__Reply *take_kept_reply(struct session *session, const struct wrap_request *wrapping)
{
	const Craton__Reply *kept = session->kept.reply;
	bool is_good = session_has_reply(session) && kept->body_case == CRATON__REPLY__BODY_CRYPT &&
	               memcmp(session->kept.request_digest, wrapping->digest,
	                      sizeof wrapping->digest) == 0;
	return session_take_reply(session, is_good);
}

static void keep_reply(struct session *session, const struct wrap_request *wrapping,
                       Craton__Reply *reply)
{
	memcpy(session->kept.request_digest, wrapping->digest, sizeof session->kept.request_digest);
	session_keep_reply(session, NULL, reply);
}

static CK_RV copy_wrapped_key(const CK_MECHANISM *mechanism, const Craton__CryptReply *reply,
                              const struct wrap_output *output)
{
	struct iv_place iv = mechanism_iv(mechanism);
	size_t size = reply->data.len - output->tag_size;
	CK_RV rv = iv_place_fill(&iv, &reply->iv);
	if (rv == CKR_OK && size)
		memcpy(output->wrapped, reply->data.data, size);
	if (rv == CKR_OK && output->tag_size)
		memcpy(output->tag, reply->data.data + size, output->tag_size);
	return rv;
}

/* PKCS#11 5.2: a NULL output buffer is a length query; one that is too small gives
 * CKR_BUFFER_TOO_SMALL and the length. */
static CK_RV run_wrap_request(struct session *session, const CK_MECHANISM *mechanism,
                              const struct wrap_request *wrapping, const struct wrap_output *output)
{
	Craton__Reply *reply = take_kept_reply(session, wrapping);
	CK_RV rv = reply ? CKR_OK : send_wrap_key(session, wrapping, &reply);
	if (rv != CKR_OK)
		return rv;
	if (reply->crypt->data.len < output->tag_size) {
		reply_free(reply);
		return failure_reject_length();
	}
	size_t size = reply->crypt->data.len - output->tag_size;
	if (report_length(size, output->wrapped, output->size, &rv)) {
		keep_reply(session, wrapping, reply);
		return rv;
	}
	*output->size = size;
	rv = copy_wrapped_key(mechanism, reply->crypt, output);
	reply_free(reply);
	return rv;
}

static CK_RV wrap_key(struct session *session, const CK_MECHANISM *mechanism,
                      CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key,
                      const struct wrap_output *output)
{
	struct wrap_request wrapping = { .key = NULL };
	CK_RV rv = output->size
	                   ? read_wrap_request(session, mechanism, wrapping_key, key, &wrapping)
	                   : CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK)
		rv = run_wrap_request(session, mechanism, &wrapping, output);
	mechanism_argument_finish(&wrapping.mechanism);
	object_release(wrapping.wrapping_key);
	object_release(wrapping.key);
	return rv;
}

CK_RV C_WrapKey(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE wrapping_key,
                CK_OBJECT_HANDLE key, CK_BYTE_PTR wrapped, CK_ULONG_PTR size)
{
	struct session *session;
	CK_RV rv = session_enter_with_reply(handle, &session);
	if (rv != CKR_OK)
		return rv;
	return session_leave(session,
	                     wrap_key(session, mechanism, wrapping_key, key,
	                              &(struct wrap_output){ .wrapped = wrapped, .size = size }));
}

/* ---- authenticated wrapping (3.2, 6.13.3): C_WrapKey and C_UnwrapKey with AES-GCM, but the tag is
 * in the parameter and not behind the wrapped key */

static CK_RV read_aead_parameter(struct session *session, const CK_MECHANISM *mechanism,
                                 CK_FLAGS use, struct bytes aad,
                                 struct message_parameter *parameter)
{
	struct offered offered;
	if (!mechanism || check_bytes(aad.data, aad.size) != CKR_OK)
		return CKR_ARGUMENTS_BAD;
	CK_RV rv = offer_find(session->library, mechanism->mechanism, use, &offered);
	if (rv == CKR_OK && mechanism->mechanism != CKM_AES_GCM)
		rv = CKR_MECHANISM_INVALID;
	if (rv == CKR_OK)
		rv = message_parameter_read(CKM_AES_GCM, mechanism->pParameter,
		                            mechanism->ulParameterLen, parameter);
	return rv == CKR_OK && !parameter->tag_size ? CKR_MECHANISM_PARAM_INVALID : rv;
}

CK_RV C_WrapKeyAuthenticated(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                             CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE_PTR aad,
                             CK_ULONG aad_size, CK_BYTE_PTR wrapped, CK_ULONG_PTR size)
{
	struct session *session;
	struct message_parameter parameter;
	CK_RV rv = session_enter_with_reply(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = read_aead_parameter(session, mechanism, CKF_WRAP, (struct bytes){ aad, aad_size },
	                         &parameter);
	if (rv == CKR_OK && wrapped)
		rv = message_make_iv(session, NULL, &parameter);
	if (rv != CKR_OK)
		return session_leave(session, rv);
	CK_GCM_PARAMS gcm = message_gcm_parameter(&parameter, (struct bytes){ aad, aad_size });
	struct wrap_output output = { wrapped, size, parameter.tag, parameter.tag_size };
	return session_leave(session,
	                     wrap_key(session, &(CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof gcm },
	                              wrapping_key, key, &output));
}

/* The caller frees *joined. */
static CK_RV join_tag(struct bytes wrapped, const struct message_parameter *parameter,
                      CK_BYTE_PTR *joined)
{
	if (!wrapped.data || check_bytes(wrapped.data, wrapped.size) != CKR_OK)
		return CKR_ARGUMENTS_BAD;
	if (wrapped.size > FRAME_SIZE_MAX)
		return CKR_WRAPPED_KEY_LEN_RANGE;
	*joined = malloc(wrapped.size + parameter->tag_size);
	if (!*joined)
		return CKR_HOST_MEMORY;
	memcpy(*joined, wrapped.data, wrapped.size);
	memcpy(*joined + wrapped.size, parameter->tag, parameter->tag_size);
	return CKR_OK;
}

CK_RV C_UnwrapKeyAuthenticated(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                               CK_OBJECT_HANDLE unwrapping_key, CK_BYTE_PTR wrapped, CK_ULONG size,
                               CK_ATTRIBUTE_PTR template_, CK_ULONG count, CK_BYTE_PTR aad,
                               CK_ULONG aad_size, CK_OBJECT_HANDLE_PTR key)
{
	struct session *session;
	struct message_parameter parameter;
	CK_BYTE_PTR joined = NULL;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = read_aead_parameter(session, mechanism, CKF_UNWRAP, (struct bytes){ aad, aad_size },
	                         &parameter);
	if (rv == CKR_OK)
		rv = join_tag((struct bytes){ wrapped, size }, &parameter, &joined);
	session_leave(session, rv);
	if (rv != CKR_OK)
		return rv;
	CK_GCM_PARAMS gcm = message_gcm_parameter(&parameter, (struct bytes){ aad, aad_size });
	rv = C_UnwrapKey(handle, &(CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof gcm }, unwrapping_key,
	                 joined, size + parameter.tag_size, template_, count, key);
	free(joined);
	return rv;
}
