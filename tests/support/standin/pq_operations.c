/* The post-quantum mechanisms: their rows, signatures, and key encapsulation. */
#include "tests/support/standin/module.h"
#include "tests/support/standin/pq_keys.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static CK_FUNCTION_LIST next; /* the stand-in without these mechanisms */

const struct pq_mechanism pq_mechanisms[PQ_MECHANISM_COUNT] = {
	{ CKM_ML_KEM_KEY_PAIR_GEN, CKK_ML_KEM, { 800, 1568, CKF_GENERATE_KEY_PAIR } },
	/* as NSS, which serves ML-KEM-512 too */
	{ CKM_ML_KEM, CKK_ML_KEM, { 1184, 1568, CKF_ENCAPSULATE | CKF_DECAPSULATE } },
	{ CKM_ML_DSA_KEY_PAIR_GEN, CKK_ML_DSA, { 1312, 2592, CKF_GENERATE_KEY_PAIR } },
	{ CKM_ML_DSA, CKK_ML_DSA, { 1312, 2592, CKF_SIGN | CKF_VERIFY } },
	{ CKM_SLH_DSA_KEY_PAIR_GEN, CKK_SLH_DSA, { 32, 64, CKF_GENERATE_KEY_PAIR } },
	{ CKM_SLH_DSA, CKK_SLH_DSA, { 32, 64, CKF_SIGN | CKF_VERIFY } },
};

const struct pq_mechanism *pq_find_mechanism(CK_MECHANISM_TYPE type, CK_FLAGS uses)
{
	for (size_t i = 0; i < PQ_MECHANISM_COUNT; i++)
		if (pq_mechanisms[i].type == type && (pq_mechanisms[i].info.flags & uses) == uses)
			return switch_on(POST_QUANTUM) && !switch_lists(LACKS, type)
			               ? &pq_mechanisms[i]
			               : NULL;
	return NULL;
}

static CK_RV load_key(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism, CK_FLAGS use,
                      CK_OBJECT_HANDLE handle, struct pq_object *out)
{
	const struct pq_mechanism *row = mechanism ? pq_find_mechanism(mechanism->mechanism, use)
	                                           : NULL;
	CK_BBOOL is_allowed = CK_FALSE;
	if (!row)
		return CKR_MECHANISM_INVALID;
	CK_RV rv =
		next.C_GetAttributeValue(session, handle,
	                                 &(CK_ATTRIBUTE){ use == CKF_SIGN ? CKA_SIGN : CKA_VERIFY,
	                                                  &is_allowed, sizeof is_allowed },
	                                 1);
	if (rv != CKR_OK && rv != CKR_ATTRIBUTE_TYPE_INVALID)
		return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_KEY_HANDLE_INVALID : rv;
	bool is_private = use == CKF_SIGN || use == CKF_DECAPSULATE;
	if (!pq_find_object(session, handle, out) || out->key.set->type != row->key_type ||
	    is_private != (out->class == CKO_PRIVATE_KEY))
		return CKR_KEY_TYPE_INCONSISTENT;
	return (row->key_type == CKK_ML_KEM ? out->allows_kem : is_allowed)
	               ? CKR_OK
	               : CKR_KEY_FUNCTION_NOT_PERMITTED;
}

/* ---- signatures in progress */

struct pq_signing {
	struct pq_signing *next;
	CK_SESSION_HANDLE session;
	CK_MECHANISM_TYPE mechanism;
	CK_FLAGS use;
	struct pq_object object;
	struct pq_message message;
};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct pq_signing *signings;

/* NULL if the session has none with one of these uses. Only the session's thread ends it. */
static struct pq_signing *find_signing(CK_SESSION_HANDLE session, CK_FLAGS uses)
{
	pthread_mutex_lock(&lock);
	struct pq_signing *signing = signings;
	while (signing && signing->session != session)
		signing = signing->next;
	pthread_mutex_unlock(&lock);
	return signing && (signing->use & uses) ? signing : NULL;
}

void pq_end_signings(CK_SESSION_HANDLE session)
{
	pthread_mutex_lock(&lock);
	for (struct pq_signing **at = &signings, *signing; (signing = *at);)
		if (!session || signing->session == session) {
			*at = signing->next;
			free(signing->message.data);
			free(signing);
		} else {
			at = &signing->next;
		}
	pthread_mutex_unlock(&lock);
}

static CK_RV end_signing(CK_SESSION_HANDLE session, CK_RV rv)
{
	pq_end_signings(session);
	return rv;
}

static CK_RV read_parameter(const CK_MECHANISM *mechanism, struct pq_message *out)
{
	const CK_SIGN_ADDITIONAL_CONTEXT *parameter = mechanism->pParameter;
	if (!parameter && !mechanism->ulParameterLen)
		return CKR_OK;
	if (!parameter || mechanism->ulParameterLen != sizeof *parameter ||
	    parameter->hedgeVariant > CKH_DETERMINISTIC_REQUIRED ||
	    parameter->ulContextLen > PQ_CONTEXT_MAX ||
	    (parameter->ulContextLen && !parameter->pContext))
		return CKR_MECHANISM_PARAM_INVALID;
	out->is_deterministic = parameter->hedgeVariant == CKH_DETERMINISTIC_REQUIRED;
	out->context_size = switch_on(IGNORES_CONTEXT) ? 0 : parameter->ulContextLen;
	if (out->context_size)
		memcpy(out->context, parameter->pContext, out->context_size);
	return CKR_OK;
}

static CK_RV begin_signing(CK_C_SignInit begin_other, CK_FLAGS use, CK_SESSION_HANDLE session,
                           CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	if (find_signing(session, CKF_SIGN | CKF_VERIFY))
		return mechanism ? CKR_OPERATION_ACTIVE : end_signing(session, CKR_OK);
	if (!mechanism || !pq_find_mechanism(mechanism->mechanism, use))
		return begin_other(session, mechanism, key);
	struct pq_signing *signing = malloc(sizeof *signing);
	if (!signing)
		return CKR_HOST_MEMORY;
	*signing = (struct pq_signing){ .session = session,
		                        .mechanism = mechanism->mechanism,
		                        .use = use };
	CK_RV rv = load_key(session, mechanism, use, key, &signing->object);
	if (rv == CKR_OK)
		rv = read_parameter(mechanism, &signing->message);
	if (rv != CKR_OK) {
		free(signing);
		return rv;
	}
	pthread_mutex_lock(&lock);
	signing->next = signings;
	signings = signing;
	pthread_mutex_unlock(&lock);
	return CKR_OK;
}

static void append_data(struct pq_message *message, const CK_BYTE *data, CK_ULONG size)
{
	uint8_t *grown = realloc(message->data, message->size + size + 1);
	if (!grown)
		abort();
	if (size)
		memcpy(grown + message->size, data, size);
	message->data = grown;
	message->size += size;
}

static CK_RV add_part(struct pq_signing *signing, const CK_BYTE *data, CK_ULONG size)
{
	if (switch_lists(SINGLE_PART, signing->mechanism))
		return end_signing(signing->session, switch_refuse(SINGLE_PART, signing->mechanism,
		                                                   CKR_MECHANISM_INVALID));
	append_data(&signing->message, data, size);
	return CKR_OK;
}

static CK_RV finish_signature(struct pq_signing *signing, const CK_BYTE *data, CK_ULONG size,
                              CK_BYTE *out, CK_ULONG *out_size)
{
	CK_ULONG available = *out_size;
	*out_size = signing->object.key.set->output_size;
	if (!out || available < *out_size)
		return out ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	append_data(&signing->message, data, size);
	return end_signing(signing->session,
	                   pq_sign_message(&signing->object.key, &signing->message, out)
	                           ? CKR_OK
	                           : CKR_FUNCTION_FAILED);
}

static CK_RV finish_verification(struct pq_signing *signing, const CK_BYTE *data, CK_ULONG size,
                                 const CK_BYTE *signature, CK_ULONG signature_size)
{
	if (signature_size != signing->object.key.set->output_size)
		return end_signing(signing->session, CKR_SIGNATURE_LEN_RANGE);
	append_data(&signing->message, data, size);
	return end_signing(signing->session,
	                   pq_verify_message(&signing->object.key, &signing->message, signature)
	                           ? CKR_OK
	                           : CKR_SIGNATURE_INVALID);
}

static CK_RV sign_init(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
	return begin_signing(next.C_SignInit, CKF_SIGN, session, mechanism, key);
}

static CK_RV sign_whole(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size, CK_BYTE_PTR out,
                        CK_ULONG_PTR out_size)
{
	struct pq_signing *signing = find_signing(session, CKF_SIGN);
	return signing ? finish_signature(signing, data, size, out, out_size)
	               : next.C_Sign(session, data, size, out, out_size);
}

static CK_RV sign_part(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
	struct pq_signing *signing = find_signing(session, CKF_SIGN);
	return signing ? add_part(signing, data, size) : next.C_SignUpdate(session, data, size);
}

static CK_RV sign_final(CK_SESSION_HANDLE session, CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
	struct pq_signing *signing = find_signing(session, CKF_SIGN);
	return signing ? finish_signature(signing, NULL, 0, out, out_size)
	               : next.C_SignFinal(session, out, out_size);
}

static CK_RV verify_init(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE key)
{
	return begin_signing(next.C_VerifyInit, CKF_VERIFY, session, mechanism, key);
}

static CK_RV verify_whole(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size,
                          CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	struct pq_signing *signing = find_signing(session, CKF_VERIFY);
	return signing ? finish_verification(signing, data, size, signature, signature_size)
	               : next.C_Verify(session, data, size, signature, signature_size);
}

static CK_RV verify_part(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
	struct pq_signing *signing = find_signing(session, CKF_VERIFY);
	return signing ? add_part(signing, data, size) : next.C_VerifyUpdate(session, data, size);
}

static CK_RV verify_final(CK_SESSION_HANDLE session, CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	struct pq_signing *signing = find_signing(session, CKF_VERIFY);
	return signing ? finish_verification(signing, NULL, 0, signature, signature_size)
	               : next.C_VerifyFinal(session, signature, signature_size);
}

void pq_operations_take_place(CK_FUNCTION_LIST *list)
{
	next = *list;
	list->C_SignInit = sign_init;
	list->C_Sign = sign_whole;
	list->C_SignUpdate = sign_part;
	list->C_SignFinal = sign_final;
	list->C_VerifyInit = verify_init;
	list->C_Verify = verify_whole;
	list->C_VerifyUpdate = verify_part;
	list->C_VerifyFinal = verify_final;
}

/* ---- key encapsulation */

static CK_RV create_secret(CK_SESSION_HANDLE session, uint8_t secret[PQ_SECRET_SIZE],
                           const CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct template template_;
	struct kind kind = kind_named(list, count,
	                              (struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET });
	CK_RV rv = template_take(&template_, list, count, kind, session, 0);
	if (rv != CKR_OK)
		return rv;
	CK_ULONG size = template_number(&template_, CKA_VALUE_LEN);
	if (!size && switch_on(KEM_WANTS_LENGTH))
		return switch_refuse(KEM_WANTS_LENGTH, CKA_VALUE_LEN, CKR_TEMPLATE_INCOMPLETE);
	if (size > PQ_SECRET_SIZE || kind.class != CKO_SECRET_KEY)
		return CKR_TEMPLATE_INCONSISTENT;
	return key_import_secret(session, &template_, kind.type, secret,
	                         size ? size : PQ_SECRET_SIZE, out);
}

CK_RV pq_encapsulate_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE key, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                         CK_BYTE_PTR ciphertext, CK_ULONG_PTR ciphertext_size,
                         CK_OBJECT_HANDLE_PTR out)
{
	struct pq_object object;
	uint8_t secret[PQ_SECRET_SIZE];
	CK_RV rv = load_key(session, mechanism, CKF_ENCAPSULATE, key, &object);
	if (rv != CKR_OK)
		return rv;
	CK_ULONG available = *ciphertext_size;
	*ciphertext_size = object.key.set->output_size;
	if (!ciphertext || available < *ciphertext_size)
		return ciphertext ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	return pq_encapsulate_secret(&object.key, ciphertext, secret)
	               ? create_secret(session, secret, list, count, out)
	               : CKR_FUNCTION_FAILED;
}

CK_RV pq_decapsulate_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                         CK_OBJECT_HANDLE key, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                         CK_BYTE_PTR ciphertext, CK_ULONG ciphertext_size, CK_OBJECT_HANDLE_PTR out)
{
	struct pq_object object;
	uint8_t secret[PQ_SECRET_SIZE];
	CK_RV rv = load_key(session, mechanism, CKF_DECAPSULATE, key, &object);
	if (rv != CKR_OK)
		return rv;
	if (ciphertext_size != object.key.set->output_size)
		return CKR_WRAPPED_KEY_LEN_RANGE;
	return pq_decapsulate_secret(&object.key, ciphertext, secret)
	               ? create_secret(session, secret, list, count, out)
	               : CKR_FUNCTION_FAILED;
}
