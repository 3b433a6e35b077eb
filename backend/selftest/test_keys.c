/* The keys of the self-test. They are the survey's fixed keys, whose values are known, or generated
 * keys if the token refuses to import those. */
#include "backend/key/physical.h"
#include "backend/selftest/selftest_private.h"
#include "backend/survey/sample.h"

static const struct trial_key *get_kind(size_t kind)
{
	size_t count;
	return &trial_keys(&count)[kind];
}

const Craton__Object *test_keys_find_sample(const struct capabilities *found, size_t kind)
{
	for (size_t i = 0; i < found->sample_count; i++) {
		const Craton__Object *sample = found->samples[i]->object;
		if (sample_kind(sample) == kind && sample_way(sample) != SAMPLE_OPEN)
			return sample;
	}
	return NULL;
}

static CK_RV create_objects(const struct self_test *self, size_t kind, CK_FLAGS uses,
                            Craton__Object **object, Craton__Object **public_object)
{
	const Craton__Object *sample = test_keys_find_sample(&self->found, kind);
	const Craton__Attribute *number = object_get(sample, CKA_MODULUS);
	if (!number)
		number = object_get(sample, CKA_PRIME);

	CK_ULONG size = number ? attribute_count_bits(number) : get_kind(kind)->size;
	enum err err = trial_objects(get_kind(kind), size, uses, object, public_object);
	return err == ERR_OK ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV test_keys_generate(struct self_test *self, size_t kind, CK_FLAGS uses,
                         Craton__Object **object, Craton__Object **public_object)
{
	const CK_MECHANISM mechanism = { get_kind(kind)->generation, NULL, 0 };
	CK_RV rv = create_objects(self, kind, uses, object, public_object);
	if (rv != CKR_OK)
		return rv;

	if (*public_object)
		rv = generate_key_pair(self->survey.domain, &mechanism, *public_object, *object);
	else
		rv = generate_key(self->survey.domain, &mechanism, *object);

	/* Generation leaves a copy of the key in the token for its first use (new_keys.h). Destroy
	 * that copy, because the self-test leaves no key in the token. */
	question_keys_unload(self->own_cache, *object);
	return rv;
}

/* Returns the operations (CKF_ flags) that the tests with this `kind` of key need. Sets
 * *is_generated if the survey could use no fixed key in any of these tests, so that the token must
 * generate the key. */
static CK_FLAGS gather_uses(const struct self_test *self, size_t kind, bool *is_generated)
{
	CK_FLAGS uses = 0;
	*is_generated = true;

	for (size_t i = ALGORITHM_FIRST_WITH_KEY; i < self->count; i++) {
		const struct token_test *test = &self->list[i];
		if (test->kind != kind)
			continue;

		*is_generated &= test->answers[FORTH]->outcome == OUTCOME_OWN_KEY;
		uses |= question_from_id(test->answers[FORTH]->id).use;
		if (test->answers[BACK])
			uses |= question_from_id(test->answers[BACK]->id).use;
	}
	return uses;
}

/* Prepares the keys of this `kind`. If fixed keys are used, the survey's sample key only tells
 * their domain parameters and how they are sealed. It is marked with CKR_KEY_NEEDED, so that no
 * test uses it. */
static CK_RV init_keys(struct self_test *self, size_t kind)
{
	Craton__Object *object = NULL, *public_object = NULL;
	bool is_generated;
	CK_FLAGS uses = gather_uses(self, kind, &is_generated);

	CK_RV rv;
	if (is_generated)
		rv = test_keys_generate(self, kind, uses, &object, &public_object);
	else
		rv = create_objects(self, kind, uses, &object, &public_object);

	const Craton__Object *sample = is_generated ? object
	                                            : test_keys_find_sample(&self->found, kind);
	if (rv == CKR_OK)
		rv = question_keys_init(&self->keys[kind], &self->survey, get_kind(kind), uses,
		                        sample, public_object);
	if (rv == CKR_OK && !is_generated)
		self->keys[kind].sample->rv = CKR_KEY_NEEDED;

	craton__object__free_unpacked(object, NULL);
	craton__object__free_unpacked(public_object, NULL);
	return rv;
}

static CK_RV find_key(struct question_keys *keys, const struct token_test *test,
                      struct key_request request, CK_FLAGS uses, const struct question_key **out)
{
	*out = question_keys_find(keys, request, uses);
	if (!*out)
		return CKR_HOST_MEMORY;
	if ((*out)->rv != CKR_OK)
		return (*out)->rv;

	bool needs_fixed = test->answers[FORTH]->outcome == OUTCOME_STANDARD;
	return needs_fixed && !(*out)->is_fixed ? CKR_KEY_NEEDED : CKR_OK;
}

CK_RV test_keys_provide(struct self_test *self, const struct token_test *test,
                        struct exchange *exchange)
{
	const struct question *question = &exchange->question;
	struct question_keys *keys = &self->keys[test->kind];
	CK_RV rv = keys->sample ? CKR_OK : init_keys(self, test->kind);

	if (rv == CKR_OK)
		rv = find_key(keys, test, question_request_key(exchange->row, question),
		              keys->sample->uses, &exchange->key);
	if (rv == CKR_OK && question->use == CKF_WRAP)
		rv = find_key(keys, test, question_request_target(question), 0, &exchange->target);

	exchange->keys = keys;
	if (rv != CKR_OK)
		test_keys_discard(keys);
	return rv;
}

void test_keys_unload(struct question_keys *keys)
{
	for (const struct question_key *key = keys->list; key; key = key->next) {
		question_keys_unload(keys->cache, key->object);
		question_keys_unload(keys->cache, key->public_object);
	}
}

void test_keys_discard(struct question_keys *keys)
{
	if (keys->survey)
		question_keys_finish(keys);
	*keys = (struct question_keys){ .survey = NULL };
}
