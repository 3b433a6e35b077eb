/* craton certificate renew. Each node makes its next key itself, and gets a certificate for the
 * name that its connection has proved. */
#include "common/base/array.h"
#include "common/base/file.h"
#include "tools/cli/certificate/issue.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/certificate/renew_private.h"
#include "tools/cli/certificate/timer_report.h"
#include "common/pki/csr.h"
#include "common/status/render.h"
#include "common/wire/transport/tls_trust.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* ---- files for a company's PKI */

/* FOLDER/node-a.SUFFIX */
static struct path name_file(const char *folder, const struct identity *identity,
                             const char *suffix)
{
	return path_format("%s/%s-%s.%s", folder,
	                   identity->kind == IDENTITY_NODE ? "node" : "admin", identity->name,
	                   suffix);
}

enum err renew_save_request(const struct renew_job *job, const struct identity *identity,
                            struct bytes request, struct complaint *complaint)
{
	struct path path = name_file(job->options->output, identity, "csr");
	if (file_make_folder(job->options->output, ACCESSPERMS) != ERR_OK ||
	    file_write(path.text, request.data, request.size,
	               S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH) != ERR_OK)
		return complain(complaint, ERR_IO, "%s: cannot be written: %s", path.text,
		                file_strerror(errno));
	printf("%s\n", path.text);
	json_append(json_result_list("requests"), json_from_text(path.text));
	return ERR_OK;
}

enum err renew_read_chain(const struct renew_job *job, const struct identity *identity,
                          const pki_certificates *authorities, pki_certificates **chain,
                          struct complaint *complaint)
{
	static const char *const suffixes[] = { "pem", "crt", "cer", "der", "p7b", "p7c" };
	for (size_t i = 0; i < COUNT(suffixes); i++) {
		struct path path = name_file(job->options->install, identity, suffixes[i]);
		enum err err = pki_certificates_load(path.text, job->options->passphrase_file,
		                                     chain, complaint);
		if (err != ERR_NOT_FOUND)
			return err == ERR_OK ? pki_chain_verify(*chain, authorities, identity,
			                                        path.text, complaint)
			                     : err;
	}
	return complain(complaint, ERR_NOT_FOUND,
	                "%s does not exist; save the signed certificate there",
	                name_file(job->options->install, identity, suffixes[0]).text);
}

void renew_print_line(const pki_certificates *chain)
{
	struct certificate_summary summary;
	certificate_summarise(sk_X509_value(chain, 0), &summary);
	printf("%s renewed, valid until %s\n", summary.identity,
	       status_format_date(summary.expires_ms).text);
	fflush(stdout);
}

void renew_print_result(const pki_certificates *chain)
{
	renew_print_line(chain);
	records_put_json(json_append(json_result_list("certificates"), json_object()),
	                 sk_X509_value(chain, 0));
}

/* ---- one node */

struct node_job {
	struct renew_job *job;
	const struct trust_member *node;
	struct identity identity;
	struct admin_connection connection;
	pki_certificates *chain; /* the new one */
	bool stops_command;      /* the refusal holds for the other nodes too */
	struct complaint complaint;
};

/* Over TLS the handshake has checked the name. A Unix socket has no certificate, and the settings
 * alone say which node is behind it. */
static enum err connect_node(struct node_job *job)
{
	struct peer_certificate peer = { .certificate = NULL };
	enum err err = admin_connect(job->job->view.admin, job->node->member, &job->connection,
	                             &job->complaint);
	if (err != ERR_OK)
		return err;
	if (peer_certificate_take_of_channel(job->connection.channel, &peer) == ERR_OK &&
	    (peer.certificate ||
	     certificate_summarise(sk_X509_value(job->node->chain, 0), &peer.summary)))
		err = trust_view_check_not_revoked(&job->job->view, job->node, &peer.summary,
		                                   &job->complaint);
	else
		err = complain(&job->complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK && job->job->options->due && peer.certificate &&
	    X509_cmp(peer.certificate, sk_X509_value(job->node->chain, 0)) != 0)
		err = complain(&job->complaint, ERR_REFUSED,
		               "%s: it uses another certificate than it has reported; if that "
		               "lasts, check its host",
		               job->node->name);
	peer_certificate_finish(&peer);
	return err;
}

static enum err use_key(struct node_job *job, EVP_PKEY *key, const char *request)
{
	struct renew_order order = {
		&job->identity, job->node->chain, key, { request, strlen(request) }
	};
	if (job->job->options->output)
		return renew_save_request(job->job, &job->identity, order.request, &job->complaint);
	return renew_sign(job->job, &order, &job->chain, &job->complaint);
}

/* Our own authority takes only the key of the node's request. A company's PKI may copy more, so it
 * gets the rebuilt request. */
static enum err use_request(struct node_job *job, const char *request)
{
	const struct options *options = job->job->options;
	EVP_PKEY *key = NULL;
	enum err err = pki_csr_parse(request, strlen(request), job->node->name, &key,
	                             &job->complaint);
	if (err != ERR_OK)
		return err;

	char *rebuilt = pki_csr_rebuild(request, strlen(request), &job->identity);
	if (!options->output && !options->sign_command)
		err = use_key(job, key, "");
	else if (rebuilt)
		err = use_key(job, key, rebuilt);
	else
		err = complain(
			&job->complaint, ERR_REFUSED,
			"%s: its signing request asks for more than its own name; check its host",
			job->node->name);

	free(rebuilt);
	EVP_PKEY_free(key);
	return err;
}

static enum err fetch_request(struct node_job *job)
{
	Craton__Reply *reply = NULL;
	enum err err = admin_exchange(&job->connection, REQUEST_FOR(tls_request, NULL),
	                              job->job->view.admin->config.command_ms, &reply,
	                              &job->complaint);
	if (err == ERR_OK)
		err = use_request(job, reply->tls_state->signing_request);
	reply_free(reply);
	return err;
}

/* Those of `authorities` that accept the chain by themselves. The list borrows them. */
static pki_certificates *select_authorities(const pki_certificates *authorities,
                                            pki_certificates *chain)
{
	pki_certificates *selected = sk_X509_new_null(), *one = sk_X509_new_null();
	for (int i = 0; selected && one && i < sk_X509_num(authorities); i++) {
		if (sk_X509_push(one, sk_X509_value(authorities, i)) &&
		    tls_trust_covers(one, chain))
			sk_X509_push(selected, sk_X509_value(authorities, i));
		sk_X509_zero(one);
	}
	sk_X509_free(one);
	return selected;
}

/* The authorities that a client trusts are not known, but it gets the new one together with its new
 * certificate. */
static enum err check_change_of_authority(struct node_job *job)
{
	const struct trust_view *view = &job->job->view;
	pki_certificates *before = select_authorities(job->node->authorities, job->node->chain),
			 *after = select_authorities(job->node->authorities, job->chain);
	enum err err = ERR_OK;
	if (!job->job->options->force && !tls_trust_covers(before, job->chain)) {
		err = trust_view_require_all(view, &job->complaint);
		if (err == ERR_OK)
			err = trust_view_check_clients(view, before, after,
			                               "may refuse nodes of the new authority",
			                               &job->complaint);
	}
	job->stops_command = err != ERR_OK && !job->job->options->due;
	sk_X509_free(before);
	sk_X509_free(after);
	return err;
}

static enum err send_chain(struct node_job *job)
{
	Craton__TlsInstall body = CRATON__TLS_INSTALL__INIT;
	body.chain = pki_certificates_format(job->chain);
	if (!body.chain)
		return complain(&job->complaint, ERR_NO_MEMORY, "out of memory");
	enum err err = admin_exchange(&job->connection, REQUEST_FOR(tls_install, &body),
	                              job->job->view.admin->config.command_ms, NULL,
	                              &job->complaint);
	free(body.chain);
	return err;
}

static enum err install_chain(struct node_job *job)
{
	enum err err = trust_view_check_chain(&job->job->view, job->chain, job->node->name,
	                                      &job->complaint);
	if (err == ERR_OK)
		err = check_change_of_authority(job);
	if (err == ERR_OK)
		err = records_add(job->job->view.admin, job->chain, &job->complaint);
	if (err == ERR_OK)
		err = send_chain(job);
	if (err == ERR_OK)
		renew_print_result(job->chain);
	return err;
}

static enum err renew_node(struct node_job *job)
{
	const struct options *options = job->job->options;
	if (!job->node->state)
		return complain(&job->complaint, ERR_CLOSED, "%s", job->node->complaint.text);
	snprintf(job->identity.name, sizeof job->identity.name, "%s", job->node->name);
	enum err err = options->due ? renew_check_due(job->job, job->node->chain, &job->identity,
	                                              &job->complaint)
	                            : ERR_OK;
	if (err != ERR_OK)
		return err == ERR_NOT_YET ? ERR_OK : err;
	err = connect_node(job);
	if (err == ERR_OK)
		err = options->install
		              ? renew_read_chain(job->job, &job->identity, job->node->authorities,
		                                 &job->chain, &job->complaint)
		              : fetch_request(job);
	if (err == ERR_OK && !options->output)
		err = install_chain(job);
	admin_disconnect(&job->connection);
	pki_certificates_free(job->chain);
	return err;
}

/* ---- the command */

static enum err renew_all(struct renew_job *job, struct complaint *complaint)
{
	const char *only = job->options->operand;
	size_t tried = 0, failed = 0;
	for (size_t i = 0; i < job->view.count; i++) {
		struct node_job node = { .job = job,
			                 .node = &job->view.members[i],
			                 .identity.kind = IDENTITY_NODE };
		if (only && strcmp(only, node.node->name) != 0)
			continue;
		tried++;
		if (renew_node(&node) == ERR_OK)
			continue;
		if (node.stops_command || only)
			return complain(complaint, ERR_REFUSED, "%s", node.complaint.text);
		command_failed(&node.complaint);
		failed++;
	}
	if (only)
		return tried ? ERR_OK
		             : complain(complaint, ERR_NOT_FOUND,
		                        "the cluster has no member %s; `craton member list` shows "
		                        "its members",
		                        only);
	enum err err = failed < tried || job->options->due ? renew_admin(job, complaint) : ERR_OK;
	if (err != ERR_OK || !failed)
		return err;
	return complain(complaint, ERR_REFUSED,
	                "%zu of %zu nodes failed; correct that, then repeat the command", failed,
	                tried);
}

/* Requests come first: in a change of authority, the nodes wait for the clients. */
static enum err renew_due(struct renew_job *job, struct complaint *complaint)
{
	struct complaint cause = { "" };
	if (trust_view_check_list(&job->view, complaint) != ERR_OK)
		return ERR_REFUSED;
	enum err of_requests = job->options->operand ? ERR_OK : renew_requests(job, &cause),
		 err = renew_all(job, complaint);
	if (err == ERR_OK && of_requests == ERR_OK &&
	    !json_array_size(json_result_list("certificates")))
		printf("No %scertificate is due.\n", job->contested_count ? "other " : "");

	job->is_ready = renew_check_authority_ready(job);
	if (err != ERR_OK && of_requests != ERR_OK)
		command_failed(&cause);
	if (err != ERR_OK)
		return err;
	if (of_requests != ERR_OK)
		return complain(complaint, of_requests, "%s", cause.text);

	if (job->is_ready && !job->options->operand)
		timer_report_authority(job->view.admin, job->view.folder.key);
	return renew_require_ready(job->options, job->is_ready, complaint);
}

/* With --due, the operator is asked for a passphrase or PIN only when a certificate needs the key.
 */
static enum err open_authority(struct renew_job *job, struct complaint *complaint)
{
	const struct options *options = job->options;
	if (options->output || options->install)
		return ERR_OK;
	if (!job->view.has_folder ||
	    (!options->sign_command && path_is_absent(job->view.folder.key)))
		return complain(complaint, ERR_NOT_FOUND,
		                "no authority's key was found; name its folder with --authority "
		                "DIR, or for a company's PKI write signing "
		                "requests with --output DIR, or give --sign-command");
	if (options->due || options->sign_command)
		return changeover_open(&job->view.folder, options->passphrase_file,
		                       &job->changeover, complaint);
	return renew_open_key(job, false, complaint);
}

static enum err renew_certificates(struct admin *admin, const struct options *options,
                                   struct complaint *complaint)
{
	struct renew_job job = { .options = options };
	json_t *done = json_result_list(options->output ? "requests" : "certificates");
	enum err err = issue_parse_lifetime(options, &job.lifetime_s, complaint);
	if (err == ERR_OK)
		err = trust_view_open(admin, options, &job.view, complaint);
	if (err == ERR_OK)
		err = open_authority(&job, complaint);
	if (err == ERR_OK)
		err = trust_view_fetch(&job.view, complaint);
	if (err == ERR_OK)
		err = options->due ? renew_due(&job, complaint) : renew_all(&job, complaint);
	if (err != ERR_OK && json_array_size(done))
		json_result_print();
	changeover_close(&job.changeover);
	authority_close(&job.authority);
	trust_view_close(&job.view);
	return err;
}

/* Each node decides about its own files, and recording a certificate needs a majority. */
COMMAND(certificate_renew_run)(const struct options *options, struct complaint *complaint)
{
	if (options->strict && !options->due)
		return complain(complaint, ERR_USAGE, "--strict needs --due");

	bool signs = options->days || options->lifetime || options->due || options->sign_command;
	if ((options->output != NULL) + (options->install != NULL) + signs <= 1)
		return command_run(options, options->due ? CURRENT_VIEW : ANY_VIEW,
		                   renew_certificates, complaint);
	return complain(complaint, ERR_USAGE,
	                "give only one of --days, --output and --install; the last two also "
	                "exclude --due, --lifetime and --sign-command");
}
