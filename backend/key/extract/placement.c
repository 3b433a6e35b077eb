#include "backend/domain/domain_private.h"
#include "backend/key/extract/placement_private.h"
#include "backend/key/held.h"
#include "backend/token/answer.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include <stdlib.h>
#include <string.h>

/* To find out whether the token has an object already, its attributes are compared with those of
 * the token's objects that have the same class, key type, label, id and value. This is the greatest
 * number of such comparisons for one object. */
#define COMPARISONS_MAX 8

/* The state of copying one object from a Craton slot into the target token. */
struct placement_job {
	struct placement *placement;
	const Craton__Object *object;
	struct attribute_list attributes;
	struct placement_result *result;

	/* The journal's entry for this object, as earlier runs have left it. */
	struct journal_entry entry;

	struct object_draft draft;
	struct value_proof proof;
	struct namesakes *namesakes;
	bool has_failed_to_store;

	/* The error and its message if the journal could not be written, which ends the whole run.
	 */
	enum err err;
	struct complaint *complaint;
};

static CK_RV refuse_object(struct placement_job *job, const char *reason)
{
	complaint_set(&job->result->reason, "%s", reason);
	return CKR_FUNCTION_REJECTED;
}

static CK_RV explain_failure(struct placement_job *job, const char *what, CK_RV rv)
{
	if (rv == CKR_DEVICE_MEMORY)
		what = "the token is full";
	if (rv != CKR_OK)
		complaint_set(&job->result->reason, "%s (%s)", what, answer_name(rv).text);
	return rv;
}

/* Records the object's progress in the journal. The entry is synced to disk if the object is a key
 * whose value no test operation can identify. After a crash, such a key cannot be recognised in the
 * token, so only the journal can tell whether it was stored. */
static CK_RV record_step(struct placement_job *job, enum journal_step step, uint32_t number)
{
	const struct journal_entry entry = { job->entry.id, step, number };
	job->err = journal_add(job->placement->journal, entry, !job->proof.is_known,
	                       job->complaint);
	return job->err == ERR_OK ? CKR_OK : CKR_FUNCTION_FAILED;
}

/* ---- Checks */

static CK_RV check_object(struct placement_job *job)
{
	struct domain *domain = job->placement->domain;
	const Craton__Object *object = job->object;

	if (object->sealed || portable_is_wrapped(&job->attributes)) {
		CK_RV rv = seal_check_on(domain, job->placement->session, object);
		if (rv != CKR_OK)
			return explain_failure(job, "its seal is damaged, or of a later release",
			                       rv);
	}

	if (object_is_resident(object)) {
		job->result->outcome = PLACEMENT_RESIDENT;
		return refuse_object(job,
		                     "it is a resident key, which is in your own tokens already");
	}
	if (reserved_labels_include(attribute_list_bytes(&job->attributes, CKA_LABEL)))
		return refuse_object(job, "its label is reserved for Craton's own objects; rename "
		                          "it in the slot, and take a new backup");

	job->result->was_in_memory = object->sealed && object->sealed->kind == SEAL_VALUE;
	if (job->result->was_in_memory && object_class(object) == CKO_PRIVATE_KEY &&
	    !(held_kind(object) & domain_held_allowed(domain)))
		return refuse_object(
			job,
			"it is a node-generated key, which would pass through this host's memory; "
			"to allow that, set node_generated under [token] as on the nodes");
	return CKR_OK;
}

/* Returns the first lost attribute that makes the copy in the token unacceptable, or NULL. A copy
 * must keep its label, id and value, and the flags that protect its secret. */
static const struct dropped_attribute *find_vital_loss(const struct placement_job *job,
                                                       const struct dropped_attributes *dropped)
{
	for (size_t i = 0; i < dropped->count; i++) {
		CK_ATTRIBUTE_TYPE type = dropped->list[i].type;
		bool guards_secret = type == CKA_SENSITIVE || type == CKA_EXTRACTABLE ||
		                     (type == CKA_PRIVATE && job->object->sealed);
		if (guards_secret && dropped->list[i].is_restriction)
			return &dropped->list[i];
		if (type == CKA_LABEL || type == CKA_ID || type == CKA_VALUE)
			return &dropped->list[i];
	}
	return NULL;
}

static CK_RV examine_copy(struct placement_job *job, CK_OBJECT_HANDLE handle, bool is_draft,
                          struct value_proof *proof)
{
	struct placement_result *result = job->result;
	CK_RV rv = inspection_compare(job->placement, job->object, handle, is_draft,
	                              &result->dropped);
	if (rv != CKR_OK)
		return explain_failure(job, "it cannot be read back", rv);

	const struct dropped_attribute *vital = find_vital_loss(job, &result->dropped);
	if (vital) {
		complaint_set(&result->reason, "the token does not keep its %s",
		              portable_name_attribute(vital->type));
		return CKR_FUNCTION_REJECTED;
	}

	rv = inspection_prove(job->placement, job->object, handle, proof);
	return explain_failure(job, "it fails its test in the token", rv);
}

static CK_RV prepare_draft(struct placement_job *job)
{
	CK_RV rv = draft_make(job->placement, job->object, &job->draft);
	if (rv == CKR_KEY_UNEXTRACTABLE)
		return refuse_object(job,
		                     "the token does not make it sensitive and not extractable");
	if (rv != CKR_OK)
		return explain_failure(job, "the token refuses it", rv);

	job->result->is_untried = job->draft.is_untried;
	if (job->draft.is_untried) {
		inspection_digest_content(&job->attributes, &job->proof);
		return CKR_OK;
	}

	job->result->is_padded = job->draft.is_padded;
	if (job->draft.is_padded && object_flag(job->object, CKA_DERIVE, false))
		return refuse_object(
			job, "the token would append zeros to it, which changes the derived keys");
	return examine_copy(job, job->draft.handle, true, &job->proof);
}

static bool is_same_value(const struct value_proof *first, const struct value_proof *second)
{
	return inspection_is_same_proof(first, second) &&
	       memcmp(first->check, second->check, sizeof first->check) == 0;
}

/* Checks that the token has unwrapped a private or secret key correctly. A key with a known public
 * key needs nothing more, because prepare_draft has tested it against that public key. Any other
 * key is unwrapped a second time, and both copies must give the same result in a test operation. */
static CK_RV confirm_draft(struct placement_job *job)
{
	if (!portable_is_wrapped(&job->attributes) ||
	    attribute_list_bytes(&job->attributes, CKA_PUBLIC_KEY_INFO).size)
		return CKR_OK;

	const struct value_proof first = job->proof;
	draft_finish(&job->draft);

	CK_RV rv = prepare_draft(job);
	if (rv == CKR_OK && !is_same_value(&first, &job->proof))
		return refuse_object(
			job, "the token has unsealed it to two different keys; repeat the command");
	return rv;
}

/* ---- Objects that the token has already */

/* Finds the token's objects that have the same class, key type, label and id as the job's object.
 * For each, it computes a digest that identifies the object's value, unless that has been done
 * before. */
static CK_RV test_namesakes(struct placement_job *job)
{
	job->namesakes = census_find(job->placement, &job->attributes);
	if (!job->namesakes)
		return CKR_HOST_MEMORY;

	for (size_t i = 0; i < job->namesakes->count; i++) {
		struct namesake *other = &job->namesakes->list[i];
		if (other->is_tested)
			continue;

		CK_RV rv = inspection_prove(job->placement, job->object, other->handle,
		                            &other->proof);
		if (answer_is_transient(rv))
			return rv;

		/* An Edwards private key can be identified only by verifying its signature with the
		 * right public key. If the signature does not fit the public key of the job's
		 * object, leave the token's key marked as untested. A later object with the same
		 * label and id may then still match it. */
		other->is_tested = other->proof.is_known || rv != CKR_SIGNATURE_INVALID;
	}
	return CKR_OK;
}

static uint32_t count_unproved(const struct namesakes *group)
{
	uint32_t count = group->unproved;
	for (size_t i = 0; i < group->count; i++)
		count += !group->list[i].proof.is_known;
	return count;
}

static void forget_namesake(struct placement_job *job, struct namesake *namesake)
{
	*namesake = job->namesakes->list[--job->namesakes->count];
	if (portable_is_wrapped(&job->attributes))
		job->placement->other_keys--;
}

/* Destroys a key that an earlier run was storing when it was killed, because that key may lack its
 * value. The key must be identified beyond doubt. It must be the only key with this class, type,
 * label and id on which no test operation works. The journal must also say that the token had no
 * such key before that run began to store it. */
static void discard_interrupted_key(struct placement_job *job)
{
	const struct placement *placement = job->placement;
	struct namesakes *group = job->namesakes;
	if (placement->is_dry || job->entry.step != JOURNAL_BEGUN)
		return;
	if (job->entry.number != 0 || count_unproved(group) != 1)
		return;

	for (size_t i = 0; i < group->count; i++) {
		struct namesake *key = &group->list[i];
		if (!key->proof.is_known && placement->module->p11->C_DestroyObject(
						    placement->session, key->handle) == CKR_OK)
			forget_namesake(job, key);
	}
}

/* Returns true if the journal shows that an earlier run has stored this object, or may have. A run
 * may have been killed after it began to store the object. If the object's value can be tested, the
 * result is then true. Otherwise the token must now have more untestable keys with this label and
 * id than the journal counted before the storing began. */
static bool is_in_journal(const struct placement_job *job)
{
	if (job->entry.step == JOURNAL_BEGUN)
		return job->proof.is_known || count_unproved(job->namesakes) > job->entry.number;
	return job->entry.step == JOURNAL_PLACED;
}

static bool is_as_good_as_draft(const struct dropped_attributes *dropped,
                                const struct dropped_attributes *of_draft)
{
	size_t shared = 0;
	for (size_t i = 0; i < dropped->count; i++)
		for (size_t j = 0; j < of_draft->count; j++)
			shared += dropped->list[i].type == of_draft->list[j].type;
	return shared == dropped->count;
}

/* Sets `*out` to the token's existing copy of the object, and leaves it NULL if there is none. A
 * copy must have the same value, as shown by a test, and every attribute that the token accepted
 * for the trial session object (job->draft). The rules are looser if the journal shows that an
 * earlier run has stored the object. An untestable key then qualifies too, and so does the copy
 * that lacks the fewest attributes. */
static CK_RV find_existing(struct placement_job *job, struct namesake **out)
{
	const struct dropped_attributes of_draft = job->result->dropped;
	bool was_placed = is_in_journal(job);
	size_t comparisons = 0;
	if (!job->proof.is_known && !was_placed)
		return CKR_OK;

	for (size_t i = 0; i < job->namesakes->count && comparisons < COMPARISONS_MAX; i++) {
		struct namesake *other = &job->namesakes->list[i];
		struct dropped_attributes dropped;
		if (!inspection_is_same_proof(&other->proof, &job->proof))
			continue;

		CK_RV rv = inspection_compare(job->placement, job->object, other->handle, false,
		                              &dropped);
		if (answer_is_transient(rv))
			return rv;
		if (rv != CKR_OK || find_vital_loss(job, &dropped))
			continue;

		bool is_exact = is_as_good_as_draft(&dropped, &of_draft);
		bool is_closer = !*out || dropped.count < job->result->dropped.count;
		if (is_exact || (was_placed && is_closer)) {
			*out = other;
			job->result->dropped = dropped;
		}
		if (is_exact)
			break;
		comparisons++;
	}
	return CKR_OK;
}

/* ---- New objects */

static CK_RV store_and_prove(struct placement_job *job)
{
	const struct placement *placement = job->placement;
	struct value_proof proof;
	CK_OBJECT_HANDLE stored;
	CK_RV rv = draft_store(&job->draft, &stored);
	if (rv != CKR_OK)
		return explain_failure(job, "the token does not store it", rv);

	rv = examine_copy(job, stored, false, &proof);
	if (rv == CKR_OK && !is_same_value(&proof, &job->proof))
		rv = refuse_object(job, "the token has changed its value when storing it");
	if (rv == CKR_OK)
		return CKR_OK;

	CK_RV destroyed = placement->module->p11->C_DestroyObject(placement->session, stored);
	explain_failure(job, "the token has stored it wrongly, and that copy cannot be destroyed",
	                destroyed);
	return rv;
}

static CK_RV store_object(struct placement_job *job)
{
	CK_RV rv = census_check_overwriting(job->placement, &job->attributes);
	if (rv == CKR_ACTION_PROHIBITED)
		return refuse_object(job, "this token would overwrite another object that has the "
		                          "same id or serial number");
	if (rv != CKR_OK)
		return explain_failure(job, "the token does not store it", rv);

	rv = record_step(job, JOURNAL_BEGUN, count_unproved(job->namesakes));
	if (rv != CKR_OK)
		return rv;

	rv = store_and_prove(job);
	job->has_failed_to_store = rv != CKR_OK;
	return rv == CKR_OK ? census_note_id(job->placement, &job->attributes) : rv;
}

static CK_RV place_object(struct placement_job *job)
{
	struct namesake *existing = NULL;
	CK_RV rv = test_namesakes(job);
	if (rv != CKR_OK)
		return explain_failure(job, "the token's objects cannot be tested", rv);

	discard_interrupted_key(job);
	rv = explain_failure(job, "the token's objects cannot be read",
	                     find_existing(job, &existing));
	if (rv == CKR_OK && !existing && !job->placement->is_dry)
		rv = store_object(job);
	if (rv != CKR_OK)
		return rv;

	if (existing)
		forget_namesake(job, existing);
	job->namesakes->unproved += !job->proof.is_known;

	job->result->outcome = existing ? PLACEMENT_FOUND : PLACEMENT_DONE;
	job->result->has_namesake = !existing && job->namesakes->count > 0;
	job->result->is_proved = job->proof.is_known && portable_is_wrapped(&job->attributes);
	return record_step(job, JOURNAL_PLACED, 0);
}

/* After an object has failed, finds out whether the whole token has stopped working, which the
 * return code does not show. It has the token compute an HMAC. If that works, only this object has
 * failed. Otherwise an error ends the run, and the object's journal entry stays as it is, because
 * the object may or may not have been stored. */
static enum err judge_failure(struct placement_job *job)
{
	const struct placement *placement = job->placement;
	uint8_t mac[SHA256_SIZE];

	CK_RV rv = domain_mac_on(placement->domain, placement->session, DOMAIN_ID_PURPOSE, NULL, 0,
	                         mac);
	if (rv != CKR_OK)
		return module_complain(placement->module, job->complaint, "it has stopped working",
		                       rv);

	if (job->has_failed_to_store)
		record_step(job, JOURNAL_NONE, 0);
	return job->err;
}

enum err placement_add(struct placement *placement, const Craton__Object *object,
                       struct placement_result *out, struct complaint *complaint)
{
	struct placement_job job = {
		.placement = placement,
		.object = object,
		.attributes = object_list(object),
		.result = out,
		.complaint = complaint,
	};
	struct id id = { { 0 } };
	id_from_bytes(&id, object->id.data, object->id.len);
	job.entry = journal_find(placement->journal, id);
	*out = (struct placement_result){ .outcome = PLACEMENT_FAILED };

	CK_RV rv = check_object(&job);
	if (rv == CKR_OK)
		rv = prepare_draft(&job);
	if (rv == CKR_OK)
		rv = confirm_draft(&job);
	if (rv == CKR_OK)
		rv = place_object(&job);
	draft_finish(&job.draft);

	if (rv != CKR_OK && job.err == ERR_OK)
		return judge_failure(&job);
	return job.err;
}

enum err placement_begin(struct domain *domain, struct extract_journal *journal, bool is_dry,
                         struct placement **out, struct complaint *complaint)
{
	struct placement *placement = calloc(1, sizeof *placement);
	*out = placement;
	if (!placement)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	placement->domain = domain;
	placement->module = token_module(domain_token(domain));
	placement->journal = journal;
	placement->is_dry = is_dry;
	random_bytes(placement->test_input, sizeof placement->test_input);

	CK_RV rv = token_borrow(domain_token(domain), &placement->session);
	if (rv != CKR_OK)
		return module_complain(placement->module, complaint, "no session can be opened",
		                       rv);
	return census_take(placement, complaint);
}

void placement_end(struct placement *placement)
{
	if (!placement)
		return;

	token_return(domain_token(placement->domain), placement->session, CKR_OK);
	census_free(placement);
	free(placement);
}
