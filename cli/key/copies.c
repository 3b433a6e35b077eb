#include "cli/key/copies.h"
#include "audit/filter.h"
#include "cli/audit/reader.h"
#include "cli/audit/text.h"
#include <string.h>

#define CLIENTS_NAMED_MAX 16
#define RECENT_MS (24 * 60 * 60 * 1000LL)

struct copiers {
	char names[CLIENTS_NAMED_MAX][AUDIT_NAME_SIZE];
	size_t count;
	bool has_more;
};

static void add_copier(struct copiers *copiers, const char *client)
{
	char name[AUDIT_NAME_SIZE];
	audit_escape_text(name, sizeof name, client, strlen(client));
	for (size_t i = 0; i < copiers->count; i++)
		if (strcmp(copiers->names[i], name) == 0)
			return;
	if (copiers->count < CLIENTS_NAMED_MAX)
		memcpy(copiers->names[copiers->count++], name, sizeof name);
	else
		copiers->has_more = true;
}

static enum err read_matches(struct audit_reader *reader, const Craton__AuditFilter *filter, struct copiers *out, struct complaint *complaint)
{
	const Craton__AuditChain chain = CRATON__AUDIT_CHAIN__AUDIT_USES;
	const Craton__AuditRecord *record = NULL;
	enum err err;
	audit_reader_restart(reader, chain, filter);
	while ((err = audit_reader_peek(reader, chain, &record, complaint)) == ERR_OK && record) {
		bool is_of_copy = strcmp(record->action, "copy") == 0 || strcmp(record->detail, AUDIT_DETAIL_COPY) == 0;
		if (is_of_copy && strcmp(record->outcome, AUDIT_OUTCOME_OK) == 0)
			add_copier(out, audit_shorten_client(record->client));
		craton__audit_record__free_unpacked(audit_reader_take(reader, chain), NULL);
	}
	return err;
}

/* The record of an old copy may have been pruned, so recent uses count too. A busy key has too many uses to read them all. */
static enum err read_copiers(struct audit_reader *reader, ProtobufCBinaryData *ids, size_t count, struct copiers *out, struct complaint *complaint)
{
	char action[] = "copy";
	Craton__AuditFilter made = CRATON__AUDIT_FILTER__INIT, used = CRATON__AUDIT_FILTER__INIT;
	made.objects = used.objects = ids;
	made.n_objects = used.n_objects = count;
	made.action = action;
	used.since_ms = clock_wall_ms() - RECENT_MS;
	enum err err = read_matches(reader, &made, out, complaint);
	return err == ERR_OK ? read_matches(reader, &used, out, complaint) : err;
}

static enum err read_trail(struct admin *admin, const struct found_keys *keys, struct copiers *out, struct complaint *complaint)
{
	ProtobufCBinaryData ids[AUDIT_FILTER_KEYS_MAX];
	struct audit_reader reader;
	audit_reader_init(&reader, admin);
	enum err err = audit_reader_begin_pass(&reader, complaint);
	for (size_t next = 0; err == ERR_OK && next < keys->count;) {
		size_t count = 0;
		while (count < AUDIT_FILTER_KEYS_MAX && next < keys->count)
			ids[count++] = (ProtobufCBinaryData){ ID_SIZE, keys->list[next++].parts[0].object.id.bytes };
		err = read_copiers(&reader, ids, count, out, complaint);
	}
	audit_reader_finish(&reader);
	return err;
}

/* A private session object ends with its login. */
static void print_remedy(FILE *out, const struct key_object *key)
{
	if (attribute_list_bool(&key->attributes, CKA_PRIVATE, false))
		fprintf(out, "`craton slot logout %u` ends session copies, with all logins of the slot.\n", key->slot);
	else
		fprintf(out, "The key needs no login, so session copies end only with their programs, or with `craton client remove NAME`.\n");
}

static void print_copiers(FILE *out, const struct copiers *copiers, const struct key_object *key)
{
	fprintf(out, "Copies of the key are not affected. These clients have made some:");
	for (size_t i = 0; i < copiers->count; i++)
		fprintf(out, "%s %s", i ? "," : "", copiers->names[i]);
	fprintf(out, "%s. `craton key list` shows stored copies.\n", copiers->has_more ? ", and others" : "");
	print_remedy(out, key);
}

void key_copies_report(const struct options *options, const struct found_keys *keys)
{
	const struct key_object *key = &keys->list[0].parts[0].object;
	struct complaint complaint = { "" };
	struct copiers copiers = { .count = 0 };
	struct catalog inventory;
	if (key_object_class(key) != CKO_SECRET_KEY && key_object_class(key) != CKO_PRIVATE_KEY)
		return;
	bool is_read = catalog_open_inventory(options, &inventory, &complaint) == ERR_OK && inventory.slots->inventory->keeps_history &&
	               read_trail(&inventory.admin, keys, &copiers, &complaint) == ERR_OK;
	catalog_close(&inventory);
	fflush(stdout);
	if (copiers.count)
		print_copiers(options->json ? stderr : stdout, &copiers, key);
	if (is_read)
		return;
	fprintf(stderr, "craton: copies of the key are not affected. An administrator finds them in `craton audit --key KEY`, as the action copy. ");
	print_remedy(stderr, key);
}
