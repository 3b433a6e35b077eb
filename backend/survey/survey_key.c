/* The survey's test of one kind of key. The key is generated, sealed (wrapped for storage),
 * unsealed and used. It is then kept as a sample, with which the other members check that their
 * tokens can unseal this token's keys. */
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/key/physical.h"
#include "backend/key/seal_private.h"
#include "backend/survey/sample.h"
#include "backend/survey/survey_private.h"
#include "backend/token/answer.h"
#include "backend/token/offered.h"
#include "common/base/log/log.h"
#include "common/cryptoki/key/key_types.h"

#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 16384

struct key_trial {
	const struct trial_key *key;
	enum sample_way way;

	/* True if each mechanism is tested with the key. If false, the key is made only as a sample
	 * for the other members to unseal. */
	bool tries_mechanisms;

	/* True if at least one mechanism works with the key. */
	bool is_usable;

	/* The stage of the test that has last begun. */
	enum key_stage stage;

	/* The wrapped key that the other members will try to unseal. It is set once this token has
	 * unsealed the key, even if no mechanism works with it. */
	Craton__KeySample *sample;
};

/* Returns the size of the test key. For RSA and DSA, that is the smallest useful size that the
 * token supports. The other kinds of keys have a fixed size. */
static CK_ULONG choose_size(const struct survey *survey, const struct trial_key *key)
{
	CK_ULONG size_min = survey_listed(survey, key->generation).ulMinKeySize;
	if (key->key_type == CKK_RSA)
		return size_min > RSA_BITS_MIN && size_min <= RSA_BITS_MAX ? size_min
		                                                           : RSA_BITS_MIN;
	return key->key_type == CKK_DSA && size_min > key->size ? 2048 : key->size;
}

/* Returns the operations (CKF_ flags) that the test key must allow. */
static CK_FLAGS gather_uses(const struct survey *survey, const struct trial_key *key)
{
	/* A secret key always gets its type's main uses. The loop would find none for Camellia,
	 * whose mechanisms are not in the table of mechanisms. */
	CK_FLAGS uses = key->is_pair ? 0 : key_type_find(key->key_type)->main_uses;
	for (size_t i = 0; i < survey->offered_count; i++)
		if (mechanism_facts(survey->offered[i].type))
			uses |= survey_uses(survey, survey->offered[i].type, key);

	/* Every member's token wraps with AES keys, but some do so only under a vendor's mechanism
	 * number, which the loop skips. */
	if (key->key_type == CKK_AES)
		uses |= CKF_WRAP | CKF_UNWRAP;
	return uses;
}

static CK_RV make_key(struct survey *survey, const struct key_trial *trial, Craton__Object **object,
                      Craton__Object **public_object)
{
	const struct trial_key *key = trial->key;
	const CK_MECHANISM mechanism = { key->generation, NULL, 0 };
	const struct survey_step step = sample_make_step(survey_key_place(key), trial->way);
	if (!survey_begin_step(survey, &step, TOKEN_WORK_LONG))
		return CKR_FUNCTION_NOT_SUPPORTED;

	if (trial_objects(key, choose_size(survey, key), gather_uses(survey, key), object,
	                  public_object) != ERR_OK ||
	    (trial->way == SAMPLE_OPEN && !trial_make_extractable(*object, false)))
		return CKR_HOST_MEMORY;

	if (trial->way == SAMPLE_HELD)
		return held_generate(survey->domain, *public_object, *object);
	return key->is_pair ? generate_key_pair(survey->domain, &mechanism, *public_object, *object)
	                    : generate_key(survey->domain, &mechanism, *object);
}

static bool begin_unsealing(struct survey *survey, struct key_trial *trial)
{
	const struct survey_step step = sample_unseal_step(survey_key_place(trial->key),
	                                                   trial->way);
	trial->stage = KEY_STAGE_UNSEAL;
	return survey_begin_step(survey, &step, TOKEN_WORK_LONG);
}

static CK_RV ask_questions(struct survey *survey, struct key_trial *trial,
                           const Craton__Object *object, const Craton__Object *public_object)
{
	if (!begin_unsealing(survey, trial))
		return CKR_FUNCTION_NOT_SUPPORTED;
	return question_run(survey, trial->key, gather_uses(survey, trial->key), object,
	                    public_object, &trial->is_usable);
}

static CK_RV use_loaded(struct survey *survey, struct key_trial *trial,
                        const Craton__Object *object, CK_SESSION_HANDLE session,
                        CK_OBJECT_HANDLE key)
{
	const struct survey_step step = sample_use_step(survey_key_place(trial->key));
	CK_RV rv = trial->is_usable || !trial->tries_mechanisms ? CKR_OK : CKR_MECHANISM_INVALID;
	trial->stage = KEY_STAGE_USE;

	if (step.mechanism)
		/* The return value is ignored. It is false for a step in which the module has
		 * crashed before, but sample_create checks that itself. */
		survey_begin_step(survey, &step, TOKEN_WORK_SHORT);

	trial->sample = sample_create(survey->domain, survey->out, session, object, key);
	return trial->sample ? rv : CKR_HOST_MEMORY;
}

static CK_RV load_and_use(struct survey *survey, struct key_trial *trial,
                          const Craton__Object *object, const Craton__Object *public_object)
{
	struct token *token = domain_token(survey->domain);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0, public_key = 0;
	CK_RV rv = token_borrow_for(token, &(struct token_need){ .work = TOKEN_WORK_LONG },
	                            &session);
	if (rv != CKR_OK)
		return rv;

	rv = begin_unsealing(survey, trial) ? unseal_key(survey->domain, session, object, &key)
	                                    : CKR_FUNCTION_NOT_SUPPORTED;
	if (rv == CKR_OK && public_object)
		rv = load_public_key(token_module(token), session, public_object, &public_key);
	if (rv == CKR_OK)
		rv = use_loaded(survey, trial, object, session, key);

	if (public_key)
		token_functions(token)->C_DestroyObject(session, public_key);
	if (key)
		token_functions(token)->C_DestroyObject(session, key);
	token_return(token, session, CKR_FUNCTION_CANCELED);
	return rv;
}

static CK_RV try_once(struct survey *survey, struct key_trial *trial)
{
	Craton__Object *object = NULL, *public_object = NULL;
	craton__key_sample__free_unpacked(trial->sample, NULL);
	trial->sample = NULL;
	trial->stage = KEY_STAGE_MAKE;

	CK_RV rv = make_key(survey, trial, &object, &public_object);
	if (rv == CKR_OK && trial->tries_mechanisms)
		rv = ask_questions(survey, trial, object, public_object);
	if (rv == CKR_OK)
		rv = load_and_use(survey, trial, object, public_object);

	craton__object__free_unpacked(object, NULL);
	craton__object__free_unpacked(public_object, NULL);
	return rv;
}

/* Tests the key, and repeats the test once with a new key if the failure may be transient, or if
 * the key itself may be faulty. A key is suspect if it was generated but failed in a later stage. A
 * pair is also suspect if it failed a round trip, such as signing and verifying. */
static CK_RV try_key(struct survey *survey, struct key_trial *trial)
{
	survey->doubts_pair = false;
	CK_RV rv = try_once(survey, trial);

	bool may_be_damaged = survey->doubts_pair ||
	                      (rv != CKR_OK && trial->stage != KEY_STAGE_MAKE);
	if (may_be_damaged || answer_classify(rv) == ANSWER_AMBIGUOUS || answer_is_transient(rv))
		rv = try_once(survey, trial);

	survey_note_repeated_failure(survey, rv);
	return rv;
}

static void keep_sample(struct survey *survey, Craton__KeySample *sample)
{
	struct capabilities *out = survey->out;
	CK_RV rv = sample ? sample_restrict(survey->domain, sample) : CKR_OK;
	if (sample && rv == CKR_OK && out->sample_count < SAMPLES_MAX)
		out->samples[out->sample_count++] = sample;
	else
		craton__key_sample__free_unpacked(sample, NULL);
	out->is_doubtful = out->is_doubtful || rv != CKR_OK;
}

static void add_sample(struct survey *survey, const struct trial_key *key, enum sample_way way)
{
	struct key_trial trial = { .key = key, .way = way };
	try_key(survey, &trial);
	keep_sample(survey, trial.sample);
}

/* Repeats the test with a key that the node generates itself. If that works, the node generates all
 * keys of this kind. This is for keys that the token cannot seal, and needs the operator's
 * permission. */
static CK_RV try_held(struct survey *survey, struct key_trial *trial)
{
	trial->way = SAMPLE_HELD;
	CK_RV rv = try_key(survey, trial);
	if (rv != CKR_OK)
		return rv;

	log_info("backend", "key type generated by node key=\"%s\"", trial->key->name);
	survey->out->held |= held_named(trial->key->name);
	domain_set_held(survey->domain, survey->settings->node_generated, survey->out->held);
	return CKR_OK;
}

static void note_shortfall(struct survey *survey, const struct key_trial *trial, CK_RV rv)
{
	survey->out->shortfalls[survey_key_place(trial->key)] = (struct shortfall){ trial->stage,
		                                                                    rv };
	log_info("backend", "key type not offered failed_step=\"%s\" key=\"%s\" reason=\"%s\"",
	         key_stage_name(trial->stage), trial->key->name, answer_describe(rv).text);
}

void survey_key(struct survey *survey, const struct trial_key *key)
{
	unsigned held = held_named(key->name) & survey->settings->node_generated;
	held &= ~held_find_lacking(held);
	struct key_trial trial = { .key = key,
		                   .way = held & survey->out->held ? SAMPLE_HELD : SAMPLE_CLOSED,
		                   .tries_mechanisms = true };

	CK_RV rv = try_key(survey, &trial);
	if (rv != CKR_OK && held && trial.way != SAMPLE_HELD)
		rv = try_held(survey, &trial);

	if (rv == CKR_OK)
		survey_offer(survey, key->generation,
		             key->is_pair ? CKF_GENERATE_KEY_PAIR : CKF_GENERATE, key);
	else if (!survey->is_abandoned)
		note_shortfall(survey, &trial, rv);
	keep_sample(survey, trial.sample);

	/* If the settings let the node generate such keys in software, also make a sample in that
	 * way. Other members' tokens may be able to load only keys that were generated in
	 * software. */
	if (held && trial.way != SAMPLE_HELD)
		add_sample(survey, key, SAMPLE_HELD);
	if (sample_proves_domain_keys(survey_key_place(key)))
		add_sample(survey, key, SAMPLE_OPEN);
}
