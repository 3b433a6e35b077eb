/* The list of mechanisms, and the beginnings of operations. */
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include "tests/support/standin/operations.h"
#include <signal.h>
#include <unistd.h>

#define MECHANISMS_MAX 512

static bool is_rfc5649(CK_MECHANISM_TYPE type)
{
	return switch_on(RFC5649) ? switch_lists(RFC5649, type) : type == CKM_AES_KEY_WRAP_PAD;
}

CK_MECHANISM_TYPE mechanism_inside(CK_MECHANISM_TYPE type)
{
	if (is_rfc5649(type))
		return CKM_AES_KEY_WRAP_PAD;
	return switch_lists(PKCS7_PAD, type) ? PKCS7_INSIDE : type;
}

CK_MECHANISM_TYPE mechanism_outside(CK_MECHANISM_TYPE type)
{
	if (type == CKM_AES_KEY_WRAP_PAD)
		return switch_number(RFC5649, type);
	return type == PKCS7_INSIDE ? switch_number(PKCS7_PAD, type) : type;
}

bool mechanism_is_there(CK_MECHANISM_TYPE type)
{
	if (switch_lists(LACKS, type))
		return false;
	if (switch_on(HAS_ONLY) && !switch_lists(HAS_ONLY, type) && !switch_lists(RFC5649, type) &&
	    !switch_lists(PKCS7_PAD, type))
		return false;
	return type != CKM_AES_KEY_WRAP_PAD || is_rfc5649(type) || switch_lists(PKCS7_PAD, type);
}

bool values_are_needed(void)
{
	return switch_on(PKCS7_PAD) || switch_on(EXACT_LENGTH) || switch_on(LAX_COPY) ||
	       switch_on(READABLE_KEYS) || switch_on(DEAF_CURVE) ||
	       switch_on(UNWRAP_WANTS_LENGTH) || switch_on(TELLS_LENGTH) ||
	       switch_on(POST_QUANTUM) || switch_on(COPYING) || switch_on(KDFS) ||
	       switch_on(UNWRAP_SHORTENS);
}

/* ---- the list */

static void add_numbers(enum setting setting, CK_MECHANISM_TYPE list[MECHANISMS_MAX],
                        CK_ULONG *count)
{
	const CK_ULONG *numbers;
	size_t more = switch_values(setting, &numbers);
	for (size_t i = 0; i < more && *count < MECHANISMS_MAX; i++)
		list[(*count)++] = numbers[i];
}

static CK_RV get_mechanism_list(CK_SLOT_ID slot, CK_MECHANISM_TYPE_PTR list, CK_ULONG_PTR count)
{
	CK_MECHANISM_TYPE all[MECHANISMS_MAX];
	CK_ULONG there = MECHANISMS_MAX, kept = 0;
	if (!count)
		return CKR_ARGUMENTS_BAD;
	CK_RV rv = real->C_GetMechanismList(slot, all, &there);
	if (rv != CKR_OK)
		return rv;
	for (CK_ULONG i = 0; i < there; i++)
		if (mechanism_is_there(all[i]) && !derivation_is_there(all[i]) &&
		    !(all[i] == CKM_AES_KEY_WRAP_PAD && switch_on(RFC5649)))
			all[kept++] = all[i];
	add_numbers(RFC5649, all, &kept);
	add_numbers(PKCS7_PAD, all, &kept);
	add_numbers(CRASHES, all, &kept);
	for (size_t i = 0; i < DERIVATION_COUNT && kept < MECHANISMS_MAX; i++)
		if (derivation_is_there(derivations[i]))
			all[kept++] = derivations[i];
	for (size_t i = 0; i < PQ_MECHANISM_COUNT && kept < MECHANISMS_MAX; i++)
		if (pq_find_mechanism(pq_mechanisms[i].type, 0))
			all[kept++] = pq_mechanisms[i].type;
	rv = list && *count < kept ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	for (CK_ULONG i = 0; rv == CKR_OK && list && i < kept; i++)
		list[i] = all[i];
	*count = kept;
	return rv;
}

static CK_RV get_mechanism_info(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO_PTR info)
{
	CK_MECHANISM_TYPE inside = mechanism_inside(type);
	const struct pq_mechanism *post_quantum = pq_find_mechanism(type, 0);
	if (post_quantum && info) {
		*info = post_quantum->info;
		return CKR_OK;
	}
	if (!mechanism_is_there(type))
		return CKR_MECHANISM_INVALID;
	if (derivation_is_there(type) && info) {
		*info = (CK_MECHANISM_INFO){ .flags = CKF_DERIVE };
		return CKR_OK;
	}
	if (switch_lists(CRASHES, type) && info) {
		*info = (CK_MECHANISM_INFO){ .ulMinKeySize = 1,
			                     .ulMaxKeySize = 128,
			                     .flags = CKF_SIGN | CKF_VERIFY };
		return CKR_OK;
	}
	CK_RV rv = real->C_GetMechanismInfo(
		slot, inside == PKCS7_INSIDE ? CKM_AES_KEY_WRAP_PAD : inside, info);
	if (rv == CKR_OK && type == CKM_RSA_PKCS_OAEP && switch_on(NO_OAEP_WRAP))
		info->flags &= ~(CK_FLAGS)(CKF_WRAP | CKF_UNWRAP);
	const CK_ULONG *bits = NULL;
	if (rv == CKR_OK && type == CKM_RSA_PKCS_KEY_PAIR_GEN &&
	    switch_values(RSA_BITS, &bits) == 2) {
		info->ulMinKeySize = bits[0];
		info->ulMaxKeySize = bits[1];
	}
	return rv;
}

/* ---- operations */

static CK_RV check_begin(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism,
                         CK_OBJECT_HANDLE key)
{
	if (!mechanism)
		return CKR_OK; /* that is for SoftHSM to answer */
	if (switch_lists(CRASHES, mechanism->mechanism) && !mechanism->pParameter)
		kill(getpid(), SIGSEGV);
	if (!mechanism_is_there(mechanism->mechanism))
		return switch_refuse(LACKS, mechanism->mechanism, CKR_MECHANISM_INVALID);
	return object_is_seen(session, key) ? CKR_OK : CKR_KEY_HANDLE_INVALID;
}

/* `moved` has the parameter of the result. */
static CK_MECHANISM move_counter(const CK_MECHANISM *mechanism, CK_AES_CTR_PARAMS *moved)
{
	const CK_AES_CTR_PARAMS *given = mechanism->pParameter;
	*moved = *given;
	for (size_t i = 0; i < sizeof moved->cb; i++)
		moved->cb[i] = given->cb[(i + given->ulCounterBits / 8) % sizeof moved->cb];
	return (CK_MECHANISM){ CKM_AES_CTR, moved, sizeof *moved };
}

static CK_RV begin_operation(CK_C_SignInit begin, CK_FLAGS use, CK_SESSION_HANDLE session,
                             CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	CK_AES_CTR_PARAMS counter;
	CK_MECHANISM moved;
	if (switch_on(COUNTER_FIRST) && mechanism && mechanism->mechanism == CKM_AES_CTR &&
	    mechanism->ulParameterLen == sizeof counter) {
		moved = move_counter(mechanism, &counter);
		mechanism = &moved;
	}
	CK_RV rv = check_begin(session, mechanism, key);
	if (rv == CKR_OK && mechanism && use == CKF_ENCRYPT)
		rv = operation_make_iv(session, mechanism);
	if (rv == CKR_OK)
		rv = begin(session, mechanism, key);
	if (rv == CKR_OK && mechanism)
		operation_note(&(struct operation){
			.session = session, .mechanism = mechanism->mechanism, .use = use });
	return rv;
}

#define BEGINNING(name, use) \
	static CK_RV begin_##name(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, \
	                          CK_OBJECT_HANDLE key) \
	{ \
		return begin_operation(real->name, use, session, mechanism, key); \
	}
BEGINNING(C_EncryptInit, CKF_ENCRYPT)
BEGINNING(C_DecryptInit, CKF_DECRYPT)
BEGINNING(C_SignInit, CKF_SIGN)
BEGINNING(C_VerifyInit, CKF_VERIFY)
BEGINNING(C_SignRecoverInit, CKF_SIGN_RECOVER)
BEGINNING(C_VerifyRecoverInit, CKF_VERIFY_RECOVER)
#undef BEGINNING

static CK_RV digest_key(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	return object_is_seen(session, key) ? real->C_DigestKey(session, key)
	                                    : CKR_KEY_HANDLE_INVALID;
}

void mechanisms_take_place(CK_FUNCTION_LIST *list)
{
	list->C_GetMechanismList = get_mechanism_list;
	list->C_GetMechanismInfo = get_mechanism_info;
	list->C_EncryptInit = begin_C_EncryptInit;
	list->C_DecryptInit = begin_C_DecryptInit;
	list->C_SignInit = begin_C_SignInit;
	list->C_VerifyInit = begin_C_VerifyInit;
	list->C_SignRecoverInit = begin_C_SignRecoverInit;
	list->C_VerifyRecoverInit = begin_C_VerifyRecoverInit;
	list->C_DigestKey = digest_key;
}
