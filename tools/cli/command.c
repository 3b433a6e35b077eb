/* Helpers for all commands: finding an administrator's settings, and reporting a failure. */
#include "common/base/terminal/advice.h"
#include "tools/cli/advice.h"
#include "tools/cli/command.h"
#include "common/pki/authority.h"
#include <stdlib.h>
#include <unistd.h>

/* ---- an administrator's settings file */

static const char *named_authority;

void admin_conf_set_authority(const char *folder)
{
	named_authority = folder;
}

static const char *read_variable(const char *name)
{
	const char *value = getenv(name);
	return value && *value ? value : NULL;
}

static bool find_file(const char *folder, const char *name, char path[PATH_MAX])
{
	return snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX &&
	       access(path, F_OK) == 0;
}

const char *admin_conf_find(const char *given, char path[PATH_MAX])
{
	char usual[PATH_MAX];
	const char *file = given ? given : read_variable("CRATON_ADMIN_CONF");
	const char *folder = named_authority ? named_authority : read_variable("CRATON_AUTHORITY");
	if (file || read_variable("CRATON_CONF"))
		return file;
	if (!folder && authority_default_folder(usual, &(struct complaint){ "" }) != ERR_OK)
		return NULL;
	folder = folder ? folder : usual;
	return find_file(folder, "admin.conf", path) || find_file(folder, "auditor.conf", path)
	               ? path
	               : NULL;
}

enum err admin_conf_open(const char *given, enum identity_kind other_role, struct admin *admin,
                         struct complaint *complaint)
{
	char path[PATH_MAX];
	const char *file = admin_conf_find(given, path);
	enum err err = admin_open(file, other_role, admin, complaint);
	if (err == ERR_OK && admin->tls)
		advice_note_role(tls_identity(admin->tls)->kind);

	if (err == ERR_OK || file || getenv("CRATON_CONF"))
		return err;
	return complain(complaint, err, "%s. %s", complaint->text, advice_find_settings());
}

/* ---- commands */

int command_failed(const struct complaint *complaint)
{
	fprintf(stderr, "craton: %s\n", complaint->text);
	return COMMAND_FAILED;
}

int command_run_plain(const struct options *options, plain_command *command)
{
	struct complaint complaint = { "" };
	enum err err = command(options, &complaint);
	if (err != ERR_OK && *complaint.text)
		command_failed(&complaint);
	return err == ERR_OK ? COMMAND_OK : err == ERR_USAGE ? COMMAND_USAGE : COMMAND_FAILED;
}

enum err command_run(const struct options *options, enum command_view view, admin_command *command,
                     struct complaint *complaint)
{
	struct admin admin;
	enum err err = admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, complaint);
	if (err != ERR_OK)
		return err;
	admin.needs_current = view == CURRENT_VIEW;
	err = command(&admin, options, complaint);
	if (err != ERR_OK)
		admin_explain_unresolved(&admin, complaint);
	admin_warn_if_stale(&admin);
	admin_close(&admin);
	return err;
}
