/* A token that returns keys of two different pairs, for each kind of pair that it can seal. */
#include "backend/key/physical.h"
#include "backend/key/trial.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "tests/unit/backend/workshop.h"

static struct workshop shop;
static bool mixes_next_pair;

__typeof__(module_generate_pair) __real_module_generate_pair, __wrap_module_generate_pair;

CK_RV __wrap_module_generate_pair(const struct module *module, CK_SESSION_HANDLE session,
                                  CK_MECHANISM *mechanism, const CK_ATTRIBUTE *public_list,
                                  CK_ULONG public_count, const CK_ATTRIBUTE *private_list,
                                  CK_ULONG private_count, CK_OBJECT_HANDLE *public_key,
                                  CK_OBJECT_HANDLE *private_key)
{
	CK_RV rv = __real_module_generate_pair(module, session, mechanism, public_list,
	                                       public_count, private_list, private_count,
	                                       public_key, private_key);
	if (rv != CKR_OK || !mixes_next_pair)
		return rv;

	CK_OBJECT_HANDLE unused;
	mixes_next_pair = false;
	return __real_module_generate_pair(module, session, mechanism, public_list, public_count,
	                                   private_list, private_count, &unused, private_key);
}

/* The keys have no uses, so the node's test must give its copies those that it needs. */
static CK_RV generate_stored_pair(const struct trial_key *kind, bool is_mixed)
{
	struct pair pair;
	CU_ASSERT_EQUAL_FATAL(trial_objects(kind, kind->size, 0, &pair.private, &pair.public),
	                      ERR_OK);
	object_set_bool(pair.private, CKA_TOKEN, true);
	object_set_bool(pair.private, CKA_LOCAL, true);

	mixes_next_pair = is_mixed;
	CK_RV rv = generate_key_pair(shop.domain, &(CK_MECHANISM){ kind->generation, NULL, 0 },
	                             pair.public, pair.private);
	pair_free(&pair);
	return rv;
}

static bool is_in_every_test_token(CK_KEY_TYPE type)
{
	return type == CKK_RSA || type == CKK_DSA || type == CKK_DH || type == CKK_ML_DSA ||
	       type == CKK_ML_KEM;
}

static void mismatched_pair_is_not_stored(void)
{
	size_t count;
	const struct trial_key *kinds = trial_keys(&count);
	workshop_open(&shop);

	for (const struct trial_key *kind = kinds; kind < kinds + count; kind++) {
		if (!kind->is_pair || kind->key_type == CKK_SLH_DSA)
			continue;

		CK_RV rv = generate_stored_pair(kind, false);
		fprintf(stderr, "%s: %s\n", kind->name, answer_name(rv).text);
		if (rv == CKR_OK)
			CHECK_EQUAL(generate_stored_pair(kind, true), CKR_WRONG_RESULT);
		else
			CU_ASSERT(answer_is_refusal(rv) && !is_in_every_test_token(kind->key_type));
	}
	workshop_close(&shop);
}

TESTS("seals/pairs", SAY(mismatched_pair_is_not_stored))
