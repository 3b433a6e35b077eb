#include "tests/unit/mariadb/fake_master_key.h"
#include "tools/mariadb/server.h"
#include <stdlib.h>
#include <string.h>

struct fake_token token;

struct key_id make_master_id(uint8_t version)
{
	return (struct key_id){ { 'c', 'k', 0, 0, 0, version, token.restores[version] },
		                VERSION_ID_SIZE };
}

static bool has_master(const struct key_id *id)
{
	uint32_t version = version_id_number(id);
	return version >= token.oldest && version <= token.newest &&
	       id->bytes[6] == token.restores[version];
}

static bool fail_because(enum failure_cause cause, const char *text, struct failure *why)
{
	failure_set(why, "%s", text);
	why->cause = cause;
	why->is_transient = cause == CAUSE_VIEW_OUTDATED;
	return false;
}

bool master_key_get_backup_state(const struct key_id *id, CK_ULONG *state, struct failure *why)
{
	(void)why;
	uint32_t version = version_id_number(id);
	*state = version >= token.first_saved && version <= token.last_saved
	                 ? CK_CRATON_BACKUP_HAS
	                 : CK_CRATON_BACKUP_LACKS;
	if (token.hides_backups)
		*state = CK_CRATON_BACKUP_UNKNOWN;
	if (!has_master(id))
		*state = MASTER_KEY_ABSENT;
	return true;
}

bool master_key_get_second_backup_state(const struct key_id *id, CK_ULONG *state, struct failure *)
{
	bool is_saved = version_id_number(id) <= token.last_before && !token.hides_backups;
	*state = is_saved ? CK_CRATON_BACKUP_HAS : CK_CRATON_BACKUP_UNKNOWN;
	return true;
}

bool master_key_find_newest(struct newest_master *newest, struct failure *why)
{
	if (token.is_outdated)
		return fail_because(CAUSE_VIEW_OUTDATED, "no majority", why);
	newest->version = (struct key_version){ .id = make_master_id(token.newest),
		                                .number = token.newest + token.number_offset };

	const struct key_id *id = &newest->version.id;
	return master_key_get_backup_state(id, &newest->backup_state, why) &&
	       master_key_get_second_backup_state(id, &newest->second_backup_state, why);
}

bool master_key_wrap(const struct key_version *version, const char *clear, size_t size,
                     struct wrapped_file *envelope, struct failure *why)
{
	if (size > token.size_max || token.garbles)
		return FAIL(why, token.garbles ? "damaged" : "too long for the token");
	uint8_t hash[SERVER_HASH_SIZE];
	server_hash(clear, size, hash);
	*envelope = (struct wrapped_file){ .id = version->id,
		                           .ciphertext = malloc(size + WRAPPED_TAG_SIZE),
		                           .size = size + WRAPPED_TAG_SIZE };
	if (!envelope->ciphertext)
		abort();
	memcpy(mempcpy(envelope->ciphertext, clear, size), hash, WRAPPED_TAG_SIZE);
	return true;
}

bool master_key_unwrap(const struct wrapped_file *envelope, char *clear, size_t *size,
                       struct failure *why)
{
	uint8_t hash[SERVER_HASH_SIZE];
	*size = envelope->size - WRAPPED_TAG_SIZE;
	server_hash(memcpy(clear, envelope->ciphertext, *size), *size, hash);
	if (!has_master(&envelope->id))
		return token.is_outdated ? fail_because(CAUSE_VIEW_OUTDATED, "no majority", why)
		                         : fail_because(CAUSE_MASTER_LACKING, "slot lacks", why);
	return memcmp(hash, envelope->ciphertext + *size, WRAPPED_TAG_SIZE) == 0 ||
	       fail_because(CAUSE_NOT_AUTHENTIC, "damaged", why);
}

void save_backup(void)
{
	token.first_before = token.first_saved;
	token.last_before = token.last_saved;
	token.first_saved = token.oldest;
	token.last_saved = token.newest;
}

void lose_latest_backup(void)
{
	token.first_saved = token.first_before;
	token.last_saved = token.last_before;
}

void restore_backup(void)
{
	for (; token.newest > token.last_saved; token.newest--)
		token.restores[token.newest]++;
	token.oldest = token.first_saved;
	token.first_before = token.last_before = 0;
}
