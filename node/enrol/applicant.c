#include "node/enrol/applicant.h"
#include "common/cryptoki/uri/uri.h"
#include "common/base/terminal/advice.h"
#include "common/base/crypto/join_code.h"
#include "node/enrol/enrol_private.h"
#include "node/node_secrets.h"
#include "common/pki/csr.h"
#include "common/messages/bytes.h"
#include "common/token/choice.h"
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The wait for the first message of the sponsor, the member that enrols this host. */
#define CALL_MS 10000
#define ANSWER_MS 180000 /* the wait for the domain keys, which the sponsor's token must wrap */

/* ---- The token */

/* Sets applicant->is_enrolled if the token has the domain keys. Opening the domain also checks the
 * keys, and fails with an explanation if only some of them exist. */
static enum err check_enrolment(struct applicant *applicant, struct token *token,
                                struct complaint *complaint)
{
	struct domain *domain = NULL;
	struct complaint why = { "" };
	enum err err = domain_open(token, &domain, &why);
	domain_close(domain);

	applicant->is_enrolled = err == ERR_OK;
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		return ERR_OK;
	return complain(complaint, err, "%s", why.text);
}

enum err applicant_inspect_token(struct applicant *applicant, const struct token_config *settings,
                                 struct complaint *complaint)
{
	struct token *token = NULL;
	enum err err = token_open(settings, &token, complaint);
	if (err != ERR_OK)
		return err;

	err = domain_list_read(token, &applicant->domains, complaint);
	if (err == ERR_OK && !applicant->is_new_domain)
		err = check_enrolment(applicant, token, complaint);
	token_close(token);
	return err;
}

enum domain_level applicant_find_level(const struct applicant *applicant,
                                       enum domain_level fallback)
{
	const struct domain_entry *newest = domain_list_find(&applicant->domains, NULL);
	return newest ? newest->level : fallback;
}

static void describe_token(struct applicant *applicant, enum domain_level level)
{
	struct enrol_request *request = &applicant->request;
	CK_TOKEN_INFO token = enrolment_token(applicant->enrolment);
	*request = (struct enrol_request){ .is_spare = applicant->config->is_spare,
		                           .level = level,
		                           .reveals_keys = applicant->reveals_keys };

	snprintf(request->name, sizeof request->name, "%s", applicant->config->name);
	memcpy(request->label, token.label, token_text_size(token.label, sizeof token.label));
	memcpy(request->serial, token.serialNumber,
	       token_text_size(token.serialNumber, sizeof token.serialNumber));
}

enum err applicant_begin(struct applicant *applicant, const struct token_config *token,
                         const struct secret *so_pin, enum domain_level level,
                         struct complaint *complaint)
{
	struct buf key;
	buf_init(&key, ENROL_TRANSPORT_KEY_SIZE_MAX);

	enum err err;
	if (applicant->is_new_domain)
		err = enrolment_begin_beside(token, so_pin, &applicant->enrolment, &key, complaint);
	else
		err = enrolment_begin(token, so_pin, &applicant->enrolment, &key, complaint);

	if (err == ERR_OK) {
		describe_token(applicant, level);
		enrol_request_set_key(&applicant->request, &(struct bytes){ key.data, key.size });
	}
	buf_finish(&key);
	return err;
}

enum err applicant_take_answer(struct applicant *applicant, struct tls *tls,
                               const struct bytes *text, struct complaint *complaint)
{
	struct identity signer;
	struct buf wrapped;
	buf_init(&wrapped, ENROL_TEXT_SIZE_MAX);

	enum err err = enrol_answer_read(tls, &applicant->request, text, &signer, &wrapped,
	                                 complaint);
	if (err == ERR_OK)
		err = enrolment_finish(applicant->enrolment, wrapped.data, wrapped.size, complaint);
	buf_finish(&wrapped);

	applicant->is_enrolled = err == ERR_OK;
	memcpy(applicant->sponsor, signer.name, sizeof applicant->sponsor);
	return err;
}

void applicant_end(struct applicant *applicant)
{
	enrol_listener_close(applicant->listener);
	enrolment_destroy(applicant->enrolment);
	tls_destroy(applicant->provisional_tls);
	secret_destroy(applicant->code);
	buf_finish(&applicant->certificate);
	buf_finish(&applicant->csr);
}

/* ---- Listening */

enum err applicant_listen(struct applicant *applicant, const struct secret *cluster_secret,
                          struct complaint *complaint)
{
	applicant->introducer =
		(struct introducer){ .tls = applicant->tls,
		                     .secret = cluster_secret,
		                     .age_ms_max = applicant->config->message_age_ms_max };
	return enrol_listener_open(&applicant->config->raft_listen, &applicant->listener,
	                           complaint);
}

/* Reads the host's certificate, if the operator has installed one. It must match `key`. If the
 * authority's certificate is there too, the chain is checked as well. */
static enum err read_own_certificate(struct applicant *applicant, const EVP_PKEY *key,
                                     struct complaint *complaint)
{
	const struct node_config *config = applicant->config;
	pki_certificates *chain = NULL;
	struct tls *tls = NULL;
	enum err err = pki_certificates_read(config->certificate_file, &chain, complaint);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;

	if (err == ERR_OK && !pki_chain_has_key(chain, key))
		err = complain(complaint, ERR_CONFIG,
		               "%s: the certificate is not for the key %s; replace or remove it",
		               config->certificate_file, config->key_file);
	if (err == ERR_OK && access(config->authority_file, F_OK) == 0)
		err = node_load_tls(config, &tls, complaint);
	if (err == ERR_OK)
		err = pki_certificates_encode(chain, &applicant->certificate, complaint);

	tls_destroy(tls);
	pki_certificates_free(chain);
	return err;
}

enum err applicant_listen_with_code(struct applicant *applicant, struct complaint *complaint)
{
	const struct node_config *config = applicant->config;
	EVP_PKEY *key = NULL;
	buf_init(&applicant->certificate, ENROL_TEXT_SIZE_MAX);
	buf_init(&applicant->csr, PKI_CSR_SIZE_MAX);

	enum err err = pki_key_load(config->key_file, NULL, &key, complaint);
	if (err == ERR_OK)
		err = pki_key_check(key, config->key_file, complaint);
	if (err == ERR_OK && !pki_key_hash(key, applicant->tls_key_hash))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = read_own_certificate(applicant, key, complaint);
	if (err == ERR_OK)
		err = enrol_create_provisional_tls(config, key, &applicant->provisional_tls,
		                                   complaint);
	if (err == ERR_OK)
		err = pki_csr_create(key, tls_identity(applicant->provisional_tls), &applicant->csr,
		                     complaint);

	EVP_PKEY_free(key);
	return err == ERR_OK
	               ? enrol_listener_open(&config->raft_listen, &applicant->listener, complaint)
	               : err;
}

enum err applicant_create_code(struct applicant *applicant, struct complaint *complaint)
{
	const struct join_offer offer = {
		.name = applicant->config->name,
		.level = applicant->config->is_witness ? JOIN_OFFER_WITNESS
		         : applicant->is_enrolled ? ""
		                                  : enrol_request_name_level(&applicant->request),
		.tls_key = { applicant->tls_key_hash, SHA256_SIZE },
		.transport_key = { applicant->request.fingerprint,
		                   applicant->is_enrolled ? 0 : SHA256_SIZE },
	};

	applicant->code = join_code_create(&offer);
	applicant->introducer = (struct introducer){
		.tls = applicant->provisional_tls,
		.secret = applicant->code,
		.age_ms_max = applicant->config->message_age_ms_max,
		.has_code = true,
	};
	return applicant->code ? ERR_OK
	                       : complain(complaint, ERR_NO_MEMORY,
	                                  "no code can be made: no memory or no random numbers");
}

/* ---- One call from the cluster */

/* Refuses the cluster's attempt to contact this host as the existing member `id`, because that
 * member's state folder is not here. The cluster relies on the Raft votes in that folder, so the
 * host must not take the member's id without it. */
static enum err refuse_lost_folder(const struct node_config *config, uint64_t id,
                                   struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "%s belongs to the cluster already (id %" PRIu64
	                "), with a state folder that is not here: start its cratond with "
	                "that folder. If it is lost, " ADVICE_REPLACE_NODE,
	                config->name, id);
}

/* Refuses the enrolment because the token holds other wrapping keys (domain keys) than the cluster.
 * They may be this cluster's former keys, or those of another cluster. The host cannot tell which,
 * so the error text gives advice for both cases. */
static enum err refuse_domain(const struct applicant *applicant, struct complaint *complaint)
{
	const char *remedy = "end `cratond join` there, and repeat it with --new-domain";
	if (applicant_find_level(applicant, DOMAIN_TRUSTED) == DOMAIN_ADOPTED)
		remedy = ADVICE_COPY_ADOPTED ", and repeat `cratond join` there";

	return complain(
		complaint, ERR_CONFIG,
		"the token of %s (%.200s) holds the keys of another domain. If the "
		"cluster's domain keys were replaced, %s; the token keeps its old keys. "
		"Otherwise repeat the command there with another token (--token). Or, if no "
		"cluster or backup needs its keys, see \"Clearing a token\" in tokens.md",
		applicant->config->name, uri_redact(applicant->config->uri).text, remedy);
}

/* Checks that the first message (`call`) of the enrolling member fits this host. It compares the
 * member id, the support for witnesses, and the domain keys in the host's token. Returns ERR_CONFIG
 * if one of them does not fit. */
static enum err check_call(const struct applicant *applicant, const struct enrol_call *call,
                           struct complaint *complaint)
{
	const struct node_config *config = applicant->config;
	if (applicant->id && applicant->id != call->id)
		return complain(
			complaint, ERR_CONFIG,
			"the cluster knows %s as id %" PRIu64
			", but the state folder %s is that of id %" PRIu64
			". If that node was removed, run there: cratond -c FILE join --again%s",
			config->name, call->id, config->state_folder, applicant->id,
			applicant->is_new_domain ? " --new-domain" : "");
	if (!applicant->id && call->is_member)
		return refuse_lost_folder(config, call->id, complaint);
	if (!applicant->id && !applicant->keep)
		return complain(complaint, ERR_CONFIG,
		                "%s has no state folder yet: run there, in place of domain enroll: "
		                "cratond -c FILE join",
		                config->name);

	if (applicant->is_enrolled && !config->is_witness &&
	    !domain_list_find(&applicant->domains, call->domain))
		return refuse_domain(applicant, complaint);
	return ERR_OK;
}

static enum err send_reply(struct introduction *introduction, const struct enrol_reply *reply)
{
	struct buf message;
	buf_init(&message, INTRODUCTION_SIZE_MAX);
	enrol_reply_write(reply, &message);
	return enrol_send_message(introduction, &message);
}

/* Sends this host's request for the domain keys, with its certificate and signing request if it has
 * any. Then waits for the sponsor's next message, and points `out` at it. */
static enum err exchange_request(struct applicant *applicant, struct introduction *introduction,
                                 struct bytes *out, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	enum err err = applicant->is_enrolled
	                       ? ERR_OK
	                       : enrol_request_write(applicant->tls, &applicant->request, &text,
	                                             complaint);
	const struct enrol_reply reply = {
		.is_enrolled = applicant->is_enrolled,
		.is_witness = applicant->config->is_witness,
		.request = bytes_of_buf(&text),
		.certificate = bytes_of_buf(&applicant->certificate),
		.csr = bytes_of_buf(&applicant->csr),
	};

	if (err == ERR_OK)
		err = send_reply(introduction, &reply);
	buf_finish(&text);

	return err == ERR_OK ? introduction_receive(introduction, deadline_in(ANSWER_MS), out)
	                     : err;
}

/* Handles the message for a host that joins with a code. Checks that the certificates in it work on
 * this host, and imports the domain keys if the token lacks them. */
static enum err take_grant(struct applicant *applicant, const struct bytes *message,
                           struct complaint *complaint)
{
	struct enrol_grant grant;
	struct tls *tls = NULL;
	if (enrol_grant_parse(message, &grant) != ERR_OK)
		return complain(complaint, ERR_MALFORMED,
		                "%s cannot read the cluster's message: check --address, and "
		                "compare the versions of cratond",
		                applicant->config->name);

	enum err err = host_files_try_grant(applicant->config, &grant, &tls, complaint);
	if (err == ERR_OK && !applicant->is_enrolled)
		err = applicant_take_answer(applicant, tls, &grant.answer, complaint);
	tls_destroy(tls);
	return err;
}

static enum err complete_call(struct applicant *applicant, struct introduction *introduction,
                              const struct enrol_call *call, struct complaint *complaint)
{
	struct bytes message = { NULL, 0 };
	enum err err = ERR_OK;

	/* With `is_trial`, the enrolling member only inspects this host. The host then always sends
	 * its request and waits for an answer. The member closes the connection instead of
	 * answering, so the exchange fails, and the host does not store the member id. */
	if (call->is_trial || applicant->code || !applicant->is_enrolled)
		err = exchange_request(applicant, introduction, &message, complaint);

	if (err == ERR_OK && applicant->code)
		err = take_grant(applicant, &message, complaint);
	else if (err == ERR_OK && !applicant->is_enrolled)
		err = applicant_take_answer(applicant, applicant->tls, &message, complaint);
	if (err != ERR_OK || !applicant->keep)
		return err;

	err = applicant->keep(applicant->context, call->id, applicant->code ? &message : NULL,
	                      complaint);
	applicant->has_failed = err != ERR_OK;
	return err;
}

/* Handles one call of a sponsor, and replies with the result. An error without a text in
 * `complaint` means that the connection has failed, so no reply is sent. */
static enum err answer_sponsor(struct applicant *applicant, struct introduction *introduction,
                               struct complaint *complaint)
{
	struct enrol_call call;
	struct bytes message;
	enum err err = introduction_receive(introduction, deadline_in(CALL_MS), &message);
	if (err == ERR_OK)
		err = enrol_call_parse(&message, &call);
	if (err != ERR_OK)
		return err;

	err = check_call(applicant, &call, complaint);
	if (err == ERR_OK)
		err = complete_call(applicant, introduction, &call, complaint);

	if (err == ERR_OK)
		/* The enrolment is done, even if the caller does not hear it. */
		(void)send_reply(
			introduction,
			&(struct enrol_reply){ .is_enrolled = true,
		                               .is_witness = applicant->config->is_witness });
	else if (*complaint->text)
		/* `err` is the error to report. */
		(void)send_reply(introduction, &(struct enrol_reply){ .complaint = *complaint });
	return err;
}

/* Sets or clears the operator's error text after a handshake has failed with `err`, and returns the
 * error. A stray connection gets no text. ERR_BUSY means that a node expected the running member
 * `id` at this address. That is normal if this host is that member, and has been stopped for the
 * enrolment. Otherwise the host lacks that member's state folder. */
static enum err report_greeting(const struct applicant *applicant, enum err err, uint64_t id,
                                struct complaint *complaint)
{
	if (err == ERR_BUSY && applicant->id != id)
		return refuse_lost_folder(applicant->config, id, complaint);
	if (err != ERR_REFUSED)
		*complaint->text = '\0';
	return err;
}

enum err applicant_answer_call(struct applicant *applicant, int other_fd, deadline_ms deadline,
                               struct complaint *complaint)
{
	struct introduction introduction = { .id = 0 };
	enum err err = enrol_listener_accept(applicant->listener, &applicant->introducer, other_fd,
	                                     deadline, &introduction, complaint);
	if (err != ERR_OK)
		return report_greeting(applicant, err, introduction.id, complaint);

	memcpy(applicant->sponsor, introduction.name, sizeof applicant->sponsor);
	err = answer_sponsor(applicant, &introduction, complaint);
	introduction_end(&introduction);
	return err == ERR_NOT_YET ? ERR_CONFIG : err;
}

void applicant_show_complaint(const struct complaint *complaint, struct complaint *shown)
{
	if (!*complaint->text || strcmp(complaint->text, shown->text) == 0)
		return;
	fprintf(stderr, "cratond: %s\n", complaint->text);
	*shown = *complaint;
}
