#include "common/token/login.h"
#include "common/base/pin/pin_input.h"

CK_RV token_open_session(const CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, enum token_access access,
                         CK_SESSION_HANDLE *out)
{
	if (access != TOKEN_READ_WRITE) {
		CK_RV rv = p11->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, out);
		if (rv == CKR_OK || access == TOKEN_READ_ONLY)
			return rv;
	}
	return p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, out);
}

bool token_needs_pin(CK_FLAGS flags)
{
	return (flags & CKF_LOGIN_REQUIRED) && !(flags & CKF_PROTECTED_AUTHENTICATION_PATH);
}

bool token_is_wrong_pin(CK_RV rv)
{
	return rv == CKR_PIN_INCORRECT || rv == CKR_PIN_INVALID || rv == CKR_PIN_LEN_RANGE;
}

static bool is_refusal(const struct token_login *login)
{
	CK_TOKEN_INFO info;
	if (token_is_wrong_pin(login->rv))
		return true;
	if (login->rv == CKR_PIN_LOCKED)
		return login->refusal_flags & CKF_USER_PIN_LOCKED;

	return login->refusal_flags && login->p11->C_GetTokenInfo(login->slot, &info) == CKR_OK &&
	       (info.flags & login->refusal_flags);
}

static bool send_pin(void *context, const struct secret *pin)
{
	struct token_login *login = context;
	login->rv = login->p11->C_Login(login->session, login->user, pin ? pin->data : NULL,
	                                pin ? pin->size : 0);

	if (login->rv == CKR_OK && pin && login->accepted_pin)
		*login->accepted_pin = secret_copy(pin);

	login->outcome = PIN_OUTCOME_UNJUDGED;
	if (login->rv == CKR_OK)
		login->outcome = PIN_OUTCOME_ACCEPTED;
	else if (login->rv == CKR_USER_ALREADY_LOGGED_IN)
		login->rv = CKR_OK;
	else if (is_refusal(login))
		login->outcome = PIN_OUTCOME_REFUSED;
	return login->rv == CKR_PIN_INCORRECT;
}

enum err token_log_in(struct token_login *login, struct complaint *complaint)
{
	struct pin_guard *guard = login->pin ? login->guard : NULL;
	login->rv = CKR_PIN_INCORRECT;
	login->outcome = PIN_OUTCOME_UNJUDGED;
	if (guard) {
		guard->pin = login->pin;
		if (pin_guard_begin(guard, complaint) != ERR_OK)
			return ERR_CONFIG;
	}

	if (login->tries_both_forms)
		pin_input_try_forms(login->pin, send_pin, login);
	else
		send_pin(login, login->pin);

	if (!guard)
		return ERR_OK;
	return pin_guard_end(guard, login->outcome, complaint);
}
