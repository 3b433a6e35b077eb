/* Finds out whether a timer's command could renew, long before a certificate is due. The checks
 * ask no question, sign nothing and replace no file. */
#include "common/base/text/shell_word.h"
#include "common/base/write/access.h"
#include "common/wire/transport/tls_trust.h"
#include "tools/cli/certificate/renew_private.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void warn_of_obstacle(const struct complaint *obstacle)
{
	fflush(stdout);
	fprintf(stderr, "craton: warning: automatic renewal would fail: %s\n", obstacle->text);
}

enum err renew_require_ready(const struct options *options, bool is_ready,
                             struct complaint *complaint)
{
	if (is_ready || !options->strict)
		return ERR_OK;

	return complain(complaint, ERR_CONFIG,
	                "this command could not renew a certificate that is due; correct the cause "
	                "above, then repeat it");
}

/* ---- files */

static enum err check_folder_of(const char *path, struct complaint *complaint)
{
	struct path folder = path_parent(path_absolute(path).text);
	if (faccessat(AT_FDCWD, folder.text, W_OK | X_OK, AT_EACCESS) == 0)
		return ERR_OK;

	if (errno == EROFS)
		return complain(
			complaint, ERR_IO,
			"%s is read-only here; mount it for writing, or if a timer's sandbox "
			"protects it, run `systemctl edit` on the service and add "
			"ReadWritePaths=%s",
			folder.text, shell_word_quote(folder.text).text);
	return complain(complaint, ERR_IO,
	                "%s cannot be written: %s; run the command as a user who may write there",
	                folder.text, strerror(errno));
}

static bool can_keep_readers(const struct statx *file)
{
	bool keeps_group = file->stx_gid == getegid() || group_member(file->stx_gid);
	return geteuid() == 0 ||
	       file_access_keeps_readers(file->stx_mode, file->stx_uid == geteuid(), keeps_group);
}

static enum err check_replaceable(const char *path, struct complaint *complaint)
{
	struct statx file;
	if (file_check_links(path, complaint) != ERR_OK)
		return ERR_IO;
	if (statx(AT_FDCWD, path, 0, STATX_BASIC_STATS, &file) != 0)
		return complain(complaint, ERR_IO, "%s: %s", path, strerror(errno));

	if (file.stx_attributes & STATX_ATTR_MOUNT_ROOT)
		return complain(
			complaint, ERR_IO,
			"%s cannot be replaced, because it is mounted as a single file; mount "
			"its folder instead",
			path);
	if (file.stx_attributes & STATX_ATTR_IMMUTABLE)
		return complain(complaint, ERR_IO, "%s is immutable; run: chattr -i %s", path,
		                shell_word_quote(path).text);
	if (!can_keep_readers(&file))
		return complain(
			complaint, ERR_IO,
			"%s cannot be replaced, because this user cannot keep its owner and "
			"group; run the command as root",
			path);

	return check_folder_of(file_resolve(path).text, complaint);
}

static bool check_own_files(const char *certificate_file, const char *key_file)
{
	struct complaint obstacle;
	if (check_replaceable(key_file, &obstacle) == ERR_OK &&
	    check_replaceable(certificate_file, &obstacle) == ERR_OK)
		return true;

	warn_of_obstacle(&obstacle);
	return false;
}

/* The file of the authorities may belong to a company's PKI, and is then never replaced. */
bool renew_check_holder_ready(const struct holder_files *files)
{
	struct complaint obstacle;
	if (!check_own_files(files->certificate.text, files->key.text))
		return false;

	if (check_replaceable(files->authority.text, &obstacle) != ERR_OK)
		fprintf(stderr, "craton: warning: a planned change of authority would fail: %s\n",
		        obstacle.text);
	return true;
}

/* ---- the authority */

/* One member is enough, so that a captured one cannot make the check fail. */
static enum err check_cluster(const struct renew_job *job, struct complaint *complaint)
{
	bool has_answer = false;
	for (size_t i = 0; i < job->view.count; i++) {
		pki_certificates *chain = job->view.members[i].chain;
		if (chain && tls_trust_covers(job->changeover.trusted, chain))
			return ERR_OK;
		has_answer |= chain != NULL;
	}

	if (!has_answer)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s lacks the authority of the nodes; run the command as the user who has "
	                "this cluster's folder, or name that with --authority DIR",
	                job->view.folder.certificates);
}

/* A key that this run has opened is not opened again, since its passphrase may come from a pipe. A
 * key in a token needs its folder for the record of a refused PIN. */
static enum err check_key(const struct renew_job *job, const struct authority_files *files,
                          const struct authority *opened, struct complaint *complaint)
{
	char uri[AUTHORITY_URI_SIZE];
	if (authority_read_uri(files->key, uri) && check_folder_of(files->key, complaint) != ERR_OK)
		return ERR_IO;

	if (opened->key)
		return ERR_OK;
	return authority_check_unattended(files, job->options->passphrase_file, complaint);
}

static enum err check_signers(const struct renew_job *job, struct complaint *complaint)
{
	const struct changeover *changeover = &job->changeover;
	enum err err = check_cluster(job, complaint);
	if (err == ERR_OK && job->options->sign_command)
		err = renew_check_sign_command(job->options->sign_command, complaint);
	else if (err == ERR_OK)
		err = check_key(job, &changeover->present, &job->authority, complaint);

	/* In a planned change, the previous key signs the answers to the clients. */
	if (err == ERR_OK && !path_is_absent(changeover->planned.certificates) &&
	    !path_is_absent(changeover->previous.key))
		err = check_key(job, &changeover->previous, &changeover->signer, complaint);
	return err;
}

static bool check_admin(const struct renew_job *job)
{
	const struct admin *admin = job->view.admin;
	if (!admin->tls || job->options->operand)
		return true;
	if (renew_admin_has_files(&job->view))
		return check_own_files(admin->config.certificate_file, admin->config.key_file);

	fprintf(stderr,
	        "craton: warning: this command will not renew its own certificate %s; keep that "
	        "and its key as two files in %s\n",
	        admin->config.certificate_file, job->view.folder.folder);
	return true;
}

bool renew_check_authority_ready(const struct renew_job *job)
{
	struct complaint obstacle;
	bool is_ready = check_admin(job);

	/* A key that has failed in this run is reported already. */
	if (job->key_err != ERR_OK)
		return false;
	if (check_signers(job, &obstacle) == ERR_OK)
		return is_ready;

	warn_of_obstacle(&obstacle);
	return false;
}
