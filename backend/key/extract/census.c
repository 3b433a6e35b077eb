/* The census is an index in memory of the objects that the target token of `cratond extract`
 * already has. It is built with a single search, because many tokens scan all objects in each
 * search. */
#include "backend/domain/ceremony.h"
#include "common/cryptoki/attribute/reserved_labels.h"
#include "backend/domain/template.h"
#include "backend/key/extract/placement_private.h"
#include "backend/token/answer.h"
#include <search.h>
#include <stdlib.h>

/* ---- Groups of objects with the same name, which is a hash of class, key type, label and id */

static int compare_names(const void *first, const void *second)
{
	return memcmp(first, second, SHA256_SIZE);
}

static void digest_name(const struct attribute_list *object, const CK_ATTRIBUTE_TYPE *types,
                        size_t count, uint8_t out[SHA256_SIZE])
{
	uint8_t before[SHA256_SIZE] = { 0 };

	for (size_t i = 0; i < count; i++) {
		const struct bytes parts[] = { { before, sizeof before },
			                       attribute_list_bytes(object, types[i]) };
		sha256(parts, COUNT(parts), out);
		memcpy(before, out, sizeof before);
	}
}

/* Returns the group with this `name`, and adds an empty one if there is none. Returns NULL if
 * memory runs out. */
static struct namesakes *obtain_group(struct placement *placement, const uint8_t name[SHA256_SIZE])
{
	struct namesakes *group = calloc(1, sizeof *group);
	if (!group)
		return NULL;

	memcpy(group->name, name, SHA256_SIZE);
	struct namesakes **found = tsearch(group, &placement->census, compare_names);
	struct namesakes *kept = found ? *found : NULL;
	if (kept != group)
		free(group);
	return kept;
}

struct namesakes *census_find(struct placement *placement, const struct attribute_list *object)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_CLASS, CKA_KEY_TYPE, CKA_LABEL, CKA_ID };
	uint8_t name[SHA256_SIZE];

	digest_name(object, types, COUNT(types), name);
	return obtain_group(placement, name);
}

static void free_group(void *group)
{
	free(((struct namesakes *)group)->list);
	free(group);
}

void census_free(struct placement *placement)
{
	tdestroy(placement->census, free_group);
}

/* ---- Tokens that overwrite an object when another with the same id is stored. Each id that is in
 * use is recorded in the census as an empty group. */

/* Hashes the attributes by which a token that overwrites objects decides that two are the same: the
 * class and CKA_ID, or a certificate's issuer and serial number. Returns false if the id or serial
 * number is empty. */
static bool digest_id(const struct attribute_list *object, uint8_t out[SHA256_SIZE])
{
	CK_ATTRIBUTE_TYPE types[] = { CKA_ID, CKA_CLASS, CKA_ISSUER };
	if (attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_CERTIFICATE)
		types[0] = CKA_SERIAL_NUMBER;

	digest_name(object, types, COUNT(types), out);
	return attribute_list_bytes(object, types[0]).size > 0;
}

CK_RV census_note_id(struct placement *placement, const struct attribute_list *object)
{
	uint8_t name[SHA256_SIZE];
	if (digest_id(object, name) && !obtain_group(placement, name))
		return CKR_HOST_MEMORY;
	return CKR_OK;
}

/* Stores two test keys with the same id, to find out whether the second replaces the first. If the
 * process is killed here, the keys are later removed by their label, with Craton's other objects.
 */
static CK_RV try_overwriting(struct placement *placement)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ULONG size = 32;
	struct id id = id_random();
	const CK_ATTRIBUTE template_[] = {
		YES(CKA_TOKEN),
		YES(CKA_SENSITIVE),
		LABELLED(CEREMONY_TRIAL_LABEL),
		{ CKA_ID, id.bytes, ID_SIZE },
		{ CKA_VALUE_LEN, &size, sizeof size },
	};
	CK_OBJECT_HANDLE keys[2];
	CK_RV rv = CKR_OK;
	size_t made = 0;

	while (rv == CKR_OK && made < COUNT(keys)) {
		rv = module_generate_key(placement->module, placement->session, &generation,
		                         template_, COUNT(template_), &keys[made]);
		made += rv == CKR_OK;
	}
	placement->overwrites = made == COUNT(keys) && keys[0] == keys[1];
	placement->is_overwriting_known = !answer_is_transient(rv);

	while (made > 0)
		placement->module->p11->C_DestroyObject(placement->session, keys[--made]);
	return answer_ignore_refusal(rv);
}

CK_RV census_check_overwriting(struct placement *placement, const struct attribute_list *object)
{
	uint8_t name[SHA256_SIZE];
	if (!digest_id(object, name) || !tfind(name, &placement->census, compare_names))
		return CKR_OK;

	CK_RV rv = placement->is_overwriting_known ? CKR_OK : try_overwriting(placement);
	return placement->overwrites ? CKR_ACTION_PROHIBITED : rv;
}

/* ---- Reading the token */

/* Returns true for an object that a killed process has left half-written. SoftHSM writes an object
 * in several steps. Before the last step, reading the object gives CKR_ATTRIBUTE_VALUE_INVALID,
 * because it has no valid class or type, or its CKA_TOKEN is still false. It cannot be a real
 * session object, because this process has created none yet. */
static bool is_fragment(const struct placement *placement, CK_OBJECT_HANDLE handle)
{
	CK_BBOOL is_stored = CK_TRUE;
	CK_ATTRIBUTE flag = { CKA_TOKEN, &is_stored, sizeof is_stored };

	CK_RV rv = placement->module->p11->C_GetAttributeValue(placement->session, handle, &flag,
	                                                       1);
	return rv == CKR_ATTRIBUTE_VALUE_INVALID || (rv == CKR_OK && !is_stored);
}

static CK_RV add_namesake(struct placement *placement, const struct attribute_list *object,
                          CK_OBJECT_HANDLE handle)
{
	struct namesakes *group = census_find(placement, object);
	if (!group ||
	    !ARRAY_APPEND(group->list, group->count, (struct namesake){ .handle = handle }))
		return CKR_HOST_MEMORY;

	if (portable_is_wrapped(object) &&
	    !reserved_labels_include(attribute_list_bytes(object, CKA_LABEL)))
		placement->other_keys++;
	return census_note_id(placement, object);
}

/* Adds the token's object `handle` to the census. It is no error if the token refuses to read the
 * object, so that an unreadable object of the token's owner does not stop the run. */
static CK_RV count_object(struct placement *placement, CK_OBJECT_HANDLE handle)
{
	const struct portable_source source = { placement->module->p11, placement->session,
		                                handle };
	struct attribute_list object;

	CK_RV rv = answer_ignore_refusal(portable_read(&source, &object, NULL));
	if (rv == CKR_OK)
		rv = add_namesake(placement, &object, handle);

	attribute_list_finish(&object);
	return rv;
}

enum err census_take(struct placement *placement, struct complaint *complaint)
{
	struct journal_entry earlier = journal_find(placement->journal, JOURNAL_FRAGMENTS);
	struct journal_entry fragments = { JOURNAL_FRAGMENTS, JOURNAL_BEGUN, 0 };
	struct handle_list all;

	/* Remove half-written objects only if the journal shows that the token had none when an
	 * earlier run of `cratond extract` began. They must then come from that run. Otherwise they
	 * may belong to the token's owner, and are only counted. A dry run removes nothing. */
	bool removes = earlier.step == JOURNAL_BEGUN && !earlier.number && !placement->is_dry;

	CK_RV rv = template_find_all(placement->module, placement->session, NULL, 0, &all);
	for (size_t i = 0; rv == CKR_OK && i < all.count; i++) {
		if (!is_fragment(placement, all.handles[i]))
			rv = count_object(placement, all.handles[i]);
		else if (removes)
			placement->module->p11->C_DestroyObject(placement->session, all.handles[i]);
		else
			fragments.number++;
	}
	free(all.handles);

	if (rv != CKR_OK)
		return module_complain(placement->module, complaint, "its objects can't be listed",
		                       rv);
	return journal_add(placement->journal, fragments, true, complaint);
}

CK_RV placement_count_objects(struct token *token, size_t *out)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	struct handle_list all;
	rv = template_find_all(token_module(token), session, NULL, 0, &all);
	*out = all.count;

	free(all.handles);
	token_return(token, session, rv);
	return rv;
}

size_t placement_count_other_keys(const struct placement *placement)
{
	return placement->other_keys;
}
