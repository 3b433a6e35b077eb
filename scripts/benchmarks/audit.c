/* craton-audit-bench FOLDER RECORDS: fills a new directory in FOLDER with that many audit records,
 * then times its start and queries for one key.
 *
 * Nine in ten records are uses of a thousand keys, each used once a minute. The others are changes:
 * keys that are generated and later destroyed. */
#include "common/base/clock.h"
#include "common/base/log/log.h"
#include "store/parts.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BUSY_KEYS 1000
#define USES_PER_CHANGE 9
#define RECORDS_PER_COMMIT 10000
#define START_MS INT64_C(1700000000000)
#define MINUTE_MS 60000

struct key_names {
	struct id object, key_id;
	char label[32];
};

static void require_ok(enum err err, const char *doing)
{
	if (err == ERR_OK)
		return;
	fprintf(stderr, "craton-audit-bench: %s: %s\n", doing, err_name(err));
	exit(1);
}

static struct key_names name_key(uint64_t number)
{
	struct key_names key;
	uint8_t hash[SHA256_SIZE];
	sha256(&(struct bytes){ &number, sizeof number }, 1, hash);
	memcpy(key.object.bytes, hash, ID_SIZE);
	memcpy(key.key_id.bytes, hash + ID_SIZE, ID_SIZE);
	snprintf(key.label, sizeof key.label, "bench-key-%07" PRIu64, number);
	return key;
}

static void apply_setting(struct directory *directory, const char *name, const char *value)
{
	uint8_t packed[128];
	Craton__SettingChanged change = CRATON__SETTING_CHANGED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.name = (char *)(uintptr_t)name;
	change.value = (ProtobufCBinaryData){ strlen(value), (uint8_t *)(uintptr_t)value };
	event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	event.setting_changed = &change;
	struct committed entry = { .index = directory->state.applied + 1,
		                   .time_ms = START_MS,
		                   .data = packed,
		                   .size = craton__event__pack(&event, packed) };
	require_ok(directory_apply(directory, &entry), name);
}

static void append_record(struct directory *directory, uint64_t number)
{
	static char client[] = "craton:client:web-01", origin[] = "192.0.2.10:49152",
		    program[] = "nginx", node[] = "node-a";
	static char sign[] = "sign", generate[] = "object.generate", destroy[] = "object.destroy";
	uint64_t changes = number / (USES_PER_CHANGE + 1), uses = number - changes;
	bool is_change = number % (USES_PER_CHANGE + 1) == 0;
	struct key_names key = name_key(is_change ? BUSY_KEYS + changes / 2 : uses % BUSY_KEYS);
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.chain = is_change ? CRATON__AUDIT_CHAIN__AUDIT_CHANGES
	                         : CRATON__AUDIT_CHAIN__AUDIT_USES;
	record.time_ms = START_MS + (int64_t)(uses / BUSY_KEYS) * MINUTE_MS;
	record.client = client;
	record.origin = origin;
	record.program = program;
	record.node = node;
	record.action = sign;
	if (is_change)
		record.action = changes % 2 ? destroy : generate;
	record.slot = 1;
	record.object = (ProtobufCBinaryData){ ID_SIZE, key.object.bytes };
	record.key_id = (ProtobufCBinaryData){ ID_SIZE, key.key_id.bytes };
	record.label = key.label;
	require_ok(audit_append(directory, &record), "appending");
}

static void fill_directory(struct directory *directory, uint64_t records)
{
	apply_setting(directory, SETTING_LEVEL, "3");
	for (uint64_t i = 0; i < records; i++) {
		if (i % RECORDS_PER_COMMIT == 0) {
			require_ok(directory_flush(directory, directory->state.applied),
			           "committing");
			/* begins the next transaction */
			apply_setting(directory, "audit-size", "16GiB");
		}
		append_record(directory, i);
	}
	require_ok(directory_flush(directory, directory->state.applied), "committing");
}

/* Reads both chains to their ends. */
static void time_query(struct directory *directory, const char *name,
                       const Craton__AuditFilter *filter)
{
	int64_t start_ms = clock_ms();
	size_t records = 0, pages = 0;
	for (Craton__AuditChain chain = 0; chain < AUDIT_CHAIN_COUNT; chain++) {
		struct audit_query query = { .chain = chain, .filter = filter };
		for (bool more = true; more; pages++) {
			Craton__AuditPage *page;
			require_ok(directory_audit_query(directory, &query, &page), name);
			records += page->n_records;
			query.after = page->after;
			more = page->more;
			craton__audit_page__free_unpacked(page, NULL);
		}
	}
	printf("%-28s %7" PRId64 " ms  %zu records, %zu pages\n", name, clock_ms() - start_ms,
	       records, pages);
}

static void time_key_queries(struct directory *directory, const char *kind, uint64_t number)
{
	static const char *const names[AUDIT_KEY_KIND_COUNT] = { [AUDIT_KEY_OBJECT] = "object id",
		                                                 [AUDIT_KEY_LABEL] = "label",
		                                                 [AUDIT_KEY_ID] = "CKA_ID" };
	struct key_names key = name_key(number);
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	filter.objects = &(ProtobufCBinaryData){ ID_SIZE, key.object.bytes };
	filter.labels = &(ProtobufCBinaryData){ strlen(key.label), (uint8_t *)key.label };
	filter.key_ids = &(ProtobufCBinaryData){ ID_SIZE, key.key_id.bytes };
	for (enum audit_key_kind by = 0; by < AUDIT_KEY_KIND_COUNT; by++) {
		char name[64];
		filter.n_objects = by == AUDIT_KEY_OBJECT;
		filter.n_labels = by == AUDIT_KEY_LABEL;
		filter.n_key_ids = by == AUDIT_KEY_ID;
		snprintf(name, sizeof name, "%s key by %s", kind, names[by]);
		time_query(directory, name, &filter);
	}
}

static struct directory *open_directory(const char *folder, bool is_new)
{
	struct complaint complaint = { "" };
	struct directory *directory = NULL;
	struct secret *key = secret_create("the secret of the audit's bench.", 32);
	enum err err = key ? directory_open(folder, key, is_new, &directory, &complaint)
	                   : ERR_NO_MEMORY;
	secret_destroy(key);
	require_ok(err, complaint.text);
	return directory;
}

int main(int argc, char **argv)
{
	uint64_t records = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
	if (!records) {
		fprintf(stderr, "usage: craton-audit-bench FOLDER RECORDS\n");
		return 2;
	}
	log_to_stderr(LOG_ERROR_LINE);
	struct directory *directory = open_directory(argv[1], true);
	int64_t start_ms = clock_ms();
	fill_directory(directory, records);
	directory_close(directory);
	printf("%-28s %7" PRId64 " ms\n", "fill", clock_ms() - start_ms);
	start_ms = clock_ms();
	directory = open_directory(argv[1], false);
	printf("%-28s %7" PRId64 " ms  %" PRIu64 " MiB on disk\n", "start", clock_ms() - start_ms,
	       directory_size(directory) >> 20);
	time_key_queries(directory, "busy", BUSY_KEYS / 2);
	time_key_queries(directory, "destroyed", BUSY_KEYS);
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	filter.client = (char[]){ "absent" };
	time_query(directory, "absent client (all records)", &filter);
	directory_close(directory);
	return 0;
}
