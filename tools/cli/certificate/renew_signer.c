/* Decides which certificates are due, and has their successors signed: with the authority's key, or
 * by the operator's command. */
#include "tools/cli/certificate/renew_private.h"
#include "common/base/child.h"
#include "common/pki/renewal_request.h"
#include "common/status/render.h"
#include "common/wire/transport/identity.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum err renew_check_due(const struct renew_job *job, pki_certificates *chain,
                         const struct identity *identity, struct complaint *complaint)
{
	struct pki_description present;
	char name[IDENTITY_TEXT_SIZE];
	identity_format_short(identity, name);
	enum err err = pki_chain_describe(chain, name, &present, complaint);
	enum changeover_step step = changeover_judge(&job->changeover, chain);
	if (err != ERR_OK)
		return err;

	bool is_requested = identity->kind != IDENTITY_NODE && chain != job->view.own.chain;
	if (clock_wall_ms() / 1000 < renewal_find_due_s(&present) &&
	    !(step == CHANGEOVER_PLANNED && is_requested))
		return ERR_NOT_YET;
	if (step == CHANGEOVER_BARRED)
		return complain(complaint, ERR_REFUSED,
		                "%s: its certificate is from the old authority, which may be "
		                "stolen; renew it by hand, or if that key is safe "
		                "run `craton authority add --planned`",
		                name);
	return pki_chain_verify(chain, job->changeover.trusted, identity, name, complaint);
}

enum err renew_open_key(struct renew_job *job, bool is_previous, struct complaint *complaint)
{
	if (job->key_err == ERR_OK && is_previous)
		job->key_err = changeover_open_signer(&job->changeover, &job->key_failure);
	else if (job->key_err == ERR_OK && !job->authority.key)
		job->key_err = authority_open(&job->view.folder, job->options->passphrase_file,
		                              &job->authority, &job->key_failure);
	return job->key_err == ERR_OK
	               ? ERR_OK
	               : complain(complaint, ERR_CONFIG, "%s", job->key_failure.text);
}

/* The shell's exit status, or -1. */
static int run_shell(const char *command, int in, int out)
{
	return child_run(&(struct child){
		.program = "/bin/sh",
		.argv = (const char *[]){ "sh", "-c", command, NULL },
		CHILD_FDS(in, out),
		.inherits_fds = true,
	});
}

static bool has_shell_syntax(const char *command)
{
	char *script = NULL;
	if (asprintf(&script, "set -n\n%s", command) < 0)
		return false;

	int status = run_shell(script, STDIN_FILENO, STDERR_FILENO);
	free(script);
	return status == 0;
}

enum err renew_check_sign_command(const char *command, struct complaint *complaint)
{
	if (!has_shell_syntax(command))
		return complain(complaint, ERR_CONFIG,
		                "/bin/sh cannot parse --sign-command; correct its quotes, or put "
		                "it into a script");

	/* The shell would have to evaluate a first word that has one of these characters. */
	const char *program = command + strspn(command, " \t\n");
	int size = (int)strcspn(program, " \t\n;|&");
	if ((int)strcspn(program, "\"'`$\\=()<>#") < size)
		return ERR_OK;

	struct path search = path_format("found=$(command -v -- %.*s) && case $found in */*) test "
	                                 "-f \"$found\" -a -x \"$found\"; esac",
	                                 size, program);
	if (size && run_shell(search.text, STDIN_FILENO, STDERR_FILENO) == 0)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "--sign-command: the program \"%.*s\" is missing, or this user cannot run "
	                "it; give its absolute path, outside /tmp for a timer",
	                size, program);
}

static enum err run_signer(const struct renew_job *job, const struct renew_order *order,
                           int64_t lifetime_s, pki_certificates **chain,
                           struct complaint *complaint)
{
	char name[IDENTITY_TEXT_SIZE], lifetime[24];
	int in = memfd_create("request", MFD_CLOEXEC),
	    out = memfd_create("certificate", MFD_CLOEXEC), status = -1;
	identity_text(order->identity, name);
	snprintf(lifetime, sizeof lifetime, "%lld",
	         (long long)(lifetime_s ? lifetime_s : AUTHORITY_ISSUE_DAYS * INT64_C(86400)));
	if (out >= 0 && setenv("CRATON_IDENTITY", name, true) == 0 &&
	    setenv("CRATON_LIFETIME", lifetime, true) == 0 &&
	    pwrite(in, order->request.data, order->request.size, 0) == (ssize_t)order->request.size)
		status = run_shell(job->options->sign_command, in, out);
	enum err err = status == 0
	                       ? pki_certificates_load(path_format("/proc/self/fd/%d", out).text,
	                                               NULL, chain, NULL)
	                       : ERR_IO;
	close(in);
	close(out);
	if (err != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "--sign-command has ended with status %d, and written no "
		                "certificate for %s to its standard output",
		                status, name);
	if (!pki_chain_has_key(*chain, order->key))
		return complain(
			complaint, ERR_CONFIG,
			"--sign-command: the certificate for %s is not for the key of the request",
			name);
	return pki_chain_verify(*chain, job->changeover.trusted, order->identity, "--sign-command",
	                        complaint);
}

enum err renew_sign(struct renew_job *job, const struct renew_order *order,
                    pki_certificates **chain, struct complaint *complaint)
{
	struct pki_description present = { .not_after_s = 0 };
	enum err err = job->options->due ? pki_chain_describe(order->present, order->identity->name,
	                                                      &present, complaint)
	                                 : ERR_OK;
	int64_t lifetime_s = job->lifetime_s || !job->options->due
	                             ? job->lifetime_s
	                             : authority_find_lifetime_s(job->changeover.trusted, &present);
	if (err == ERR_OK)
		err = job->options->sign_command
		              ? run_signer(job, order, lifetime_s, chain, complaint)
		              : renew_open_key(job, false, complaint);
	if (err != ERR_OK || job->options->sign_command)
		return err;
	if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(job->authority.issuer), present.not_after_s) <=
	    0)
		return complain(complaint, ERR_REFUSED,
		                "the certificate of %s cannot be prolonged, because the authority "
		                "expires by %s; run `craton authority add "
		                "--planned`",
		                order->identity->name,
		                status_format_date(present.not_after_s * 1000).text);
	return authority_issue(&job->authority, order->identity, order->key, lifetime_s, chain,
	                       complaint);
}
