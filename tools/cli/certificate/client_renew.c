/* craton client renew: finds the settings files of this host, and renews the certificate of
 * each. */
#include "tools/cli/approval/approval.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/certificate/renew_private.h"
#include "tools/admin/learned_members.h"
#include "common/pki/authority_note.h"
#include "common/pki/renewal_request.h"
#include <glob.h>
#include <stdlib.h>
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

/* Root may be an approver too. Returns ERR_NOT_FOUND if it is none. */
static enum err renew_roots_own(const struct options *options, struct complaint *complaint)
{
	char path[PATH_MAX];
	const char *file = admin_conf_find(NULL, path);
	return file ? renew_found_file(file, options, WITH_APPROVERS, complaint) : ERR_NOT_FOUND;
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
	enum err of_root = renew_roots_own(options, complaint);
	if (!renewable && of_root != ERR_NOT_FOUND)
		return of_root;
	if (of_root != ERR_OK && of_root != ERR_NOT_FOUND)
		fprintf(stderr, "craton: warning: %s\n", complaint->text);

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
	if (is_named || geteuid() != 0)
		err = renew_file(admin_conf_find(options->conf, path), options, WITH_APPROVERS,
		                 complaint);
	else
		err = renew_system(options, complaint);

	if (err != ERR_OK && json_array_size(json_result_list("certificates")))
		json_result_print();
	return err;
}
