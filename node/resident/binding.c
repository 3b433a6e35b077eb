/* Matches the resident keys that are recorded in the directory with the keys that this node's token
 * offers. A match is confirmed by a proof, a test operation with the key, and is then called a
 * binding. */
#include "backend/token/answer.h"
#include "common/base/routine.h"
#include "node/holders.h"
#include "node/resident/residents_private.h"
#include "node/usage/usage.h"
#include "store/object/resident.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct catalog_binding residents_get_binding(struct residents *residents,
                                             const struct catalog_entry *entry)
{
	pthread_mutex_lock(&residents->lock);
	struct catalog_binding binding = entry->binding;
	pthread_mutex_unlock(&residents->lock);
	return binding;
}

static void set_binding(struct residents *residents, struct catalog_entry *entry,
                        const struct catalog_binding *binding)
{
	pthread_mutex_lock(&residents->lock);
	entry->binding = *binding;
	pthread_mutex_unlock(&residents->lock);
}

/* ---- Proofs */

/* The time limit for a series of proofs, the test operations that identify keys. The first one may
 * run even after the deadline, so that each series makes progress. */
struct proof_budget {
	deadline_ms deadline;
	bool has_tested;
};

static bool is_spent(const struct proof_budget *budget)
{
	return budget->has_tested && deadline_passed(budget->deadline);
}

void residents_count_proof(struct residents *residents, uint32_t slot,
                           const ProtobufCBinaryData *id, const struct attribute_list *attributes,
                           CK_RV rv)
{
	struct node *node = residents->node;
	struct answer_text failure = answer_name(rv);
	struct usage_object object;
	char client[AUDIT_NAME_SIZE];

	snprintf(client, sizeof client, "node:%s", node->config->name);
	usage_object_init(&object, id, attributes);
	const struct usage_call call = {
		.client = client,
		.program = "cratond",
		.action = "key.prove",
		.failure = rv == CKR_OK ? NULL : failure.text,
		.slot = slot,
		.object = &object,
	};
	usage_count(node->usage, &call);
}

static CK_RV prove_key(struct residents *residents, struct source_key *key,
                       const Craton__Object *object, const Craton__ResidentRecord *record,
                       int64_t age_max_ms, bool *was_tested)
{
	struct attribute_list attributes = object_list(object);

	CK_RV rv = source_key_prove(key, record, age_max_ms, was_tested);
	if (*was_tested)
		residents_count_proof(residents, object->slot, &object->id, &attributes, rv);
	return rv;
}

bool residents_prove_again(struct residents *residents, struct source_key *key,
                           const Craton__Object *object, int64_t age_max_ms)
{
	Craton__ResidentRecord *record = resident_record_unpack(object);
	if (!record)
		return false;

	bool was_tested;
	CK_RV rv = prove_key(residents, key, object, record, age_max_ms, &was_tested);
	craton__resident_record__free_unpacked(record, NULL);

	if (rv != CKR_OK && rv != CKR_SESSION_COUNT) {
		source_key_drop(key);
		residents_suspect_token(residents);
		residents_ask_for_search(residents);
	}
	return rv == CKR_OK;
}

/* ---- One record */

/* The search in a catalog for the key of one record. */
struct key_match {
	struct residents *residents;
	struct key_catalog *catalog;
	const Craton__Object *object;
	struct proof_budget *budget;

	Craton__ResidentRecord *record;

	/* True once the object's MAC has been verified. That takes a token call, so it is put off
	 * until there is a key to try. */
	bool is_verified;

	/* The result: the catalog entry whose key has passed the test, and the value for that
	 * entry's `binding` if the caller stores it. */
	struct catalog_entry *entry;
	struct catalog_binding binding;
};

static enum key_presence try_entry(struct key_match *match, struct catalog_entry *entry,
                                   enum key_likeness likeness)
{
	struct residents *residents = match->residents;
	if (source_key_is_dropped(entry->key) || is_spent(match->budget))
		return KEY_PENDING;

	CK_RV rv = match->is_verified ? CKR_OK : seal_check(residents->node->domain, match->object);
	if (rv != CKR_OK)
		return answer_classify(rv) == ANSWER_CALL ? KEY_ABSENT : KEY_PENDING;
	match->is_verified = true;

	bool was_tested;
	rv = prove_key(residents, entry->key, match->object, match->record, PROOF_AGE_ANY,
	               &was_tested);
	match->budget->has_tested |= was_tested;
	if (rv == CKR_OK) {
		match->entry = entry;
		return KEY_PRESENT;
	}

	/* The entry may have been matched with this record before the token was reopened. If the
	 * test now shows that it is another key (CKR_KEY_CHANGED), the entry's key is dropped. */
	struct catalog_binding binding = residents_get_binding(residents, entry);
	bool is_refuted = rv == CKR_KEY_CHANGED &&
	                  id_equal(&binding.object, &match->binding.object);
	if (is_refuted)
		source_key_drop(entry->key);
	if (is_refuted || answer_classify(rv) == ANSWER_KEY)
		residents_ask_for_search(residents);

	/* If a key fails its test although its name, its public values or an earlier match say that
	 * it is the record's key, the device may be at fault. So the token is tested. If it is a
	 * second token, separate from the node's own, the result is KEY_PENDING until that test has
	 * decided. */
	bool is_surprise = was_tested && rv != CKR_SESSION_COUNT &&
	                   (likeness >= LIKENESS_NAME || is_refuted);
	if (is_surprise)
		residents_suspect_token(residents);
	if (is_surprise && residents->second)
		return KEY_PENDING;
	return rv == CKR_KEY_CHANGED ? KEY_ABSENT : KEY_PENDING;
}

/* Looks for the record's key among the catalog's entries, by testing the likeliest keys first. Only
 * keys that root has offered to the record's slot are tried. */
static enum key_presence try_entries(struct key_match *match)
{
	struct attribute_list attributes = object_list(match->object);
	enum key_presence presence = KEY_ABSENT;

	for (enum key_likeness wanted = LIKENESS_VALUE; wanted > LIKENESS_NONE; wanted--) {
		for (size_t i = 0; i < match->catalog->count; i++) {
			struct catalog_entry *entry = &match->catalog->entries[i];
			if (strcmp(entry->slot_serial, match->record->slot_serial) != 0 ||
			    source_key_liken(entry->key, match->record, &attributes) != wanted)
				continue;

			enum key_presence found = try_entry(match, entry, wanted);
			if (found == KEY_PRESENT)
				return found;
			if (found == KEY_PENDING)
				presence = found;
		}
	}
	return presence;
}

static bool awaits_device_test(const struct residents *residents)
{
	if (!residents->second)
		return false;

	struct token_recovery recovery = second_token_get_recovery(residents->second);
	return recovery.is_suspect || recovery.failures;
}

static bool is_catalog_current(const struct residents *residents, const struct key_catalog *catalog)
{
	uint64_t generation = residents->source->ops->get_generation(residents->source);
	return generation && generation == catalog->generation;
}

static enum key_presence match_key(struct key_match *match)
{
	struct residents *residents = match->residents;
	if (!residents->has_offers || residents->is_token_lost)
		return KEY_ABSENT;
	if (!is_catalog_current(residents, match->catalog) || awaits_device_test(residents))
		return KEY_PENDING;

	match->record = resident_record_unpack(match->object);
	if (!match->record)
		return KEY_ABSENT;

	id_from_bytes(&match->binding.object, match->object->id.data, match->object->id.len);
	memcpy(match->binding.identity, match->record->identity.data, RESIDENT_IDENTITY_SIZE);
	enum key_presence presence = try_entries(match);

	craton__resident_record__free_unpacked(match->record, NULL);
	return presence;
}

enum key_presence residents_find(struct residents *residents, const Craton__Object *object,
                                 deadline_ms deadline, struct source_key **out)
{
	struct key_match match = {
		.residents = residents,
		.catalog = residents_borrow_catalog(residents),
		.object = object,
		.budget = &(struct proof_budget){ .deadline = deadline },
	};

	enum key_presence presence = match_key(&match);
	if (presence == KEY_PRESENT)
		*out = source_key_retain(match.entry->key);
	if (presence == KEY_PENDING)
		routine_wake(residents->routine);

	key_catalog_release(match.catalog);
	return presence;
}

/* ---- All records */

/* The directory's resident keys during one binding_update. */
struct attached_keys {
	struct resident_entry *list;
	size_t count;

	/* For each key in `list`, true if an entry of the catalog has been matched with it. */
	bool *is_bound;

	/* The number of catalog entries that are matched with no key in `list`. */
	size_t unbound_entries;
};

static int compare_ids(const void *first, const void *second)
{
	return memcmp(first, second, ID_SIZE);
}

/* Marks the attached keys to which an entry of the catalog is bound. Entries whose key has been
 * detached or dropped lose their binding. */
static void mark_bound(struct residents *residents, struct attached_keys *keys)
{
	static const struct catalog_binding none;

	for (size_t i = 0; i < residents->catalog->count; i++) {
		struct catalog_entry *entry = &residents->catalog->entries[i];
		const struct resident_entry *found = NULL;
		if (keys->count && !source_key_is_dropped(entry->key))
			found = bsearch(&entry->binding.object, keys->list, keys->count,
			                sizeof *found, compare_ids);

		if (found) {
			keys->is_bound[found - keys->list] = true;
		} else {
			set_binding(residents, entry, &none);
			keys->unbound_entries++;
		}
	}
}

static enum key_presence bind_key(struct residents *residents, const struct resident_entry *key,
                                  struct proof_budget *budget)
{
	Craton__Object *object;
	uint64_t version;
	if (is_spent(budget) || residents->is_stopping ||
	    directory_object(residents->node->directory, key->slot, &key->id, &object, &version) !=
	            ERR_OK)
		return KEY_PENDING;

	struct key_match match = {
		.residents = residents,
		.catalog = residents->catalog,
		.object = object,
		.budget = budget,
	};
	enum key_presence presence = match_key(&match);
	if (presence == KEY_PRESENT) {
		set_binding(residents, match.entry, &match.binding);
		match.entry->proved = key->id;
	}

	craton__object__free_unpacked(object, NULL);
	return presence;
}

static enum key_presence decide_key(struct residents *residents, const struct attached_keys *keys,
                                    size_t index, struct proof_budget *budget)
{
	if (!is_catalog_current(residents, residents->catalog))
		return KEY_PENDING;
	if (keys->is_bound[index])
		return KEY_PRESENT;
	if (!keys->unbound_entries)
		return KEY_ABSENT;
	return bind_key(residents, &keys->list[index], budget);
}

/* Appends the ids of the attached keys that this node's token holds to `held`. If it is not yet
 * known whether the token has a key, that key is listed only if the node has published it as held
 * before. Returns false if there is any such undecided key. */
static bool list_held(struct residents *residents, const struct attached_keys *keys,
                      struct proof_budget *budget, struct buf *held)
{
	struct node *node = residents->node;
	const struct holder_view *view = holders_borrow(node->holders);
	const struct holder *self = holder_view_find(view, (uint64_t)node->config->id);
	bool is_complete = true;

	for (size_t i = 0; i < keys->count && held->size < held->size_max; i++) {
		const struct id *id = &keys->list[i].id;
		enum key_presence presence = decide_key(residents, keys, i, budget);
		bool is_published = self && holder_has_key(self, id);

		if (presence == KEY_PENDING)
			is_complete = false;
		if (presence == KEY_PRESENT || (presence == KEY_PENDING && is_published))
			buf_add(held, id->bytes, ID_SIZE);
	}

	holders_return(node->holders, view);
	return is_complete;
}

enum err binding_update(struct residents *residents, deadline_ms deadline, struct buf *held)
{
	struct attached_keys keys = { .count = 0 };
	struct proof_budget budget = { .deadline = deadline };
	if (!residents->has_offers || residents->is_token_lost)
		return ERR_OK;

	enum err err = directory_resident_keys(residents->node->directory, &keys.list, &keys.count);
	if (err != ERR_OK)
		return ERR_IO;

	keys.is_bound = calloc(keys.count + 1, sizeof *keys.is_bound);
	if (keys.is_bound) {
		mark_bound(residents, &keys);
		err = list_held(residents, &keys, &budget, held) ? ERR_OK : ERR_BUSY;
	}
	if (!keys.is_bound || held->failed)
		err = ERR_NO_MEMORY;

	free(keys.is_bound);
	free(keys.list);
	return err;
}
