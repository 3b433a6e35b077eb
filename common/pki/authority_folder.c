/* The search for the authority's files. */
#include "common/base/path.h"
#include "common/base/terminal/advice.h"
#include "common/pki/authority.h"
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool join_path(char out[PATH_MAX], const char *folder, const char *name)
{
	return snprintf(out, PATH_MAX, "%s/%s", folder, name) < PATH_MAX;
}

static bool is_present(const char *path)
{
	return access(path, F_OK) == 0;
}

enum err authority_default_folder(char folder[PATH_MAX], struct complaint *complaint)
{
	const char *home = secure_getenv("HOME");
	struct stat status;
	/* `sudo -E` keeps the caller's HOME */
	if (!home || !*home || (stat(home, &status) == 0 && status.st_uid != geteuid())) {
		const struct passwd *user = getpwuid(geteuid());
		home = user ? user->pw_dir : "";
	}
	if (*home && join_path(folder, strcmp(home, "/") == 0 ? "" : home, "craton-authority"))
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "this user has no home folder for the authority; name a folder with "
	                "--authority DIR");
}

enum err authority_locate(const char *folder, struct authority_files *out,
                          struct complaint *complaint)
{
	static const struct {
		const char *certificates, *key;
	} layouts[] = {
		{ "authority.pem", "authority.key" },
		{ "authority/certificate.pem", "authority/key.pem" }, /* a dev cluster */
		{ "certificate.pem", "key.pem" }, /* its folder authority/, named directly */
	};
	size_t size = strlen(folder);
	while (size > 1 && folder[size - 1] == '/')
		size--;
	if (!size)
		return complain(complaint, ERR_CONFIG,
		                "the name of the authority's folder is empty");
	snprintf(out->folder, sizeof out->folder, "%.*s", (int)size, folder);
	const char *slash = strrchr(out->folder, '/');
	size_t count = strcmp(slash ? slash + 1 : out->folder, "authority") == 0 ? 3 : 2,
	       chosen = 0;
	while (chosen < count &&
	       !(join_path(out->certificates, out->folder, layouts[chosen].certificates) &&
	         is_present(out->certificates)))
		chosen++;
	chosen %= count;
	if (!join_path(out->certificates, out->folder, layouts[chosen].certificates) ||
	    !join_path(out->key, out->folder, layouts[chosen].key))
		return complain(complaint, ERR_CONFIG,
		                "the name of the authority's folder is too long");
	return ERR_OK;
}

static enum err find_named(const char *folder, const char *origin, struct authority_files *out,
                           struct complaint *complaint)
{
	enum err err = authority_locate(folder, out, complaint);
	if (err == ERR_OK && !is_present(out->certificates))
		return complain(complaint, ERR_CONFIG,
		                "%s: %s; %s must name the authority's folder", out->certificates,
		                strerror(errno), origin);
	return err;
}

/* An application's settings lie beside an authority.pem too, so the key decides. */
static bool find_beside(const char *settings_file, struct authority_files *out)
{
	return authority_locate(path_parent(settings_file).text, out, NULL) == ERR_OK &&
	       is_present(out->certificates) && is_present(out->key);
}

enum err authority_find(const char *given, const char *settings_file, struct authority_files *out,
                        struct complaint *complaint)
{
	const char *variable = secure_getenv("CRATON_AUTHORITY");
	if (given)
		return find_named(given, "--authority", out, complaint);
	if (variable && *variable)
		return find_named(variable, "CRATON_AUTHORITY", out, complaint);
	if (settings_file && find_beside(settings_file, out))
		return ERR_OK;
	char folder[PATH_MAX];
	if (authority_default_folder(folder, NULL) == ERR_OK &&
	    authority_locate(folder, out, NULL) == ERR_OK && is_present(out->certificates))
		return ERR_OK;
	if (!settings_file && authority_default_folder(folder, NULL) == ERR_OK &&
	    !is_present(folder))
		return complain(complaint, ERR_NOT_FOUND,
		                "no authority was found; name its folder with --authority DIR. %s",
		                advice_find_settings());
	return complain(complaint, ERR_NOT_FOUND,
	                "no authority was found beside the settings or in ~/craton-authority; name "
	                "its folder with --authority DIR");
}
