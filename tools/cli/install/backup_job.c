/* Installs the certificate of the backup job. Its files lie beside others, in the system's folder,
 * where `craton certificate issue --output` would write them. */
#include "tools/cli/credentials/issue_output.h"
#include "tools/cli/install/install_private.h"
#include <string.h>
#include <unistd.h>

#define BACKUP_USER "craton"

/* The units run as BACKUP_USER, who comes with their package. */
static enum err choose_owner(struct client_install *job)
{
	if (job->options->user || geteuid() != 0)
		return install_choose_user(job);
	if (output_find_user(BACKUP_USER, &job->user))
		return ERR_OK;

	return complain(job->complaint, ERR_CONFIG,
	                "this host has no user " BACKUP_USER
	                ", who takes the backups; install the package cratond first");
}

/* Accepts only the usual file names, because any other could overwrite another client's files. */
static enum err check_names(const struct client_install *job, const struct issue_output *output)
{
	const struct client_config *config = &job->archive.config;
	if (strcmp(config->authority_file, "authority.pem") == 0 &&
	    strcmp(config->certificate_file, path_format("%s.pem", output->stem).text) == 0 &&
	    strcmp(config->key_file, path_format("%s.key", output->stem).text) == 0)
		return ERR_OK;

	return complain(job->complaint, ERR_CONFIG,
	                "%s: backup.conf names other files than `craton certificate issue` writes; "
	                "use that command's archive",
	                job->options->operand);
}

static enum err write_files(struct client_install *job, struct issue_output *output,
                            const struct secret *key)
{
	const struct client_archive *archive = &job->archive;
	const struct client_config *config = &archive->config;
	output_add(output, config->certificate_file, "", OUTPUT_ROLE_CERTIFICATE,
	           client_archive_get_file(archive, config->certificate_file));
	output_add(output, config->key_file, "", OUTPUT_ROLE_KEY,
	           (struct bytes){ key->data, key->size });
	output_add(output, config->authority_file, "", OUTPUT_ROLE_AUTHORITY,
	           client_archive_get_file(archive, config->authority_file));
	output_add(output, archive->settings_name, "", OUTPUT_ROLE_SETTINGS, archive->settings);

	if (output_make_folder(output, job->complaint) != ERR_OK)
		return ERR_IO;
	if (output_check(output, NULL) != ERR_OK)
		return complain(job->complaint, ERR_CONFIG,
		                "%s cannot be written, or has another authority.pem or other files "
		                "of %s; check the archive, or add --force to replace them",
		                job->folder.text, output->stem);
	return output_write(output, archive->chain, archive->key, job->complaint);
}

enum err install_create_backup_job(struct client_install *job)
{
	if (path_exists(job->file) && !job->options->force)
		return complain(
			job->complaint, ERR_CONFIG,
			"%s exists, with another certificate; add --replace for a new one of "
			"the same name, or --force",
			job->file.text);

	enum err err = install_check_protected(job->folder.text, job->complaint);
	if (err == ERR_OK)
		err = choose_owner(job);
	if (err != ERR_OK)
		return err;

	struct issue_output output;
	struct secret *key = NULL;
	struct path user = install_name_user(job->user);
	err = output_init(&output, job->folder.text, &job->archive.description.identity, user.text,
	                  job->options->force, job->complaint);
	if (err == ERR_OK && output.form != OUTPUT_FOLDER)
		err = complain(job->complaint, ERR_CONFIG,
		               "%s is named like a file; choose another --folder", output.path);
	if (err == ERR_OK)
		err = check_names(job, &output);
	if (err == ERR_OK)
		err = pki_key_encode(job->archive.key, &key, job->complaint);
	if (err == ERR_OK)
		err = write_files(job, &output, key);

	secret_destroy(key);
	return err;
}
