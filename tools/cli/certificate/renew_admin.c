/* Renews the administrator's own certificate. Its next key waits in KEY.next, so a signing request
 * stays good until its certificate comes. */
#include "tools/cli/approval/approval.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/certificate/renew_private.h"
#include "common/pki/csr.h"
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct admin_job {
	struct renew_job *job;
	const struct client_config *config;
	const struct identity *identity;

	/* The present key's part in approvals, as the cluster has reported it. */
	struct key_standing standing;
	char next_file[PATH_MAX];
	EVP_PKEY *key;
	pki_certificates *chain;
};

static bool is_in_folder(const char *path, const char *folder)
{
	char real_path[PATH_MAX], real_folder[PATH_MAX];
	return realpath(path, real_path) && realpath(folder, real_folder) &&
	       strncmp(real_path, real_folder, strlen(real_folder)) == 0 &&
	       real_path[strlen(real_folder)] == '/';
}

/* A command that was killed may have left the key that is now in use. */
static enum err prepare_next_key(struct admin_job *task, struct complaint *complaint)
{
	if (file_check_leftover(task->next_file, complaint) != ERR_OK)
		return ERR_CONFIG;

	EVP_PKEY *present = task->job->view.own.key;
	enum err err = pki_key_load(task->next_file, NULL, &task->key, complaint);
	if (err != ERR_NOT_FOUND && (err != ERR_OK || EVP_PKEY_eq(task->key, present) != 1))
		return err;
	EVP_PKEY_free(task->key);
	task->key = NULL;
	err = pki_key_create_like(present, &task->key, complaint);
	return err == ERR_OK ? pki_key_save(task->key, task->next_file, complaint) : err;
}

/* Saves the request with --output, and else has it signed. The key stays, and task->key is NULL, if
 * a waiting act depends on it. So does an approver's key, because a restore would give the vote
 * back to a key that no longer exists. */
static enum err make_request(struct admin_job *task, struct complaint *complaint)
{
	struct buf request;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	if (task->standing.act_at_stake)
		fprintf(stderr, "craton: admin:%s keeps its key, because act %u depends on it\n",
		        task->identity->name, task->standing.act_at_stake);
	else if (task->standing.is_approver && !task->job->options->due)
		fprintf(stderr,
		        "craton: admin:%s keeps its key, because it is an approver's; `craton "
		        "approver renew` moves the vote to a new key\n",
		        task->identity->name);

	bool keeps_key = task->standing.act_at_stake || task->standing.is_approver;
	enum err err = keeps_key ? ERR_OK : prepare_next_key(task, complaint);
	EVP_PKEY *key = keeps_key ? task->job->view.own.key : task->key;
	if (err == ERR_OK)
		err = pki_csr_create(key, task->identity, &request, complaint);
	struct renew_order order = {
		task->identity, task->job->view.own.chain, key, { request.data, request.size }
	};
	if (err == ERR_OK && task->job->options->output)
		err = renew_save_request(task->job, task->identity, order.request, complaint);
	else if (err == ERR_OK)
		err = renew_sign(task->job, &order, &task->chain, complaint);
	buf_finish(&request);
	return err;
}

/* task->key stays NULL if the certificate is for the present key. */
static enum err read_chain(struct admin_job *task, struct complaint *complaint)
{
	const struct tls_credentials *own = &task->job->view.own;
	enum err err = renew_read_chain(task->job, task->identity, own->authorities, &task->chain,
	                                complaint);
	if (err != ERR_OK || pki_chain_has_key(task->chain, own->key))
		return err;
	if (task->standing.act_at_stake)
		return complain(complaint, ERR_NOT_FOUND,
		                "act %u depends on its present key; repeat the command when that "
		                "act is done",
		                task->standing.act_at_stake);
	if (task->standing.is_approver)
		return complain(
			complaint, ERR_CONFIG,
			"admin:%s is an approver, and its certificate is not for its present "
			"key; have a new request signed",
			task->identity->name);

	if (pki_key_load(task->next_file, NULL, &task->key, NULL) == ERR_OK &&
	    pki_chain_has_key(task->chain, task->key))
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "the certificate of admin:%s is not for the key of its signing request; "
	                "have a new request signed",
	                task->identity->name);
}

static enum err install_chain(struct admin_job *task, struct complaint *complaint)
{
	enum err err = trust_view_check_chain(&task->job->view, task->chain,
	                                      task->config->certificate_file, complaint);
	if (err == ERR_OK)
		err = records_add(task->job->view.admin, task->chain, complaint);
	if (err == ERR_OK)
		err = renew_replace_files(task->config->certificate_file, task->chain,
		                          task->config->key_file, task->key, complaint);
	if (err == ERR_OK && task->key)
		unlink(task->next_file);
	if (err == ERR_OK)
		renew_print_result(task->chain);
	return err;
}

static enum err run_job(struct admin_job *task, struct complaint *complaint)
{
	const struct options *options = task->job->options;
	const struct trust_view *view = &task->job->view;
	enum err err = approver_check_key(view->admin, view->own.key, view->count, &task->standing,
	                                  complaint);

	/* Writing a request changes nothing, and --install asks the cluster again. */
	if (options->output)
		return make_request(task, complaint);
	if (err != ERR_OK)
		return err;

	err = options->install ? read_chain(task, complaint) : make_request(task, complaint);
	if (err != ERR_NOT_FOUND)
		return err == ERR_OK ? install_chain(task, complaint) : err;
	printf("admin:%s not renewed: %s\n", task->identity->name, complaint->text);
	return ERR_OK;
}

bool renew_admin_has_files(const struct trust_view *view)
{
	const struct client_config *config = &view->admin->config;
	return view->has_folder && is_in_folder(config->certificate_file, view->folder.folder) &&
	       is_in_folder(config->key_file, view->folder.folder) &&
	       !file_is_same_place(config->certificate_file, config->key_file);
}

enum err renew_admin(struct renew_job *job, struct complaint *complaint)
{
	struct admin *admin = job->view.admin;
	if (!admin->tls)
		return ERR_OK;
	struct admin_job task = { .job = job,
		                  .config = &admin->config,
		                  .identity = tls_identity(admin->tls) };
	enum err err = job->options->due
	                       ? renew_check_due(job, job->view.own.chain, task.identity, complaint)
	                       : ERR_OK;
	if (err != ERR_OK)
		return err == ERR_NOT_YET ? ERR_OK : err;
	if (!renew_admin_has_files(&job->view)) {
		printf("admin:%s not renewed: its certificate and key are not two files in the "
		       "authority's folder; use `craton certificate issue`\n",
		       task.identity->name);
		return ERR_OK;
	}
	snprintf(task.next_file, sizeof task.next_file, "%s.next", task.config->key_file);
	err = run_job(&task, complaint);
	pki_certificates_free(task.chain);
	EVP_PKEY_free(task.key);
	return err;
}
