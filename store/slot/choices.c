#include "store/slot/choices.h"
#include "common/base/array.h"
#include "common/messages/unpacking.h"
#include "store/parts.h"
#include "store/sql/search.h"
#include <stdlib.h>
#include <string.h>

void slot_limits_note_choice(const struct directory *directory, uint32_t choices,
                             struct slot_limits *limits)
{
	if (directory->level >= SLOT_DEFAULTS_LEVEL)
		limits->choices |= choices;
}

static uint32_t list_choices(const Craton__SlotSet *change)
{
	uint32_t choices = 0;
	if (change->sets_objects_max || change->sets_bytes_max)
		choices |= CRATON__SLOT_CHOICE__CHOSEN_QUOTA;
	if (change->sets_requires_login)
		choices |= CRATON__SLOT_CHOICE__CHOSEN_LOGIN;
	if (change->sets_refuses_copying)
		choices |= CRATON__SLOT_CHOICE__CHOSEN_COPYING;
	return choices;
}

void slot_limits_change(const struct directory *directory, const Craton__SlotSet *change,
                        struct slot_limits *limits)
{
	if (change->sets_objects_max)
		limits->objects_max = change->objects_max;
	if (change->sets_bytes_max)
		limits->bytes_max = change->bytes_max;
	if (change->sets_requires_login)
		limits->requires_login = change->requires_login;

	/* Ignore each of the next fields until the cluster has reached the format level that
	 * introduced it. Before then, some nodes may run a release that does not know the field,
	 * and all nodes must apply the event alike. */
	if (change->sets_refuses_software_keys && directory->level >= RESIDENT_LEVEL)
		limits->refuses_software_keys = change->refuses_software_keys;
	if (change->sets_refuses_copying && directory->level >= COPYING_LEVEL)
		limits->refuses_copying = change->refuses_copying;
	if (change->sets_requires_login && directory->level >= SLOT_DEFAULTS_LEVEL)
		limits->spares_session_objects = change->requires_login &&
		                                 change->spares_session_objects;

	slot_limits_note_choice(directory, list_choices(change), limits);
}

/* ---- The choices in the audit trail */

static void take_limits_record(const Craton__AuditRecord *record, struct slot_limits *limits)
{
	bool is_default = !*record->client;
	if (is_default)
		limits->choices |= CRATON__SLOT_CHOICE__CHOSEN_ACCESS;
	if (strstr(record->detail, "-max="))
		limits->choices |= CRATON__SLOT_CHOICE__CHOSEN_QUOTA;
	if (strstr(record->detail, "copying-mechanisms="))
		limits->choices |= CRATON__SLOT_CHOICE__CHOSEN_COPYING;

	if (strstr(record->detail, "requires-login=")) {
		limits->choices |= CRATON__SLOT_CHOICE__CHOSEN_LOGIN;
		limits->spares_session_objects = is_default && limits->requires_login;
	}
}

/* The record of a creation shows no choice, because an open slot was the default. */
static enum err take_record(struct directory *directory, const Craton__AuditRecord *record)
{
	bool sets_limits = strcmp(record->action, "slot.set") == 0;
	bool sets_list = strcmp(record->action, "slot.access") == 0 &&
	                 strncmp(record->detail, "allowed=", strlen("allowed=")) == 0;
	if (!(sets_limits || sets_list) || strcmp(record->outcome, AUDIT_OUTCOME_OK) != 0)
		return ERR_OK;

	struct slot_record slot;
	enum err err = table_slot_read(directory, record->slot, &slot);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	if (sets_limits)
		take_limits_record(record, &slot.limits);
	else
		slot.limits.choices |= CRATON__SLOT_CHOICE__CHOSEN_ACCESS;
	return table_slot_change(directory, &slot, nullptr);
}

/* Nearly all records are about objects, and are skipped without being unpacked. */
static enum err take_row(struct directory *directory, const struct audit_row *row)
{
	if (!row->record.size || !memmem(row->record.data, row->record.size, "slot.", 5))
		return ERR_OK;

	Craton__AuditRecord *record = audit_row_unpack(row, CRATON__AUDIT_CHAIN__AUDIT_CHANGES);
	enum err err = record ? take_record(directory, record) : ERR_NO_MEMORY;
	craton__audit_record__free_unpacked(record, nullptr);
	return err;
}

static enum err take_trail(struct directory *directory)
{
	struct database *writer = &directory->writer;
	sqlite3_stmt *statement = audit_rows_select(writer, CRATON__AUDIT_CHAIN__AUDIT_CHANGES, 1,
	                                            INT64_MAX);
	struct audit_row row;

	enum err err = audit_rows_step(writer, statement, &row);
	while (err == ERR_OK) {
		err = take_row(directory, &row);
		if (err == ERR_OK)
			err = audit_rows_step(writer, statement, &row);
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ---- The copying mechanisms */

/* The derivations that slot_limits.refuses_copying does not affect in a slot without CKK_DH keys.
 * The list decides the outcome of a log entry, so it must not change. */
static const CK_MECHANISM_TYPE unaffected_derivations[] = {
	CKM_DH_PKCS_DERIVE,
	CKM_X9_42_DH_DERIVE,
	CKM_ECDH1_DERIVE,
	CKM_ECDH1_COFACTOR_DERIVE,
	CKM_AES_ECB_ENCRYPT_DATA,
	CKM_AES_CBC_ENCRYPT_DATA,
	CKM_DES_ECB_ENCRYPT_DATA,
	CKM_DES_CBC_ENCRYPT_DATA,
	CKM_DES3_ECB_ENCRYPT_DATA,
	CKM_DES3_CBC_ENCRYPT_DATA,
	CKM_HKDF_DERIVE,
	CKM_HKDF_DATA,
	CKM_SP800_108_COUNTER_KDF,
	CKM_SP800_108_FEEDBACK_KDF,
	CKM_SP800_108_DOUBLE_PIPELINE_KDF,
};

static bool may_be_refused(const Craton__MechanismInfo *mechanism)
{
	for (size_t i = 0; i < COUNT(unaffected_derivations); i++)
		if (unaffected_derivations[i] == mechanism->type)
			return false;
	return mechanism->flags & CKF_DERIVE;
}

/* The members' tokens, counted by whether a refusal could make one of their calls fail. */
struct token_census {
	size_t affected, unaffected;
};

static enum err count_token(void *context, const char *, const struct bytes *value)
{
	struct token_census *census = context;
	struct unpacking unpacking;
	if (!value->size)
		return ERR_OK;

	unpacking_begin(&unpacking, SIZE_MAX);
	Craton__TokenRecord *token = craton__token_record__unpack(&unpacking.allocator, value->size,
	                                                          value->data);
	if (!token && unpacking.has_no_memory)
		return ERR_NO_MEMORY;

	bool is_affected = !token || !token->n_mechanisms;
	for (size_t i = 0; !is_affected && i < token->n_mechanisms; i++)
		is_affected = may_be_refused(token->mechanisms[i]);

	census->affected += is_affected;
	census->unaffected += !is_affected;
	craton__token_record__free_unpacked(token, nullptr);
	return ERR_OK;
}

/* The refusal stops the Diffie-Hellman keys of some groups (node/request/derive_guard.h). */
static enum err find_dh_key(struct directory *directory, uint32_t slot, bool *is_found)
{
	struct search_key key = search_key_of_number(CKA_KEY_TYPE, CKK_DH);
	uint64_t count = 0;

	enum err err = search_count_rows(&directory->writer, slot, &key, 1, &count);
	*is_found = count > 0;
	return err;
}

static enum err refuse_copying_unless_chosen(struct directory *directory, uint32_t id)
{
	struct slot_record slot;
	enum err err = table_slot_read(directory, id, &slot);
	if (err != ERR_OK || slot.limits.choices & CRATON__SLOT_CHOICE__CHOSEN_COPYING)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	bool has_dh_key;
	err = find_dh_key(directory, id, &has_dh_key);
	if (err != ERR_OK || has_dh_key)
		return err;

	slot.limits.refuses_copying = true;
	return table_slot_change(directory, &slot, nullptr);
}

/* ---- The version gate */

/* The caller frees *ids, also after an error. A reader would miss the slots of this transaction. */
static enum err list_slots(struct database *writer, uint32_t **ids, size_t *count)
{
	sqlite3_stmt *statement = database_statement(writer, SLOTS_ALL);
	struct slot_record slot;

	enum err err = database_step(writer, statement);
	while (err == ERR_OK) {
		if (slot_unpack_row(statement, &slot, nullptr) &&
		    ARRAY_APPEND(*ids, *count, slot.slot))
			err = database_step(writer, statement);
		else
			err = ERR_NO_MEMORY;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err slot_choices_note_gate(struct directory *directory)
{
	struct token_census census = {};
	uint32_t *ids = nullptr;
	size_t count = 0;

	enum err err = list_slots(&directory->writer, &ids, &count);
	if (err == ERR_OK && count)
		err = take_trail(directory);
	if (err == ERR_OK && count)
		err = settings_visit(&directory->writer, SETTING_TOKEN, count_token, &census);

	bool is_harmless = census.unaffected && !census.affected;
	for (size_t i = 0; err == ERR_OK && is_harmless && i < count; i++)
		err = refuse_copying_unless_chosen(directory, ids[i]);

	free(ids);
	return err;
}
