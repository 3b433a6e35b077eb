/* Handlers for this node's own certificate and authorities: `craton certificate renew` and `craton
 * authority`. They need no token, and under `minority = serve` no majority. */
#include "common/base/crypto/digest.h"
#include "common/base/log/log_text.h"
#include "common/base/text/format.h"
#include "node/request/approval.h"
#include "node/request/audit.h"
#include "node/request/contact.h"
#include "node/tls/client_chains.h"
#include "node/tls/tls_watch.h"
#include "store/approvals.h"
#include "common/wire/transport/pem.h"
#include <stdio.h>
#include <string.h>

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

CK_RV answer_tls_request(struct context *context)
{
	struct complaint complaint = { "" };
	struct buf request;
	if (check_contact(context) != CKR_OK)
		return CKR_FUNCTION_FAILED;
	buf_init(&request, TLS_PEM_SIZE_MAX);
	enum err err = tls_watch_make_request(context->node->tls_watch, &request, &complaint);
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

CK_RV answer_tls_install(struct context *context)
{
	struct complaint complaint = { "" };
	if (check_contact(context) != CKR_OK)
		return CKR_FUNCTION_FAILED;
	enum err err = tls_watch_install(context->node->tls_watch,
	                                 view_text(context->request->tls_install->chain),
	                                 &complaint);
	return err == ERR_OK ? context_set_done(context)
	                     : refuse_unless_ok(context, err, &complaint);
}

/* NULL if the text has none. */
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

/* The dry run has read both texts, so only a lack of memory can fail here. */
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

/* Another change between the dry run and this one replaces the challenge, and so voids the
 * signature. */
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
