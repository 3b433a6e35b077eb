#include "common/wire/transport/peer_certificate.h"
#include "common/base/crypto/asn1_string.h"
#include "common/wire/transport/channel_private.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/tls_private.h"
#include <openssl/err.h>
#include <string.h>
#include <time.h>

static int64_t read_expiry_ms(const X509 *certificate)
{
	struct tm date;
	if (!ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &date))
		return 0;
	return (int64_t)timegm(&date) * 1000;
}

static int64_t find_first_expiry_ms(const STACK_OF(X509) * chain)
{
	int64_t first_ms = INT64_MAX;
	for (int i = 0; i < sk_X509_num(chain); i++) {
		int64_t expires_ms = read_expiry_ms(sk_X509_value(chain, i));
		first_ms = expires_ms < first_ms ? expires_ms : first_ms;
	}
	return first_ms;
}

bool certificate_summarise(const X509 *certificate, struct certificate_summary *out)
{
	struct bytes serial = asn1_string_get_bytes(X509_get0_serialNumber(certificate));
	struct identity identity;
	*out = (struct certificate_summary){ .expires_ms = read_expiry_ms(certificate),
		                             .serial_size = serial.size };

	if (out->serial_size > CERTIFICATE_SERIAL_MAX)
		out->serial_size = CERTIFICATE_SERIAL_MAX;
	if (out->serial_size)
		memcpy(out->serial, serial.data, out->serial_size);

	if (identity_of_certificate(&identity, certificate))
		identity_format_short(&identity, out->identity);
	return key_forms_hash(X509_get_X509_PUBKEY(certificate), out->key, &out->forms);
}

bool certificate_summarise_own(struct tls *tls, struct certificate_summary *out)
{
	struct tls_credentials credentials;
	if (!tls)
		return false;

	bool is_known = tls_get_credentials(tls, &credentials);
	if (is_known)
		is_known = certificate_summarise(sk_X509_value(credentials.chain, 0), out);

	tls_release_credentials(&credentials);
	return is_known;
}

Craton__CertificateInfo certificate_summary_message(const struct certificate_summary *summary)
{
	/* The cast is safe: packing the message only reads the fields. */
	struct certificate_summary *fields = (struct certificate_summary *)(uintptr_t)summary;

	Craton__CertificateInfo message = CRATON__CERTIFICATE_INFO__INIT;
	message.identity = fields->identity;
	message.key = (ProtobufCBinaryData){ sizeof fields->key, fields->key };
	message.forms = (ProtobufCBinaryData){ fields->forms.count * SHA256_SIZE,
		                               (uint8_t *)fields->forms.hashes };
	message.serial = (ProtobufCBinaryData){ fields->serial_size, fields->serial };
	message.expires_ms = fields->expires_ms;
	return message;
}

struct key_forms certificate_get_forms(const Craton__CertificateInfo *message)
{
	struct key_forms forms = { .count = 0 };
	if (message->key.len != SHA256_SIZE)
		return forms;

	for (size_t i = 0; i < message->forms.len / SHA256_SIZE && i < KEY_FORMS_MAX; i++)
		key_forms_add(&forms, message->forms.data + i * SHA256_SIZE);
	key_forms_add(&forms, message->key.data);
	return forms;
}

Craton__Revocation certificate_find_revocation(Craton__CertificateInfo *const *entries,
                                               size_t count, const char *identity,
                                               const struct key_forms *key)
{
	bool is_identity_revoked = false, is_recorded = false;
	for (size_t i = 0; i < count; i++) {
		bool has_key = entries[i]->key.len == SHA256_SIZE &&
		               key_forms_has(key, entries[i]->key.data);
		bool has_identity = strcmp(entries[i]->identity, identity) == 0;
		if (has_key && entries[i]->revoked_ms)
			return CRATON__REVOCATION__REVOKED_KEY;

		if (has_identity && !entries[i]->key.len)
			is_identity_revoked = true;
		if (has_identity && has_key)
			is_recorded = true;
	}

	if (is_identity_revoked && !is_recorded)
		return CRATON__REVOCATION__REVOKED_IDENTITY;
	return CRATON__REVOCATION__NOT_REVOKED;
}

bool certificate_is_to_forget(const Craton__CertificateInfo *entry,
                              const Craton__CertificateForget *forget)
{
	int64_t made_ms = entry->recorded_ms ? entry->recorded_ms : entry->revoked_ms;
	if (made_ms < forget->since_ms || made_ms >= forget->until_ms ||
	    entry->revoked_ms >= forget->until_ms)
		return false;
	if (!forget->author)
		return true;

	struct key_forms author = certificate_get_forms(forget->author);
	bool is_about_author;
	if (entry->key.len == SHA256_SIZE)
		is_about_author = key_forms_has(&author, entry->key.data);
	else
		is_about_author = strcmp(entry->identity, forget->author->identity) == 0;

	return !is_about_author && entry->author.len == SHA256_SIZE &&
	       key_forms_has(&author, entry->author.data);
}

static size_t select_renewals_of(const Craton__CertificateInfo *target, Craton__Renewal **renewals,
                                 size_t selected, size_t count)
{
	struct key_forms key = certificate_get_forms(target);
	for (size_t i = selected; i < count; i++) {
		Craton__Renewal *renewal = renewals[i];
		bool is_of_target;
		if (key.count)
			is_of_target = key_forms_has(&key, renewal->holder->key.data);
		else
			is_of_target = strcmp(target->identity, renewal->holder->identity) == 0;

		if (is_of_target) {
			renewals[i] = renewals[selected];
			renewals[selected++] = renewal;
		}
	}
	return selected;
}

size_t certificate_select_renewals(Craton__Renewal **renewals, size_t count,
                                   Craton__CertificateInfo *const *targets, size_t target_count)
{
	size_t selected = 0;
	for (size_t i = 0; i < target_count; i++)
		selected = select_renewals_of(targets[i], renewals, selected, count);

	/* `selected` grows in this loop, so chains of renewals are followed to their end. */
	for (size_t i = 0; i < selected; i++)
		selected = select_renewals_of(renewals[i]->successor, renewals, selected, count);
	return selected;
}

enum err peer_certificate_take(const SSL *ssl, struct peer_certificate *out)
{
	STACK_OF(X509) *sent = SSL_get_peer_cert_chain(ssl);
	*out = (struct peer_certificate){
		.certificate = SSL_get1_peer_certificate(ssl),
		.sent = sent ? X509_chain_up_ref(sent) : NULL,
		.is_of_server = !SSL_is_server(ssl),
		.chain_expires_ms = find_first_expiry_ms(SSL_get0_verified_chain(ssl)),
	};
	if (!out->certificate || (sent && !out->sent))
		return ERR_NO_MEMORY;

	if (!certificate_summarise(out->certificate, &out->summary))
		return ERR_NO_MEMORY;
	return ERR_OK;
}

enum err peer_certificate_take_of_channel(const struct channel *channel,
                                          struct peer_certificate *out)
{
	*out = (struct peer_certificate){ .certificate = NULL };
	return channel->ssl ? peer_certificate_take(channel->ssl, out) : ERR_OK;
}

void peer_certificate_finish(struct peer_certificate *peer)
{
	X509_free(peer->certificate);
	sk_X509_pop_free(peer->sent, X509_free);
	*peer = (struct peer_certificate){ .certificate = NULL };
}

/* A reload may replace the context at any time. */
static SSL_CTX *hold_context(struct tls *tls)
{
	pthread_mutex_lock(&tls->lock);
	SSL_CTX *context = tls->context;
	SSL_CTX_up_ref(context);
	pthread_mutex_unlock(&tls->lock);
	return context;
}

static int verify_chain(X509_STORE_CTX *check, SSL_CTX *context,
                        const struct peer_certificate *peer, int64_t now_ms,
                        int64_t *chain_expires_ms)
{
	if (!X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context), peer->certificate,
	                         peer->sent))
		return X509_V_ERR_OUT_OF_MEM;
	if (!X509_STORE_CTX_set_default(check, peer->is_of_server ? "ssl_server" : "ssl_client"))
		return X509_V_ERR_OUT_OF_MEM;

	X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check),
	                                 SSL_CTX_get_security_level(context));
	if (now_ms == PEER_ANY_TIME)
		X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
	else
		X509_STORE_CTX_set_time(check, 0, (time_t)(now_ms / 1000));

	if (X509_verify_cert(check) != 1) {
		int error = X509_STORE_CTX_get_error(check);
		return error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
	}

	*chain_expires_ms = find_first_expiry_ms(X509_STORE_CTX_get0_chain(check));
	return X509_V_OK;
}

int peer_certificate_verify(const struct peer_certificate *peer, struct tls *tls, int64_t now_ms,
                            int64_t *chain_expires_ms)
{
	SSL_CTX *context = hold_context(tls);
	ERR_set_mark();
	OSSL_LIB_CTX *outer = tls_enter_context();

	X509_STORE_CTX *check = X509_STORE_CTX_new_ex(digest_context(), NULL);
	int result = X509_V_ERR_OUT_OF_MEM;
	if (check)
		result = verify_chain(check, context, peer, now_ms, chain_expires_ms);

	X509_STORE_CTX_free(check);
	tls_leave_context(outer);
	ERR_pop_to_mark();
	SSL_CTX_free(context);
	return result;
}
