/* Renews the administrator's own certificate. Its next key waits in KEY.next, so a signing request stays good until its certificate comes. */
#include "cli/approval/approval.h"
#include "cli/certificate/records.h"
#include "cli/certificate/renew_private.h"
#include "pki/authority_change.h"
#include "pki/csr.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct admin_job {
	const struct renew_job *job;
	const struct client_config *config;
	const struct identity *identity;
	char next_file[PATH_MAX];
	EVP_PKEY *key;
	pki_certificates *chain;
};

static bool is_in_folder(const char *path, const char *folder)
{
	char real_path[PATH_MAX], real_folder[PATH_MAX];
	return realpath(path, real_path) && realpath(folder, real_folder) && strncmp(real_path, real_folder, strlen(real_folder)) == 0 &&
	       real_path[strlen(real_folder)] == '/';
}

/* A command that was killed may have left the key that is now in use. */
static enum err prepare_next_key(struct admin_job *task, struct complaint *complaint)
{
	EVP_PKEY *present = task->job->view.own.key;
	enum err err = pki_key_load(task->next_file, NULL, &task->key, complaint);
	if (err != ERR_NOT_FOUND && (err != ERR_OK || EVP_PKEY_eq(task->key, present) != 1))
		return err;
	EVP_PKEY_free(task->key);
	task->key = NULL;
	err = pki_key_create_like(present, &task->key, complaint);
	return err == ERR_OK ? pki_key_save(task->key, task->next_file, complaint) : err;
}

static enum err write_request(struct admin_job *task, struct complaint *complaint)
{
	struct buf request;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	enum err err = prepare_next_key(task, complaint);
	if (err == ERR_OK)
		err = pki_csr_create(task->key, task->identity, &request, complaint);
	if (err == ERR_OK)
		err = renew_save_request(task->job, task->identity, (struct bytes){ request.data, request.size }, complaint);
	buf_finish(&request);
	return err;
}

static enum err issue_chain(struct admin_job *task, struct complaint *complaint)
{
	enum err err = prepare_next_key(task, complaint);
	return err == ERR_OK ? authority_issue(&task->job->authority, task->identity, task->key, task->job->days, &task->chain, complaint) : err;
}

/* task->key stays NULL if the certificate is for the present key. */
static enum err read_chain(struct admin_job *task, struct complaint *complaint)
{
	const struct tls_credentials *own = &task->job->view.own;
	enum err err = renew_read_chain(task->job, task->identity, own->authorities, &task->chain, complaint);
	if (err != ERR_OK || pki_chain_has_key(task->chain, own->key))
		return err;
	if (pki_key_load(task->next_file, NULL, &task->key, NULL) == ERR_OK && pki_chain_has_key(task->chain, task->key))
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "the certificate of admin:%s is not for the key of its signing request; have a new request signed",
	                task->identity->name);
}

/* Two files cannot be replaced at once. So the certificate's file holds both certificates while the key changes, and a kill leaves a pair that works. */
static enum err replace_key(const struct admin_job *task, struct complaint *complaint)
{
	pki_certificates *both = authority_list_combine(task->job->view.own.chain, task->chain, NULL);
	enum err err = both ? pki_certificates_save(both, task->config->certificate_file, complaint) : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = pki_key_save(task->key, task->config->key_file, complaint);
	if (err == ERR_OK)
		unlink(task->next_file);
	pki_certificates_free(both);
	return err;
}

static enum err install_chain(struct admin_job *task, struct complaint *complaint)
{
	enum err err = trust_view_check_chain(&task->job->view, task->chain, task->config->certificate_file, complaint);
	if (err == ERR_OK)
		err = records_add(task->job->view.admin, sk_X509_value(task->chain, 0), complaint);
	if (err == ERR_OK && task->key)
		err = approver_hand_over(task->job->view.admin, task->job->view.own.key, sk_X509_value(task->chain, 0), complaint);
	if (err == ERR_OK && task->key)
		err = replace_key(task, complaint);
	if (err == ERR_OK)
		err = pki_certificates_save(task->chain, task->config->certificate_file, complaint);
	if (err == ERR_OK)
		renew_print_result(task->chain);
	return err;
}

static enum err run_job(struct admin_job *task, struct complaint *complaint)
{
	const struct options *options = task->job->options;
	if (options->output)
		return write_request(task, complaint);
	enum err err = options->install ? read_chain(task, complaint) : issue_chain(task, complaint);
	if (err != ERR_NOT_FOUND)
		return err == ERR_OK ? install_chain(task, complaint) : err;
	printf("admin:%s not renewed: %s\n", task->identity->name, complaint->text);
	return ERR_OK;
}

static bool has_files_in_folder(const struct trust_view *view)
{
	const struct client_config *config = &view->admin->config;
	return view->has_folder && is_in_folder(config->certificate_file, view->folder.folder) && is_in_folder(config->key_file, view->folder.folder) &&
	       strcmp(config->certificate_file, config->key_file) != 0;
}

enum err renew_admin(const struct renew_job *job, struct complaint *complaint)
{
	struct admin *admin = job->view.admin;
	if (!admin->tls)
		return ERR_OK;
	struct admin_job task = { .job = job, .config = &admin->config, .identity = tls_identity(admin->tls) };
	if (!has_files_in_folder(&job->view)) {
		printf("admin:%s not renewed: its certificate and key are not two files in the authority's folder; use `craton certificate issue`\n",
		       task.identity->name);
		return ERR_OK;
	}
	snprintf(task.next_file, sizeof task.next_file, "%s.next", task.config->key_file);
	enum err err = run_job(&task, complaint);
	pki_certificates_free(task.chain);
	EVP_PKEY_free(task.key);
	return err;
}
