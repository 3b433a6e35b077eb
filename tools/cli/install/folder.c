/* Chooses the folder of a client, and creates it. */
#include "common/base/config/config_edit.h"
#include "common/base/write/draft.h"
#include "common/wire/client_config_search.h"
#include "tools/cli/certificate/renew_files.h"
#include "tools/cli/install/install_private.h"
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- choosing */

/* Resolves the part of the path that exists. A link that root may not follow stays in it. */
static struct path resolve_folder(const char *folder)
{
	struct path whole = path_absolute(folder), existing = whole;
	while (!path_exists(existing)) {
		char *slash = strrchr(existing.text, '/');
		if (!slash)
			return whole;
		*slash = '\0';
	}
	return path_format("%s%s", file_resolve(existing.text).text,
	                   whole.text + strlen(existing.text));
}

struct path install_locate_system(void)
{
	return resolve_folder(path_parent(config_system_file).text);
}

/* The kernel's limit for the links in one path. */
#define LINKS_MAX 40

static bool is_protected(const char *path, const struct stat *status, bool is_replaced)
{
	/* The owner of a file cannot exchange it for a link, except in a folder like /tmp. */
	struct stat parent;
	if (is_replaced && S_ISREG(status->st_mode) && stat(path_parent(path).text, &parent) == 0)
		return status->st_uid == 0 || !(parent.st_mode & S_ISVTX);

	bool is_sticky = S_ISDIR(status->st_mode) && (status->st_mode & S_ISVTX);
	bool is_shared = status->st_mode & (status->st_gid ? S_IWGRP | S_IWOTH : S_IWOTH);
	return status->st_uid == 0 && (!is_shared || is_sticky || S_ISLNK(status->st_mode));
}

/* Checks each part of the absolute `path`, and of the targets of its links. */
static enum err check_path(const char *path, bool is_replaced, unsigned *link_count,
                           struct complaint *complaint)
{
	for (struct path at = path_format("%s", path); strlen(at.text) > 1;
	     at = path_parent(at.text)) {
		struct stat status;
		if (lstat(at.text, &status) != 0)
			continue;
		if (!is_protected(at.text, &status, is_replaced))
			return complain(
				complaint, ERR_REFUSED,
				"another user can change %s, and so redirect root's writes; "
				"let only root write there, or run the command as that user "
				"with --folder",
				at.text);

		struct path target = { "" };
		if (readlink(at.text, target.text, sizeof target.text - 1) < 0)
			continue;
		if (++*link_count > LINKS_MAX)
			return complain(complaint, ERR_REFUSED, "%s: %s", at.text, strerror(ELOOP));

		if (*target.text != '/')
			target = path_join(path_parent(at.text).text, target.text);
		if (check_path(path_absolute(target.text).text, is_replaced, link_count,
		               complaint) != ERR_OK)
			return ERR_REFUSED;
	}
	return ERR_OK;
}

enum err install_check_protected(const char *path, struct complaint *complaint)
{
	unsigned link_count = 0;
	return geteuid() == 0 ? check_path(path, false, &link_count, complaint) : ERR_OK;
}

enum err install_check_replaceable(const char *file, struct complaint *complaint)
{
	unsigned link_count = 0;
	return geteuid() == 0 ? check_path(file, true, &link_count, complaint) : ERR_OK;
}

/* The search skips hidden folders, and the package craton-kmip has the folder kmip. */
static bool is_folder_name(const char *name)
{
	return *name != '.' && !strchr(name, '/') && strcmp(name, "kmip") != 0 &&
	       !strstr(name, ".conf");
}

struct folder_search {
	const char *certificate_name;
	struct path folder;
	size_t count;
};

static void look_for_certificate(void *context, const struct installed_client *client)
{
	struct folder_search *search = context;
	struct path folder = path_parent(client->file);
	if (path_exists(path_join(folder.text, search->certificate_name))) {
		search->folder = folder;
		search->count++;
	}
}

/* Finds a client also if it was unpacked by hand, or installed under another name. */
static bool find_installed_folder(const struct client_install *job, struct path *out)
{
	struct folder_search search = { .certificate_name = job->archive.config.certificate_file };
	if (!path_is_absent(config_system_file))
		look_for_certificate(&search,
		                     &(struct installed_client){ .file = config_system_file });
	config_visit_installed(look_for_certificate, &search);

	if (search.count == 1)
		*out = search.folder;
	return search.count == 1;
}

enum err install_choose_folder(struct client_install *job)
{
	const char *given = job->options->folder;
	struct path system = install_locate_system();
	struct path folder = given ? path_format("%s", given) : path_join(system.text, job->name);
	if (!given && job->archive.is_backup)
		folder = system;

	bool is_chosen = given || job->archive.is_backup ||
	                 (job->options->replace && find_installed_folder(job, &folder));
	if (!is_chosen && !is_folder_name(job->name))
		return complain(job->complaint, ERR_CONFIG,
		                "the name %s is reserved in %s; choose the client's folder with "
		                "--folder %s/NAME",
		                job->name, system.text, system.text);

	job->folder = resolve_folder(folder.text);
	job->file = path_join(job->folder.text, job->archive.settings_name);
	if (!*folder.text || strlen(job->folder.text) > PATH_MAX / 2 ||
	    strstr(job->file.text, "/../"))
		return complain(job->complaint, ERR_CONFIG,
		                "--folder needs a path of 1 to %d bytes, without \"..\"",
		                PATH_MAX / 2);

	bool is_below = strcmp(path_parent(job->folder.text).text, system.text) == 0;
	job->is_in_system = (is_below && *basename(job->folder.text) != '.') ||
	                    strcmp(job->folder.text, system.text) == 0;
	if (job->is_in_system && geteuid() != 0 && access(system.text, W_OK) != 0)
		return complain(
			job->complaint, ERR_REFUSED,
			"only root can write to %s; use sudo, or --folder ~/.config/craton for "
			"your own programs",
			system.text);
	return file_check_links(job->folder.text, job->complaint);
}

static bool is_empty_folder(const char *path)
{
	DIR *folder = opendir(path);
	if (!folder)
		return false;

	const struct dirent *entry = readdir(folder);
	while (entry && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0))
		entry = readdir(folder);

	bool is_empty = !entry;
	closedir(folder);
	return is_empty;
}

enum err install_check_free(const struct client_install *job)
{
	const char *folder = job->folder.text;
	struct stat status;
	if (lstat(folder, &status) != 0 || is_empty_folder(folder))
		return ERR_OK;

	const char *holder = "other files;";
	if (path_exists(path_join(folder, "cratond.conf")))
		holder = "a node;";
	else if (path_exists(path_join(folder, job->archive.config.certificate_file)))
		holder = "a client of this name; replace its certificate with --replace, or";
	else if (path_exists(job->file))
		holder = "another client;";
	return complain(job->complaint, ERR_CONFIG,
	                "%s is taken by %s choose another folder with --folder %s/NAME", folder,
	                holder, install_locate_system().text);
}

/* ---- creating */

static enum err report_unwritten(const struct client_install *job)
{
	return complain(job->complaint, ERR_IO,
	                "%s cannot be created: %s; correct that, or choose another --folder",
	                job->folder.text, file_strerror(errno));
}

enum err install_write_wait(const struct client_install *job, const char *file)
{
	if (!job->is_server && !config_find(file, "recovery", "wait", NULL, 0))
		return ERR_OK;

	return config_set(file, "recovery", "wait", job->is_server ? "5m" : "0s", NULL,
	                  job->complaint);
}

static enum err write_key(const struct client_install *job, const char *draft)
{
	struct secret *text = NULL;
	enum err err = pki_key_encode(job->archive.key, &text, job->complaint);
	if (err != ERR_OK)
		return err;

	struct path path = path_join(draft, job->archive.config.key_file);
	unsigned mode = job->group == (gid_t)-1 ? 0600 : 0640;
	const struct file_options options = { .access = { mode, job->user, job->group,
		                                          FILE_SET_OWNER } };
	err = file_save(path.text, (struct bytes){ text->data, text->size }, &options, NULL);
	if (err != ERR_OK)
		(void)report_unwritten(job); /* only the text is needed */
	secret_destroy(text);
	return err;
}

static enum err write_settings(const struct client_install *job, const char *draft)
{
	const struct client_archive *archive = &job->archive;
	struct path file = path_join(draft, "craton.conf");
	if (file_write(file.text, archive->settings.data, archive->settings.size, 0644) != ERR_OK)
		return report_unwritten(job);

	bool is_waiting = archive->config.recovery_wait_ms > 0;
	if (is_waiting != job->is_server && install_write_wait(job, file.text) != ERR_OK)
		return ERR_IO;

	/* Only the syntax has been checked so far. Read the file as the library will. */
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	enum err err = client_config_read(file.text, &config, &warnings, job->complaint);
	client_config_release(&config);
	return err;
}

static enum err fill_draft(const struct client_install *job, const char *draft)
{
	const struct client_archive *archive = &job->archive;
	struct path authority = path_join(draft, archive->config.authority_file);
	struct path certificate = path_join(draft, archive->config.certificate_file);
	struct path mark = path_join(draft, CONFIG_DEFAULT_MARK);

	enum err err = write_settings(job, draft);
	if (err == ERR_OK)
		err = pki_certificates_save(archive->authorities, authority.text, job->complaint);
	if (err == ERR_OK)
		err = pki_certificates_save(archive->chain, certificate.text, job->complaint);
	if (err == ERR_OK && job->is_default && file_write(mark.text, "", 0, 0644) != ERR_OK)
		err = report_unwritten(job);
	return err == ERR_OK ? write_key(job, draft) : err;
}

/* In a folder like /tmp, another user may have put a link or a folder under the draft's name. */
static void remove_draft(const char *draft)
{
	struct stat status;
	if (lstat(draft, &status) != 0 || !S_ISDIR(status.st_mode) || status.st_uid != geteuid())
		return;

	DIR *folder = opendir(draft);
	if (!folder)
		return;
	for (const struct dirent *entry = readdir(folder); entry; entry = readdir(folder))
		unlinkat(dirfd(folder), entry->d_name, 0);
	closedir(folder);
	rmdir(draft);
}

/* The search and the timer skip the draft, because its name begins with a dot. */
static enum err create_folder_locked(const struct client_install *job, const char *parent)
{
	struct path draft = path_join(parent, ".craton-install");
	remove_draft(draft.text);
	if (mkdir(draft.text, 0755) != 0)
		return report_unwritten(job);

	enum err err = fill_draft(job, draft.text);
	if (err == ERR_OK && file_rename(draft.text, job->folder.text) != ERR_OK) {
		err = report_unwritten(job);

		/* If the rename succeeded but its sync failed, undo the rename. */
		if (!path_exists(draft))
			/* `err` is the error to report. */
			(void)file_rename(job->folder.text, draft.text);
	}
	remove_draft(draft.text);
	return err;
}

enum err install_create_folder(struct client_install *job)
{
	struct path parent = path_parent(job->folder.text);
	enum err err = install_check_protected(parent.text, job->complaint);
	if (err != ERR_OK)
		return err;
	if (file_make_folder(parent.text, 0755) != ERR_OK)
		return report_unwritten(job);

	/* The checks are repeated, because another process may have created one of the folders. */
	int lock;
	err = renew_lock_file(parent.text, &lock, job->complaint);
	if (err == ERR_OK)
		err = install_check_protected(parent.text, job->complaint);
	if (err == ERR_OK)
		err = install_check_free(job);
	if (err == ERR_OK)
		err = install_keep_default(job);
	if (err == ERR_OK)
		err = create_folder_locked(job, parent.text);
	close(lock);
	return err;
}
