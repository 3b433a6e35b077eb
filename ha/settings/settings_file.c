#include "ha/settings/settings_file.h"
#include "ha/group_private.h"
#include "ha/settings/renewal.h"
#include "common/base/log/report.h"
#include <stdlib.h>

struct settings_file {
	const struct client_config *config; /* as read last: the application's, or `own` */
	struct client_config own;
	struct member_source source;
	struct tls *tls;                   /* if only a later version of the file has a [tls] */
	_Atomic(struct renewal *) renewal; /* NULL without [tls] */
	struct stamps stamps;
};

/* ---- following changes of the file */

/* If the new certificates cannot be loaded, connections go on with the previous ones. */
static void follow_tls(struct settings_file *file, const struct client_config *config)
{
	struct complaint why = { "" };
	if (!config->authority_file)
		return;

	if (!file->source.tls) {
		if (client_config_tls(config, &file->tls, &why) != ERR_OK) {
			report_line(LOG_WARN_LINE, "ha", NULL,
			            "client certificates not reloaded reason=\"%s\"", why.text);
			return;
		}
		file->source.tls = file->tls;
	}

	if (file->renewal)
		renewal_set_files(file->renewal, config);
	else
		file->renewal = renewal_create(config, file->source.tls);
}

/* Adds the new members before it drops the old ones, because the last member is never dropped. */
static void follow_members(struct settings_file *file, struct group *group,
                           const struct client_config *config)
{
	struct member *before[MEMBERS_MAX];
	size_t count = group->count; /* no other thread changes the count */
	for (size_t i = 0; i < count; i++)
		before[i] = group->members[i];

	bool has_one = false;
	for (size_t i = 0; i < config->member_count; i++) {
		struct member *member = file->source.create(&file->source, &config->members[i]);
		if (member && group_add(group, member) == ERR_OK)
			has_one = true;
	}

	for (size_t i = 0; i < count && has_one; i++)
		group_drop(group, before[i]);
}

bool settings_file_follow(struct settings_file *file, struct group *group)
{
	struct complaint why = { "" };
	struct client_config config;
	struct stamps now = stamps_take(file->config);
	if (!stamps_differ(&file->stamps, &now))
		return false;

	file->stamps = now;
	if (client_config_load(file->config->file, &config, &why) != ERR_OK) {
		report_line(LOG_WARN_LINE, "ha", NULL, "client settings not reloaded reason=\"%s\"",
		            why.text);
		return false;
	}

	/* The new settings may name other files. Each file is stamped before it is read, so that no
	 * later change is missed. */
	struct stamps next = stamps_take(&config);
	next.of[0] = now.of[0];

	report_line(LOG_INFO_LINE, "ha", NULL, "client settings reloaded file=%s", config.file);
	follow_tls(file, &config);
	follow_members(file, group, &config);

	client_config_release(&file->own);
	file->own = config;
	file->config = &file->own;
	file->stamps = next;
	return true;
}

/* A node warns of the old certificate's expiry until it has seen the new one. So each member gets
 * one probe, also a member that gets no calls. */
static void show_new_certificate(struct group *group)
{
	pthread_mutex_lock(&group->lock);
	bool needs_probes = group->count > 1 && group->settings.may_start_threads;
	for (size_t i = 0; needs_probes && i < group->count; i++) {
		struct member *member = group->members[i];
		if (member->is_lost || member->is_suspect)
			continue;

		member->distance.is_probe_due = true;
		member->probe_at_ms = 0;
	}

	if (needs_probes)
		recovery_start(group);
	pthread_mutex_unlock(&group->lock);
}

void settings_file_renew(struct settings_file *file, struct group *group, int64_t now_ms)
{
	struct renewal *renewal = file ? file->renewal : NULL;
	if (!renewal || !renewal_poll(renewal, now_ms))
		return;

	group_close_free(group, INT64_MAX);
	show_new_certificate(group);
}

/* ---- creation and destruction */

struct settings_file *settings_file_create(const struct client_config *config,
                                           const struct member_source *source)
{
	struct settings_file *file = calloc(1, sizeof *file);
	if (!file)
		return NULL;

	file->config = config;
	file->source = *source;
	file->stamps = stamps_take(config);
	if (source->tls)
		file->renewal = renewal_create(config, source->tls);
	return file;
}

void settings_file_destroy(struct settings_file *file)
{
	if (!file)
		return;

	client_config_release(&file->own);
	renewal_destroy(file->renewal);
	tls_destroy(file->tls);
	free(file);
}
