/* Handlers for this node's own certificate and authorities: `craton certificate renew` and `craton authority`. They need no majority and no token. */
#include "base/crypto/digest.h"
#include "base/log/log_text.h"
#include "node/request/audit.h"
#include "node/request/context.h"
#include "node/tls/client_chains.h"
#include "node/tls/tls_watch.h"
#include "wire/transport/pem.h"
#include <stdio.h>
#include <string.h>

static struct bytes view_text(const char *text)
{
	return (struct bytes){ text, strlen(text) };
}

static CK_RV refuse_unless_ok(struct context *context, enum err err, const struct complaint *complaint)
{
	return err == ERR_OK ? CKR_OK : context_fail(context, CRATON__FAULT__FAULT_REFUSED, "%s", complaint->text);
}

/* Finishes `text`. NULL without memory. */
static char *take_text(struct buf *text)
{
	char *copy = text->size && !text->failed ? strndup((const char *)text->data, text->size) : NULL;
	buf_finish(text);
	return copy;
}

static char *encode_certificates(const pki_certificates *certificates)
{
	struct buf text;
	buf_init(&text, TLS_PEM_SIZE_MAX);
	pem_write_certificates(&text, certificates);
	return take_text(&text);
}

static bool add_credentials(struct node *node, Craton__TlsState *state)
{
	struct tls_credentials credentials;
	struct id challenge = tls_watch_get_challenge(node->tls_watch);
	bool is_added = tls_get_credentials(node->tls, &credentials) && (state->chain = encode_certificates(credentials.chain)) &&
	                (state->authorities = encode_certificates(credentials.authorities)) && wire_set_bytes(&state->challenge, challenge.bytes, ID_SIZE);
	tls_release_credentials(&credentials);
	return is_added;
}

CK_RV answer_tls_show(struct context *context)
{
	struct node *node = context->node;
	Craton__TlsState *state = REPLY_BODY(context->reply, TLS_STATE, tls_state);
	return state && add_credentials(node, state) && client_chains_report(node->client_chains, state) ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV answer_tls_request(struct context *context)
{
	struct complaint complaint = { "" };
	struct buf request;
	buf_init(&request, TLS_PEM_SIZE_MAX);
	enum err err = tls_watch_make_request(context->node->tls_watch, &request, &complaint);
	Craton__TlsState *state = err == ERR_OK ? REPLY_BODY(context->reply, TLS_STATE, tls_state) : NULL;
	if (state)
		return (state->signing_request = take_text(&request)) ? CKR_OK : CKR_HOST_MEMORY;
	buf_finish(&request);
	return err == ERR_OK ? CKR_HOST_MEMORY : refuse_unless_ok(context, err, &complaint);
}

void audit_tls_request(struct audit *audit)
{
	log_audit(audit, "request node certificate");
	audit_note_change(audit, "tls.request", audit->node->config->name, NULL);
}

CK_RV answer_tls_install(struct context *context)
{
	struct complaint complaint = { "" };
	enum err err = tls_watch_install(context->node->tls_watch, view_text(context->request->tls_install->chain), &complaint);
	return err == ERR_OK ? context_set_done(context) : refuse_unless_ok(context, err, &complaint);
}

/* The first certificate of a text in PEM form. */
static void record_certificate(const struct audit *audit, const char *action, const char *change, const char *pem)
{
	STACK_OF(X509) *certificates = NULL;
	struct certificate_summary summary = { .serial_size = 0 };
	struct complaint ignored;
	char detail[LOG_TEXT_SIZE];
	if (audit->result != AUDIT_OK)
		return;
	if (pem_read_certificates((struct bytes){ pem, strlen(pem) }, "", digest_context(), &certificates, &ignored) == ERR_OK)
		certificate_summarise(sk_X509_value(certificates, 0), &summary);
	pem_free_certificates(certificates);
	Craton__CertificateInfo info = certificate_summary_message(&summary);
	struct certificate_facts facts = audit_format_certificate(&info);
	snprintf(detail, sizeof detail, "%sserial=%s key_hash=%s", change, facts.serial, facts.key);
	audit_note_change(audit, action, audit->node->config->name, detail);
}

void audit_tls_install(struct audit *audit)
{
	log_audit(audit, "install node certificate");
	record_certificate(audit, "tls.install", "", audit->request->tls_install->chain);
}

CK_RV answer_tls_trust(struct context *context)
{
	const Craton__TlsTrust *body = context->request->tls_trust;
	struct complaint complaint = { "" };
	enum err err = tls_watch_change_authorities(context->node->tls_watch, view_text(body->added), view_text(body->removed),
	                                            (struct bytes){ body->signature.data, body->signature.len }, &complaint);
	return err == ERR_OK ? context_set_done(context) : refuse_unless_ok(context, err, &complaint);
}

void audit_tls_trust(struct audit *audit)
{
	const Craton__TlsTrust *body = audit->request->tls_trust;
	log_audit(audit, "change authorities action=%s", *body->added ? "add" : "remove");
	if (*body->added)
		record_certificate(audit, "tls.trust", "add ", body->added);
	if (*body->removed)
		record_certificate(audit, "tls.trust", "remove ", body->removed);
}
