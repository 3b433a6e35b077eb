#include "tools/commands/replace/other_tokens.h"

/* Returns true if `member` seals such keys itself, but has failed to open those of `converter`. */
static bool refuses_encoding(const struct proof_member *member,
                             const struct proof_member *converter, const Craton__Object *object)
{
	size_t kind = sample_kind(object);
	if (!converter || kind == SAMPLE_KIND_NONE || !member->samples[kind][SAMPLE_CLOSED])
		return false;

	const Craton__KeySample *sample = converter->samples[kind][SAMPLE_CLOSED];
	return sample && proof_refusal(member, sample) != CKR_OK;
}

/* Returns a member that may lose a use of the key `object` by this `change`, or NULL. */
static const struct proof_member *find_affected(struct proof_view *view, uint64_t self,
                                                const Craton__Object *object,
                                                enum seal_change change)
{
	const struct proof_member *converter = proof_view_find(view, self);

	for (size_t i = 0; i < view->count; i++) {
		const struct proof_member *member = &view->members[i];
		if (member == converter || !member->record)
			continue;

		if (change == SEAL_CHANGE_NEEDS_PAIR && !member->record->has_pair)
			return member;
		if (change == SEAL_CHANGE_ONLY_PADDED && member->record->has_pair)
			return member;
		if (change == SEAL_CHANGE_ENCODING && refuses_encoding(member, converter, object))
			return member;
	}
	return NULL;
}

enum err other_tokens_check_object(struct proof_view *view, uint64_t self,
                                   struct domain *old_domain, const Craton__Object *object,
                                   struct complaint *complaint)
{
	enum seal_change change;
	enum err err = seal_conversion_check(old_domain, object, &change, complaint);
	if (err != ERR_OK || !view)
		return err;

	const struct proof_member *member = find_affected(view, self, object, change);
	if (!member)
		return ERR_OK;

	if (change == SEAL_CHANGE_ONLY_PADDED)
		return complain(complaint, ERR_REFUSED,
		                "its exact length is sealed under an RSA pair that this token "
		                "lacks, and that the token of member %s may have",
		                member->name);
	return complain(
		complaint, ERR_REFUSED,
		"this token would seal it in a form that the token of member %s cannot open",
		member->name);
}
