/* Logs in to a module's token (module.h), and checks its user PIN. A PIN is sent only once, and not
 * at all if one more wrong PIN would lock the token. A failed login gets an error message that
 * names its cause. */
#include "backend/token/module.h"
#include "backend/token/answer.h"
#include "backend/token/token_private.h"
#include "common/base/secret_text.h"
#include "common/token/login.h"

const char *module_find_pin_obstacle(const CK_TOKEN_INFO *info, CK_USER_TYPE user)
{
	if (user == CKU_SO) {
		if (info->flags & CKF_SO_PIN_LOCKED)
			return "its SO PIN is locked";
		if (info->flags & CKF_SO_PIN_FINAL_TRY)
			return "one more wrong SO PIN would lock it: log in once with its own "
			       "tool, then try again";
		return NULL;
	}

	if (info->flags & CKF_USER_PIN_LOCKED)
		return "its user PIN is locked: unlock it with its SO PIN";
	if (info->flags & CKF_USER_PIN_FINAL_TRY)
		return "one more wrong user PIN would lock it: log in once with its own tool, then "
		       "try again";
	return NULL;
}

/* Reports a wrong PIN that has extra bytes, which were probably saved in its file by mistake. The
 * PIN was sent with these bytes, because a token's PIN may really contain them. */
static enum err complain_of_addition(const struct module *module, CK_USER_TYPE user, CK_RV rv,
                                     const struct secret *pin, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "token \"%.*s\": the %s PIN is wrong (%s)%s: it has %s, which counted as "
	                "part of it; save the PIN alone, as one "
	                "line of UTF-8. It was tried once",
	                module_text_width(module->info.label, sizeof module->info.label),
	                (const char *)module->info.label, user == CKU_SO ? "SO" : "user",
	                answer_name(rv).text, secret_name_origin(pin).text,
	                secret_text_find_addition(pin));
}

static enum err login_failed(const struct module *module, CK_USER_TYPE user, CK_RV rv,
                             const struct secret *pin, struct complaint *complaint)
{
	int label_width = module_text_width(module->info.label, sizeof module->info.label);
	const char *label = (const char *)module->info.label;
	const char *whose = user == CKU_SO ? "SO" : "user";

	switch (rv) {
	case CKR_PIN_INCORRECT:
	case CKR_PIN_INVALID:
	case CKR_PIN_LEN_RANGE:
		return complain(complaint, ERR_CONFIG,
		                "token \"%.*s\": the %s PIN is wrong%s; it was tried once and "
		                "won't be again, so that "
		                "the token does not lock (%s)",
		                label_width, label, whose, secret_name_origin(pin).text,
		                answer_name(rv).text);
	/* Only CKR_USER_PIN_NOT_INITIALIZED shows reliably that there is no PIN yet. The token's
	 * flags do not, because some tokens never set CKF_USER_PIN_INITIALIZED. */
	case CKR_USER_PIN_NOT_INITIALIZED:
		return complain(complaint, ERR_NOT_FOUND,
		                "token \"%.*s\": it has no %s PIN yet: set one with its own tool",
		                label_width, label, whose);
	case CKR_PIN_LOCKED:
		return complain(complaint, ERR_CONFIG, "token \"%.*s\": its %s PIN is locked",
		                label_width, label, whose);
	case CKR_PIN_EXPIRED:
		return complain(
			complaint, ERR_CONFIG,
			"token \"%.*s\": its %s PIN must be changed first, with its own tool",
			label_width, label, whose);
	case CKR_USER_ALREADY_LOGGED_IN:
	case CKR_USER_ANOTHER_ALREADY_LOGGED_IN:
	case CKR_SESSION_READ_ONLY_EXISTS:
		return complain(complaint, ERR_BUSY,
		                "token \"%.*s\": this process uses it already, the %s can't log in",
		                label_width, label, whose);
	case CKR_USER_TYPE_INVALID:
		return complain(complaint, ERR_REFUSED, "token \"%.*s\" has no %s: %s%s",
		                label_width, label, whose, answer_describe(rv).text,
		                user == CKU_SO ? "" : "; a NetHSM answers so to a wrong password");
	default:
		return module_complain(
			module, complaint,
			user == CKU_SO ? "the SO can't log in" : "the user can't log in", rv);
	}
}

/* Makes at most one attempt to log in. The caller fills in the session, the user and the PIN.
 * login->rv receives the code of C_Login, or else the reason that the PIN was not sent:
 * CKR_PIN_LOCKED if the PIN is locked or on its final try, CKR_ARGUMENTS_BAD if no PIN was given,
 * or CKR_TOKEN_NOT_PRESENT if the token is absent or does not answer. */
static enum err log_in(const struct module *module, struct token_login *login,
                       struct complaint *complaint)
{
	const struct secret *pin = login->pin;
	CK_USER_TYPE user = login->user;
	login->p11 = module->p11;
	login->slot = module->slot;

	CK_TOKEN_INFO info;
	login->rv = CKR_TOKEN_NOT_PRESENT;
	CK_RV rv = module_check_presence(module);
	if (rv == CKR_TOKEN_NOT_PRESENT)
		return module_complain_absent(&module->info, complaint);
	if (rv == CKR_OK)
		rv = module->p11->C_GetTokenInfo(module->slot, &info);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "it does not answer", rv);

	const char *why = module_find_pin_obstacle(&info, user);
	login->rv = why ? CKR_PIN_LOCKED : CKR_ARGUMENTS_BAD;
	bool is_blank = user == CKU_USER && !(info.flags & CKF_USER_PIN_INITIALIZED);
	if (!why && !pin && !(info.flags & CKF_PROTECTED_AUTHENTICATION_PATH))
		why = user == CKU_SO ? "its SO PIN is needed"
		                     : "no PIN was given: set pin_file in [token]";
	if (why)
		return complain(complaint, is_blank ? ERR_NOT_FOUND : ERR_CONFIG,
		                "token \"%.*s\": %s",
		                module_text_width(info.label, sizeof info.label),
		                (const char *)info.label, why);

	(void)token_log_in(login, NULL); /* the verdict is in login.rv */
	if (login->rv == CKR_OK && login->outcome == PIN_OUTCOME_UNJUDGED)
		login->rv = CKR_USER_ALREADY_LOGGED_IN;

	rv = login->rv;
	if (rv == CKR_OK || (rv == CKR_USER_ALREADY_LOGGED_IN && user == CKU_USER))
		return ERR_OK;

	if (pin && token_is_wrong_pin(rv) && secret_text_find_addition(pin))
		return complain_of_addition(module, user, rv, pin, complaint);
	return login_failed(module, user, rv, pin, complaint);
}

enum err module_login(const struct module *module, CK_SESSION_HANDLE session, CK_USER_TYPE user,
                      const struct secret *pin, struct complaint *complaint)
{
	struct token_login login = { .session = session, .user = user, .pin = pin };
	return log_in(module, &login, complaint);
}

enum pin_verdict module_verify_pin(const struct module *module, CK_SESSION_HANDLE session,
                                   const struct secret *pin, struct complaint *complaint)
{
	CK_RV answer;
	return module_try_pin(module, session, pin, &answer, complaint);
}

enum pin_verdict module_try_pin(const struct module *module, CK_SESSION_HANDLE session,
                                const struct secret *pin, CK_RV *answer,
                                struct complaint *complaint)
{
	struct token_login login = {
		.session = session,
		.user = CKU_USER,
		.pin = pin,
		.refusal_flags = (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY) &
		                 ~module->info.flags,
	};
	(void)log_in(module, &login, complaint); /* the verdict is in `login` */

	CK_RV rv = *answer = login.rv;
	if (rv == CKR_OK)
		return PIN_ACCEPTED;
	if (rv == CKR_PIN_LOCKED || rv == CKR_PIN_EXPIRED)
		return PIN_BLOCKED;

	if (rv == CKR_USER_ALREADY_LOGGED_IN)
		/* Only the text is needed. */
		(void)module_complain(module, complaint,
		                      "it shares the login of another process; stop the node first",
		                      rv);
	if (login.outcome == PIN_OUTCOME_REFUSED)
		return PIN_REFUSED;
	return PIN_UNCHECKED;
}
