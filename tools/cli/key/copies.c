/* The clients that have copied a key, from the audit trail. */
#include "tools/cli/key/describe.h"
#include "common/audit/filter.h"
#include "tools/cli/audit/reader.h"
#include "tools/cli/audit/text.h"
#include <string.h>

#define RECENT_MS (24 * 60 * 60 * 1000LL)

/* `names` is a JSON object, as a set that keeps its order. */
static enum err read_clients(struct audit_reader *reader, const Craton__AuditFilter *filter,
                             json_t *names, struct complaint *complaint)
{
	const Craton__AuditChain chain = CRATON__AUDIT_CHAIN__AUDIT_USES;
	const Craton__AuditRecord *record = NULL;
	enum err err;
	audit_reader_restart(reader, chain, filter);
	while ((err = audit_reader_peek(reader, chain, &record, complaint)) == ERR_OK && record) {
		char name[AUDIT_NAME_SIZE];
		bool is_of_copy = strcmp(record->action, "copy") == 0 ||
		                  strcmp(record->detail, AUDIT_DETAIL_COPY) == 0;
		audit_escape_text(name, sizeof name, record->client, strlen(record->client));
		if (is_of_copy && strcmp(record->outcome, AUDIT_OUTCOME_OK) == 0 &&
		    json_object_set_new(names, name, json_null()) != 0)
			return ERR_NO_MEMORY;
		craton__audit_record__free_unpacked(audit_reader_take(reader, chain), NULL);
	}
	return err;
}

/* The record of an old copy may have been pruned, so recent uses count too. A busy key has too many
 * uses to read them all. */
static enum err read_trail(struct admin *admin, const struct found_keys *keys, json_t *names,
                           struct complaint *complaint)
{
	char action[] = "copy";
	ProtobufCBinaryData ids[AUDIT_FILTER_KEYS_MAX];
	Craton__AuditFilter made = CRATON__AUDIT_FILTER__INIT, used = CRATON__AUDIT_FILTER__INIT;
	struct audit_reader reader;
	made.objects = used.objects = ids;
	made.action = action;
	used.since_ms = clock_wall_ms() - RECENT_MS;
	audit_reader_init(&reader, admin);
	enum err err = audit_reader_begin_pass(&reader, complaint);
	for (size_t next = 0; err == ERR_OK && next < keys->count;) {
		for (made.n_objects = 0;
		     made.n_objects < AUDIT_FILTER_KEYS_MAX && next < keys->count; next++)
			ids[made.n_objects++] = (ProtobufCBinaryData){
				ID_SIZE, keys->list[next].parts[0].object.id.bytes
			};
		used.n_objects = made.n_objects;
		err = read_clients(&reader, &made, names, complaint);
		if (err == ERR_OK)
			err = read_clients(&reader, &used, names, complaint);
	}
	audit_reader_finish(&reader);
	return err;
}

/* A private session object ends with its login. */
static void print_remedy(FILE *out, const struct key_object *key)
{
	if (attribute_list_bool(&key->attributes, CKA_PRIVATE, false))
		fprintf(out,
		        "`craton slot logout %u` ends session copies, with all logins of the "
		        "slot.\n",
		        key->slot);
	else
		fprintf(out, "The key needs no login, so session copies end only with their "
		             "programs, or with `craton client remove NAME`.\n");
}

void key_copies_report(const struct options *options, const struct found_keys *keys)
{
	const struct key_object *key = &keys->list[0].parts[0].object;
	struct complaint complaint;
	struct catalog inventory;
	if (key_object_class(key) != CKO_SECRET_KEY && key_object_class(key) != CKO_PRIVATE_KEY)
		return;
	json_t *names = json_object();
	bool is_read = catalog_open(options, CATALOG_INVENTORY, NULL, &inventory, &complaint) ==
	                       ERR_OK &&
	               read_trail(&inventory.admin, keys, names, &complaint) == ERR_OK;
	FILE *out = is_read && !options->json ? stdout : stderr;
	catalog_close(&inventory);
	fflush(stdout);
	for (void *entry = json_object_iter(names); entry;
	     entry = json_object_iter_next(names, entry))
		fprintf(out, "%s has made copies of the key, which are not affected.\n",
		        audit_shorten_client(json_object_iter_key(entry)));
	if (!is_read)
		fprintf(out, "craton: copies of the key are not affected. An administrator finds "
		             "them in `craton audit --key KEY`, as the action copy. ");
	if (!is_read || json_object_size(names))
		print_remedy(out, key);
	json_decref(names);
}
