/* SPDX-License-Identifier: GPL-2.0-only */
#include "integrations/mariadb/key_file.h"
#include "integrations/mariadb/disk.h"
#include "integrations/mariadb/locked.h"
#include "integrations/mariadb/master_key.h"
#include "integrations/mariadb/receipt.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

static bool is_same_envelope(const struct envelope *a, const struct envelope *b)
{
	return master_id_equal(&a->master, &b->master) && memcmp(a->iv, b->iv, sizeof a->iv) == 0 && a->size == b->size &&
	       memcmp(a->ciphertext, b->ciphertext, a->size) == 0;
}

static struct data_keys *unwrap_keys(const struct envelope *envelope, struct failure *failure)
{
	size_t size;
	char *text = locked_allocate(envelope->size, failure);
	struct data_keys *keys = text && master_key_unwrap(envelope, text, &size, failure) ? data_keys_parse(text, size, failure) : NULL;
	locked_free(text);
	return keys;
}

/* Takes `keys`, which are the contents of file->scratch. */
static void adopt_keys(struct key_file *file, struct data_keys *keys)
{
	file->stored = file->scratch;
	file->is_complete = !file->keys || data_keys_include(keys, file->keys);
	if (file->keys && data_keys_include(file->keys, keys)) {
		locked_free(keys);
		return;
	}
	file->keys = keys;
	file->publish(keys);
}

static bool check_keys(const struct key_file *file, const struct data_keys *keys, struct failure *failure)
{
	if (file->keys && !data_keys_include(keys, file->keys) && !data_keys_include(file->keys, keys))
		return FAIL(failure, "it has other keys than the running server; move it away, and the server writes its own again");
	if (!file->keys && !receipt_check(file->receipt, keys, failure))
		return false;
	if (file->is_read_only)
		return true;
	/* Its writer may have died before the sync. */
	int error = disk_sync_file(file->path);
	return !error || FAIL(failure, "cannot sync it: %s", strerror(error));
}

static bool fail_missing(const struct key_file *file, struct failure *failure)
{
	if (access(file->receipt, F_OK) == 0)
		return FAIL(failure, "it is missing, and the data needs it; restore it. The last line of %s is a copy", file->receipt);
	return FAIL(failure, "it is missing; restore it, or run craton-mariadb-setup if nothing is encrypted yet");
}

static bool read_keys(struct key_file *file, struct failure *failure)
{
	size_t size = 0;
	bool was_complete = file->is_complete;
	file->is_complete = false;
	int error = disk_read(file->path, file->line, sizeof file->line, &size);
	if (error == ENOENT)
		return file->keys || fail_missing(file, failure);
	if (error)
		return FAIL(failure, "cannot read it: %s", strerror(error));
	if (!envelope_parse(file->line, size, &file->scratch))
		return FAIL(failure, "it is damaged; %s", file->keys ? "move it away, and the server writes it again" : "restore it from a backup");
	file->is_complete = was_complete && is_same_envelope(&file->scratch, &file->stored);
	if (file->is_complete)
		return true;
	struct data_keys *keys = unwrap_keys(&file->scratch, failure);
	if (!keys || !check_keys(file, keys, failure)) {
		locked_free(keys);
		return false;
	}
	adopt_keys(file, keys);
	return true;
}

/* The file is replaced only by a line that is known to unwrap. */
static bool write_keys(struct key_file *file, const struct data_keys *keys, const struct master_id *master, struct failure *failure)
{
	file->scratch.master = *master;
	if (!master_key_wrap(keys->text, keys->text_size, &file->scratch, failure))
		return false;
	struct data_keys *copy = unwrap_keys(&file->scratch, failure);
	if (!copy)
		return false;
	int error = data_keys_include(copy, keys) ? disk_replace(file->path, file->line, envelope_format(&file->scratch, file->line)) : EBADMSG;
	if (error) {
		locked_free(copy);
		return FAIL(failure, "cannot write it: %s; keep the old master version", strerror(error));
	}
	server_log(SERVER_NOTE, "key file written path=%s master_version=%u key_version=%u", file->path, master_id_get_version(master), keys->latest_version);
	struct failure ignored; /* key_file_refresh tries again, and reports it */
	receipt_update(file->receipt, keys, &file->scratch, &ignored);
	adopt_keys(file, copy);
	return true;
}

static bool add_version(struct key_file *file, const struct master_id *master, struct failure *failure)
{
	struct data_keys *extended = data_keys_add_version(file->keys, master, failure);
	bool is_added = extended && write_keys(file, extended, master, failure);
	locked_free(extended);
	return is_added;
}

static bool follow_master(struct key_file *file, struct failure *failure)
{
	struct master_id newest;
	if (!master_key_find_newest(&newest, failure))
		return false;
	bool has_version = master_id_equal(&newest, &file->keys->master) || add_version(file, &newest, failure);
	if (!has_version && failure->is_transient)
		return false;
	/* If the file or the token has no room for a further version, the old ones still move to the newest master key. */
	bool is_current = file->is_complete && master_id_equal(&newest, &file->stored.master);
	return (is_current || write_keys(file, file->keys, &newest, failure)) && has_version;
}

static bool refresh_locked(struct key_file *file, struct failure *failure)
{
	if (!read_keys(file, failure))
		return false;
	struct failure of_receipt;
	bool follows_master = follow_master(file, failure);
	return (!file->is_complete || receipt_update(file->receipt, file->keys, &file->stored, follows_master ? failure : &of_receipt)) && follows_master;
}

static bool fail_to_lock(const struct key_file *file, int error, struct failure *failure)
{
	if (error == ENOENT && !file->keys)
		return fail_missing(file, failure);
	if (error != EWOULDBLOCK)
		return FAIL(failure, "cannot lock its folder: %s", strerror(error));
	failure_set(failure, "another process has locked its folder");
	failure->is_transient = true;
	return false;
}

static bool lock_and_refresh(struct key_file *file, struct failure *failure)
{
	int folder, error = disk_lock_folder(file->path, &folder);
	if (error)
		return fail_to_lock(file, error, failure);
	bool is_done = refresh_locked(file, failure);
	close(folder);
	return is_done;
}

bool key_file_refresh(struct key_file *file, struct failure *failure)
{
	struct failure cause;
	if (file->is_read_only ? read_keys(file, &cause) : lock_and_refresh(file, &cause))
		return true;
	failure_set(failure, "key file %s: %s", file->path, cause.text);
	failure->is_transient = cause.is_transient;
	return false;
}
