/* The checks of C_Initialize, by the same functions: craton.conf and the TLS files that it
 * names. */
#include "common/base/array.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/doctor/doctor.h"
#include "common/wire/client_config_search.h"
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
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

static void advise_on_file(const struct doctor *doctor, struct doctor_finding *finding)
{
	const char *path = doctor->config.file ? doctor->config.file : config_system_file;
	if (is_denied(path))
		advise_access(doctor, finding, path, "be able to read the file");
	else if (access(path, F_OK) != 0)
		finding_advise(finding,
		               "Create the file (`man craton.conf` has an example), or run `export "
		               "CRATON_CONF=FILE` with the application's file.");
	else
		finding_advise(finding, "Correct the file; `man craton.conf` describes it.");
}

static bool check_file(struct doctor *doctor, const char *conf)
{
	struct config_warnings warnings = { .count = 0 };
	struct complaint why = { "" };
	const char *variable = secure_getenv("CRATON_CONF");
	enum err err = client_config_read(conf, &doctor->config, &warnings, &why);
	for (size_t i = 0; i < warnings.count; i++)
		finding_set(findings_add(&doctor->findings, "settings", ""), FINDING_WARNING, "%s",
		            warnings.list[i].text);
	struct doctor_finding *finding = findings_add(&doctor->findings, "settings", "");
	if (err != ERR_OK) {
		finding_set(finding, FINDING_ERROR, "%s", why.text);
		advise_on_file(doctor, finding);
		return false;
	}
	finding_set(finding, FINDING_OK, "%s%s, read as user %s", doctor->config.file,
	            !conf && variable && *variable ? " (from CRATON_CONF)" : "", doctor->user);
	return true;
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
		               "`craton client add`.",
		               issuer_s < own_s ? doctor->config.authority_file
		                                : doctor->config.certificate_file);
	} else {
		finding_set(finding, FINDING_OK, "%s, valid for %" PRId64 " more days", name,
		            left_s / DAY_S);
	}
}

bool doctor_check_settings(struct doctor *doctor, const char *conf)
{
	struct complaint why = { "" };
	if (!check_file(doctor, conf))
		return false;
	if (!doctor->config.authority_file)
		return true;
	struct doctor_finding *finding = findings_add(&doctor->findings, "certificate", "");
	if (client_config_tls(&doctor->config, &doctor->tls, &why) != ERR_OK) {
		finding_set(finding, FINDING_ERROR, "%s", why.text);
		advise_on_tls(doctor, finding);
		return false;
	}
	check_certificate(doctor, finding);
	return true;
}
