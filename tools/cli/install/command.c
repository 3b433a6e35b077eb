/* craton client install: the order of its steps, and the report. */
#include "common/base/file.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/certificate/renew_files.h"
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/doctor/doctor.h"
#include "tools/cli/install/install_private.h"
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- the archive */

static enum err read_archive(const char *path, struct buf *data, struct complaint *complaint)
{
	int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
	enum err err = fd < 0 ? ERR_IO : file_read_all(fd, data);
	if (err != ERR_OK)
		complaint_set(complaint, "%s: %s; name the archive that `craton client add` wrote",
		              path,
		              err == ERR_TOO_BIG ? "it is larger than 4 MiB" : strerror(errno));

	close(fd);
	return err;
}

static enum err load_key(struct client_install *job)
{
	const struct options *options = job->options;
	struct client_archive *archive = &job->archive;
	if (archive->key && options->key)
		return complain(job->complaint, ERR_CONFIG, "%s has a key; leave out --key",
		                options->operand);
	if (options->key)
		return pki_key_load(options->key, options->passphrase_file, &archive->key,
		                    job->complaint);
	if (archive->key || options->replace)
		return ERR_OK;

	return complain(job->complaint, ERR_CONFIG,
	                "%s has no key; name the key of its signing request with --key FILE",
	                options->operand);
}

static enum err verify_certificate(const struct client_install *job)
{
	const struct client_archive *archive = &job->archive;
	const char *source = job->options->operand;
	if (archive->key && !pki_chain_has_key(archive->chain, archive->key))
		return complain(
			job->complaint, ERR_CONFIG,
			"%s: the certificate is for another key; use the key of its signing "
			"request, or a new archive from `craton client add`",
			source);

	/* The archive's certificate may have expired since its successor was installed. */
	if (job->is_repeated)
		return ERR_OK;

	const struct identity role = { .kind = archive->is_backup ? IDENTITY_BACKUP
		                                                  : IDENTITY_CLIENT };
	return pki_chain_verify(archive->chain, archive->authorities, &role, source,
	                        job->complaint);
}

/* ---- the files */

static enum err create_client(struct client_install *job)
{
	enum err err = install_check_free(job);
	if (err == ERR_OK)
		err = job->options->add_to ? install_prepare_listing(job)
		                           : install_choose_user(job);
	if (err == ERR_OK)
		err = install_choose_server(job);
	return err == ERR_OK ? install_create_folder(job) : err;
}

static enum err write_files(struct client_install *job)
{
	if (job->options->replace || job->is_repeated)
		return install_replace_files(job);

	job->has_changed = true;
	return job->archive.is_backup ? install_create_backup_job(job) : create_client(job);
}

static void report_files(const struct client_install *job)
{
	const struct client_archive *archive = &job->archive;
	struct path user = install_name_user(job->user);
	const char *verb = job->options->replace ? "Replaced the certificate and key of"
	                                         : "Installed";
	printf("%s %s %s in %s, for user %s.\n",
	       job->is_repeated ? "Kept the certificate and key of" : verb,
	       archive->is_backup ? "backup job" : "client", job->name, job->folder.text,
	       user.text);
	for (size_t i = 0; i < archive->count; i++)
		if (!client_archive_uses_file(archive, archive->files[i].name))
			printf("Left out %s, which the settings do not name.\n",
			       archive->files[i].name);

	if (job->is_server)
		printf("It waits for the cluster. systemd ends a start after 90 seconds, so give "
		       "its service TimeoutStartSec=6min.\n");
	if (archive->user && strcmp(job->options->operand, "-") != 0)
		printf("Delete %s and its copies, because they hold the key.\n",
		       job->options->operand);
	else if (archive->user)
		printf("Delete the archive and its copies, because they hold the key.\n");

	json_put_text(json_result(), "name", job->name);
	json_put_text(json_result(), "conf", job->file.text);
	json_put_text(json_result(), "user", user.text);
	json_put_bool(json_result(), "server", job->is_server);
}

/* ---- the user's view */

/* Returns the craton.conf with which the application starts. */
static const char *get_application_file(const struct client_install *job)
{
	return job->options->add_to ? job->listing_file.text : job->file.text;
}

static bool is_new_slot_usable(const struct client_install *job, const struct doctor *doctor)
{
	if (!job->options->add_to)
		return doctor->is_usable;

	for (size_t i = 0; i < doctor->further_count; i++) {
		struct path file = file_resolve(doctor->config.clients[i].file);
		if (strcmp(file.text, job->file.text) == 0)
			return doctor->further[i]->is_usable;
	}
	return false;
}

static void report_search(const struct client_install *job)
{
	const char *wanted = get_application_file(job);
	struct path found = install_find_settings();
	bool is_found = strcmp(found.text, wanted) == 0;
	json_put_bool(json_result(), "found", is_found);
	if (is_found || job->options->replace || job->is_repeated)
		return;

	fflush(stdout);
	fprintf(stderr,
	        "craton: warning: programs of user %s %s%s; start this application with "
	        "CRATON_CONF=%s\n",
	        install_name_user(job->user).text,
	        *found.text ? "still use " : "do not find this client", found.text,
	        shell_word_quote(wanted).text);
}

static enum err examine_as_user(struct client_install *job)
{
	report_search(job);
	fflush(stdout);
	struct doctor *doctor = doctor_examine(get_application_file(job), NULL);
	if (!doctor)
		return complain(job->complaint, ERR_NO_MEMORY, "out of memory");

	printf("\n");
	doctor_print(stdout, doctor);
	fflush(stdout);
	json_put(json_result(), "doctor", doctor_to_json(doctor));
	bool is_usable = is_new_slot_usable(job, doctor);
	doctor_destroy(doctor);
	if (is_usable)
		return ERR_OK;

	json_result_print();
	return complain(job->complaint, ERR_CONFIG,
	                "the client is installed; correct the errors above, then run as user %s: "
	                "craton doctor -c %s",
	                install_name_user(job->user).text,
	                shell_word_quote(get_application_file(job)).text);
}

/* ---- the command */

static enum err install_client(struct client_install *job)
{
	const struct options *options = job->options;
	if (job->archive.is_backup && (options->add_to || options->server))
		return complain(job->complaint, ERR_CONFIG,
		                "%s is for the backup job; leave out --add-to and --server",
		                options->operand);

	job->name = job->archive.description.identity.name;
	enum err err = load_key(job);
	if (err == ERR_OK)
		err = install_choose_folder(job);
	if (err != ERR_OK)
		return err;

	job->is_repeated = !job->options->replace && install_is_repeated(job);
	err = verify_certificate(job);
	if (err == ERR_OK)
		err = write_files(job);
	if (err != ERR_OK)
		return err;

	report_files(job);
	if (job->options->add_to && install_write_listing(job) != ERR_OK)
		return ERR_IO;

	install_arrange_renewal(job);
	if (job->archive.is_backup)
		err = install_arrange_backups(job);
	json_put_bool(json_result(), "changed", job->has_changed);
	if (job->archive.is_backup)
		return err;

	const struct passwd *user = getpwuid(job->user);
	if (user)
		setenv("HOME", user->pw_dir, 1);
	return install_run_as_user(job, examine_as_user);
}

COMMAND(client_install_run)(const struct options *options, struct complaint *complaint)
{
	if (options->server && options->no_server)
		return complain(complaint, ERR_USAGE, "give only one of --server and --no-server");

	/* The application's service has none of the caller's variables. */
	unsetenv("CRATON_CONF");
	unsetenv("XDG_CONFIG_HOME");
	unsetenv("HOME");
	mode_t mask = umask(022);

	struct client_install job = {
		.options = options, .complaint = complaint, .user = (uid_t)-1, .group = (gid_t)-1
	};
	struct buf data;
	buf_init(&data, CLIENT_ARCHIVE_SIZE_MAX);
	enum err err = read_archive(options->operand, &data, complaint);
	if (err == ERR_OK)
		err = client_archive_parse((struct bytes){ data.data, data.size }, options->operand,
		                           &job.archive, complaint);
	if (err == ERR_OK)
		err = install_client(&job);

	client_archive_finish(&job.archive);
	buf_finish(&data);
	umask(mask);
	return err;
}
