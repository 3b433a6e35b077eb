#include "backend/second/child_login.h"
#include "backend/token/answer.h"
#include "backend/worker/worker.h"
#include "common/token/login.h"
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

/* Some modules report a device that they cannot reach as a wrong PIN. NetHSM's gives
 * CKR_USER_TYPE_INVALID both for a locked device and for a wrong password. */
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

/* A kill during a login can cost the token, because SoftHSM rewrites the token's file then. So a
 * login is the only call that may finish after the node has ended. */
void child_login_send(const struct module *module, CK_SESSION_HANDLE session,
                      const struct secret *pin, struct child_step *step)
{
	CK_RV rv;
	worker_outlive_supervisor();
	enum pin_verdict verdict = module_try_pin(module, session, pin, &rv, &step->complaint);
	prctl(PR_SET_PDEATHSIG, SIGKILL);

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

static CK_RV extend_locked(struct child_login *login, const struct module *module,
                           CK_SESSION_HANDLE session)
{
	CK_RV rv = module_check_presence(module);
	if (rv != CKR_OK)
		return rv;

	struct token_login sent = {
		.p11 = module->p11,
		.slot = module->slot,
		.session = session,
		.user = CKU_USER,
		.pin = login->pin,
	};
	token_log_in(&sent, NULL);
	if (sent.outcome == PIN_OUTCOME_ACCEPTED) {
		login->is_per_session = true;
		return CKR_OK;
	}

	enum login_outcome outcome = LOGIN_OUTCOME_NOT_TRIED;
	if (sent.rv != CKR_OK)
		outcome = judge_failure(module, sent.rv, sent.outcome == PIN_OUTCOME_REFUSED);
	if (outcome == LOGIN_OUTCOME_REFUSED)
		_exit(CHILD_EXIT_PIN_REFUSED);
	if (outcome == LOGIN_OUTCOME_NOT_TRIED && sent.rv != CKR_OK)
		return sent.rv;

	/* Tokens with a shared login do not all refuse a second one with the standard's code. */
	if (!login->is_per_session) {
		secret_destroy(login->pin);
		login->pin = NULL;
		return CKR_OK;
	}

	if (outcome == LOGIN_OUTCOME_UNKNOWN)
		_exit(CHILD_EXIT_PIN_UNANSWERED);
	return sent.rv;
}

CK_RV child_login_extend(struct child_login *login, const struct module *module,
                         CK_SESSION_HANDLE session)
{
	pthread_mutex_lock(&login->lock);
	CK_RV rv = login->pin ? extend_locked(login, module, session) : CKR_OK;
	pthread_mutex_unlock(&login->lock);
	return rv;
}
