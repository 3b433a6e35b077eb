#include "backend/second/child_login.h"
#include "backend/token/answer.h"
#include "common/token/login.h"
#include <unistd.h>

/* Decides what a failed login may have done to the token's count of wrong PINs. It also checks
 * whether the token is present, because `rv` alone can mislead. Some modules report an unreachable
 * device as a wrong PIN. NetHSM's module gives CKR_USER_TYPE_INVALID both for a locked device and
 * for a wrong password. */
static enum login_outcome judge_failure(const struct module *module, CK_RV rv, bool is_refusal)
{
	if (rv == CKR_PIN_LOCKED)
		return LOGIN_OUTCOME_LOCKED;
	if (!is_refusal && (answer_is_transient(rv) || rv == CKR_USER_PIN_NOT_INITIALIZED))
		return LOGIN_OUTCOME_NOT_TRIED;

	bool is_absent = module_check_presence(module) == CKR_TOKEN_NOT_PRESENT;
	if (is_refusal && !is_absent)
		return LOGIN_OUTCOME_REFUSED;
	if (rv == CKR_USER_TYPE_INVALID && is_absent)
		return LOGIN_OUTCOME_NOT_TRIED;
	return LOGIN_OUTCOME_UNKNOWN;
}

/* Logs in with `pin`, and describes the result in `step`. */
void child_login_send(const struct module *module, CK_SESSION_HANDLE session,
                      const struct secret *pin, struct child_step *step)
{
	CK_RV rv;
	enum pin_verdict verdict = module_try_pin(module, session, pin, &rv, &step->complaint);

	if (verdict == PIN_ACCEPTED)
		step->login = LOGIN_OUTCOME_ACCEPTED;
	if (verdict == PIN_ACCEPTED || rv == CKR_USER_ALREADY_LOGGED_IN)
		return;

	step->login = judge_failure(module, rv, verdict != PIN_UNCHECKED);
	step->err = step->login == LOGIN_OUTCOME_REFUSED ? ERR_CONFIG : ERR_TOKEN;
	if (step->login == LOGIN_OUTCOME_LOCKED)
		step->err = complain(&step->complaint, ERR_CONFIG,
		                     "the second token's user PIN is locked; unlock it with the "
		                     "token's own tool");
}

/* Logs in on a further session with the PIN that the token has accepted, and returns the outcome.
 * The PIN's remaining tries are checked first only once the token is known to need a login for each
 * session. Before that, the check is needless, because the PIN has just been accepted. It could
 * also do harm: a smart card's module may end the card's login when C_GetTokenInfo counts the
 * tries. */
static enum login_outcome send_again(const struct child_login *login, const struct module *module,
                                     CK_SESSION_HANDLE session, CK_RV *rv)
{
	struct token_login sent = {
		.p11 = module->p11,
		.slot = module->slot,
		.session = session,
		.user = CKU_USER,
		.pin = login->pin,
	};
	enum pin_verdict verdict = PIN_UNCHECKED;
	struct complaint why;

	if (login->is_per_session) {
		verdict = module_try_pin(module, session, login->pin, rv, &why);
	} else {
		(void)token_log_in(&sent, NULL); /* the verdict is in login.rv */
		bool is_shared = sent.rv == CKR_OK && sent.outcome == PIN_OUTCOME_UNJUDGED;
		*rv = is_shared ? CKR_USER_ALREADY_LOGGED_IN : sent.rv;
	}

	if (*rv == CKR_OK)
		return LOGIN_OUTCOME_ACCEPTED;
	if (*rv == CKR_USER_ALREADY_LOGGED_IN || *rv == CKR_USER_ANOTHER_ALREADY_LOGGED_IN)
		return LOGIN_OUTCOME_NOT_TRIED;
	return judge_failure(module, *rv, verdict != PIN_UNCHECKED || token_is_wrong_pin(*rv));
}

static CK_RV extend_locked(struct child_login *login, const struct module *module,
                           CK_SESSION_HANDLE session)
{
	CK_RV rv = module_check_presence(module);
	if (rv != CKR_OK)
		return rv;

	enum login_outcome outcome = send_again(login, module, session, &rv);
	if (outcome == LOGIN_OUTCOME_REFUSED)
		_exit(CHILD_EXIT_PIN_REFUSED);
	if (outcome == LOGIN_OUTCOME_UNKNOWN && login->is_per_session)
		_exit(CHILD_EXIT_PIN_UNANSWERED);
	if (outcome == LOGIN_OUTCOME_ACCEPTED)
		login->is_per_session = true;

	/* Discard the PIN if the first login counts for all sessions. Also discard it if the token
	 * has given no clear answer to this second login. The error that is returned then stops the
	 * opening of sessions, so only the first session is used. */
	bool is_shared = rv == CKR_USER_ALREADY_LOGGED_IN ||
	                 rv == CKR_USER_ANOTHER_ALREADY_LOGGED_IN;
	if (is_shared || outcome == LOGIN_OUTCOME_UNKNOWN) {
		secret_destroy(login->pin);
		login->pin = NULL;
	}
	return is_shared ? CKR_OK : rv;
}

CK_RV child_login_extend(struct child_login *login, const struct module *module,
                         CK_SESSION_HANDLE session)
{
	pthread_mutex_lock(&login->lock);
	CK_RV rv = login->pin ? extend_locked(login, module, session) : CKR_OK;
	pthread_mutex_unlock(&login->lock);
	return rv;
}
