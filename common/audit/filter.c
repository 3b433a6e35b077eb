#include "common/audit/filter.h"
#include <string.h>

_Static_assert(AUDIT_KEY_ID_SIZE_MAX <= AUDIT_NAME_SIZE, "a CKA_ID fits into struct audit_key");

static void add_keys(struct audit_filter *filter, enum audit_key_kind kind,
                     const ProtobufCBinaryData *names, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct audit_key *key = &filter->keys[filter->key_count++];
		key->kind = kind;
		if (kind == AUDIT_KEY_LABEL) {
			audit_escape_text((char *)key->bytes, sizeof key->bytes, names[i].data,
			                  names[i].len);
			key->size = strlen((char *)key->bytes);
		} else {
			key->size = audit_bound_key_id(key->bytes, names[i].data, names[i].len);
		}
	}
}

enum err audit_filter_init(struct audit_filter *filter, const Craton__AuditFilter *message)
{
	static const Craton__AuditFilter all = CRATON__AUDIT_FILTER__INIT;
	if (!message)
		message = &all;
	if (message->n_objects + message->n_labels + message->n_key_ids > AUDIT_FILTER_KEYS_MAX)
		return ERR_TOO_BIG;
	filter->since_ms = message->since_ms;
	filter->until_ms = message->until_ms;
	filter->slot = message->slot;
	audit_escape_text(filter->client, sizeof filter->client, message->client,
	                  message->client ? strlen(message->client) : 0);
	audit_escape_text(filter->action, sizeof filter->action, message->action,
	                  message->action ? strlen(message->action) : 0);
	filter->key_count = 0;
	add_keys(filter, AUDIT_KEY_OBJECT, message->objects, message->n_objects);
	add_keys(filter, AUDIT_KEY_LABEL, message->labels, message->n_labels);
	add_keys(filter, AUDIT_KEY_ID, message->key_ids, message->n_key_ids);
	return ERR_OK;
}

struct bytes audit_get_key(const Craton__AuditRecord *record, enum audit_key_kind kind)
{
	if (kind == AUDIT_KEY_OBJECT)
		return (struct bytes){ record->object.data, record->object.len };
	if (kind == AUDIT_KEY_LABEL)
		return (struct bytes){ record->label, strlen(record->label) };
	return (struct bytes){ record->key_id.data, record->key_id.len };
}

static bool matches_key(const struct audit_filter *filter, const Craton__AuditRecord *record)
{
	for (size_t i = 0; i < filter->key_count; i++) {
		const struct audit_key *key = &filter->keys[i];
		struct bytes name = audit_get_key(record, key->kind);
		if (name.size && name.size == key->size &&
		    memcmp(name.data, key->bytes, name.size) == 0)
			return true;
	}
	return filter->key_count == 0;
}

static bool matches_client(const char *wanted, const char *client)
{
	if (!*wanted || strcmp(wanted, client) == 0)
		return true;
	for (const char *colon = strchr(client, ':'); colon; colon = strchr(colon + 1, ':'))
		if (strcmp(wanted, colon + 1) == 0)
			return true;
	return false;
}

static bool matches_action(const char *wanted, const char *action)
{
	size_t size = strlen(wanted);
	return size == 0 || (strncmp(wanted, action, size) == 0 &&
	                     (action[size] == '\0' || action[size] == '.'));
}

bool audit_filter_overlaps(const struct audit_filter *filter, int64_t first_ms, int64_t last_ms)
{
	return (!filter->since_ms || last_ms >= filter->since_ms) &&
	       (!filter->until_ms || first_ms < filter->until_ms);
}

bool audit_filter_matches(const struct audit_filter *filter, const Craton__AuditRecord *record)
{
	return audit_filter_overlaps(filter, record->time_ms, record->time_ms) &&
	       (!filter->slot || filter->slot == record->slot) &&
	       matches_client(filter->client, record->client) &&
	       matches_action(filter->action, record->action) && matches_key(filter, record);
}
