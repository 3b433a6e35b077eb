/* The checks of C_Initialize, by the same functions: craton.conf and the TLS files that it
 * names. */
#include "common/base/array.h"
#include "tools/cli/advice.h"
#include "common/base/path.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/doctor/doctor.h"
#include "common/wire/client_config_search.h"
#include "common/wire/further_clients.h"
#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool is_denied(const char *path)
{
	return access(path, R_OK) != 0 && errno == EACCES;
}

static void advise_access(const struct doctor *doctor, struct doctor_finding *finding,
                          const char *path, const char *need)
{
	finding_advise(finding,
	               "User %s must %s, and have search access to its folders: see `namei -l %s`.",
	               doctor->user, need, shell_word_quote(path).text);
}

#define OTHER_CLIENTS_MAX 16

struct other_clients {
	struct doctor *doctor;
	size_t count;
};

bool doctor_is_other_client(const struct client_config *config,
                            const struct installed_client *client)
{
	if (client->user != geteuid() && geteuid() != 0)
		return false;

	for (size_t i = 0; i < config->client_count; i++)
		if (config->clients[i].file && strcmp(config->clients[i].file, client->file) == 0)
			return false;
	return !config->file || strcmp(config->file, client->file) != 0;
}

static void report_other_client(void *context, const struct installed_client *client)
{
	struct other_clients *others = context;
	if (!doctor_is_other_client(&others->doctor->config, client))
		return;

	others->count++;
	if (others->count > OTHER_CLIENTS_MAX)
		return;

	const struct passwd *user = getpwuid(client->user);
	struct doctor_finding *finding = findings_add(&others->doctor->findings, "installed", "");
	finding_set(finding, FINDING_SKIPPED, "the client %s of user %s is not used here",
	            client->name, user ? user->pw_name : path_format("%u", client->user).text);

	struct shell_word file = shell_word_quote(client->file);
	if (user && client->user != geteuid())
		finding_advise(finding, "Check it with `runuser -u %s -- craton doctor -c %s`.",
		               shell_word_quote(user->pw_name).text, file.text);
	else
		finding_advise(finding, "Choose it with `export CRATON_CONF=%s`.", file.text);
}

static void advise_on_file(const struct doctor *doctor, struct doctor_finding *finding)
{
	const char *path = doctor->config.file ? doctor->config.file : config_system_file;
	if (is_denied(path))
		advise_access(doctor, finding, path, "be able to read the file");
	else if (access(path, F_OK) != 0)
		finding_advise(finding,
		               "Create the file with `craton client install`, or run `export "
		               "CRATON_CONF=FILE` with the application's file.");
	else
		finding_advise(finding, "Correct the file; `man craton.conf` describes it.");
}

static bool check_file(struct doctor *doctor, const char *conf)
{
	struct config_warnings warnings = { .count = 0 };
	struct complaint why = { "" };
	const char *variable = secure_getenv("CRATON_CONF");
	bool has_variable = !conf && variable && *variable;
	enum err err = client_config_read(conf, &doctor->config, &warnings, &why);
	for (size_t i = 0; i < warnings.count; i++)
		finding_set(findings_add(&doctor->findings, "settings", ""), FINDING_WARNING, "%s",
		            warnings.list[i].text);
	struct doctor_finding *finding = findings_add(&doctor->findings, "settings", "");
	if (err != ERR_OK) {
		finding_set(finding, FINDING_ERROR, "%s", why.text);
	} else {
		finding_set(finding, FINDING_OK, "%s%s, read as user %s", doctor->config.file,
		            has_variable ? " (from CRATON_CONF)" : "", doctor->user);
	}

	struct other_clients others = { .doctor = doctor };
	if (!conf && !has_variable)
		config_visit_installed(report_other_client, &others);
	if (err != ERR_OK && (doctor->config.file || !others.count))
		advise_on_file(doctor, finding);
	return err == ERR_OK;
}

static void advise_on_tls(const struct doctor *doctor, struct doctor_finding *finding)
{
	const struct client_config *config = &doctor->config;
	const char *const paths[] = { config->authority_file, config->certificate_file,
		                      config->key_file };
	for (size_t i = 0; i < COUNT(paths); i++) {
		if (access(paths[i], R_OK) == 0)
			continue;
		if (is_denied(paths[i]))
			advise_access(doctor, finding, paths[i],
			              paths[i] == config->key_file
			                      ? "be in the group of the key (owner root, mode "
			                        "0640) or have a key of its own"
			                      : "be able to read the file");
		else
			finding_advise(finding, "Copy the file there, or correct [tls]. A relative "
			                        "path begins in the folder of craton.conf.");
		return;
	}
	finding_advise(finding,
	               "[tls] needs the cluster's authority, a valid client certificate issued by "
	               "it, and its key (mode 0600, or root's with 0640): "
	               "see `openssl x509 -noout -issuer -dates -ext subjectAltName -in %s`.",
	               shell_word_quote(config->certificate_file).text);
}

static void check_certificate(struct doctor *doctor, struct doctor_finding *finding)
{
	char name[IDENTITY_TEXT_SIZE];
	int64_t own_s = tls_seconds_left(doctor->tls),
		issuer_s = tls_issuer_seconds_left(doctor->tls);
	int64_t left_s = issuer_s < own_s ? issuer_s : own_s;
	identity_text(tls_identity(doctor->tls), name);
	if (tls_identity(doctor->tls)->kind != IDENTITY_CLIENT &&
	    client_config_has_remote(&doctor->config)) {
		finding_set(finding, FINDING_ERROR,
		            "%s is for %s, but only craton:client:NAME may use a slot",
		            doctor->config.certificate_file, name);
		finding_advise(finding,
		               "Set [tls] certificate and key to a client's, or run `craton doctor "
		               "-c FILE` with the application's craton.conf.");
	} else if (left_s < STATUS_EXPIRY_S) {
		finding_set(finding, FINDING_WARNING, "%s%s expires in %.1f days",
		            issuer_s < own_s ? "the authority of " : "", name,
		            (double)left_s / DAY_S);
		finding_advise(finding,
		               "Replace %s with a renewed one. An administrator makes it with "
		               "`craton client add`, for `craton client install --replace`.",
		               issuer_s < own_s ? doctor->config.authority_file
		                                : doctor->config.certificate_file);
	} else {
		finding_set(finding, FINDING_OK, "%s, valid for %" PRId64 " more days", name,
		            left_s / DAY_S);
	}
}

/* The first section has no section before it. */
static void warn_of_shifting_ids(struct doctor *doctor)
{
	const struct client_config *config = &doctor->config;
	struct complaint ignored;
	struct listed_ids ids;
	if (further_clients_list_ids(config, &ids, &ignored) != ERR_OK)
		return;

	for (size_t index = 2; index <= config->client_count; index++) {
		const struct further_client *client = &config->clients[index - 1];
		if (client->slot || ids.seen[index] == ids.own[index])
			continue;

		struct doctor_finding *finding = findings_add(&doctor->findings, "settings", "");
		finding_set(finding, FINDING_WARNING,
		            "[client %s] has no id, so it would take another slot's id if an "
		            "earlier section were deleted",
		            client->name);
		finding_advise(finding, "Write `id = %" PRIu32 "` into that section of %s.",
		               ids.seen[index], config->file);
	}
}

static bool check_further_clients(struct doctor *doctor)
{
	struct complaint why = { "" };
	if (doctor->is_further)
		return true;

	if (further_clients_check(&doctor->config, &why) == ERR_OK) {
		warn_of_shifting_ids(doctor);
		return true;
	}

	finding_set(findings_add(&doctor->findings, "settings", ""), FINDING_ERROR, "%s", why.text);
	return false;
}

bool doctor_check_settings(struct doctor *doctor, const char *conf)
{
	struct complaint why = { "" };
	if (!check_file(doctor, conf) || !check_further_clients(doctor))
		return false;
	if (!doctor->config.authority_file)
		return true;
	struct doctor_finding *finding = findings_add(&doctor->findings, "certificate", "");
	enum err err = client_config_tls(&doctor->config, &doctor->tls, &why);
	advice_note_role(err == ERR_OK ? tls_identity(doctor->tls)->kind : IDENTITY_CLIENT);
	if (err != ERR_OK) {
		finding_set(finding, FINDING_ERROR, "%s", why.text);
		advise_on_tls(doctor, finding);
		return false;
	}
	check_certificate(doctor, finding);
	return true;
}
