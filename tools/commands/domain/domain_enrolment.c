/* cratond domain enroll | admit: an enrolment whose messages travel on stdin and stdout. `enroll`
 * also answers a call of the cluster. */
#include "common/base/text/armour.h"
#include "common/base/crypto/fingerprint.h"
#include "common/base/text/shell_word.h"
#include "tools/admin/request.h"
#include "tools/commands/command_audit.h"
#include "tools/commands/domain/domain_private.h"
#include "node/enrol/applicant.h"
#include "node/enrol/sponsor.h"
#include "node/node_secrets.h"
#include "store/cluster/certificates.h"
#include "store/read/peek.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/peer_certificate.h"
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* The waits of `enroll` without input: for the cluster's first call, and for the one after the
 * administrator has compared the fingerprint. */
#define FIRST_CALL_MS 10000
#define NEXT_CALL_MS 600000
/* digits of the fingerprint, if no certificate authenticates the transport key */
#define UNSIGNED_DIGITS_MIN 32
#define CONNECT_MS 3000
#define REQUEST_MS 20000

static enum err load_tls(struct domain_invocation *task)
{
	struct node_config config = *task->config;
	if (config.is_spare)
		/* a spare token may sign with any node's certificate */
		config.name = (char[]){ "" };
	return node_load_tls(&config, &task->tls, &task->complaint);
}

/* Finishes `text`. */
static enum err print_message(struct domain_invocation *task, enum err err, struct buf *text)
{
	if (err == ERR_OK &&
	    (fwrite(text->data, 1, text->size, stdout) != text->size || fflush(stdout) != 0))
		err = complain(&task->complaint, ERR_IO, "stdout can't be written");
	buf_finish(text);
	return err;
}

static void show_fingerprint(const struct enrol_request *request)
{
	char text[ENROL_FINGERPRINT_TEXT_SIZE];
	enrol_format_fingerprint(request, text);
	fprintf(stderr, "cratond: transport key SHA-256 %s\n", text);
}

/* ---- domain enroll */

static void show_advice(const struct applicant *applicant)
{
	if (applicant->config->is_spare)
		fprintf(stderr, "cratond: give the request to: cratond -c FILE domain admit, on a "
		                "node's host; then its answer to this command. Or, where this host "
		                "reaches both tokens, begin again with: --from FILE\n");
	else
		fprintf(stderr,
		        "cratond: on the administrator's machine run: craton member admit %s. Or "
		        "give the request to: cratond -c FILE "
		        "domain admit, on a node of the domain; then its answer to this command\n",
		        applicant->config->name);
	fprintf(stderr, "cratond: a future quantum computer could read the domain keys from an "
	                "answer: keep no copy of one, and carry it only over "
	                "a post-quantum connection or by hand\n");
	show_fingerprint(&applicant->request);
}

static void show_success(const struct applicant *applicant)
{
	if (!applicant->config->is_spare) {
		fprintf(stderr, "cratond: enrolled%s%s\n",
		        *applicant->sponsor ? "; admitted by node " : "", applicant->sponsor);
		return;
	}
	fprintf(stderr, "cratond: enrolled: token %s holds the domain's keys\n",
	        applicant->config->name);
	if (fputs(ARMOUR_ENROLLED, stdout) >= 0)
		fflush(stdout);
}

static enum err read_answer(struct domain_invocation *task, struct applicant *applicant)
{
	struct buf text;
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	enum err err = armour_read(&text, &task->complaint);
	if (err == ERR_OK)
		err = command_audit_record_export(task->config, task->caller, &applicant->request,
		                                  true, &task->complaint);
	if (err == ERR_OK)
		err = applicant_take_answer(applicant, applicant->tls,
		                            &(struct bytes){ text.data, text.size },
		                            &task->complaint);
	buf_finish(&text);
	return err;
}

/* /dev/null and a closed stdin are not expected to bring an answer. */
static bool has_input(void)
{
	struct stat st;
	return fstat(STDIN_FILENO, &st) == 0 &&
	       !(S_ISCHR(st.st_mode) && st.st_rdev == makedev(1, 3));
}

static enum err await_call_or_input(struct domain_invocation *task, struct applicant *applicant)
{
	int input = has_input() ? STDIN_FILENO : -1;
	bool is_limited = input < 0 && !task->options->is_waiting;
	deadline_ms first = is_limited ? deadline_in(FIRST_CALL_MS) : DEADLINE_NEVER,
		    last = is_limited ? deadline_in(NEXT_CALL_MS) : DEADLINE_NEVER;
	struct complaint why, shown = { "" };
	enum err err;
	while ((err = applicant_answer_call(applicant, input, *applicant->sponsor ? last : first,
	                                    &why)) != ERR_OK &&
	       err != ERR_NOT_YET)
		applicant_show_complaint(&why, &shown);
	if (err == ERR_OK)
		return ERR_OK;
	if (!is_limited)
		return read_answer(task, applicant);
	return complain(&task->complaint, ERR_CLOSED,
	                "stdin has no answer, and the cluster sent no keys. To wait for `craton "
	                "member admit %s` "
	                "without a limit, add --wait",
	                task->config->name);
}

static enum err await_answer(struct domain_invocation *task, struct applicant *applicant)
{
	const struct node_config *config = task->config;
	struct complaint why = { "" };
	applicant->id = state_folder_is_claimed(config->state_folder) ? (uint64_t)config->id : 0;
	if (node_load_cluster_secret(config, &task->cluster_secret, &why) == ERR_OK &&
	    applicant_listen(applicant, task->cluster_secret, &why) == ERR_OK)
		return await_call_or_input(task, applicant);
	fprintf(stderr, "cratond: the cluster can't connect to this host: %s\n", why.text);
	return read_answer(task, applicant);
}

static enum err print_request(struct domain_invocation *task, const struct applicant *applicant)
{
	struct buf text;
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	return print_message(
		task, enrol_request_write(task->tls, &applicant->request, &text, &task->complaint),
		&text);
}

/* Without --level, the new domain gets the protection level of the token's old one. */
static enum err keep_level(struct domain_invocation *task, struct applicant *applicant)
{
	if (!task->options->is_new_domain || task->options->has_level)
		return ERR_OK;

	enum err err = applicant_inspect_token(applicant, &task->token, &task->complaint);
	if (err != ERR_OK)
		return err;

	task->level = applicant_find_level(applicant, task->level);
	if (task->level != DOMAIN_ADOPTED)
		return ERR_OK;
	return complain(&task->complaint, ERR_CONFIG,
	                "the token has its domain keys at level adopted; " ADVICE_COPY_ADOPTED);
}

enum err domain_enroll(struct domain_invocation *task)
{
	bool is_signed = !task->config->is_spare && !task->options->is_paired;
	struct applicant applicant = { .config = task->config,
		                       .is_new_domain = task->options->is_new_domain };

	enum err err = keep_level(task, &applicant);
	if (err == ERR_OK)
		err = domain_take_so_pin(task);
	if (err == ERR_OK)
		err = domain_find_disclosure(task->config, &task->token, task->level,
		                             &applicant.reveals_keys, &task->complaint);
	if (err == ERR_OK && is_signed)
		err = load_tls(task);

	applicant.tls = task->tls;
	if (err == ERR_OK)
		err = applicant_begin(&applicant, &task->token, task->so_pin, task->level,
		                      &task->complaint);
	if (err == ERR_OK)
		err = print_request(task, &applicant);
	if (err == ERR_OK && !task->options->is_paired)
		show_advice(&applicant);
	if (err == ERR_OK)
		err = is_signed ? await_answer(task, &applicant) : read_answer(task, &applicant);
	if (err == ERR_OK)
		show_success(&applicant);
	applicant_end(&applicant);
	return err;
}

/* ---- domain admit */

/* Sends a request to the running node of these settings, over its Unix socket. `out` is for
 * reply_free. */
static enum err call_own_node(const struct node_config *config, const Craton__Request *request,
                              Craton__Reply **out, struct complaint *complaint)
{
	struct local_call local = { .socket = &config->unix_listen,
		                    .program = "cratond domain admit",
		                    .connect_ms = CONNECT_MS,
		                    .reply_ms = REQUEST_MS };
	*out = NULL;
	if (!config->listens_unix)
		return complain(complaint, ERR_NOT_FOUND, "its node has no [listen] unix");
	enum err err = local_call_run(&local, request, out);
	if (!local.is_connected)
		return complain(complaint, err, "its node can't be reached at %s: %s",
		                config->unix_path, err_name(err));
	if (err != ERR_OK)
		return complain(complaint, err, "its node does not answer: %s", err_name(err));
	if ((*out)->fault != CRATON__FAULT__FAULT_NONE || (*out)->rv != CKR_OK)
		return complain(complaint, ERR_REFUSED, "%s",
		                *(*out)->complaint ? (*out)->complaint
		                                   : "its node refused the request");
	return ERR_OK;
}

static enum err send_spare(const struct node_config *config, struct enrol_request *spare,
                           struct complaint *complaint)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	Craton__Reply *reply = NULL;
	token.name = spare->name;
	token.label = spare->label;
	token.serial = spare->serial;
	body.token = &token;
	enum err err = call_own_node(config, REQUEST_FOR(spare_set, &body), &reply, complaint);
	reply_free(reply);
	return err;
}

/* The keys have been given by now, so a failure is no error of the command. */
static void record_spare(const struct node_config *config, struct enrol_request *spare)
{
	struct complaint why = { "" };
	enum err err = ERR_CLOSED;
	if (!armour_await_enrolled())
		complaint_set(&why, "the other token did not confirm that it imported the keys");
	else if (config->is_spare)
		complaint_set(&why, "%s is not a node", config->name);
	else
		err = send_spare(config, spare, &why);
	if (err == ERR_OK)
		fprintf(stderr,
		        "cratond: the cluster knows spare token %s from now on; see: craton spare "
		        "list\n",
		        spare->name);
	else
		fprintf(stderr,
		        "cratond: the cluster does not know of spare token %s (%s). If it is "
		        "enrolled, run on an administrator's machine: craton spare add %s --label "
		        "%s "
		        "--serial %s\n",
		        spare->name, why.text, spare->name, shell_word_quote(spare->label).text,
		        shell_word_quote(spare->serial).text);
}

static enum err confirm_fingerprint(struct domain_invocation *task,
                                    const struct enrol_request *request, int digits_min)
{
	return fingerprint_confirm(task->options->fingerprint, digits_min,
	                           *request->name ? request->name : "the other command",
	                           request->fingerprint, SHA256_SIZE, &task->complaint);
}

static enum err refuse_if_listed(struct domain_invocation *task,
                                 const struct pki_description *signer,
                                 const Craton__CertificateListReply *list)
{
	char identity[IDENTITY_TEXT_SIZE];
	identity_format_short(&signer->identity, identity);

	Craton__Revocation revocation = certificate_find_revocation(list->entries, list->n_entries,
	                                                            identity, &signer->key);
	return sponsor_refuse_revoked(signer->identity.name, revocation, &task->complaint);
}

static enum err read_stored_certificates(const struct node_config *config,
                                         Craton__CertificateListReply *out)
{
	if (config->is_spare)
		return ERR_NOT_FOUND;

	struct buf cluster;
	buf_init(&cluster, ID_SIZE);
	enum err err = directory_peek_setting(config->state_folder, SETTING_CLUSTER, &cluster);
	if (err == ERR_OK)
		err = certificates_read_folder(config->state_folder,
		                               &(struct bytes){ cluster.data, cluster.size }, out);

	buf_finish(&cluster);
	return err;
}

/* Without a readable state the command goes on, because a recovery may need the token. The
 * fingerprint is then the only check. */
static enum err check_stored_revocations(struct domain_invocation *task,
                                         const struct pki_description *signer)
{
	Craton__CertificateListReply list = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err read_err = read_stored_certificates(task->config, &list);
	enum err err = refuse_if_listed(task, signer, &list);
	certificates_release(&list);
	if (err != ERR_OK)
		return err;

	if (read_err == ERR_OK)
		fprintf(stderr,
		        "cratond: warning: node %s does not answer, and its state would not show "
		        "if "
		        "%s was revoked lately\n",
		        task->config->name, signer->identity.name);
	else
		fprintf(stderr,
		        "cratond: warning: %s has no readable state (%s), so it cannot check "
		        "whether %s is revoked\n",
		        task->config->name, err_name(read_err), signer->identity.name);
	return ERR_OK;
}

static enum err check_revocation(struct domain_invocation *task,
                                 const struct pki_description *signer)
{
	Craton__Reply *reply = nullptr;
	enum err err = call_own_node(task->config, REQUEST_FOR(certificate_list, nullptr), &reply,
	                             nullptr);
	if (err != ERR_OK || !reply || reply->body_case != CRATON__REPLY__BODY_CERTIFICATE_LIST) {
		reply_free(reply);
		return check_stored_revocations(task, signer);
	}

	err = refuse_if_listed(task, signer, reply->certificate_list);
	if (err == ERR_OK && reply->may_be_stale)
		fprintf(stderr,
		        "cratond: warning: this node is out of contact with the majority, and "
		        "would "
		        "not know if %s was revoked lately\n",
		        signer->identity.name);

	reply_free(reply);
	return err;
}

/* A signature alone is not enough, because the node's key may be stolen. The fingerprint is not
 * shown here, so that the operator must read it on the other host. */
static enum err authenticate_request(struct domain_invocation *task,
                                     const struct enrol_request *request)
{
	if (!request->is_signed)
		return confirm_fingerprint(task, request, UNSIGNED_DIGITS_MIN);

	fprintf(stderr, "cratond: node %s asks to be enrolled\n", request->name);
	enum err err = check_revocation(task, &request->signer);
	if (err != ERR_OK || task->options->is_paired)
		return err;

	return confirm_fingerprint(task, request, FINGERPRINT_DIGITS_MIN);
}

static enum err read_request(struct domain_invocation *task, struct enrol_request *out)
{
	struct buf text;
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	enum err err = armour_read(&text, &task->complaint);
	if (err == ERR_OK)
		err = enrol_request_read(task->tls, &(struct bytes){ text.data, text.size }, out,
		                         &task->complaint);
	buf_finish(&text);
	return err == ERR_OK ? authenticate_request(task, out) : err;
}

/* A node that runs and has a majority commits the record at once. Otherwise it waits in the state
 * folder. */
static enum err record_export(struct domain_invocation *task, const struct enrol_request *request)
{
	Craton__Reply *reply = NULL;
	enum err err = command_audit_record_export(task->config, task->caller, request, false,
	                                           &task->complaint);
	if (err == ERR_OK)
		/* The record waits in the spool. */
		(void)call_own_node(task->config, REQUEST_FOR(usage_flush, NULL), &reply, NULL);
	reply_free(reply);
	return err;
}

static enum err print_answer(struct domain_invocation *task, const struct enrol_request *request)
{
	struct buf text;
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	enum err err = sponsor_answer(&task->token, task->so_pin, task->tls, request, &text,
	                              &task->complaint);
	return print_message(task, err == ERR_OK ? record_export(task, request) : err, &text);
}

enum err domain_admit_other(struct domain_invocation *task)
{
	struct enrol_request request;
	enum err err = domain_look(&task->token, &task->level, &task->complaint);
	if (err == ERR_OK)
		err = domain_take_so_pin(task);
	if (err == ERR_OK && task->config->certificate_file)
		err = load_tls(task);
	if (err == ERR_OK)
		err = read_request(task, &request);
	if (err == ERR_OK)
		err = sponsor_confirm_level(&request, task->level, task->options->accept_level,
		                            &task->complaint);
	if (err == ERR_OK)
		err = print_answer(task, &request);
	if (err == ERR_OK && request.is_spare)
		record_spare(task->config, &request);
	return err;
}
