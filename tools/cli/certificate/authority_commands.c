/* craton authority add|remove. The nodes change first and the folder last, so an interrupted
 * command is repeated with the same authorities. */
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/certificate/trust_view.h"
#include "common/pki/authority_change.h"
#include "common/wire/transport/tls_trust.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct authority_job {
	const struct options *options;
	struct trust_view view;
	struct changeover changeover;
	pki_certificates *added, *removed; /* one of them */
	struct complaint complaint;
};

/* ---- the nodes */

static enum err send_signed(struct authority_job *job, const struct trust_member *node, char *text)
{
	Craton__TlsTrust body = CRATON__TLS_TRUST__INIT;
	const ProtobufCBinaryData *challenge = &node->state->tls_state->challenge;
	struct buf signature;
	*(job->added ? &body.added : &body.removed) = text;
	struct authority_change change = { node->name,
		                           { challenge->data, challenge->len },
		                           { body.added, strlen(body.added) },
		                           { body.removed, strlen(body.removed) } };
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	enum err err = authority_change_sign(&change, &job->changeover.signer, &signature,
	                                     &job->complaint);
	body.signature = (ProtobufCBinaryData){ signature.size, signature.data };
	if (err == ERR_OK)
		err = admin_call_member(job->view.admin, node->member,
		                        REQUEST_FOR(tls_trust, &body),
		                        job->view.admin->config.command_ms, NULL, &job->complaint);
	buf_finish(&signature);
	return err;
}

static bool has_change(const struct authority_job *job, const struct trust_member *node)
{
	return authority_list_has_all(node->authorities, job->added) &&
	       !authority_list_has_any(node->authorities, job->removed);
}

static enum err change_node(struct authority_job *job, const struct trust_member *node, char *text)
{
	if (has_change(job, node))
		return ERR_OK;
	if (job->changeover.signer.key)
		return send_signed(job, node, text);
	const char *source = job->options->operand ? job->options->operand
	                     : job->added          ? job->changeover.next.certificates
	                                           : job->changeover.previous.certificates;
	return complain(&job->complaint, ERR_REFUSED,
	                "%s: without the authority's key, make the change on its host: [tls] "
	                "authority must %s the certificates of %s",
	                node->name, job->added ? "also have" : "have the new authority, but not",
	                source);
}

static enum err change_nodes(struct authority_job *job)
{
	char *text = pki_certificates_format(job->added ? job->added : job->removed);
	if (!text)
		return complain(&job->complaint, ERR_NO_MEMORY, "out of memory");
	size_t failed = 0;
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < job->view.count; i++)
		err = has_change(job, &job->view.members[i])
		              ? ERR_OK
		              : changeover_open_signer(&job->changeover, &job->complaint);
	for (size_t i = 0; err == ERR_OK && i < job->view.count; i++) {
		const struct trust_member *node = &job->view.members[i];
		if (change_node(job, node, text) == ERR_OK) {
			printf("node:%s %s\n", node->name,
			       job->added ? "trusts the new authority"
			                  : "no longer trusts the authority");
			fflush(stdout);
			json_append(json_result_list("nodes"), json_from_text(node->name));
		} else if (job->view.admin->codes.waiting_act) { /* one approval serves all nodes */
			err = ERR_REFUSED;
		} else {
			command_failed(&job->complaint);
			failed++;
		}
	}
	free(text);
	return failed && err == ERR_OK
	               ? complain(&job->complaint, ERR_REFUSED,
	                          "%zu of %zu nodes failed; correct that, then repeat the command",
	                          failed, job->view.count)
	               : err;
}

/* ---- adding */

static enum err add_authority(struct authority_job *job)
{
	enum err err = changeover_prepare(&job->changeover, job->options->operand, &job->added,
	                                  &job->complaint);
	if (err == ERR_OK)
		err = change_nodes(job);
	if (err == ERR_OK)
		err = changeover_begin(&job->changeover, job->added, &job->complaint);
	if (err == ERR_OK && job->options->planned)
		err = changeover_plan(&job->changeover, job->added, &job->complaint);
	if (err == ERR_OK)
		printf("Next: give every client and other administrator new files, then run "
		       "`craton certificate renew` and `craton authority remove`.\n%s\n",
		       job->options->planned
		               ? "Hosts that run `craton client renew` fetch theirs by themselves."
		               : "Nothing is renewed automatically across this change. If the old "
		                 "key is safe, repeat this command with --planned.");
	return err;
}

/* ---- removing */

static enum err check_survivors(struct authority_job *job, const pki_certificates *left)
{
	for (size_t i = 0; i < job->view.count; i++)
		if (!tls_trust_covers(left, job->view.members[i].chain))
			return complain(&job->complaint, ERR_REFUSED,
			                "node %s would be cut off, because its certificate is from "
			                "this authority; run `craton "
			                "certificate renew` first",
			                job->view.members[i].name);
	if (job->view.own.chain && !tls_trust_covers(left, job->view.own.chain))
		return complain(
			&job->complaint, ERR_REFUSED,
			"you would be cut off, because %s is from this authority; renew it first",
			job->view.admin->config.certificate_file);
	return ERR_OK;
}

static enum err check_remaining(struct authority_job *job, const pki_certificates *authorities)
{
	pki_certificates *left = authority_list_combine(authorities, NULL, job->removed);
	enum err err = left ? check_survivors(job, left)
	                    : complain(&job->complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK && !job->options->force &&
	    authority_list_has_any(authorities, job->removed))
		err = trust_view_check_clients(&job->view, authorities, left, "would be cut off",
		                               &job->complaint);
	pki_certificates_free(left);
	return err;
}

static enum err remove_authority(struct authority_job *job)
{
	if (!job->options->operand && !job->changeover.old) {
		printf("No change of authority is under way.\n");
		return ERR_OK;
	}
	const char *file = job->options->operand ? job->options->operand
	                                         : job->changeover.previous.certificates;
	enum err err = pki_certificates_load(file, job->options->passphrase_file, &job->removed,
	                                     &job->complaint);
	for (size_t i = 0; err == ERR_OK && i < job->view.count; i++)
		err = check_remaining(job, job->view.members[i].authorities);
	if (err == ERR_OK)
		err = check_remaining(job, job->changeover.trusted);
	if (err == ERR_OK)
		err = change_nodes(job);
	return err == ERR_OK ? changeover_remove(&job->changeover, job->removed, &job->complaint)
	                     : err;
}

/* ---- the commands */

static enum err open_folder(struct authority_job *job)
{
	if (!job->view.has_folder)
		return complain(
			&job->complaint, ERR_NOT_FOUND,
			"the authority's folder was not found; name it with --authority DIR");
	return changeover_open(&job->view.folder, job->options->passphrase_file, &job->changeover,
	                       &job->complaint);
}

static enum err check_folder(struct authority_job *job)
{
	for (size_t i = 0; i < job->view.count; i++)
		if (!tls_trust_covers(job->changeover.trusted, job->view.members[i].chain))
			return complain(&job->complaint, ERR_CONFIG,
			                "%s lacks the authority of node %s; name this cluster's "
			                "folder with --authority DIR",
			                job->view.folder.certificates, job->view.members[i].name);
	return ERR_OK;
}

static enum err run_job(struct admin *admin, const struct options *options,
                        enum err (*change)(struct authority_job *job), struct complaint *complaint)
{
	struct authority_job job = { .options = options };
	enum err err = trust_view_open(admin, options, &job.view, &job.complaint);
	json_result_list("nodes");
	if (err == ERR_OK)
		err = open_folder(&job);
	/* after a theft this must not wait for a member */
	if (err == ERR_OK && change == add_authority && !options->planned)
		err = changeover_plan(&job.changeover, NULL, &job.complaint);
	if (err == ERR_OK)
		err = trust_view_fetch(&job.view, &job.complaint);
	if (err == ERR_OK)
		err = trust_view_require_all(&job.view, &job.complaint);
	if (err == ERR_OK)
		err = check_folder(&job);
	if (err == ERR_OK)
		err = change(&job);
	pki_certificates_free(job.added);
	pki_certificates_free(job.removed);
	changeover_close(&job.changeover);
	trust_view_close(&job.view);
	*complaint = job.complaint;
	return err;
}

ADMIN_COMMAND(authority_add_run)(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	return run_job(admin, options, add_authority, complaint);
}

ADMIN_COMMAND(authority_remove_run)(struct admin *admin, const struct options *options,
                                    struct complaint *complaint)
{
	return run_job(admin, options, remove_authority, complaint);
}
