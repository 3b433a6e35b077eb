/* Handlers that change this node's own certificate and its trusted authorities, for `craton
 * certificate renew` and `craton authority`. They need no token. With the setting `minority =
 * serve` they need no majority either. */
#include "common/base/crypto/digest.h"
#include "common/base/log/log_text.h"
#include "common/base/text/format.h"
#include "node/reconcile/own_keys.h"
#include "node/request/approval.h"
#include "node/request/audit.h"
#include "node/request/contact.h"
#include "node/tls/client_chains.h"
#include "node/tls/tls_watch.h"
#include "store/approval/member_keys.h"
#include "store/approvals.h"
#include "store/cluster/certificates.h"
#include "store/cluster/cluster_setting.h"
#include "common/wire/transport/pem.h"
#include <stdio.h>
#include <string.h>

/* A new certificate that expires within this many hours may need approval. A certificate that lasts
 * longer is safe, because the hourly renewal timer has several chances to renew it. */
#define SHORT_LIFE_H 12

#define REFUSE(context, ...) context_fail(context, CRATON__FAULT__FAULT_REFUSED, __VA_ARGS__)

static struct bytes view_text(const char *text)
{
	return (struct bytes){ text, strlen(text) };
}

static CK_RV refuse_unless_ok(struct context *context, enum err err,
                              const struct complaint *complaint)
{
	return err == ERR_OK
	               ? CKR_OK
	               : context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s", complaint->text);
}

static CK_RV check_contact(struct context *context)
{
	return contact_heed_minority(context, CRATON__FAULT__FAULT_REFUSED, "make the change");
}

static bool add_credentials(struct node *node, Craton__TlsState *state)
{
	struct tls_credentials credentials;
	struct id challenge = tls_watch_get_challenge(node->tls_watch);
	bool is_added = tls_get_credentials(node->tls, &credentials) &&
	                (state->chain = pki_certificates_format(credentials.chain)) &&
	                (state->authorities = pki_certificates_format(credentials.authorities)) &&
	                wire_set_bytes(&state->challenge, challenge.bytes, ID_SIZE);
	tls_release_credentials(&credentials);
	return is_added;
}

CK_RV answer_tls_show(struct context *context)
{
	struct node *node = context->node;
	Craton__TlsState *state = REPLY_BODY(context->reply, TLS_STATE, tls_state);
	return state && add_credentials(node, state) &&
	                       client_chains_report(node->client_chains, state)
	               ? CKR_OK
	               : CKR_HOST_MEMORY;
}

/* Replies with a certificate signing request for the node's next TLS key. Before it replies, the
 * node publishes that key in the directory, so that the cluster knows it as a node's key. Revoking
 * the key then needs the approvers' votes, while recording a certificate for it does not. */
CK_RV answer_tls_request(struct context *context)
{
	struct complaint complaint = { "" };
	struct buf request;
	if (check_contact(context) != CKR_OK)
		return CKR_FUNCTION_FAILED;

	own_keys_drop_revoked(context->node);
	buf_init(&request, TLS_PEM_SIZE_MAX);
	enum err err = tls_watch_make_request(context->node->tls_watch, &request, &complaint);
	own_keys_publish(context->node);

	Craton__TlsState *state = err == ERR_OK ? REPLY_BODY(context->reply, TLS_STATE, tls_state)
	                                        : NULL;
	bool is_copied = state && (state->signing_request = strndup((const char *)request.data,
	                                                            request.size));
	buf_finish(&request);
	return err == ERR_OK && !is_copied ? CKR_HOST_MEMORY
	                                   : refuse_unless_ok(context, err, &complaint);
}

void audit_tls_request(struct audit *audit)
{
	log_audit(audit, "request node certificate");
	audit_note_change(audit, "tls.request", audit->node->config->name, NULL);
}

/* Returns true if this caller needs approval for a change that could stop the node. That is so if
 * approvals are on, or if their setting cannot be read. It is never so for a local administrator,
 * who has no certificate and can stop the node in any case. */
static bool is_guarded(const struct context *context)
{
	struct directory *directory = context->node->directory;
	uint64_t required = 0;
	if (!context->client->certificate)
		return false;

	return directory_cluster_setting(directory, SETTING_APPROVALS, &required) != ERR_OK ||
	       required;
}

/* Refuses the new certificate if this node cannot tell whether its key is revoked. A node that has
 * caught up with the majority can tell. Without a majority, the node accepts only a key that it has
 * published in the directory as its own. Such a key cannot have been revoked without the approvers'
 * votes. */
static CK_RV check_key_known(struct context *context, const struct certificate_summary *offered)
{
	struct node *node = context->node;
	struct member_keys published;
	own_keys_publish(node);

	if (contact_catch_up(context))
		return CKR_OK;

	enum err err = member_keys_read(node->directory, (uint64_t)node->config->id, &published);
	if (err == ERR_OK && member_keys_has(&published, offered->key))
		return CKR_OK;

	return REFUSE(
		context,
		"out of contact with the majority, so this node cannot tell whether its new key is "
		"revoked; start the other nodes, or run `cratond -c FILE certificate install "
		"CERTIFICATE` on its host");
}

static CK_RV check_not_revoked(struct context *context, const struct certificate_summary *offered)
{
	Craton__Revocation revocation;
	enum err err = certificates_judge(context->node->directory, offered->identity,
	                                  &offered->forms, &revocation);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the certificates");

	if (revocation == CRATON__REVOCATION__REVOKED_KEY)
		return REFUSE(
			context,
			"the key of the new certificate is revoked; have a new request signed");
	if (revocation == CRATON__REVOCATION__REVOKED_IDENTITY && is_guarded(context))
		return REFUSE(context,
		              "%s was once revoked, and this node knows no record of its new "
		              "certificate; run `craton certificate record FILE` first",
		              offered->identity);
	return CKR_OK;
}

static int64_t find_chain_left_s(struct tls *tls)
{
	int64_t own_s = tls_seconds_left(tls);
	int64_t issuers_s = tls_issuer_seconds_left(tls);
	return own_s < issuers_s ? own_s : issuers_s;
}

/* Requires approval for a certificate that expires within SHORT_LIFE_H hours and before the present
 * one, because its expiry stops the node as a revocation would. The text to approve leaves out the
 * serial number. The text must be the same when the command is repeated after the vote, and that
 * command issues a new certificate. */
static CK_RV check_lifetime(struct context *context, struct tls *trial)
{
	char words[IDENTITY_TEXT_SIZE + 80];

	/* The offered certificate is measured first. If both expire at the same time, a tick of the
	 * clock between the two calls then cannot make it look shorter-lived. */
	int64_t offered_s = find_chain_left_s(trial);
	int64_t present_s = find_chain_left_s(context->node->tls);
	if (offered_s >= present_s || offered_s >= SHORT_LIFE_H * INT64_C(3600))
		return CKR_OK;

	snprintf(words, sizeof words,
	         "give the member \"%s\" a certificate that expires within %d hours",
	         context->node->config->name, SHORT_LIFE_H);
	return approval_take(context, words, false, NULL);
}

static CK_RV check_trial(struct context *context, struct tls *trial)
{
	struct certificate_summary offered;
	if (!certificate_summarise_own(trial, &offered))
		return CKR_HOST_MEMORY;
	if (!is_guarded(context))
		return check_not_revoked(context, &offered);

	CK_RV rv = check_key_known(context, &offered);
	if (rv == CKR_OK)
		rv = check_not_revoked(context, &offered);
	if (rv == CKR_OK)
		rv = check_lifetime(context, trial);
	return rv;
}

/* Refuses a certificate with which the node would stop, or lose its peers. */
static CK_RV permit_install(struct context *context)
{
	struct complaint complaint = { "" };
	struct tls *trial = NULL;
	enum err err = tls_renewal_try(context->node->config,
	                               view_text(context->request->tls_install->chain),
	                               "the new certificate", &trial, &complaint);
	if (err != ERR_OK)
		return refuse_unless_ok(context, err, &complaint);

	CK_RV rv = check_trial(context, trial);
	tls_destroy(trial);
	return rv;
}

CK_RV answer_tls_install(struct context *context)
{
	struct complaint complaint = { "" };
	if (check_contact(context) != CKR_OK || permit_install(context) != CKR_OK)
		return CKR_FUNCTION_FAILED;

	enum err err = tls_watch_install(context->node->tls_watch,
	                                 view_text(context->request->tls_install->chain),
	                                 &complaint);
	own_keys_publish(context->node);
	return err == ERR_OK ? context_set_done(context)
	                     : refuse_unless_ok(context, err, &complaint);
}

/* Returns the certificates in the text `pem`, or NULL if it has none or cannot be parsed. */
static pki_certificates *read_certificates(const char *pem)
{
	pki_certificates *certificates = NULL;
	struct complaint ignored;
	return pem_read_certificates(view_text(pem), "", digest_context(), &certificates,
	                             &ignored) == ERR_OK
	               ? certificates
	               : NULL;
}

static void write_detail(X509 *certificate, const char *prefix, char detail[LOG_TEXT_SIZE])
{
	struct certificate_summary summary = { .serial_size = 0 };
	if (certificate)
		certificate_summarise(certificate, &summary);
	Craton__CertificateInfo info = certificate_summary_message(&summary);
	struct certificate_facts facts = audit_format_certificate(&info);
	snprintf(detail, LOG_TEXT_SIZE, "%sserial=%s key_hash=%s", prefix, facts.serial, facts.key);
}

void audit_tls_install(struct audit *audit)
{
	char detail[LOG_TEXT_SIZE];
	pki_certificates *chain = audit->result == AUDIT_OK
	                                  ? read_certificates(audit->request->tls_install->chain)
	                                  : NULL;

	log_audit(audit, "install node certificate");
	write_detail(sk_X509_value(chain, 0), "", detail);
	audit_note_change(audit, "tls.install", audit->node->config->name, detail);
	pem_free_certificates(chain);
}

static CK_RV record_authorities(struct context *context, const char *prefix,
                                const pki_certificates *authorities)
{
	char detail[LOG_TEXT_SIZE];
	CK_RV rv = CKR_OK;
	for (int i = 0; rv == CKR_OK && i < sk_X509_num(authorities); i++) {
		write_detail(sk_X509_value(authorities, i), prefix, detail);
		rv = audit_record_first(context, CRATON__FAULT__FAULT_REFUSED, "tls.trust",
		                        context->node->config->name, detail);
	}
	return rv;
}

static void describe_authorities(const char *verb, const pki_certificates *authorities,
                                 struct buf *words)
{
	for (int i = 0; i < sk_X509_num(authorities); i++) {
		const X509 *authority = sk_X509_value(authorities, i);
		char *subject = X509_NAME_oneline(X509_get_subject_name(authority), NULL, 0);
		uint8_t hash[SHA256_SIZE] = { 0 };
		words->failed |= !subject ||
		                 !X509_digest(authority, digest_algorithm("SHA256"), hash, NULL);

		buf_add_format(words, "%s%s the authority ", words->size ? ", and " : "", verb);
		act_add_quoted(words, subject ? subject : "");
		buf_add_format(words, " with the SHA-256 %s", hex_format(hash, sizeof hash).text);
		OPENSSL_free(subject);
	}
}

/* Uses up the administrators' approval for a change of the trusted authorities, and writes the
 * change's audit records. The caller's dry run has parsed body->added and body->removed already, so
 * parsing them can fail here only for lack of memory. */
static CK_RV permit_trust(struct context *context, const Craton__TlsTrust *body)
{
	pki_certificates *added = read_certificates(body->added),
			 *removed = read_certificates(body->removed);
	struct buf words;

	buf_init(&words, (size_t)4 * PKI_CERTIFICATES_SIZE_MAX);
	describe_authorities("trust", added, &words);
	describe_authorities("withdraw", removed, &words);
	buf_add_u8(&words, 0);

	bool is_complete = !words.failed && (added || !*body->added) &&
	                   (removed || !*body->removed);
	CK_RV rv = is_complete ? approval_take(context, (const char *)words.data, true, NULL)
	                       : CKR_HOST_MEMORY;
	buf_finish(&words);

	if (rv == CKR_OK)
		rv = record_authorities(context, "add ", added);
	if (rv == CKR_OK)
		rv = record_authorities(context, "remove ", removed);

	pem_free_certificates(added);
	pem_free_certificates(removed);
	return rv;
}

static CK_RV change_authorities(struct context *context, const Craton__TlsTrust *body,
                                bool *would_differ)
{
	struct complaint complaint = { "" };
	enum err err = tls_watch_change_authorities(
		context->node->tls_watch, view_text(body->added), view_text(body->removed),
		(struct bytes){ body->signature.data, body->signature.len }, would_differ,
		&complaint);
	return refuse_unless_ok(context, err, &complaint);
}

/* Changes the trusted certificate authorities in three steps: a dry run, the approval, and the real
 * change. The request is signed over a random challenge, which the node replaces with each change.
 * So if another change slips in after the dry run, the real change fails. */
CK_RV answer_tls_trust(struct context *context)
{
	const Craton__TlsTrust *body = context->request->tls_trust;
	bool would_differ = true;
	CK_RV rv = check_contact(context);
	if (rv == CKR_OK)
		rv = change_authorities(context, body, &would_differ);
	if (rv == CKR_OK && would_differ)
		rv = permit_trust(context, body);
	if (rv == CKR_OK)
		rv = change_authorities(context, body, NULL);
	return rv == CKR_OK ? context_set_done(context) : rv;
}

void audit_tls_trust(struct audit *audit)
{
	log_audit(audit, "change authorities action=%s",
	          *audit->request->tls_trust->added ? "add" : "remove");
}
