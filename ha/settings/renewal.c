#include "ha/settings/renewal.h"
#include "common/base/log/report.h"
#include "ha/settings/inheritance.h"
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Other file names may be meant for the application's next start, and for another cluster. They are
 * followed only this close to the expiry. */
#define LAST_DAY_S 86400

struct renewal {
	struct tls *tls;
	/* held while the files are read, so that no connection begins with the certificate that is
	 * being replaced */
	pthread_mutex_t lock;
	char settings_file[PATH_MAX], authority_file[PATH_MAX], certificate_file[PATH_MAX],
		key_file[PATH_MAX];
	struct stamps stamps;      /* of the files, before they were read last */
	struct complaint reported; /* the last failure */
	bool is_early; /* the failure may pass with time: a certificate is not valid yet */
	_Atomic int64_t poll_at_ms;
	_Atomic uint64_t polled_generation;
};

struct stamps stamps_take(const struct client_config *config)
{
	return (struct stamps){
		{ file_stamp_take(config->file), file_stamp_take(config->authority_file),
		  file_stamp_take(config->certificate_file), file_stamp_take(config->key_file) }
	};
}

bool stamps_differ(const struct stamps *before, const struct stamps *now)
{
	for (size_t i = 0; i < STAMPED_FILES; i++)
		if (now->of[i].inode && !file_stamp_equal(&before->of[i], &now->of[i]))
			return true;
	return false;
}

static void set_files_locked(struct renewal *renewal, const struct client_config *config)
{
	snprintf(renewal->authority_file, PATH_MAX, "%s", config->authority_file);
	snprintf(renewal->certificate_file, PATH_MAX, "%s", config->certificate_file);
	snprintf(renewal->key_file, PATH_MAX, "%s", config->key_file);
}

static void read_file_names_locked(struct renewal *renewal)
{
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored = { "" };

	enum err err = client_config_read(renewal->settings_file, &config, &warnings, &ignored);
	if (err == ERR_OK && config.authority_file)
		set_files_locked(renewal, &config);

	client_config_release(&config);
}

static void reload_locked(struct renewal *renewal)
{
	const struct client_config files = { .file = renewal->settings_file,
		                             .authority_file = renewal->authority_file,
		                             .certificate_file = renewal->certificate_file,
		                             .key_file = renewal->key_file };
	struct complaint why = { "" };
	bool is_reloaded;
	enum err err = inheritance_reload_tls(&files, renewal->tls, &is_reloaded, &why);

	if (is_reloaded)
		report_line(LOG_INFO_LINE, "ha", NULL, "client certificates reloaded file=%s",
		            files.certificate_file);
	if (err != ERR_OK && strcmp(why.text, renewal->reported.text) != 0) {
		const char *hint = "";
		if (access(files.key_file, R_OK) != 0)
			hint = "; this process cannot read the key file";
		report_line(LOG_WARN_LINE, "ha", NULL,
		            "client certificates not reloaded reason=\"%s%s\"", why.text, hint);
	}

	renewal->reported = why;
	renewal->is_early = err == ERR_NOT_YET;
}

static struct stamps take_stamps_locked(struct renewal *renewal, bool with_settings)
{
	return stamps_take(&(struct client_config){
		.file = with_settings ? renewal->settings_file : NULL,
		.authority_file = renewal->authority_file,
		.certificate_file = renewal->certificate_file,
		.key_file = renewal->key_file,
	});
}

/* Opening a file races with an application that closes all descriptors, so the files are read only
 * after a change. An expired certificate is of no use, so then they are always read: an earlier
 * attempt may have failed. */
static void renew_certificates(void *context)
{
	struct renewal *renewal = context;
	pthread_mutex_lock(&renewal->lock);
	int64_t own_s = tls_seconds_left(renewal->tls);
	int64_t issuer_s = tls_issuer_seconds_left(renewal->tls);
	int64_t left_s = own_s < issuer_s ? own_s : issuer_s;

	struct stamps now = take_stamps_locked(renewal, left_s < LAST_DAY_S);
	if (left_s <= 0 || renewal->is_early || stamps_differ(&renewal->stamps, &now)) {
		renewal->stamps = now;
		if (left_s < LAST_DAY_S)
			read_file_names_locked(renewal);
		reload_locked(renewal);
	}
	pthread_mutex_unlock(&renewal->lock);
}

bool renewal_poll(struct renewal *renewal, int64_t now_ms)
{
	/* The load can be relaxed, because the exchange below fails on an outdated value. */
	int64_t due_ms = atomic_load_explicit(&renewal->poll_at_ms, memory_order_relaxed);
	if (now_ms < due_ms)
		return false;

	/* Only the thread that advances the time of the next poll does this one. */
	if (!atomic_compare_exchange_strong(&renewal->poll_at_ms, &due_ms,
	                                    now_ms + RENEWAL_POLL_MS))
		return false;

	renew_certificates(renewal);
	uint64_t generation = tls_generation(renewal->tls);
	return atomic_exchange(&renewal->polled_generation, generation) != generation;
}

void renewal_set_files(struct renewal *renewal, const struct client_config *config)
{
	pthread_mutex_lock(&renewal->lock);
	set_files_locked(renewal, config);
	pthread_mutex_unlock(&renewal->lock);
}

struct renewal *renewal_create(const struct client_config *config, struct tls *tls)
{
	struct renewal *renewal = calloc(1, sizeof *renewal);
	if (!renewal)
		return NULL;

	renewal->tls = tls;
	renewal->poll_at_ms = deadline_in(RENEWAL_POLL_MS);
	renewal->polled_generation = tls_generation(tls);
	pthread_mutex_init(&renewal->lock, NULL);

	snprintf(renewal->settings_file, PATH_MAX, "%s", config->file);
	set_files_locked(renewal, config);
	renewal->stamps = take_stamps_locked(renewal, false);

	tls_set_connect_hook(tls, renew_certificates, renewal);
	return renewal;
}

void renewal_destroy(struct renewal *renewal)
{
	if (!renewal)
		return;

	tls_set_connect_hook(renewal->tls, NULL, NULL);
	pthread_mutex_destroy(&renewal->lock);
	free(renewal);
}
