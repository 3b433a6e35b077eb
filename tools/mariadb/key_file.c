/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/key_file.h"
#include "tools/mariadb/disk.h"
#include "tools/mariadb/locked.h"
#include "tools/mariadb/master_key.h"
#include "tools/mariadb/receipt.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOST_SUFFIX ".lost-"
/* a larger jump of the master version's number must not fill the file */
#define MISSED_ROTATIONS_MAX 64

/* ---- envelopes on disk */

struct sibling_path {
	char text[PATH_MAX + sizeof LOST_SUFFIX + sizeof EARLIER_SUFFIX +
	          sizeof(struct key_id_text)];
};

static struct sibling_path get_sibling(const struct plugin_key_file *file, const char *suffix)
{
	struct sibling_path path;
	snprintf(path.text, sizeof path.text, "%s%s", file->path, suffix);
	return path;
}

static bool has_sibling(const struct plugin_key_file *file, const char *suffix)
{
	return access(get_sibling(file, suffix).text, F_OK) == 0;
}

/* 0 or an errno; EBADMSG for a damaged file. Finish `envelope` after an error, too. */
static int read_envelope(struct plugin_key_file *file, const char *path,
                         struct wrapped_file *envelope)
{
	size_t size = 0;
	*envelope = (struct wrapped_file){ .size = 0 };
	int error = disk_read(path, file->line, sizeof file->line, &size);
	if (error)
		return error;
	return wrapped_file_parse(file->line, size, envelope) || envelope->is_slot_secret ? EBADMSG
	                                                                                  : 0;
}

static bool write_envelope(const char *path, const struct wrapped_file *envelope,
                           struct failure *failure)
{
	char *line = wrapped_file_format(envelope);
	int error = line ? disk_replace(path, line, strlen(line)) : ENOMEM;
	free(line);
	return !error || FAIL(failure, "cannot write %s: %s; keep the old master version", path,
	                      strerror(error));
}

static bool is_same_envelope(const struct wrapped_file *a, const struct wrapped_file *b)
{
	return key_id_equal(&a->id, &b->id) && memcmp(a->iv, b->iv, WRAPPED_IV_SIZE) == 0 &&
	       a->size == b->size && memcmp(a->ciphertext, b->ciphertext, a->size) == 0;
}

/* Leaves `envelope` empty. */
static void take_envelope(struct plugin_key_file *file, struct wrapped_file *envelope)
{
	wrapped_file_finish(&file->stored);
	file->stored = *envelope;
	*envelope = (struct wrapped_file){ .size = 0 };
}

/* ---- reading the keys */

static struct data_keys *unwrap_keys(const struct wrapped_file *envelope, struct failure *failure)
{
	size_t size;
	char *text = locked_allocate(envelope->size, failure);
	struct data_keys *keys = text && master_key_unwrap(envelope, text, &size, failure)
	                                 ? data_keys_parse(text, size, failure)
	                                 : NULL;
	locked_free(text);
	return keys;
}

/* Takes `keys`. */
static void adopt_keys(struct plugin_key_file *file, struct data_keys *keys)
{
	if (file->keys && data_keys_include(file->keys, keys)) {
		locked_free(keys);
		return;
	}
	file->keys = keys;
	file->publish(keys);
}

static bool check_keys(const struct plugin_key_file *file, struct data_keys **keys,
                       struct failure *failure)
{
	if (file->keys && !data_keys_include(*keys, file->keys) &&
	    !data_keys_include(file->keys, *keys))
		return FAIL(failure, "it has other keys than the running server; move it away, and "
		                     "the server writes its own again");
	if (!file->keys && !receipt_check(file->receipt, keys, failure))
		return false;
	if (file->is_read_only)
		return true;
	/* Its writer may have died before the sync. */
	int error = disk_sync_file(file->path);
	return !error || FAIL(failure, "cannot sync it: %s", strerror(error));
}

/* Takes the envelope if it succeeds. */
static bool open_envelope(struct plugin_key_file *file, struct wrapped_file *envelope,
                          struct failure *failure)
{
	struct data_keys *keys = unwrap_keys(envelope, failure);
	uint32_t stored_version = keys ? keys->latest_version : 0;
	if (!keys || !check_keys(file, &keys, failure)) {
		locked_free(keys);
		return false;
	}
	take_envelope(file, envelope);
	adopt_keys(file, keys);
	file->is_complete = stored_version == file->keys->latest_version;
	return true;
}

/* The receipt decides whether the earlier envelope has all that the data needs. `failure` is the
 * key file's, and stays unless a later try may succeed. */
static bool open_earlier(struct plugin_key_file *file, struct failure *failure)
{
	struct wrapped_file earlier;
	struct failure cause = { .is_transient = false };
	bool is_open = read_envelope(file, get_sibling(file, EARLIER_SUFFIX).text, &earlier) == 0 &&
	               open_envelope(file, &earlier, &cause);
	wrapped_file_finish(&earlier);
	file->is_complete = false;
	if (is_open)
		server_log(SERVER_WARNING,
		           "earlier key file used path=%s" EARLIER_SUFFIX " reason=%s", file->path,
		           failure->text);
	else if (cause.is_transient)
		*failure = cause;
	return is_open;
}

/* An envelope that does not open may have further keys, and its master version may come back. */
static bool set_aside(const struct plugin_key_file *file, const struct wrapped_file *envelope,
                      struct failure *failure)
{
	struct sibling_path path;
	snprintf(path.text, sizeof path.text, "%s" LOST_SUFFIX "%s", file->path,
	         key_id_format(&envelope->id).text);
	return file->is_read_only || write_envelope(path.text, envelope, failure);
}

/* After a restore of the cluster, or through a member that missed a rotation, the file's master
 * version is not in the slot. */
static bool open_or_recover(struct plugin_key_file *file, struct wrapped_file *envelope,
                            struct failure *failure)
{
	if (open_envelope(file, envelope, failure))
		return true;
	if (failure->cause == CAUSE_OTHER)
		return false;
	bool has_keys = file->keys ? failure->cause == CAUSE_MASTER_LACKING
	                           : open_earlier(file, failure);
	return has_keys && failure->cause != CAUSE_VIEW_OUTDATED &&
	       set_aside(file, envelope, failure);
}

static bool fail_to_read(const struct plugin_key_file *file, int error, struct failure *failure)
{
	if (error == ENOENT && access(file->receipt, F_OK) == 0)
		return FAIL(failure,
		            "it is missing, and the data needs it; restore it. The last line of %s "
		            "is a copy",
		            file->receipt);
	if (error == ENOENT)
		return FAIL(failure, "it is missing; restore it, or run craton-mariadb-setup if "
		                     "nothing is encrypted yet");
	if (error == EBADMSG)
		return FAIL(failure, "it is damaged; %s",
		            file->keys ? "move it away, and the server writes it again"
		                       : "restore it from a backup");
	return FAIL(failure, "cannot read it: %s", strerror(error));
}

static bool read_keys(struct plugin_key_file *file, struct failure *failure)
{
	struct wrapped_file envelope;
	int error = read_envelope(file, file->path, &envelope);
	file->is_complete = file->is_complete && !error &&
	                    is_same_envelope(&envelope, &file->stored);
	if (!error)
		file->master_version = version_id_number(&envelope.id);
	bool is_read = file->is_complete || (error == ENOENT && file->keys);
	if (!is_read)
		is_read = error ? fail_to_read(file, error, failure)
		                : open_or_recover(file, &envelope, failure);
	wrapped_file_finish(&envelope);
	return is_read;
}

/* ---- following the master key */

static bool write_keys(struct plugin_key_file *file, const struct data_keys *keys,
                       const struct key_version *master, struct failure *failure)
{
	struct wrapped_file envelope = { .size = 0 };
	if (!master_key_wrap(master, keys->text, keys->text_size, &envelope, failure) ||
	    !write_envelope(file->path, &envelope, failure)) {
		wrapped_file_finish(&envelope);
		return false;
	}
	take_envelope(file, &envelope);
	file->is_complete = true;
	file->master_version = master->number;
	server_log(SERVER_NOTE, "key file written path=%s master_version=%u key_version=%u",
	           file->path, master->number, keys->latest_version);
	struct failure ignored; /* key_file_refresh tries again, and reports it */
	receipt_update(file->receipt, keys, &file->stored, &ignored);
	return true;
}

static bool plan_earlier(struct plugin_key_file *file, const struct newest_master *newest,
                         enum earlier_action *action, struct failure *failure)
{
	struct wrapped_file earlier;
	int error = read_envelope(file, get_sibling(file, EARLIER_SUFFIX).text, &earlier);
	struct key_id id = earlier.id;
	bool has_all_keys = earlier.size == file->stored.size;
	wrapped_file_finish(&earlier);
	/* An earlier envelope under the file's own version is left from a restore, and may lack
	 * keys that the file has. */
	bool is_superseded = !error && key_id_equal(&id, &file->stored.id);
	struct earlier_facts facts = {
		.newest_in_second = newest->second_backup_state,
		.present = newest->backup_state,
		.is_replaced = !key_id_equal(&newest->version.id, &file->stored.id),
		.exists = error != ENOENT && !is_superseded,
	};
	CK_ULONG state = MASTER_KEY_ABSENT;
	if ((facts.is_replaced &&
	     (!master_key_get_backup_state(&file->stored.id, &facts.present, failure) ||
	      !master_key_get_second_backup_state(&file->stored.id, &facts.present_in_second,
	                                          failure))) ||
	    (!error && !master_key_get_backup_state(&id, &state, failure)))
		return false;
	/* An envelope from before the latest data keys serves only if those follow from it. */
	facts.opens = state != MASTER_KEY_ABSENT &&
	              (has_all_keys || data_keys_are_derived(file->keys));
	facts.is_destroyed = !error && state == MASTER_KEY_ABSENT;
	/* a backup may still have it, but is more likely to have the earlier one */
	if (facts.present == MASTER_KEY_ABSENT)
		facts.present = facts.exists ? CK_CRATON_BACKUP_LACKS : CK_CRATON_BACKUP_HAS;
	*action = is_superseded && !facts.is_replaced ? EARLIER_REMOVE
	                                              : master_plan_earlier(&facts);
	return true;
}

static bool set_earlier_aside(struct plugin_key_file *file, struct failure *failure)
{
	struct sibling_path path = get_sibling(file, EARLIER_SUFFIX);
	struct wrapped_file earlier;
	int error = read_envelope(file, path.text, &earlier);

	snprintf(path.text, sizeof path.text, "%s.%s" EARLIER_SUFFIX, file->path,
	         key_id_format(&earlier.id).text);
	bool is_kept = error ? FAIL(failure, "cannot read %s" EARLIER_SUFFIX, file->path)
	                     : write_envelope(path.text, &earlier, failure);

	wrapped_file_finish(&earlier);
	return is_kept;
}

/* The keys that are in use move to the newest version at once, whether or not a backup has it. */
static bool move_keys(struct plugin_key_file *file, const struct newest_master *newest,
                      struct failure *failure)
{
	enum earlier_action action;
	struct sibling_path earlier = get_sibling(file, EARLIER_SUFFIX);
	if (!plan_earlier(file, newest, &action, failure) ||
	    (action == EARLIER_SET_ASIDE && !set_earlier_aside(file, failure)))
		return false;
	if ((action == EARLIER_SAVE || action == EARLIER_SET_ASIDE) &&
	    !write_envelope(earlier.text, &file->stored, failure))
		return false;

	bool is_current = file->is_complete && key_id_equal(&newest->version.id, &file->stored.id);
	if (!is_current && !write_keys(file, file->keys, &newest->version, failure))
		return false;
	return action != EARLIER_REMOVE || unlink(earlier.text) == 0 || errno == ENOENT ||
	       FAIL(failure, "cannot remove %s: %s", earlier.text, strerror(errno));
}

static bool derives_keys(const struct plugin_key_file *file)
{
	return file->shared_keys == CHOICE_AUTO ? data_keys_are_derived(file->keys)
	                                        : file->shared_keys == CHOICE_ON;
}

/* Derived keys need no wait, because they follow from the earlier envelope. */
static bool may_wait(const struct plugin_key_file *file)
{
	if (file->wait_for_backup != CHOICE_AUTO)
		return file->wait_for_backup == CHOICE_ON;
	return !derives_keys(file);
}

/* New data keys wait for two backups of their master version, since one may be lost unnoticed.
 * Waiting protects nothing if no backup opens the present data keys either, as in a cluster that
 * has never been backed up. */
static bool plan_wait(const struct plugin_key_file *file, const struct newest_master *newest,
                      bool *waits, struct failure *failure)
{
	CK_ULONG state = CK_CRATON_BACKUP_LACKS;
	if (newest->second_backup_state != CK_CRATON_BACKUP_HAS && may_wait(file) &&
	    !master_key_get_backup_state(&file->keys->master, &state, failure))
		return false;
	*waits = state == MASTER_KEY_ABSENT ? has_sibling(file, EARLIER_SUFFIX)
	                                    : state != CK_CRATON_BACKUP_LACKS;
	return true;
}

/* Servers with shared keys add a version for each rotation that they have missed, so that all use
 * the same one. */
static struct data_keys *extend_keys(const struct plugin_key_file *file,
                                     const struct key_version *master, struct failure *failure)
{
	const struct data_keys *keys = file->keys;
	if (!derives_keys(file))
		return data_keys_add_random(keys, &master->id, failure);
	int64_t rotations = (int64_t)master->number - version_id_number(&keys->master);
	return data_keys_add_derived(
		keys, rotations > 1 && rotations <= MISSED_ROTATIONS_MAX ? (uint32_t)rotations : 1,
		&master->id, failure);
}

static bool add_version(struct plugin_key_file *file, const struct newest_master *newest,
                        struct failure *failure)
{
	struct data_keys *extended = extend_keys(file, &newest->version, failure);
	if (!extended || !write_keys(file, extended, &newest->version, failure)) {
		locked_free(extended);
		return false;
	}
	adopt_keys(file, extended);
	if (newest->backup_state != CK_CRATON_BACKUP_HAS && !derives_keys(file))
		server_log(SERVER_WARNING,
		           "master version %s in no backup master_version=%u; a restore of the "
		           "cluster would lose the data: run "
		           "`craton backup save` now, and see craton_wait_for_backup in "
		           "craton-mariadb-setup(8)",
		           newest->backup_state == CK_CRATON_BACKUP_UNKNOWN ? "may be" : "is",
		           newest->version.number);
	return true;
}

static bool follow_master(struct plugin_key_file *file, struct failure *failure)
{
	struct newest_master newest;
	if (!master_key_find_newest(&newest, failure) || !move_keys(file, &newest, failure))
		return false;
	/* After a restore, the newest master version is one that has had its data keys. */
	bool is_due = !data_keys_have_master(file->keys, &newest.version.id), waits = false;
	if (is_due && !plan_wait(file, &newest, &waits, failure))
		return false;
	if (waits && !file->is_waiting)
		server_log(SERVER_NOTE, "new data keys wait for backups master_version=%u",
		           newest.version.number);
	file->is_waiting = waits;
	if (waits && newest.backup_state == CK_CRATON_BACKUP_UNKNOWN)
		return FAIL(failure, "new data keys wait for backups, but the slot cannot tell "
		                     "what a backup has; run `craton backup save`, and if this "
		                     "stays, SET GLOBAL craton_wait_for_backup = OFF");
	return !is_due || waits || add_version(file, &newest, failure);
}

static bool refresh_locked(struct plugin_key_file *file, struct failure *failure)
{
	if (!read_keys(file, failure))
		return false;
	struct failure of_receipt;
	bool follows_master = follow_master(file, failure);
	return (!file->is_complete || receipt_update(file->receipt, file->keys, &file->stored,
	                                             follows_master ? failure : &of_receipt)) &&
	       follows_master;
}

static bool fail_to_lock(const struct plugin_key_file *file, int error, struct failure *failure)
{
	if (error == ENOENT && !file->keys)
		return fail_to_read(file, error, failure);
	if (error != EWOULDBLOCK)
		return FAIL(failure, "cannot lock its folder: %s", strerror(error));
	failure_set(failure, "another process has locked its folder");
	failure->is_transient = true;
	return false;
}

static bool lock_and_refresh(struct plugin_key_file *file, struct failure *failure)
{
	int folder, error = disk_lock_folder(file->path, &folder);
	if (error)
		return fail_to_lock(file, error, failure);
	bool is_done = refresh_locked(file, failure);
	close(folder);
	return is_done;
}

bool key_file_refresh(struct plugin_key_file *file, struct failure *failure)
{
	struct failure cause;
	if (file->is_read_only ? read_keys(file, &cause) : lock_and_refresh(file, &cause))
		return true;
	failure_set(failure, "key file %s: %s", file->path, cause.text);
	failure->is_transient = cause.is_transient;
	failure->cause = cause.cause;
	return false;
}
