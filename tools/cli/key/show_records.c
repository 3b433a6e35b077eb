#include "tools/cli/key/describe.h"
#include "common/audit/filter.h"
#include "tools/cli/audit/line.h"
#include "tools/cli/audit/reader.h"
#include "tools/cli/audit/text.h"
#include <string.h>

#define RECORDS_SHOWN_MAX 20

struct latest_records {
	Craton__AuditRecord *list[RECORDS_SHOWN_MAX];
	size_t count, left_out;
};

static void keep_record(struct latest_records *records, Craton__AuditRecord *record)
{
	if (records->count == RECORDS_SHOWN_MAX) {
		craton__audit_record__free_unpacked(records->list[0], NULL);
		memmove(records->list, records->list + 1,
		        --records->count * sizeof(Craton__AuditRecord *));
		records->left_out++;
	}
	records->list[records->count++] = record;
}

/* The newest versions, as far as a filter takes them. */
static size_t list_objects(const struct found_keys *keys,
                           ProtobufCBinaryData ids[AUDIT_FILTER_KEYS_MAX])
{
	size_t count = 0;
	for (size_t i = keys->count; i-- > 0;)
		for (size_t k = 0; k < keys->list[i].count && count < AUDIT_FILTER_KEYS_MAX; k++)
			ids[count++] = (ProtobufCBinaryData){
				ID_SIZE, keys->list[i].parts[k].object.id.bytes
			};
	return count;
}

static enum err read_records(struct catalog *catalog, const struct found_keys *keys,
                             struct latest_records *out, struct complaint *complaint)
{
	const Craton__AuditChain chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES;
	const Craton__AuditRecord *next = NULL;
	ProtobufCBinaryData ids[AUDIT_FILTER_KEYS_MAX];
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	struct audit_reader reader;
	filter.objects = ids;
	filter.n_objects = list_objects(keys, ids);
	audit_reader_init(&reader, &catalog->admin);
	audit_reader_restart(&reader, chain, &filter);
	enum err err = audit_reader_begin_pass(&reader, complaint);
	while (err == ERR_OK &&
	       (err = audit_reader_peek(&reader, chain, &next, complaint)) == ERR_OK && next)
		keep_record(out, audit_reader_take(&reader, chain));
	audit_reader_finish(&reader);
	return err;
}

static void print_records(const struct latest_records *records)
{
	struct audit_table table = { .has_titles = false };
	printf("\n%s (`craton audit --key KEY` shows all, and the uses):\n",
	       records->left_out ? "Latest changes" : "Changes");
	audit_table_print(&table, records->list, records->count);
}

enum err show_records(struct catalog *catalog, const struct found_keys *keys, json_t *document,
                      struct complaint *complaint)
{
	struct latest_records records = { .count = 0 };
	enum err err = catalog->is_inventory ? read_records(catalog, keys, &records, complaint)
	                                     : ERR_OK;
	json_t *changes = document ? json_put(document, "changes", json_array()) : NULL;
	if (err == ERR_OK && !document && records.count)
		print_records(&records);
	for (size_t i = 0; i < records.count; i++) {
		if (document)
			json_append(changes, line_to_json(LINE_RECORD, records.list[i]));
		craton__audit_record__free_unpacked(records.list[i], NULL);
	}
	return err;
}
