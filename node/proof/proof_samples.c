/* Tests whether this token can unseal the other members' sample keys. The test runs in the node's
 * own process, because a worker could interrupt the service: some tokens admit one process at a
 * time, and others share sessions and logins between processes. */
#include "backend/key/physical.h"
#include "common/base/log/log.h"
#include "node/proof/proof_private.h"
#include <string.h>

static bool is_of_model(const struct proof_member *a, const struct proof_member *b)
{
	const ProtobufCBinaryData *x = &a->record->model, *y = &b->record->model;
	return x->len == y->len && memcmp(x->data, y->data, x->len) == 0;
}

/* Finds out from earlier results whether this token can unseal (unwrap) `sample`, and sets *rv.
 * Returns false if the sample has to be tried. The result for one member's sample also counts for
 * the same kind of sample from any token of the same model. The exception is the samples of
 * `open_kind`. They test the maker's own copy of the cluster's wrapping keys, so each must be
 * tried. */
static bool find_verdict(const struct survey_cache *cache, const struct proof_view *view,
                         const struct proof_member *self, const struct proof_member *maker,
                         const Craton__KeySample *sample, CK_RV *rv)
{
	size_t kind = sample_kind(sample->object);
	enum sample_way way = sample_way(sample->object);
	*rv = CKR_OK;
	bool is_known = survey_cache_find_verdict(cache, sample, rv);
	if (is_known || kind == maker->open_kind)
		return is_known;

	is_known = is_of_model(self, maker) && self->samples[kind][way];
	for (size_t i = 0; i < view->count && !is_known; i++) {
		const struct proof_member *other = &view->members[i];
		is_known = other->samples[kind][way] && is_of_model(other, maker) &&
		           survey_cache_find_verdict(cache, other->samples[kind][way], rv);
	}
	return is_known;
}

/* Returns the next sample of any other member and sets *maker to that member, or returns NULL at
 * the end. *place must be 0 in the first call. */
static const Craton__KeySample *next_sample(const struct proof_view *view,
                                            const struct proof_member *self, size_t *place,
                                            const struct proof_member **maker)
{
	const size_t per_member = (size_t)SAMPLE_KINDS_MAX * SAMPLE_WAY_COUNT;
	while (*place < view->count * per_member) {
		size_t at = (*place)++;
		*maker = &view->members[at / per_member];
		const Craton__KeySample *sample =
			(*maker)->samples[at % per_member / SAMPLE_WAY_COUNT]
					 [at % SAMPLE_WAY_COUNT];
		if (sample && *maker != self)
			return sample;
	}
	return NULL;
}

/* Returns true if unwrapping `sample` might crash the PKCS#11 module, which is so for a private key
 * from a token of another model. The node has tested that the module can unwrap its own private
 * keys, but another model may encode them differently. */
static bool may_crash_module(const struct proof_member *self, const struct proof_member *maker,
                             const Craton__KeySample *sample)
{
	return !is_of_model(self, maker) && object_class(sample->object) == CKO_PRIVATE_KEY;
}

/* Tries to unseal `sample`, and saves the result. If the token itself fails, that says nothing
 * about the sample, so nothing is saved and ERR_IO is returned. */
static enum err try_sample(struct proofs *proofs, const Craton__KeySample *sample, bool may_crash)
{
	const struct node *node = proofs->node;
	bool is_final;

	proofs_enter_token(proofs);
	if (may_crash)
		survey_cache_begin_verdict(node->survey_cache, &node->capabilities, sample);
	CK_RV rv = sample_open(node->domain, &node->capabilities, sample, &is_final);
	if (!proofs_leave_token(proofs))
		return ERR_CLOSED;

	if (rv != CKR_OK && is_final)
		log_info("node", "sample key not unsealed kind=\"%s\" rv=0x%lx",
		         sample_kind_name(sample_kind(sample->object)), rv);
	return is_final ? survey_cache_add_verdict(node->survey_cache, sample, rv) : ERR_IO;
}

enum err proof_samples_try(struct proofs *proofs, const struct proof_view *view,
                           const struct proof_member *self, bool with_domain_keys)
{
	const Craton__KeySample *sample;
	const struct proof_member *maker;
	enum err err = ERR_OK;
	for (size_t place = 0;
	     err == ERR_OK && (sample = next_sample(view, self, &place, &maker));) {
		CK_RV rv;
		bool is_due = with_domain_keys ||
		              !sample_proves_domain_keys(sample_kind(sample->object));
		if (is_due &&
		    !find_verdict(proofs->node->survey_cache, view, self, maker, sample, &rv))
			err = try_sample(proofs, sample, may_crash_module(self, maker, sample));
	}
	return err;
}

void proof_samples_list_refusals(struct proofs *proofs, const struct proof_view *view,
                                 const struct proof_member *self, struct refusals *out)
{
	const Craton__KeySample *sample;
	const struct proof_member *maker;
	for (size_t place = 0;
	     out->count < REFUSALS_MAX && (sample = next_sample(view, self, &place, &maker));) {
		CK_RV rv;
		if (!find_verdict(proofs->node->survey_cache, view, self, maker, sample, &rv) ||
		    rv == CKR_OK)
			continue;

		Craton__KeyRefusal *refusal = &out->list[out->count];
		craton__key_refusal__init(refusal);
		refusal->sample = sample->object->sealed->mac;
		refusal->rv = rv;
		out->pointers[out->count++] = refusal;
	}
}
