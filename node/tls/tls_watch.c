#include "node/tls/tls_watch.h"
#include "common/base/file_stamp.h"
#include "common/base/log/log.h"
#include "common/wire/transport/peer_certificate.h"
#include <openssl/evp.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define WATCHED_FILES 5

/* The hashes of the node's present TLS key and of the key of its last signing request. `generation`
 * (of the loaded TLS files) and `next_stamp` (of the second key's file) date from when the keys
 * were read, and show whether the hashes are outdated. */
struct hashed_keys {
	struct key_forms present, next;
	uint64_t generation;
	struct file_stamp next_stamp;
};

struct tls_watch {
	const struct node_config *config;
	struct tls *tls;

	/* This lock is held while the files are read or written. It guards the next five fields. */
	pthread_mutex_t files_lock;
	struct file_stamp stamps[WATCHED_FILES]; /* taken before the files were read */
	deadline_ms load_at;
	bool has_failed; /* true if loading the files in their present state has failed */
	struct id challenge;
	struct hashed_keys keys;

	/* `failure` has a lock of its own, so that a status request never waits for the disk. */
	pthread_mutex_t failure_lock;
	struct complaint failure;
};

static bool update_stamps_locked(struct tls_watch *watch)
{
	const struct node_config *config = watch->config;
	struct path certificate = tls_files_locate(config, TLS_FILE_CERTIFICATE),
		    authority = tls_files_locate(config, TLS_FILE_AUTHORITY);
	const char *const paths[WATCHED_FILES] = { config->authority_file, config->certificate_file,
		                                   config->key_file, certificate.text,
		                                   authority.text };

	bool has_changed = false;
	for (size_t i = 0; i < WATCHED_FILES; i++) {
		struct file_stamp stamp = file_stamp_take(paths[i]);
		has_changed |= !file_stamp_equal(&stamp, &watch->stamps[i]);
		watch->stamps[i] = stamp;
	}
	return has_changed;
}

/* Records why the files cannot be used, and returns true if the reason has changed. */
static bool set_failure(struct tls_watch *watch, const struct complaint *reason)
{
	pthread_mutex_lock(&watch->failure_lock);
	bool is_new = strcmp(reason->text, watch->failure.text) != 0;
	watch->failure = *reason;
	pthread_mutex_unlock(&watch->failure_lock);
	return is_new;
}

static void log_failure(const struct complaint *reason)
{
	log_error("node", "certificates not reloaded reason=\"%s\"", reason->text);
}

static enum err load_locked(struct tls_watch *watch, int64_t now_ms, struct complaint *complaint)
{
	struct tls *fresh;
	update_stamps_locked(watch);
	enum err err = node_load_tls(watch->config, &fresh, complaint);
	watch->has_failed = err != ERR_OK;
	watch->load_at = err == ERR_OK ? DEADLINE_NEVER : now_ms + TLS_WATCH_RETRY_MS;
	if (err != ERR_OK)
		return err;

	tls_replace(watch->tls, fresh);
	tls_files_remove_superseded(watch->config);
	set_failure(watch, &(struct complaint){ "" });
	log_info("node", "certificates reloaded");
	return ERR_OK;
}

void tls_watch_look(struct tls_watch *watch, int64_t now_ms)
{
	struct complaint reason = { "" };
	pthread_mutex_lock(&watch->files_lock);
	if (update_stamps_locked(watch)) {
		watch->load_at = now_ms + TLS_WATCH_LOOK_MS;
		watch->has_failed = false;
	}

	bool is_retry = watch->has_failed;
	if (now_ms >= watch->load_at && load_locked(watch, now_ms, &reason) != ERR_OK && is_retry &&
	    set_failure(watch, &reason))
		log_failure(&reason);
	pthread_mutex_unlock(&watch->files_lock);
}

bool tls_watch_reload(struct tls_watch *watch)
{
	struct complaint reason = { "" };
	pthread_mutex_lock(&watch->files_lock);
	bool is_loaded = load_locked(watch, clock_ms(), &reason) == ERR_OK;
	if (!is_loaded) {
		set_failure(watch, &reason);
		log_failure(&reason);
	}
	pthread_mutex_unlock(&watch->files_lock);
	return is_loaded;
}

struct complaint tls_watch_get_failure(struct tls_watch *watch)
{
	if (!watch)
		return (struct complaint){ "" };

	pthread_mutex_lock(&watch->failure_lock);
	struct complaint failure = watch->failure;
	pthread_mutex_unlock(&watch->failure_lock);
	return failure;
}

/* ---- The keys */

static struct file_stamp stamp_next_key(const struct tls_watch *watch)
{
	return file_stamp_take(tls_files_locate(watch->config, TLS_FILE_NEXT_KEY).text);
}

static bool has_unread_keys_locked(const struct tls_watch *watch)
{
	struct file_stamp stamp = stamp_next_key(watch);
	return !watch->keys.present.count || watch->keys.generation != tls_generation(watch->tls) ||
	       !file_stamp_equal(&stamp, &watch->keys.next_stamp);
}

static bool update_keys_locked(struct tls_watch *watch)
{
	if (!has_unread_keys_locked(watch))
		return true;

	struct hashed_keys keys = { .generation = tls_generation(watch->tls),
		                    .next_stamp = stamp_next_key(watch) };
	struct certificate_summary own;
	if (!certificate_summarise_own(watch->tls, &own))
		return false;
	keys.present = own.forms;

	EVP_PKEY *next = NULL;
	enum err err = tls_files_read_next_key(watch->config, &next, NULL);
	bool is_read = err == ERR_NOT_FOUND ||
	               (err == ERR_OK && pki_key_get_forms(next, &keys.next));
	EVP_PKEY_free(next);

	if (is_read)
		watch->keys = keys;
	return is_read;
}

bool tls_watch_read_keys(struct tls_watch *watch, struct key_forms *present, struct key_forms *next)
{
	pthread_mutex_lock(&watch->files_lock);
	bool is_read = update_keys_locked(watch);
	*present = watch->keys.present;
	*next = watch->keys.next;
	pthread_mutex_unlock(&watch->files_lock);
	return is_read;
}

bool tls_watch_has_unread_keys(struct tls_watch *watch)
{
	pthread_mutex_lock(&watch->files_lock);
	bool has_unread = has_unread_keys_locked(watch);
	pthread_mutex_unlock(&watch->files_lock);
	return has_unread;
}

void tls_watch_drop_next_key(struct tls_watch *watch, const struct key_forms *next)
{
	pthread_mutex_lock(&watch->files_lock);
	if (update_keys_locked(watch) && key_forms_match(&watch->keys.next, next))
		tls_files_remove(watch->config, TLS_FILE_NEXT_KEY);
	pthread_mutex_unlock(&watch->files_lock);
}

/* ---- Changes by an administrator */

enum err tls_watch_make_request(struct tls_watch *watch, struct buf *out,
                                struct complaint *complaint)
{
	pthread_mutex_lock(&watch->files_lock);
	enum err err = tls_renewal_make_request(watch->config, out, complaint);
	pthread_mutex_unlock(&watch->files_lock);
	return err;
}

enum err tls_watch_install(struct tls_watch *watch, struct bytes chain, struct complaint *complaint)
{
	pthread_mutex_lock(&watch->files_lock);
	enum err err = tls_renewal_install(watch->config, chain, "the new certificate", complaint);
	if (err == ERR_OK)
		err = load_locked(watch, clock_ms(), complaint);
	pthread_mutex_unlock(&watch->files_lock);
	return err;
}

enum err tls_watch_change_authorities(struct tls_watch *watch, struct bytes added,
                                      struct bytes removed, struct bytes signature,
                                      bool *would_differ, struct complaint *complaint)
{
	pthread_mutex_lock(&watch->files_lock);
	struct id challenge = watch->challenge;
	struct authority_change change = {
		watch->config->name, { challenge.bytes, sizeof challenge.bytes }, added, removed
	};
	enum err err = tls_renewal_change_authorities(watch->config, &change, signature,
	                                              would_differ, complaint);
	if (err == ERR_OK && !would_differ) {
		watch->challenge = id_random();
		err = load_locked(watch, clock_ms(), complaint);
	}
	pthread_mutex_unlock(&watch->files_lock);
	return err;
}

struct id tls_watch_get_challenge(struct tls_watch *watch)
{
	pthread_mutex_lock(&watch->files_lock);
	struct id challenge = watch->challenge;
	pthread_mutex_unlock(&watch->files_lock);
	return challenge;
}

/* ---- Creation and destruction */

enum err tls_watch_open(const struct node_config *config, struct tls_watch **out, struct tls **tls,
                        struct complaint *complaint)
{
	struct tls_watch *watch = malloc(sizeof *watch);
	if (!watch)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	*watch = (struct tls_watch){ .config = config,
		                     .load_at = DEADLINE_NEVER,
		                     .challenge = id_random() };
	pthread_mutex_init(&watch->files_lock, NULL);
	pthread_mutex_init(&watch->failure_lock, NULL);

	update_stamps_locked(watch);
	enum err err = node_load_tls(config, &watch->tls, complaint);
	if (err != ERR_OK) {
		tls_watch_destroy(watch);
		return err;
	}

	tls_files_remove_superseded(config);
	*tls = watch->tls;
	*out = watch;
	return ERR_OK;
}

void tls_watch_destroy(struct tls_watch *watch)
{
	if (!watch)
		return;
	pthread_mutex_destroy(&watch->files_lock);
	pthread_mutex_destroy(&watch->failure_lock);
	free(watch);
}
