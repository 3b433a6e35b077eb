#include "backend/second/sign_ahead.h"

static bool is_plain_signature(const struct source_operation *operation)
{
	return operation->kind == CRATON__CRYPT_KIND__SIGN && !operation->mechanism->ulParameterLen;
}

bool sign_ahead_matches(const struct sign_ahead *ahead, CK_OBJECT_HANDLE key,
                        const struct source_operation *operation)
{
	if (!is_plain_signature(operation) || clock_ms() - ahead->ended_ms > SIGN_AHEAD_PAUSE_MS)
		return false;
	return key == ahead->key && operation->mechanism->mechanism == ahead->mechanism;
}

void sign_ahead_count(struct sign_ahead *ahead, CK_OBJECT_HANDLE key,
                      const struct source_operation *operation)
{
	if (!is_plain_signature(operation))
		return;

	ahead->key = key;
	ahead->mechanism = operation->mechanism->mechanism;
	ahead->ended_ms = clock_ms();
	if (ahead->streak < SIGN_AHEAD_STREAK)
		ahead->streak++;
}

void sign_ahead_begin(struct sign_ahead *ahead, CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session)
{
	if (ahead->streak < SIGN_AHEAD_STREAK || ahead->is_begun)
		return;

	CK_MECHANISM mechanism = { .mechanism = ahead->mechanism };
	ahead->is_begun = p11->C_SignInit(session, &mechanism, ahead->key) == CKR_OK;
}
