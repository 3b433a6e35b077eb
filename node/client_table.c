#include "node/client_table.h"
#include "common/base/crypto/digest.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/base/routine.h"
#include "node/message.h"
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_NAME "clients"
#define FILE_SIZE_MAX ((CLIENT_TABLE_MAX + SIGHTINGS_MAX) * 512)
#define SAVE_PAUSE_MS 2000     /* the least time between two writes */
#define SAVE_INTERVAL_MS 60000 /* the time between writes of minor changes */
/* The time between two writes if connections are open but nothing has changed. */
#define SAVE_OPEN_MS 3600000
#define CLIENT_PREFIX "client:" /* the start of a certificate_summary's identity */
#define LIBRARY_PROGRAM "libcraton-pkcs11"

struct client_entry {
	char name[IDENTITY_NAME_MAX + 1], origin[64];
	Craton__Library library;       /* only for `craton` of 0.6.0 */
	char version[32], program[65]; /* from the last connection of a library */
	uint8_t key[SHA256_SIZE];
	int64_t expires_ms, last_ms; /* wall clock */
	uint32_t connections;
};

struct client_table {
	char *path;
	struct routine *routine;
	struct sightings *sightings;

	/* Only the table's thread uses these fields. */
	deadline_ms pause_end, open_due;
	struct reminder failure;

	/* `lock` guards all further fields. */
	pthread_mutex_t lock;
	bool is_changed;
	size_t connections, count;
	struct client_entry entries[CLIENT_TABLE_MAX];
};

struct sightings *client_table_get_sightings(struct client_table *table)
{
	return table ? table->sightings : NULL;
}

/* ---- Entries */

/* Returns the entry for `name`. A new name gets an unused entry, or else the entry that has been
 * without connections for the longest time. Returns NULL if all entries have open connections. */
static struct client_entry *claim_entry_locked(struct client_table *table, const char *name)
{
	struct client_entry *oldest = NULL;
	for (size_t i = 0; i < table->count; i++) {
		struct client_entry *entry = &table->entries[i];
		if (strcmp(entry->name, name) == 0)
			return entry;
		if (!entry->connections && (!oldest || entry->last_ms < oldest->last_ms))
			oldest = entry;
	}

	struct client_entry *entry = oldest;
	if (table->count < CLIENT_TABLE_MAX)
		entry = &table->entries[table->count++];
	if (entry) {
		*entry = (struct client_entry){ .connections = 0 };
		snprintf(entry->name, sizeof entry->name, "%s", name);
	}
	return entry;
}

/* Records the library that has sent `hello`, and returns true if it has changed. Other programs,
 * such as `craton doctor`, use a client's certificate too, and are ignored. */
static bool note_library(struct client_entry *entry, const Craton__Hello *hello)
{
	if (strncmp(hello->program, LIBRARY_PROGRAM, strlen(LIBRARY_PROGRAM)) != 0)
		return false;

	bool is_changed = strncmp(entry->version, hello->version, sizeof entry->version - 1) != 0;
	entry->library = CRATON__LIBRARY__LIBRARY_VERSIONED;
	snprintf(entry->version, sizeof entry->version, "%s", hello->version);
	snprintf(entry->program, sizeof entry->program, "%s", hello->program);
	return is_changed;
}

struct client_entry *client_table_connect(struct client_table *table,
                                          const struct certificate_summary *certificate,
                                          const Craton__Hello *hello, const char *origin)
{
	if (!table || strncmp(certificate->identity, CLIENT_PREFIX, strlen(CLIENT_PREFIX)) != 0)
		return NULL;

	bool is_urgent = false;
	pthread_mutex_lock(&table->lock);
	struct client_entry *entry =
		claim_entry_locked(table, certificate->identity + strlen(CLIENT_PREFIX));
	if (entry) {
		bool is_library_changed = note_library(entry, hello);
		is_urgent = is_library_changed || entry->expires_ms != certificate->expires_ms;

		snprintf(entry->origin, sizeof entry->origin, "%s", origin);
		memcpy(entry->key, certificate->key, sizeof entry->key);
		entry->expires_ms = certificate->expires_ms;
		entry->last_ms = clock_wall_ms();
		entry->connections++;

		table->connections++;
		table->is_changed = true;
	}
	pthread_mutex_unlock(&table->lock);

	if (is_urgent)
		routine_wake(table->routine);
	return entry;
}

void client_table_disconnect(struct client_table *table, struct client_entry *entry)
{
	if (!entry)
		return;

	pthread_mutex_lock(&table->lock);
	entry->last_ms = clock_wall_ms();
	entry->connections--;
	table->connections--;
	table->is_changed = true;
	pthread_mutex_unlock(&table->lock);
}

/* ---- Messages */

static bool append_entry(Craton__ClientListReply *list, const struct client_entry *entry,
                         int64_t now_ms)
{
	Craton__ClientInfo *info = MESSAGE_APPEND(list, clients);
	if (!info)
		return false;

	info->name = strdup(entry->name);
	info->origin = strdup(entry->origin);
	info->library = entry->library;
	info->version = strdup(entry->version);
	info->program = strdup(entry->program);
	info->expires_ms = entry->expires_ms;
	info->last_ms = entry->connections ? now_ms : entry->last_ms;
	info->connections = entry->connections;
	if (!info->name || !info->origin || !info->version || !info->program)
		return false;

	return wire_set_bytes(&info->key, entry->key, sizeof entry->key);
}

bool client_table_list(struct client_table *table, Craton__ClientListReply *out)
{
	if (!table)
		return true;

	int64_t now_ms = clock_wall_ms();
	pthread_mutex_lock(&table->lock);
	bool has_memory = true;
	for (size_t i = 0; has_memory && i < table->count; i++)
		has_memory = append_entry(out, &table->entries[i], now_ms);
	pthread_mutex_unlock(&table->lock);
	return has_memory;
}

static void restore_entry_locked(struct client_table *table, const Craton__ClientInfo *info)
{
	bool is_valid = *info->name && strlen(info->name) <= IDENTITY_NAME_MAX &&
	                info->key.len == SHA256_SIZE;
	if (!is_valid)
		return;

	struct client_entry *entry = claim_entry_locked(table, info->name);
	if (!entry)
		return;

	snprintf(entry->origin, sizeof entry->origin, "%s", info->origin);
	entry->library = info->library;
	snprintf(entry->version, sizeof entry->version, "%s", info->version);
	snprintf(entry->program, sizeof entry->program, "%s", info->program);
	memcpy(entry->key, info->key.data, sizeof entry->key);
	entry->expires_ms = info->expires_ms;
	entry->last_ms = info->last_ms;
}

bool client_table_parse(struct client_table *table, struct bytes file)
{
	if (!table)
		return false;

	Craton__ClientListReply *list = craton__client_list_reply__unpack(NULL, file.size,
	                                                                  file.data);
	if (!list)
		return false;

	pthread_mutex_lock(&table->lock);
	for (size_t i = 0; i < list->n_clients && i < CLIENT_TABLE_MAX; i++)
		restore_entry_locked(table, list->clients[i]);
	pthread_mutex_unlock(&table->lock);

	sightings_import(table->sightings, list->upkeep);
	craton__client_list_reply__free_unpacked(list, NULL);
	return true;
}

/* ---- The file */

/* The file ends with the SHA-256 of its protobuf message. These bytes precede the hash, and make it
 * look like the protobuf field 1000. A file that a release up to 0.5.0 has written has no hash. */
static const uint8_t hash_field[] = { 0xc2, 0x3e, SHA256_SIZE };

static bool has_wrong_hash(const struct buf *file)
{
	uint8_t hash[SHA256_SIZE];
	if (file->size < sizeof hash_field + sizeof hash)
		return false;

	size_t size = file->size - sizeof hash_field - sizeof hash;
	if (memcmp(file->data + size, hash_field, sizeof hash_field) != 0)
		return false;

	sha256(&(struct bytes){ file->data, size }, 1, hash);
	return memcmp(file->data + size + sizeof hash_field, hash, sizeof hash) != 0;
}

static enum err write_with_hash(const char *path, const Craton__ClientListReply *list)
{
	uint8_t hash[SHA256_SIZE];
	struct buf file;
	buf_init(&file, FILE_SIZE_MAX);

	wire_pack_into(&list->base, &file);
	sha256(&(struct bytes){ file.data, file.size }, 1, hash);
	buf_add(&file, hash_field, sizeof hash_field);
	buf_add(&file, hash, sizeof hash);

	enum err err = file.failed ? ERR_NO_MEMORY : file_write(path, file.data, file.size, 0600);
	buf_finish(&file);
	return err;
}

static void read_file(struct client_table *table)
{
	struct buf file;
	buf_init(&file, FILE_SIZE_MAX);

	enum err err = file_read(table->path, &file);
	if (err == ERR_OK && has_wrong_hash(&file))
		err = ERR_DAMAGED;
	if (err == ERR_OK && !client_table_parse(table, (struct bytes){ file.data, file.size }))
		err = ERR_DAMAGED;
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		log_warn("node", "client history not read file=\"%s\" err=%s", table->path,
		         err_name(err));

	buf_finish(&file);
}

static enum err write_file(struct client_table *table)
{
	Craton__ClientListReply *list = message_create(&craton__client_list_reply__descriptor);
	if (!list)
		return ERR_NO_MEMORY;

	enum err err = ERR_NO_MEMORY;
	list->upkeep = sightings_export(table->sightings);
	if (list->upkeep && client_table_list(table, list))
		err = write_with_hash(table->path, list);
	if (err != ERR_OK && reminder_is_due(&table->failure, err_name(err)))
		log_warn("node", "client history not saved file=\"%s\" reason=\"%s\"", table->path,
		         strerror(errno));

	craton__client_list_reply__free_unpacked(list, NULL);
	return err;
}

static void save_changes(struct client_table *table)
{
	pthread_mutex_lock(&table->lock);
	bool is_due = sightings_take_change(table->sightings) || table->is_changed ||
	              (table->connections && deadline_passed(table->open_due));
	table->is_changed = false;
	pthread_mutex_unlock(&table->lock);
	if (!is_due)
		return;

	bool has_failed = write_file(table) != ERR_OK;
	table->pause_end = deadline_in(SAVE_PAUSE_MS);
	table->open_due = deadline_in(SAVE_OPEN_MS);

	pthread_mutex_lock(&table->lock);
	if (has_failed)
		table->is_changed = true;
	pthread_mutex_unlock(&table->lock);
}

static int64_t run_turn(void *context)
{
	struct client_table *table = context;
	if (!deadline_passed(table->pause_end))
		return deadline_left(table->pause_end);

	save_changes(table);
	return SAVE_INTERVAL_MS;
}

struct client_table *client_table_create(const char *state_folder)
{
	struct client_table *table = calloc(1, sizeof *table);
	if (!table)
		return NULL;

	pthread_mutex_init(&table->lock, NULL);
	table->path = file_path(state_folder, FILE_NAME);
	table->routine = routine_create("clients", run_turn, table);
	table->sightings = sightings_create(table->routine);
	if (table->path && table->routine && table->sightings)
		return table;

	client_table_destroy(table);
	return NULL;
}

bool client_table_start(struct client_table *table)
{
	if (!table)
		return false;

	read_file(table);
	return routine_start(table->routine);
}

void client_table_destroy(struct client_table *table)
{
	if (!table)
		return;

	routine_stop(table->routine);
	routine_destroy(table->routine);
	save_changes(table);

	sightings_destroy(table->sightings);
	pthread_mutex_destroy(&table->lock);
	free(table->path);
	free(table);
}
