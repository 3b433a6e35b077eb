/* The steps of `craton client install`.
 *
 * Root's timer later renews the client's files. So only the key belongs to the application's user;
 * the folder, those above it and the settings are root's alone. */
#pragma once
#include "common/base/path.h"
#include "tools/cli/command.h"
#include "tools/cli/install/client_archive.h"
#include <sys/types.h>

struct client_install {
	const struct options *options;
	struct complaint *complaint;
	struct client_archive archive;

	/* The client's name, from its certificate. */
	const char *name;

	/* The client's folder and its craton.conf. Both are absolute, and free of links. */
	struct path folder, file;

	/* True if the library and the timer search that folder. */
	bool is_in_system;

	/* The owner of the key. `group` is -1 unless root shares the key with a group. */
	uid_t user;
	gid_t group;

	bool is_server;

	/* True if the archive was installed before, so that its files are not written again. */
	bool is_repeated;

	/* True once a file, a setting or a unit has changed. */
	bool has_changed;

	/* The craton.conf that the user's services found before the installation, or empty. */
	struct path earlier_file;

	/* True if the new folder gets the file CONFIG_DEFAULT_MARK. */
	bool is_default;

	/* The craton.conf that --add-to names, and the text to append to it. Each may be empty. */
	struct path listing_file, listing_text;
};

typedef enum err install_step(struct client_install *job);

/* ---- user.c */

/* Returns the user's name, or the number if there is none. */
struct path install_name_user(uid_t user);

/* Sets job->user from --user, the terminal or the archive. */
enum err install_choose_user(struct client_install *job);

/* Sets job->user and job->group to the owner of `key_file`. Fails if --user names another. */
enum err install_adopt_user(struct client_install *job, const char *key_file);

/* Sets job->is_server from the options or the terminal. */
enum err install_choose_server(struct client_install *job);

/* Runs `step` with the ids and groups of job->user. */
enum err install_run_as_user(struct client_install *job, install_step *step);

/* ---- folder.c */

/* Returns the folder of the installed clients, free of links. */
struct path install_locate_system(void);

/* Sets job->folder, job->file and job->is_in_system. */
enum err install_choose_folder(struct client_install *job);

/* Fails if this process is root's, and another user could change `path` or a folder above it. */
enum err install_check_protected(const char *path, struct complaint *complaint);

/* Works like install_check_protected, but the file itself may belong to another user. */
enum err install_check_replaceable(const char *file, struct complaint *complaint);

/* Fails unless job->folder is missing or empty. */
enum err install_check_free(const struct client_install *job);

/* Sets [recovery] wait in `file` to 5 minutes for a server, and otherwise to 0. */
enum err install_write_wait(const struct client_install *job, const char *file);

/* Creates job->folder with all its files in one durable step. */
enum err install_create_folder(struct client_install *job);

/* ---- backup_job.c */

/* Writes the files of a backup job's archive into job->folder, and sets job->user. */
enum err install_create_backup_job(struct client_install *job);

/* ---- system_units.c */

/* Switches the renewal timer on and runs it once, or says how else to renew the certificate. */
void install_arrange_renewal(struct client_install *job);

/* Switches the backup units on and waits for a first backup, or says how else to take backups. */
enum err install_arrange_backups(struct client_install *job);

/* ---- other_clients.c */

/* Ensures that the user's programs will find the same settings as before, if they find any. Sets
 * job->is_default if they find none. */
enum err install_keep_default(struct client_install *job);

/* Checks the client that --add-to names, and adopts its user. It changes no file. */
enum err install_prepare_listing(struct client_install *job);

/* Lists the new client in that client's settings. */
enum err install_write_listing(struct client_install *job);

/* Returns the craton.conf that this process finds, or an empty path if it can use none. */
struct path install_find_settings(void);

/* ---- replacement.c */

/* Returns true if job->folder has the archive's certificate, or a newer one of the same client, as
 * after a renewal. */
bool install_is_repeated(const struct client_install *job);

/* Gives the client in job->folder the archive's certificates and key, unless job->is_repeated, and
 * applies the options to its settings. An interruption leaves files that fit together. */
enum err install_replace_files(struct client_install *job);

/* ---- slot_ids.c */

/* Chooses and records the id under which the new client is listed in job->listing_file. It also
 * writes the ids of that file's sections that have none. The caller holds the file's lock. */
enum err install_give_slot_id(const struct client_install *job, uint32_t *id);
