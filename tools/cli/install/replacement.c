/* craton client install for a client that is installed already: the same archive again, or with
 * --replace new certificates and a new key. */
#include "common/base/text/shell_word.h"
#include "common/base/write/place.h"
#include "common/pki/authority_change.h"
#include "tools/cli/certificate/renew_files.h"
#include "tools/cli/install/install_private.h"
#include <openssl/x509.h>
#include <string.h>
#include <unistd.h>

#define MISMATCH_NEWER "a newer certificate than the archive"

struct present_client {
	struct client_config config;
	struct path authority_file, certificate_file, key_file;

	/* Each is NULL if its file is damaged. */
	pki_certificates *authorities, *chain;
};

static enum err read_settings(struct client_install *job, struct present_client *present)
{
	struct config_warnings warnings = { .count = 0 };
	if (!path_exists(job->file))
		return complain(
			job->complaint, ERR_NOT_FOUND,
			"%s has no client; leave out --replace, or name the client's folder "
			"with --folder",
			job->folder.text);

	enum err err = install_check_protected(job->file.text, job->complaint);
	if (err == ERR_OK)
		err = client_config_read(job->file.text, &present->config, &warnings,
		                         job->complaint);
	if (err != ERR_OK)
		return err;
	if (!present->config.key_file)
		return complain(job->complaint, ERR_CONFIG,
		                "%s has no [tls] section; name the client's folder with --folder",
		                job->file.text);

	const struct client_config *config = &present->config;
	if (install_check_replaceable(config->authority_file, job->complaint) != ERR_OK ||
	    install_check_replaceable(config->certificate_file, job->complaint) != ERR_OK ||
	    install_check_replaceable(config->key_file, job->complaint) != ERR_OK)
		return ERR_REFUSED;

	present->authority_file = file_resolve(present->config.authority_file);
	present->certificate_file = file_resolve(present->config.certificate_file);
	present->key_file = file_resolve(present->config.key_file);
	return ERR_OK;
}

static bool has_common_member(const struct client_config *one, const struct client_config *other)
{
	for (size_t i = 0; i < one->member_count; i++)
		for (size_t j = 0; j < other->member_count; j++)
			if (strcmp(one->members[i].address_text, other->members[j].address_text) ==
			    0)
				return true;
	return false;
}

/* Returns the reason why the archive would stop the application or its renewal, or NULL. */
static const char *find_mismatch(const struct client_archive *archive,
                                 const struct present_client *present)
{
	struct pki_description installed;
	if (!present->chain || pki_chain_describe(present->chain, "", &installed, NULL) != ERR_OK)
		return "a certificate that cannot be read";
	if (strcmp(installed.identity.name, archive->description.identity.name) != 0)
		return "a client of another name";
	if (!authority_list_has_any(present->authorities, archive->authorities) &&
	    !has_common_member(&present->config, &archive->config))
		return "a client of another cluster";

	/* Both dates are compared, because a certificate with a short lifetime is backdated less,
	 * and so may begin later than a newer one. */
	if (installed.not_before_s > archive->description.not_before_s &&
	    installed.not_after_s >= archive->description.not_after_s)
		return MISMATCH_NEWER;
	return NULL;
}

static bool has_same_certificate(const struct client_archive *archive,
                                 const struct present_client *present)
{
	return present->chain &&
	       X509_cmp(sk_X509_value(present->chain, 0), sk_X509_value(archive->chain, 0)) == 0;
}

static void release_present(struct present_client *present)
{
	pki_certificates_free(present->authorities);
	pki_certificates_free(present->chain);
	client_config_release(&present->config);
}

bool install_is_repeated(const struct client_install *job)
{
	struct present_client present = { .chain = NULL };
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored = { "" };
	if (path_exists(job->file) && install_check_protected(job->file.text, &ignored) == ERR_OK &&
	    client_config_read(job->file.text, &present.config, &warnings, &ignored) == ERR_OK &&
	    present.config.key_file) {
		/* An unreadable file matches nothing. */
		(void)pki_certificates_read(present.config.authority_file, &present.authorities,
		                            &ignored);
		(void)pki_certificates_read(present.config.certificate_file, &present.chain,
		                            &ignored);
	}

	const char *mismatch = find_mismatch(&job->archive, &present);
	bool is_repeated = has_same_certificate(&job->archive, &present) ||
	                   (mismatch && strcmp(mismatch, MISMATCH_NEWER) == 0);
	release_present(&present);
	return is_repeated;
}

/* A signing request may have been made for the installed key. */
static enum err load_present_key(struct client_install *job, const struct present_client *present)
{
	struct client_archive *archive = &job->archive;
	if (pki_key_load(present->key_file.text, NULL, &archive->key, job->complaint) == ERR_OK &&
	    pki_chain_has_key(archive->chain, archive->key))
		return ERR_OK;

	return complain(
		job->complaint, ERR_CONFIG,
		"the archive has no key, and its certificate is not for %s; name the key of "
		"the signing request with --key FILE",
		present->key_file.text);
}

/* The authorities of both certificates are trusted while the certificate changes. */
static enum err write_files(const struct client_install *job, const struct present_client *present)
{
	const struct client_archive *archive = &job->archive;
	const char *authority_file = present->authority_file.text;
	pki_certificates *both = authority_list_combine(present->authorities, archive->authorities,
	                                                NULL);
	if (!both)
		return complain(job->complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = ERR_OK;
	if (!authority_list_has_all(present->authorities, both))
		err = renew_replace_files(authority_file, both, NULL, NULL, job->complaint);
	if (err == ERR_OK)
		err = renew_replace_files(present->certificate_file.text, archive->chain,
		                          present->key_file.text, archive->key, job->complaint);
	if (err == ERR_OK && !authority_list_has_all(archive->authorities, both))
		err = renew_replace_files(authority_file, archive->authorities, NULL, NULL,
		                          job->complaint);
	pki_certificates_free(both);
	return err;
}

/* With --force, the archive need not be that of the installed client, whose user would get its key.
 */
static enum err check_new_holder(const struct client_install *job, const char *mismatch)
{
	if (job->options->user || !file_is_other_user(job->user) ||
	    strcmp(mismatch, MISMATCH_NEWER) == 0)
		return ERR_OK;

	struct path user = install_name_user(job->user);
	return complain(job->complaint, ERR_REFUSED,
	                "%s has %s, and its key belongs to user %s; if the archive is for that "
	                "user, add --user %s",
	                job->folder.text, mismatch, user.text, shell_word_quote(user.text).text);
}

static enum err replace_locked(struct client_install *job, struct present_client *present)
{
	struct complaint ignored;
	/* An unreadable file matches nothing. */
	(void)pki_certificates_read(present->authority_file.text, &present->authorities, &ignored);
	(void)pki_certificates_read(present->certificate_file.text, &present->chain, &ignored);

	const char *mismatch = find_mismatch(&job->archive, present);
	if (mismatch && !job->options->force && !job->is_repeated)
		return complain(
			job->complaint, ERR_REFUSED,
			"%s has %s, so nothing was changed; check the archive and --folder, or "
			"add --force",
			job->folder.text, mismatch);

	enum err err = install_adopt_user(job, present->key_file.text);
	if (err == ERR_OK && mismatch && !job->is_repeated)
		err = check_new_holder(job, mismatch);
	if (err == ERR_OK && job->options->add_to)
		err = install_prepare_listing(job);
	if (err != ERR_OK || job->is_repeated)
		return err;

	job->has_changed = !has_same_certificate(&job->archive, present) ||
	                   !authority_list_has_all(present->authorities,
	                                           job->archive.authorities) ||
	                   !authority_list_has_all(job->archive.authorities, present->authorities);
	if (!job->archive.key)
		err = load_present_key(job, present);
	return err == ERR_OK ? write_files(job, present) : err;
}

static enum err update_settings(struct client_install *job, const struct client_config *present)
{
	int64_t slot = job->archive.config.slot;
	if (slot && present->slot && slot != present->slot)
		fprintf(stderr,
		        "craton: warning: the archive is for slot %lld, but %s keeps [slot] id = "
		        "%lld\n",
		        (long long)slot, job->file.text, (long long)present->slot);

	if (!has_common_member(present, &job->archive.config))
		fprintf(stderr,
		        "craton: warning: %s has none of the archive's addresses; if the nodes "
		        "have moved, copy the [member] sections from the archive's craton.conf\n",
		        job->file.text);

	bool is_waiting = present->recovery_wait_ms > 0;
	job->is_server = job->options->server || (is_waiting && !job->options->no_server);
	job->has_changed |= job->is_server != is_waiting;
	return job->is_server == is_waiting ? ERR_OK : install_write_wait(job, job->file.text);
}

enum err install_replace_files(struct client_install *job)
{
	struct present_client present = { .chain = NULL };
	int lock = -1;

	enum err err = read_settings(job, &present);
	if (err == ERR_OK)
		err = renew_lock_file(present.key_file.text, &lock, job->complaint);
	if (err == ERR_OK)
		err = replace_locked(job, &present);
	if (err == ERR_OK)
		err = update_settings(job, &present.config);

	close(lock);
	release_present(&present);
	return err;
}
