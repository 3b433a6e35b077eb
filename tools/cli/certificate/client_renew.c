/* craton client renew: finds the settings files of this host, and renews the certificate of
 * each. */
#include "tools/cli/approval/approval.h"
#include "tools/cli/advice.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/certificate/renew_private.h"
#include "tools/admin/learned_members.h"
#include "common/pki/authority_note.h"
#include "common/pki/renewal_request.h"
#include "common/wire/client_config_search.h"
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Only the cluster can tell whether an administrator is an approver. The search of the system's
 * folder skips administrators' files, so that a forgotten one does not make the timer fail. */
enum holders { WITHOUT_APPROVERS, WITH_APPROVERS };

/* Two runs at once would ask for two successors. The key's file is the lock, because no other user
 * can open it. */
static enum err renew_config(struct admin *admin, const struct options *options,
                             enum holders holders, struct complaint *complaint)
{
	const struct client_config *config = &admin->config;
	if (!config->certificate_file)
		return complain(complaint, ERR_NOT_FOUND,
		                "%s has no [tls] section, so there is no certificate to renew",
		                config->file);
	struct holder_files files = { file_resolve(config->authority_file),
		                      file_resolve(config->certificate_file),
		                      file_resolve(config->key_file) };
	int lock;
	enum err err = renew_lock_file(files.key.text, &lock, complaint);
	if (err == ERR_OK)
		err = tls_create(files.authority.text, files.certificate.text, files.key.text, NULL,
		                 &admin->tls, complaint);
	if (err == ERR_OK) {
		admin->needs_current = true;
		learned_members_load(admin);
	}
	if (err == ERR_OK && !renewal_has_role(tls_identity(admin->tls)->kind))
		err = holders == WITH_APPROVERS ? approver_check_timer(admin, complaint)
		                                : ERR_NOT_FOUND;
	if (err == ERR_OK)
		err = renew_holder(admin, options, &files, complaint);
	close(lock);
	return err;
}

/* ERR_NOT_FOUND: the file has no certificate that is renewed this way. */
static enum err renew_file(const char *file, const struct options *options, enum holders holders,
                           struct complaint *complaint)
{
	advice_note_role(IDENTITY_CLIENT);

	struct admin admin = { .tls = NULL };
	enum err err = client_config_load(file, &admin.config, complaint) == ERR_OK
	                       ? renew_config(&admin, options, holders, complaint)
	                       : ERR_CONFIG;
	admin_close(&admin);
	return err;
}

static bool is_only_roots(const char *path)
{
	struct stat status;
	return lstat(path, &status) == 0 && status.st_uid == 0 &&
	       (S_ISLNK(status.st_mode) ||
	        !(status.st_mode & (status.st_gid ? S_IWGRP | S_IWOTH : S_IWOTH)));
}

/* Settings that another user can write would tell root which files to replace. */
static enum err renew_found_file(const char *file, const struct options *options,
                                 enum holders holders, struct complaint *complaint)
{
	if (is_only_roots(file) && is_only_roots(path_parent(file).text))
		return renew_file(file, options, holders, complaint);
	return complain(complaint, ERR_REFUSED,
	                "%s is left out, because it or its folder is not root's alone; let only "
	                "root write both",
	                file);
}

/* The files of one user: an administrator's, an auditor's, and a client's. */
struct own_files {
	struct path list[3];
	size_t count;
};

static void find_own_files(struct own_files *out)
{
	char path[PATH_MAX];
	const char *file = admin_conf_find(NULL, path);
	out->count = 0;
	if (file) {
		struct path auditor = path_join(path_parent(file).text, "auditor.conf");
		out->list[out->count++] = path_format("%s", file);
		if (strcmp(auditor.text, file) != 0 && path_exists(auditor))
			out->list[out->count++] = auditor;
	}

	/* Leave out the last place, which has the system's settings and not the user's. */
	for (size_t i = 0; i < CONFIG_PLACES - 1; i++) {
		struct config_candidate place;
		struct complaint ignored = { "" };
		if (config_place_look(i, &place, &ignored) == ERR_OK && !place.is_foreign) {
			out->list[out->count++] = path_format("%s", place.path);
			return;
		}
	}
}

/* Returns the last failure, and prints the earlier ones. Returns ERR_NOT_FOUND if no file has a
 * certificate that this command renews. It does not renew that of an administrator who is no
 * approver. */
static enum err renew_own_files(const struct own_files *files, const struct options *options,
                                struct complaint *complaint)
{
	enum err result = ERR_NOT_FOUND;
	for (size_t i = 0; i < files->count; i++) {
		const char *file = files->list[i].text;
		struct complaint why = { "" };
		enum err err = geteuid() == 0
		                       ? renew_found_file(file, options, WITH_APPROVERS, &why)
		                       : renew_file(file, options, WITH_APPROVERS, &why);

		bool has_failed = result != ERR_OK && result != ERR_NOT_FOUND;
		bool fails = err != ERR_OK && err != ERR_NOT_FOUND;
		if (fails && has_failed)
			command_failed(complaint);
		if (fails || result == ERR_NOT_FOUND)
			result = complain(complaint, err, "%s", why.text);
	}
	return result;
}

/* A user without files of their own gets those that the library would use. */
static enum err renew_user(const struct options *options, struct complaint *complaint)
{
	struct own_files files;
	find_own_files(&files);
	if (!files.count)
		return renew_file(NULL, options, WITH_APPROVERS, complaint);
	return renew_own_files(&files, options, complaint);
}

static bool has_node(void)
{
	glob_t found = { .gl_pathc = 0 };
	bool is_found = glob(SYSTEM_FOLDER "/{,*/}cratond.conf", GLOB_BRACE, NULL, &found) == 0;
	globfree(&found);
	return is_found;
}

static enum err renew_system(const struct options *options, struct complaint *complaint)
{
	/* This is the only job that root runs regularly on a node's host. */
	authority_note_update_all();

	glob_t found = { .gl_pathc = 0 };
	size_t renewable = 0, failed = 0;
	glob(SYSTEM_FOLDER "/{,*/}{craton,backup,auditor}.conf", GLOB_BRACE, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		enum err err = renew_found_file(found.gl_pathv[i], options, WITHOUT_APPROVERS,
		                                complaint);
		renewable += err != ERR_NOT_FOUND;
		if (err != ERR_OK && err != ERR_NOT_FOUND)
			failed += command_failed(complaint) == COMMAND_FAILED;
	}
	globfree(&found);

	/* Beside applications' certificates, root's own does not decide the exit code. */
	struct own_files own;
	find_own_files(&own);
	enum err of_root = renew_own_files(&own, options, complaint);
	if (!renewable && of_root != ERR_NOT_FOUND)
		return of_root;
	if (of_root != ERR_OK && of_root != ERR_NOT_FOUND)
		fprintf(stderr, "craton: warning: %s\n", complaint->text);

	/* On a node's host this is no error: the timer is still needed for
	 * authority_note_update_all. */
	if (!renewable && has_node()) {
		printf("This host has a node, and no certificate of a client to renew.\n");
		json_result_list("certificates");
		return ERR_OK;
	}
	if (!renewable)
		return complain(complaint, ERR_NOT_FOUND,
		                SYSTEM_FOLDER " has no certificate of a client, an auditor or a "
		                              "backup; name its settings with -c FILE");
	return failed ? complain(complaint, ERR_REFUSED, "%zu of %zu certificates failed", failed,
	                         renewable)
	              : ERR_OK;
}

COMMAND(client_renew_run)(const struct options *options, struct complaint *complaint)
{
	char path[PATH_MAX];
	bool is_named = options->conf || getenv("CRATON_ADMIN_CONF") || getenv("CRATON_CONF");

	enum err err;
	if (is_named)
		err = renew_file(admin_conf_find(options->conf, path), options, WITH_APPROVERS,
		                 complaint);
	else if (geteuid() != 0)
		err = renew_user(options, complaint);
	else
		err = renew_system(options, complaint);

	if (err != ERR_OK && json_array_size(json_result_list("certificates")))
		json_result_print();
	return err;
}
