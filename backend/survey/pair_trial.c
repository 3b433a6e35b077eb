#include "backend/survey/pair_trial.h"
#include "backend/domain/domain_private.h"
#include "backend/key/physical.h"
#include "backend/key/trial.h"
#include "backend/token/answer.h"
#include "backend/worker/worker.h"
#include <string.h>

#define RSA_BITS 3072

/* Generates and seals a test key pair. It uses the first entry of trial_keys() whose generation
 * mechanism is `generation`. */
static CK_RV seal_example(struct domain *domain, CK_MECHANISM_TYPE generation, CK_ULONG bits)
{
	size_t count;
	const struct trial_key *key = trial_keys(&count);
	while (key->generation != generation)
		key++;

	const CK_MECHANISM mechanism = { generation, NULL, 0 };
	Craton__Object *object = NULL, *public_object = NULL;
	CK_RV rv = CKR_HOST_MEMORY;
	if (trial_objects(key, bits, CKF_SIGN | CKF_VERIFY, &object, &public_object) == ERR_OK)
		rv = generate_key_pair(domain, &mechanism, public_object, object);

	craton__object__free_unpacked(object, NULL);
	craton__object__free_unpacked(public_object, NULL);
	return rv;
}

static void try_pairs(struct domain *domain, struct complaint *warning)
{
	CK_RV rv = seal_example(domain, CKM_EC_KEY_PAIR_GEN, 0);
	if (rv != CKR_OK)
		rv = seal_example(domain, CKM_RSA_PKCS_KEY_PAIR_GEN, RSA_BITS);
	if (rv == CKR_OK || answer_is_transient(rv))
		return;

	complaint_set(
		warning,
		"the token wraps no RSA or EC private keys (%s), so it serves no key pairs that "
		"are created in a slot or imported. " PAIR_TRIAL_ADVICE,
		answer_name(rv).text);
}

enum err pair_trial_run(const struct token_config *config, struct complaint *warning,
                        struct complaint *complaint)
{
	struct token *token = NULL;
	struct domain *domain = NULL;
	struct complaint unheeded;

	*warning->text = '\0';
	enum err err = token_open(config, &token, complaint);
	if (err != ERR_OK)
		return err;

	if (domain_open(token, &domain, &unheeded) == ERR_OK ||
	    domain_open_trial(token, &domain, &unheeded) == ERR_OK) {
		try_pairs(domain, warning);
		domain_close(domain);
	}
	token_close(token);
	return ERR_OK;
}

/* ---- In a worker */

/* The input and the results of the trial. The worker sends this structure back as raw bytes, which
 * is safe because both processes run the same program. */
struct pair_trial {
	struct token_config config;
	enum err err;
	struct complaint warning, complaint;
};

static void run_in_worker(void *context)
{
	struct pair_trial *trial = context;
	trial->err = pair_trial_run(&trial->config, &trial->warning, &trial->complaint);
	worker_send(TOKEN_WORK_SHORT, trial, sizeof *trial);
}

static void receive_result(void *context, struct cursor message)
{
	if (message.size == sizeof(struct pair_trial))
		memcpy(context, message.data, message.size);
}

enum err pair_trial_run_apart(const struct token_config *config, int64_t limit_ms,
                              struct complaint *warning, struct complaint *complaint)
{
	struct pair_trial trial = { .config = *config };
	const struct worker_job job = { .run = run_in_worker,
		                        .limits_ms = { limit_ms, limit_ms },
		                        .receive = receive_result,
		                        .context = &trial };
	struct worker_end end;

	trial.config.sessions_max = 1;
	trial.config.may_grow = false;
	(void)worker_run(&job, &end, &trial.complaint); /* the verdict is in trial.err */

	*warning = trial.warning;
	if (trial.err != ERR_CONFIG)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%s", trial.complaint.text);
}
