#include "backend/domain/domain_list.h"
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/key/wrap.h"
#include "backend/survey/survey_private.h"
#include "backend/token/answer.h"
#include "backend/token/offered.h"
#include "common/base/log/log.h"
#include "common/cryptoki/key/parameter_set.h"
#include <stdlib.h>

/* The mechanism flags that are copied from the token to the slot that applications see, without
 * being tested. */
#define PASSED_ON (CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS | CKF_EC_COMPRESS)

/* The survey generates DSA and DH parameters of this size, or of the token's minimum if that is
 * greater. Larger ones would take long. */
#define PARAMETER_BITS_MIN 512

/* ---- the token's list */

uint32_t survey_key_place(const struct trial_key *key)
{
	size_t count;
	return (uint32_t)(key - trial_keys(&count));
}

static const struct mechanism *find_listed(const struct survey *survey, CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < survey->offered_count; i++)
		if (survey->offered[i].type == type)
			return &survey->offered[i];
	return NULL;
}

CK_MECHANISM_INFO survey_listed(const struct survey *survey, CK_MECHANISM_TYPE type)
{
	const struct mechanism *listed = find_listed(survey, type);
	return listed ? listed->info : (CK_MECHANISM_INFO){ 0 };
}

static bool is_declared(const struct survey *survey, CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < survey->settings->bytes_count; i++)
		if (survey->settings->bytes[i] == type)
			return true;
	return false;
}

/* Returns true if the survey may call the mechanism `type`, which must be in the node's tables or
 * be vendor-defined. Any other mechanism may need a parameter, and some modules crash without it. A
 * mechanism that the operator has declared in the settings is never called, because the contents of
 * its parameter are unknown. */
static bool can_be_tried(const struct survey *survey, CK_MECHANISM_TYPE type)
{
	struct mechanism_row known = mechanism_find(type);
	return !is_declared(survey, type) &&
	       (known.facts || known.form || type >= CKM_VENDOR_DEFINED);
}

/* Returns the operations (CKF_ flags) of the mechanism `type` that are to be tested with `key`, or
 * 0 for none. A mechanism without a fixed key type is tried only with secret keys. A mechanism that
 * mechanism_facts does not know is not tried with post-quantum keys. */
CK_FLAGS survey_uses(const struct survey *survey, CK_MECHANISM_TYPE type,
                     const struct trial_key *key)
{
	const struct mechanism_facts *facts = mechanism_facts(type);
	if (!can_be_tried(survey, type) || !facts_take_key_type(facts, key->key_type) ||
	    (facts && facts->key_type == KEY_TYPE_NONE && key->is_pair))
		return 0;
	if (!facts && key->parameter_set)
		return 0;

	return survey_listed(survey, type).flags &
	       (facts ? facts->uses & QUESTION_USES : SURVEY_USES);
}

/* ---- the findings */

static Craton__MechanismInfo make_info(CK_MECHANISM_TYPE type, uint64_t size_min, uint64_t size_max,
                                       CK_FLAGS flags)
{
	Craton__MechanismInfo info = CRATON__MECHANISM_INFO__INIT;
	info.type = type;
	info.key_size_min = size_min;
	info.key_size_max = size_max;
	info.flags = flags;
	return info;
}

/* Records that the operations `flags` of the mechanism `type` have worked with `key`, which may be
 * NULL, and updates the mechanism's range of key sizes. For curves, the range covers just the keys
 * that have worked, because the token's own range says little about its curves. For post-quantum
 * keys, the token's range is widened to include the keys that have worked, because NSS supports
 * ML-KEM-512 but leaves it out of its range. */
void survey_offer(struct survey *survey, CK_MECHANISM_TYPE type, CK_FLAGS flags,
                  const struct trial_key *key)
{
	CK_MECHANISM_INFO listed = survey_listed(survey, type);
	const Craton__MechanismInfo *before = capabilities_find(survey->out, type);
	bool is_curve = key && key->curve_size > 0;
	Craton__MechanismInfo info =
		before ? *before
		       : make_info(type, is_curve ? key->size : listed.ulMinKeySize,
	                           is_curve ? key->size : listed.ulMaxKeySize, 0);

	const struct parameter_set *set =
		key ? parameter_set_find(key->key_type, key->parameter_set) : NULL;
	CK_ULONG size = is_curve ? key->size : set ? set->public_size : 0;
	if (size && size < info.key_size_min)
		info.key_size_min = size;
	if (size > info.key_size_max)
		info.key_size_max = size;

	info.flags |= flags | (listed.flags & PASSED_ON);
	info.takes_bytes = is_declared(survey, type);
	capabilities_set(survey->out, &info);
}

/* Marks the survey's results as doubtful if the failure `rv` may be transient. */
static void survey_note_failure(struct survey *survey, CK_RV rv)
{
	survey->out->is_doubtful = survey->out->is_doubtful || answer_is_inconclusive(rv);
}

void survey_note_repeated_failure(struct survey *survey, CK_RV rv)
{
	const struct capabilities *found = survey->out;
	if (rv != CKR_DEVICE_ERROR || !found->sample_count ||
	    seal_check(survey->domain, found->samples[0]->object) != CKR_OK)
		survey_note_failure(survey, rv);
}

/* ---- the survey's order */

static void survey_keys(struct survey *survey)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	unsigned known = 0;
	survey->part.count = 1;
	for (size_t i = 0; i < count && i < SAMPLE_KINDS_MAX; i++)
		survey->part.count += find_listed(survey, keys[i].generation) != NULL;

	for (size_t i = 0; i < count && i < SAMPLE_KINDS_MAX; i++) {
		if (!find_listed(survey, keys[i].generation))
			continue;

		known |= held_named(keys[i].name);
		survey_begin_part(survey, (uint32_t)i);
		if (i < survey->out->keys_tried)
			continue;

		survey_key(survey, &keys[i]);
		survey->out->keys_tried = (uint32_t)i + 1;
		survey_save(survey);
	}

	if (survey->settings->node_generated & ~known)
		log_info("backend", "key type unknown to token setting=\"[token] node_generated\"");
}

static void survey_parameters(struct survey *survey, CK_MECHANISM_TYPE type, CK_KEY_TYPE key_type)
{
	Craton__Object *object = NULL;
	CK_MECHANISM mechanism = { type, NULL, 0 };
	CK_ULONG bits = survey_listed(survey, type).ulMinKeySize;
	if (!find_listed(survey, type) ||
	    !survey_begin_step(survey, &(struct survey_step){ type, CKF_GENERATE, NO_TRIAL_KEY, 0 },
	                       TOKEN_WORK_LONG))
		return;

	CK_RV rv = trial_parameters(key_type, bits > PARAMETER_BITS_MIN ? bits : PARAMETER_BITS_MIN,
	                            &object) == ERR_OK
	                   ? CKR_OK
	                   : CKR_HOST_MEMORY;
	if (rv == CKR_OK)
		rv = generate_parameters(survey->domain, &mechanism, object);
	if (answer_classify(rv) == ANSWER_AMBIGUOUS)
		rv = generate_parameters(survey->domain, &mechanism, object);

	if (rv == CKR_OK)
		survey_offer(survey, type, CKF_GENERATE, NULL);
	else
		log_info("backend", "parameter generation not offered mechanism=%s reason=\"%s\"",
		         mechanism_name(type) ? mechanism_name(type) : "?",
		         answer_describe(rv).text);

	survey_note_failure(survey, rv);
	craton__object__free_unpacked(object, NULL);
}

/* Offers the vendor's mechanisms that the operator has declared, if the token lists them. They are
 * not tested, because only the vendor and the operator know their parameters. */
static void offer_declared(struct survey *survey)
{
	for (size_t i = 0; i < survey->settings->bytes_count; i++) {
		CK_MECHANISM_TYPE type = survey->settings->bytes[i];
		CK_FLAGS flags = survey_listed(survey, type).flags &
		                 (SURVEY_USES | CKF_GENERATE | CKF_GENERATE_KEY_PAIR);
		if (flags)
			survey_offer(survey, type, flags, NULL);
		else
			log_info("backend", "declared mechanism not offered mechanism=0x%lx", type);
	}
}

/* Offers each hash-and-sign mechanism, such as CKM_SHA256_RSA_PKCS, whose raw mechanism, such as
 * CKM_RSA_PKCS, works. The token needs only the raw mechanism, because Craton's client library
 * computes the hash. */
static void offer_split(struct capabilities *out)
{
	size_t count;
	const struct mechanism_facts *all = mechanism_facts_all(&count);
	for (size_t i = 0; i < count; i++) {
		const Craton__MechanismInfo *raw = all[i].is_split
		                                           ? capabilities_find(out, all[i].raw)
		                                           : NULL;
		if (!raw || !(raw->flags & CKF_SIGN) || capabilities_find(out, all[i].type))
			continue;

		Craton__MechanismInfo info =
			make_info(all[i].type, raw->key_size_min, raw->key_size_max,
		                  raw->flags & (CKF_SIGN | CKF_VERIFY | PASSED_ON));
		capabilities_set(out, &info);
	}
}

enum err survey_token(struct domain *domain, const struct survey_settings *settings,
                      struct capabilities *found)
{
	static const struct survey_settings none;
	struct survey survey = { .domain = domain,
		                 .settings = settings ? settings : &none,
		                 .out = found };
	domain_set_held(domain, survey.settings->node_generated, found->held);

	CK_RV rv = token_mechanisms(domain_token(domain), &survey.offered, &survey.offered_count);
	if (rv == CKR_OK) {
		survey_keys(&survey);
		survey_begin_part(&survey, NO_TRIAL_KEY);
		survey_parameters(&survey, CKM_DSA_PARAMETER_GEN, CKK_DSA);
		survey_parameters(&survey, CKM_DH_PKCS_PARAMETER_GEN, CKK_DH);
		offer_declared(&survey);
		offer_split(found);
		found->keys_tried = TRIED_ALL;
		survey_save(&survey);
	}

	free(survey.offered);
	if (survey.is_abandoned)
		return ERR_CLOSED;
	return rv == CKR_OK ? ERR_OK : rv == CKR_HOST_MEMORY ? ERR_NO_MEMORY : ERR_TOKEN;
}

enum err survey_open_and_run(const struct token_config *config, bool has_domain,
                             const struct survey_settings *settings, struct capabilities *found,
                             struct complaint *why)
{
	struct token *token;
	struct domain *domain = NULL;
	enum err err = token_open(config, &token, why);
	if (err != ERR_OK)
		return err;

	if (has_domain)
		err = domain_open_preferred(token, config->preferred_domain, &domain, why);
	else
		err = domain_open_trial(token, &domain, why);
	if (err == ERR_OK)
		err = survey_token(domain, settings, found);

	domain_close(domain);
	token_close(token);
	return err;
}
