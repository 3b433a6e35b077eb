/* The replayed token's answers to calls with a key. Each call is sorted into the survey's
 * questions, as a node does it. */
#include "common/base/array.h"
#include "tests/support/standin/operations.h"
#include "tests/support/standin/replay.h"
#include <openssl/bn.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct call {
	struct call *next;
	CK_SESSION_HANDLE session;
	CK_FLAGS use;
	Craton__Mechanism *mechanism; /* NULL: the node would not know its parameter */
	struct attribute_list key, other;
};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct call *begun; /* the last operation of each session */

/* ---- calls */

static void read_key(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, struct attribute_list *out)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_CLASS,   CKA_KEY_TYPE,        CKA_VALUE_LEN,
		                                   CKA_MODULUS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS,
		                                   CKA_PRIME,   CKA_SUBPRIME };
	CK_ULONG values[COUNT(types)][256], count = 0;
	CK_ATTRIBUTE list[COUNT(types)];
	for (size_t i = 0; i < COUNT(types); i++) {
		list[count] = (CK_ATTRIBUTE){ types[i], values[i], sizeof values[i] };
		count += standin.C_GetAttributeValue(session, key, &list[count], 1) == CKR_OK;
	}
	attributes_from_template(list, count, out);
}

static struct call make_call(CK_SESSION_HANDLE session, CK_FLAGS use, const CK_MECHANISM *mechanism,
                             CK_OBJECT_HANDLE key)
{
	struct call call = { .session = session, .use = use };
	if (mechanism_to_wire(mechanism, false, &call.mechanism) != CKR_OK)
		call.mechanism = NULL;
	read_key(session, key, &call.key);
	return call;
}

static void finish_call(struct call *call)
{
	if (call->mechanism)
		craton__mechanism__free_unpacked(call->mechanism, NULL);
	attribute_list_finish(&call->key);
	attribute_list_finish(&call->other);
}

void replay_calls_forget(CK_SESSION_HANDLE session)
{
	pthread_mutex_lock(&lock);
	for (struct call **at = &begun; *at;) {
		struct call *call = *at;
		if (session && call->session != session) {
			at = &call->next;
			continue;
		}
		*at = call->next;
		finish_call(call);
		free(call);
	}
	pthread_mutex_unlock(&lock);
}

static void keep_call(const struct call *call)
{
	struct call *kept = malloc(sizeof *kept);
	if (!kept)
		abort();
	replay_calls_forget(call->session);
	pthread_mutex_lock(&lock);
	*kept = *call;
	kept->next = begun;
	begun = kept;
	pthread_mutex_unlock(&lock);
}

/* Only the session's own thread replaces it. */
static const struct call *find_call(CK_SESSION_HANDLE session)
{
	static const struct call none;
	pthread_mutex_lock(&lock);
	const struct call *call = begun;
	while (call && call->session != session)
		call = call->next;
	pthread_mutex_unlock(&lock);
	return call ? call : &none;
}

/* ---- answers */

/* Without the input's size, the questions that do not depend on it. */
static struct question_set list_questions(const struct call *call, size_t size)
{
	struct question_set set = { .count = 0 };
	if (!call->mechanism)
		return set;
	uint64_t type = call->mechanism->type;
	/* is asked the questions of the standard's number */
	bool is_vendors_wrap = type >= CKM_VENDOR_DEFINED && switch_lists(RFC5649, type);
	const struct question_call asked = { mechanism_find(is_vendors_wrap ? CKM_AES_KEY_WRAP_KWP
		                                                            : type),
		                             call->mechanism,
		                             call->use,
		                             &call->key,
		                             call->other.count ? &call->other : NULL,
		                             size };
	question_classify(&asked, &set);
	for (size_t i = 0; i < set.count; i++) {
		struct question question = question_from_id(set.ids[i]);
		question.mechanism = (uint32_t)type;
		if (size == QUESTION_SIZE_UNKNOWN && question.kind == CASE_PARTIAL_BLOCK)
			question.kind = CASE_PLAIN;
		set.ids[i] = question_id(&question);
	}
	return set;
}

static const struct question_answer *find_answer(uint64_t sibling, enum question_case kind)
{
	struct question question = question_from_id(sibling);
	question.kind = kind;
	return question_answers_find(&replayed.answers, question_id(&question));
}

/* A token that wraps no private keys has that answer for unwrapping too, although it may unwrap
 * them: that is how the survey's fixed keys get in. */
static bool is_refused_wrapping(const struct question_answer *answer)
{
	struct question question = question_from_id(answer->id);
	if (question.use != CKF_UNWRAP ||
	    (question.kind != CASE_RSA_KEY && question.kind != CASE_PRIVATE_KEY))
		return false;
	question.use = CKF_WRAP;
	const struct question_answer *wrapping = question_answers_find(&replayed.answers,
	                                                               question_id(&question));
	return wrapping && wrapping->outcome == OUTCOME_REFUSED && wrapping->rv == answer->rv;
}

/* Where the token refused the plain case, the others were not asked. */
static CK_RV find_refusal(const struct call *call, size_t size)
{
	struct question_set set = list_questions(call, size);
	for (size_t i = 0; i < set.count; i++) {
		const struct question_answer *answer = question_answers_find(&replayed.answers,
		                                                             set.ids[i]);
		answer = answer ? answer : find_answer(set.ids[i], CASE_PLAIN);
		if (answer && answer->outcome == OUTCOME_CRASHED)
			kill(getpid(), SIGSEGV);
		if (answer && answer->outcome == OUTCOME_REFUSED &&
		    question_from_id(set.ids[i]).kind != CASE_LEADING_ZERO &&
		    !is_refused_wrapping(answer))
			return answer->rv;
	}
	return CKR_OK;
}

static CK_RV find_parts_refusal(const struct call *call)
{
	struct question_set set = list_questions(call, QUESTION_SIZE_UNKNOWN);
	for (size_t i = 0; i < set.count; i++) {
		const struct question_answer *answer = question_answers_find(&replayed.answers,
		                                                             set.ids[i]);
		if (answer && answer->parts == PARTS_REFUSED)
			return answer->parts_rv;
	}
	return find_refusal(call, QUESTION_SIZE_UNKNOWN);
}

/* SoftHSM has failed with `rv` on a wrong input: the token's code for the first of these kinds that
 * it was asked. */
static CK_RV replace_code(const struct call *call, CK_RV rv, const enum question_case *kinds,
                          size_t count)
{
	struct question_set set = list_questions(call, QUESTION_SIZE_UNKNOWN);
	for (size_t i = 0; rv != CKR_OK && rv != CKR_BUFFER_TOO_SMALL && set.count && i < count;
	     i++) {
		const struct question_answer *answer = find_answer(set.ids[0], kinds[i]);
		if (answer && answer->outcome == OUTCOME_REFUSED)
			return answer->rv;
	}
	return rv;
}

static CK_RV replace_decryption_code(const struct call *call, CK_RV rv)
{
	static const enum question_case kinds[] = { CASE_WRONG_TAG, CASE_WRONG_PADDING };
	return call->use == CKF_DECRYPT ? replace_code(call, rv, kinds, COUNT(kinds)) : rv;
}

static BIGNUM *read_number(const struct call *call, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *attribute = attribute_list_get(&call->key, type);
	return attribute ? BN_bin2bn(attribute->value.data, (int)attribute->value.len, NULL) : NULL;
}

/* An RSA signature of other data still has the frame of PKCS #1 1.5 or of PSS. Other signatures
 * don't show whether they are damaged. */
static bool is_damaged(const struct call *call, const CK_BYTE *signature, CK_ULONG size)
{
	CK_BYTE block[2048];
	BN_CTX *context = BN_CTX_new();
	BIGNUM *modulus = read_number(call, CKA_MODULUS),
	       *exponent = read_number(call, CKA_PUBLIC_EXPONENT),
	       *number = BN_bin2bn(signature, (int)size, NULL);
	bool is_open = context && modulus && exponent && number && size > 3 &&
	               size <= sizeof block &&
	               BN_mod_exp(number, number, exponent, modulus, context) &&
	               BN_bn2binpad(number, block, (int)size) > 0;
	BN_free(modulus);
	BN_free(exponent);
	BN_free(number);
	BN_CTX_free(context);
	return is_open && (call->mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_PSS
	                           ? block[size - 1] != 0xbc
	                           : memcmp(block, "\0\1\xff", 3) != 0);
}

static CK_RV replace_verification_code(const struct call *call, CK_RV rv, const CK_BYTE *signature,
                                       CK_ULONG size)
{
	enum question_case kinds[] = { CASE_WRONG_SIGNATURE, CASE_DAMAGED_SIGNATURE };
	if (rv == CKR_SIGNATURE_LEN_RANGE)
		kinds[0] = CASE_WRONG_SIGNATURE_LENGTH;
	else if (size > 4 && memcmp(signature, "\xff\xff\xff\xff", 4) == 0)
		kinds[0] = CASE_SIGNATURE_OUT_OF_RANGE;
	else if (rv != CKR_OK && call->mechanism && call->mechanism->type != CKM_RSA_X_509 &&
	         is_damaged(call, signature, size))
		kinds[0] = CASE_DAMAGED_SIGNATURE;
	return replace_code(call, rv, kinds, COUNT(kinds));
}

static CK_RV check_listed(const CK_MECHANISM *mechanism)
{
	return replay_report_find_mechanism(&replayed, mechanism->mechanism)
	               ? CKR_OK
	               : CKR_MECHANISM_INVALID;
}

/* ---- operations */

/* If SoftHSM begins the operation, a refusal waits for the data, on whose size it may depend. */
static CK_RV begin_operation(CK_C_SignInit begin, CK_FLAGS use, CK_SESSION_HANDLE session,
                             CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	if (!mechanism)
		return begin(session, mechanism, key);
	struct call call = make_call(session, use, mechanism, key);
	CK_RV rv = check_listed(mechanism);
	if (rv == CKR_OK)
		rv = begin(session, mechanism, key);
	if (rv == CKR_OK) {
		keep_call(&call);
		return CKR_OK;
	}
	CK_RV refusal = find_refusal(&call, QUESTION_SIZE_UNKNOWN);
	finish_call(&call);
	return refusal != CKR_OK ? refusal : rv;
}

#define BEGINNING(name, use) \
	static CK_RV begin_##name(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, \
	                          CK_OBJECT_HANDLE key) \
	{ \
		return begin_operation(standin.name, use, session, mechanism, key); \
	}
BEGINNING(C_EncryptInit, CKF_ENCRYPT)
BEGINNING(C_DecryptInit, CKF_DECRYPT)
BEGINNING(C_SignInit, CKF_SIGN)
BEGINNING(C_VerifyInit, CKF_VERIFY)
#undef BEGINNING

#define WITH_OUTPUT(name, refusal) \
	static CK_RV run_##name(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size, \
	                        CK_BYTE_PTR out, CK_ULONG_PTR out_size) \
	{ \
		const struct call *call = find_call(session); \
		CK_RV rv = (refusal); \
		return rv == CKR_OK \
		               ? replace_decryption_code( \
					 call, standin.name(session, data, size, out, out_size)) \
		               : operation_end(session, rv); \
	}
WITH_OUTPUT(C_Encrypt, find_refusal(call, size))
WITH_OUTPUT(C_Decrypt, find_refusal(call, size))
WITH_OUTPUT(C_Sign, find_refusal(call, size))
WITH_OUTPUT(C_EncryptUpdate, find_parts_refusal(call))
WITH_OUTPUT(C_DecryptUpdate, find_parts_refusal(call))
#undef WITH_OUTPUT

static CK_RV end_decryption(CK_SESSION_HANDLE session, CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
	return replace_decryption_code(find_call(session),
	                               standin.C_DecryptFinal(session, out, out_size));
}

static CK_RV sign_part(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
	CK_RV rv = find_parts_refusal(find_call(session));
	return rv == CKR_OK ? standin.C_SignUpdate(session, data, size)
	                    : operation_end(session, rv);
}

static CK_RV verify_part(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
	CK_RV rv = find_parts_refusal(find_call(session));
	return rv == CKR_OK ? standin.C_VerifyUpdate(session, data, size)
	                    : operation_end(session, rv);
}

static CK_RV verify_whole(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size,
                          CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	const struct call *call = find_call(session);
	CK_RV rv = find_refusal(call, size);
	if (rv != CKR_OK)
		return operation_end(session, rv);
	return replace_verification_code(
		call, standin.C_Verify(session, data, size, signature, signature_size), signature,
		signature_size);
}

static CK_RV end_verification(CK_SESSION_HANDLE session, CK_BYTE_PTR signature, CK_ULONG size)
{
	return replace_verification_code(find_call(session),
	                                 standin.C_VerifyFinal(session, signature, size), signature,
	                                 size);
}

static CK_RV close_session(CK_SESSION_HANDLE session)
{
	if (session)
		replay_calls_forget(session);
	return standin.C_CloseSession(session);
}

/* ---- keys from keys */

static CK_RV check_call(const struct call *call, const CK_MECHANISM *mechanism, size_t size)
{
	CK_RV rv = check_listed(mechanism);
	return rv == CKR_OK ? find_refusal(call, size) : rv;
}

static CK_RV wrap_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                      CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE_PTR out,
                      CK_ULONG_PTR out_size)
{
	struct call call = make_call(session, CKF_WRAP, mechanism, wrapping_key);
	read_key(session, key, &call.other);
	CK_RV rv = check_call(&call, mechanism, 0);
	finish_call(&call);
	return rv == CKR_OK
	               ? standin.C_WrapKey(session, mechanism, wrapping_key, key, out, out_size)
	               : rv;
}

static CK_RV unwrap_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key,
                        CK_BYTE_PTR wrapped, CK_ULONG size, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                        CK_OBJECT_HANDLE_PTR out)
{
	struct call call = make_call(session, CKF_UNWRAP, mechanism, key);
	attributes_from_template(list, count, &call.other);
	CK_RV rv = check_call(&call, mechanism, size);
	if (rv == CKR_OK) {
		rv = standin.C_UnwrapKey(session, mechanism, key, wrapped, size, list, count, out);
		bool is_about_template =
			rv == CKR_TEMPLATE_INCOMPLETE || rv == CKR_TEMPLATE_INCONSISTENT ||
			(rv >= CKR_ATTRIBUTE_READ_ONLY && rv <= CKR_ATTRIBUTE_VALUE_INVALID);
		if (!is_about_template)
			rv = replace_code(&call, rv,
			                  &(enum question_case){ size % 8 ? CASE_WRONG_LENGTH
			                                                  : CASE_DAMAGED_KEY },
			                  1);
	}
	finish_call(&call);
	return rv;
}

static CK_RV derive_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key,
                        CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct call call = make_call(session, CKF_DERIVE, mechanism, key);
	attributes_from_template(list, count, &call.other);
	CK_RV rv = check_call(&call, mechanism, 0);
	finish_call(&call);
	return rv == CKR_OK ? standin.C_DeriveKey(session, mechanism, key, list, count, out) : rv;
}

void replay_calls_take_place(CK_FUNCTION_LIST *list)
{
	list->C_EncryptInit = begin_C_EncryptInit;
	list->C_DecryptInit = begin_C_DecryptInit;
	list->C_SignInit = begin_C_SignInit;
	list->C_VerifyInit = begin_C_VerifyInit;
	list->C_Encrypt = run_C_Encrypt;
	list->C_Decrypt = run_C_Decrypt;
	list->C_Sign = run_C_Sign;
	list->C_Verify = verify_whole;
	list->C_EncryptUpdate = run_C_EncryptUpdate;
	list->C_DecryptUpdate = run_C_DecryptUpdate;
	list->C_SignUpdate = sign_part;
	list->C_VerifyUpdate = verify_part;
	list->C_DecryptFinal = end_decryption;
	list->C_VerifyFinal = end_verification;
	list->C_CloseSession = close_session;
	list->C_WrapKey = wrap_key;
	list->C_UnwrapKey = unwrap_key;
	list->C_DeriveKey = derive_key;
}
