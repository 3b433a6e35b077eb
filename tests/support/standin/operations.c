/* Operations in progress: limits on their data and their parts, and IVs that the token makes. */
#include "tests/support/standin/operations.h"
#include "tests/support/standin/module.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define OPERATIONS_MAX 4096
#define IV_SIZE 12

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct operation operations[OPERATIONS_MAX];
static size_t operation_count;

/* ---- the table */

static size_t find_locked(CK_SESSION_HANDLE session)
{
	size_t i = 0;
	while (i < operation_count && operations[i].session != session)
		i++;
	return i;
}

void operation_note(const struct operation *operation)
{
	pthread_mutex_lock(&lock);
	size_t i = find_locked(operation->session);
	if (i == OPERATIONS_MAX)
		abort();
	operation_count += i == operation_count;
	operations[i] = *operation;
	pthread_mutex_unlock(&lock);
}

static struct operation find_operation(CK_SESSION_HANDLE session)
{
	pthread_mutex_lock(&lock);
	size_t i = find_locked(session);
	struct operation found =
		i < operation_count ? operations[i]
				    : (struct operation){ .session = session,
		                                          .mechanism = CK_UNAVAILABLE_INFORMATION };
	pthread_mutex_unlock(&lock);
	return found;
}

void operations_forget(CK_SESSION_HANDLE session)
{
	pq_end_signings(session);
	pthread_mutex_lock(&lock);
	size_t i = find_locked(session);
	if (!session)
		operation_count = 0;
	else if (i < operation_count)
		operations[i] = operations[--operation_count];
	pthread_mutex_unlock(&lock);
}

/* ---- rules */

CK_RV operation_make_iv(CK_SESSION_HANDLE session, const CK_MECHANISM *mechanism)
{
	static const CK_BYTE zeros[IV_SIZE];
	const CK_GCM_PARAMS *parameter = mechanism->pParameter;
	if (!switch_on(OWN_IV) || mechanism->mechanism != CKM_AES_GCM || !parameter ||
	    mechanism->ulParameterLen != sizeof *parameter)
		return CKR_OK;
	if (!parameter->pIv || parameter->ulIvLen != IV_SIZE ||
	    memcmp(parameter->pIv, zeros, IV_SIZE) != 0)
		return switch_refuse(OWN_IV, CKM_AES_GCM, CKR_MECHANISM_PARAM_INVALID);
	return real->C_GenerateRandom(session, parameter->pIv, IV_SIZE);
}

/* SoftHSM has no function for that, so the operation runs to its end. */
CK_RV operation_end(CK_SESSION_HANDLE session, CK_RV rv)
{
	CK_FLAGS use = find_operation(session).use;
	CK_BYTE nothing[1] = { 0 }, out[1 << 16];
	CK_ULONG size = sizeof out;
	if (use == CKF_SIGN)
		real->C_Sign(session, nothing, 0, out, &size);
	else if (use == CKF_VERIFY)
		real->C_Verify(session, nothing, 0, nothing, 0);
	else
		(use == CKF_ENCRYPT ? real->C_Encrypt : real->C_Decrypt)(session, nothing, 0, out,
		                                                         &size);
	return rv;
}

static CK_RV check_whole(CK_SESSION_HANDLE session, CK_ULONG size)
{
	struct operation operation = find_operation(session);
	if (switch_lists(SHORT_DATA, operation.mechanism) && size > SHORT_DATA_MAX)
		return operation_end(session, switch_refuse(SHORT_DATA, operation.mechanism,
		                                            CKR_DATA_LEN_RANGE));
	return CKR_OK;
}

static CK_RV check_part(CK_SESSION_HANDLE session)
{
	struct operation operation = find_operation(session);
	if (switch_lists(SINGLE_PART, operation.mechanism))
		return operation_end(session, switch_refuse(SINGLE_PART, operation.mechanism,
		                                            CKR_MECHANISM_INVALID));
	return CKR_OK;
}

/* ---- functions */

#define WITH_OUTPUT(name, check) \
	static CK_RV run_##name(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size, \
	                        CK_BYTE_PTR out, CK_ULONG_PTR out_size) \
	{ \
		CK_RV rv = (check); \
		return rv == CKR_OK ? real->name(session, data, size, out, out_size) : rv; \
	}
WITH_OUTPUT(C_Encrypt, check_whole(session, size))
WITH_OUTPUT(C_Decrypt, check_whole(session, size))
WITH_OUTPUT(C_Sign, check_whole(session, size))
WITH_OUTPUT(C_EncryptUpdate, check_part(session))
WITH_OUTPUT(C_DecryptUpdate, check_part(session))
#undef WITH_OUTPUT

static CK_RV verify_whole(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size,
                          CK_BYTE_PTR signature, CK_ULONG signature_size)
{
	CK_RV rv = check_whole(session, size);
	return rv == CKR_OK ? real->C_Verify(session, data, size, signature, signature_size) : rv;
}

static CK_RV sign_part(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
	CK_RV rv = check_part(session);
	return rv == CKR_OK ? real->C_SignUpdate(session, data, size) : rv;
}

static CK_RV verify_part(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
	CK_RV rv = check_part(session);
	return rv == CKR_OK ? real->C_VerifyUpdate(session, data, size) : rv;
}

void operations_take_place(CK_FUNCTION_LIST *list)
{
	list->C_Encrypt = run_C_Encrypt;
	list->C_Decrypt = run_C_Decrypt;
	list->C_Sign = run_C_Sign;
	list->C_Verify = verify_whole;
	list->C_EncryptUpdate = run_C_EncryptUpdate;
	list->C_DecryptUpdate = run_C_DecryptUpdate;
	list->C_SignUpdate = sign_part;
	list->C_VerifyUpdate = verify_part;
}
