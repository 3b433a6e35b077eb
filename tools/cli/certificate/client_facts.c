/* Clients as the slots' access lists, the certificate records and the members' tables know them. */
#include "tools/cli/certificate/client.h"
#include "common/base/array.h"
#include "tools/cli/credentials/records.h"
#include "common/wire/access_list.h"
#include <stdlib.h>
#include <string.h>

/* Fetching */

static Craton__Reply *take_table(const struct admin *admin, struct member_reply *results,
                                 const char *name)
{
	struct complaint cause;
	const struct client_member *member = admin_member(admin, name, &cause);
	struct member_reply *result = member ? &results[member - admin->config.members] : NULL;
	Craton__Reply *reply = result ? result->reply : NULL;
	if (reply)
		result->reply = NULL;
	else
		fprintf(stderr, "craton: the connections to member %s are not known: %s\n", name,
		        result ? result->complaint.text : cause.text);
	return reply;
}

static void fetch_tables(struct admin *admin, const Craton__MemberListReply *list,
                         struct client_facts *facts)
{
	struct member_reply results[MEMBERS_MAX];
	admin_call_all(admin, REQUEST_FOR(client_list, NULL), admin->config.connect_ms, true,
	               results);
	for (size_t i = 0; i < list->n_members && facts->table_count < MEMBERS_MAX; i++) {
		if (list->members[i]->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
			continue;
		facts->names[facts->table_count] = list->members[i]->name;
		facts->tables[facts->table_count++] = take_table(admin, results,
		                                                 list->members[i]->name);
	}
	for (size_t i = 0; i < admin->config.member_count; i++)
		reply_free(results[i].reply);
}

enum err client_facts_fetch(struct admin *admin, struct client_facts *facts,
                            struct complaint *complaint)
{
	*facts = (struct client_facts){ .table_count = 0 };
	enum err err = admin_learn_members(admin, &facts->members, complaint);
	if (err == ERR_OK)
		err = slots_fetch(admin, &facts->slots, complaint);
	if (err == ERR_OK)
		err = records_fetch(admin, &facts->records, complaint);
	if (err == ERR_OK)
		fetch_tables(admin, facts->members->member_list, facts);
	return err;
}

void client_facts_release(struct client_facts *facts)
{
	reply_free(facts->members);
	reply_free(facts->slots);
	reply_free(facts->records);
	for (size_t i = 0; i < facts->table_count; i++)
		reply_free(facts->tables[i]);
}

/* Merging */

struct rows {
	struct client_row *list; /* sorted by name */
	size_t count;
	bool has_failed;
};

/* NULL without memory. */
static struct client_row *claim_row(struct rows *rows, const char *name)
{
	size_t low = 0, high = rows->count;
	while (low < high) {
		size_t middle = (low + high) / 2;
		int order = strcmp(rows->list[middle].name, name);
		if (order == 0)
			return &rows->list[middle];
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (!ARRAY_RESERVE(rows->list, rows->count + 1)) {
		rows->has_failed = true;
		return NULL;
	}
	memmove(&rows->list[low + 1], &rows->list[low], (rows->count++ - low) * sizeof *rows->list);
	rows->list[low] = (struct client_row){ .name = name };
	return &rows->list[low];
}

/* NULL for an identity that is no client's. */
static struct client_row *claim_identity(struct rows *rows, const char *identity)
{
	bool is_client = strncmp(identity, CLIENT_PREFIX, strlen(CLIENT_PREFIX)) == 0 &&
	                 strcmp(identity, ACCESS_LIST_NONE) != 0;
	return is_client ? claim_row(rows, identity + strlen(CLIENT_PREFIX)) : NULL;
}

static void merge_slot(struct rows *rows, const Craton__SlotInfo *slot)
{
	for (size_t i = 0; i < slot->n_allowed; i++) {
		struct client_row *row = claim_identity(rows, slot->allowed[i]);
		if (row)
			row->is_listed = true;
	}
}

static void merge_record(struct rows *rows, const Craton__CertificateInfo *record, bool is_trusted)
{
	struct client_row *row = claim_identity(rows, record->identity);
	if (!row)
		return;
	if (!record->key.len) {
		row->is_identity_revoked = true;
	} else if (record->revoked_ms) {
		row->has_revoked_key = true;
	} else if (record->recorded_ms >= row->recorded_ms) {
		row->recorded_ms = record->recorded_ms;
		row->expires_ms = record->expires_ms;
		row->is_untrusted = !is_trusted;
	}
}

/* Only a library's connection gives the entry a program. */
static bool is_later_library(const Craton__ClientInfo *info, const Craton__ClientInfo *known)
{
	return *info->program && (!known || info->last_ms > known->last_ms);
}

static void merge_connection(struct rows *rows, const Craton__ClientInfo *info, size_t table)
{
	struct client_row *row = claim_row(rows, info->name);
	if (!row)
		return;
	row->connections += info->connections;
	if (is_later_library(info, row->library))
		row->library = info;
	if (!row->last || info->last_ms > row->last->last_ms) {
		row->last = info;
		row->last_table = table;
	}
}

static bool is_recorded(const Craton__CertificateListReply *records, const ProtobufCBinaryData *key)
{
	for (size_t i = 0; i < records->n_entries; i++)
		if (records->entries[i]->key.len == key->len &&
		    memcmp(records->entries[i]->key.data, key->data, key->len) == 0)
			return true;
	return false;
}

/* A certificate that was never recorded is known from its connections. */
static void judge_last_certificate(struct client_row *row,
                                   const Craton__CertificateListReply *records)
{
	char identity[IDENTITY_TEXT_SIZE];
	if (!row->last || row->last->key.len != SHA256_SIZE)
		return;
	snprintf(identity, sizeof identity, CLIENT_PREFIX "%s", row->name);
	struct key_forms key = { .count = 0 };
	key_forms_add(&key, row->last->key.data);
	row->is_last_revoked = certificate_find_revocation(records->entries, records->n_entries,
	                                                   identity,
	                                                   &key) != CRATON__REVOCATION__NOT_REVOKED;
	row->has_revoked_key |= row->is_last_revoked;
	if (!row->is_last_revoked && row->last->expires_ms > row->expires_ms &&
	    !is_recorded(records, &row->last->key)) {
		row->expires_ms = row->last->expires_ms;
		row->is_untrusted = false;
	}
}

bool client_rows_merge(const struct client_facts *facts, struct client_row **out, size_t *count)
{
	const Craton__SlotListReply *slots = facts->slots->slot_list;
	const Craton__CertificateListReply *records = facts->records->certificate_list;
	struct rows rows = { .list = NULL };
	for (size_t i = 0; i < slots->n_list; i++)
		merge_slot(&rows, slots->list[i]);
	for (size_t i = 0; i < records->n_entries; i++)
		merge_record(&rows, records->entries[i],
		             records_is_trusted(records, records->entries[i]));
	for (size_t table = 0; table < facts->table_count; table++)
		for (size_t i = 0;
		     facts->tables[table] && i < facts->tables[table]->client_list->n_clients; i++)
			merge_connection(&rows, facts->tables[table]->client_list->clients[i],
			                 table);
	for (size_t i = 0; i < rows.count; i++)
		judge_last_certificate(&rows.list[i], records);
	*out = rows.list;
	*count = rows.count;
	return !rows.has_failed;
}
