#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/kmip/cipher_suites.h"
#include "tools/kmip/kmip_private.h"
#include "tools/kmip/setup/advice.h"
#include <openssl/ssl.h>
#include <string.h>

static bool has_namesake(const struct client_file *clients, const struct client_entry *entry)
{
	for (size_t i = 0; i < clients->count; i++) {
		const struct client_entry *other = &clients->entries[i];
		if (other != entry && other->certificate &&
		    strcmp(other->client.name, entry->client.name) == 0)
			return true;
	}
	return false;
}

/* Pasted certificates with the same Common Name share their keys, as a replica needs. But they may
 * belong to two appliances whose owner does not expect that, so the server warns. */
static void warn_of_pasted(const struct client_file *clients, const struct client_entry *entry)
{
	struct shell_word name = shell_word_quote(entry->client.name);
	if (has_namesake(clients, entry))
		log_warn("kmip",
		         "pasted certificate shares keys client=\"%s\" fingerprint=%s "
		         "reason=\"another certificate has its name; if both are one client, run "
		         "`craton-kmip client add %s --group %s`, and otherwise `craton-kmip "
		         "client add NEW-NAME --certificate FILE --group GROUP`\"",
		         entry->client.name,
		         hex_format(entry->fingerprint, FINGERPRINT_SHOWN_SIZE).text, name.text,
		         shell_word_quote(entry->client.group).text);

	if (entry->has_default_group)
		log_warn("kmip",
		         "client has no chosen group client=\"%s\" reason=\"it sees only "
		         "the keys of the group of its own name; choose that or another "
		         "group with `craton-kmip client add %s --group GROUP`\"",
		         entry->client.name, name.text);
}

static enum err refresh_clients_locked(struct trust *trust, struct complaint *complaint)
{
	struct file_stamp stamp = file_stamp_take(trust->clients_file);
	if (trust->is_loaded && file_stamp_equal(&stamp, &trust->stamp))
		return ERR_OK;

	client_file_finish(&trust->clients);
	trust->stamp = stamp;
	enum err err = client_file_read(trust->clients_file, &trust->clients, complaint);
	trust->is_loaded = err == ERR_OK;
	for (size_t i = 0; trust->has_groups && i < trust->clients.count; i++) {
		const struct client_entry *entry = &trust->clients.entries[i];
		if (entry->certificate && !entry->is_annotated)
			warn_of_pasted(&trust->clients, entry);
	}
	return err;
}

enum err kmip_trust_check_client(struct trust *trust, const X509 *certificate,
                                 struct service_client *out, struct complaint *complaint)
{
	char subject[200];
	pthread_mutex_lock(&trust->lock);
	enum err err = refresh_clients_locked(trust, complaint);
	const struct client_entry *entry = client_file_find(&trust->clients, certificate);
	bool is_listed = entry && entry->certificate;
	*out = is_listed ? entry->client : (struct service_client){ "", "" };
	pthread_mutex_unlock(&trust->lock);

	if (!trust->has_groups)
		out->group[0] = '\0';

	bool is_valid = pki_is_valid_now(certificate);
	if (err != ERR_OK || (is_listed && is_valid))
		return err;
	X509_NAME_oneline(X509_get_subject_name(certificate), subject, sizeof subject);
	if (!is_listed)
		return complain(complaint, ERR_REFUSED, "the certificate of %s is not in %s",
		                subject, trust->clients_file);
	return complain(complaint, ERR_REFUSED,
	                "the certificate of %s has expired, or is not valid yet", subject);
}

/* In place of OpenSSL's search for a chain. */
static int verify_client(X509_STORE_CTX *check, void *trust)
{
	struct complaint *refusal = SSL_get_app_data(
		X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
	const X509 *certificate = X509_STORE_CTX_get0_cert(check);
	struct service_client client;
	bool is_accepted = kmip_trust_check_client(trust, certificate, &client, refusal) ==
	                           ERR_OK &&
	                   pki_key_check(X509_get0_pubkey(certificate), "the client's certificate",
	                                 refusal) == ERR_OK;
	X509_STORE_CTX_set_error(check, is_accepted ? X509_V_OK : X509_V_ERR_CERT_REJECTED);
	return is_accepted;
}

static bool set_policy(SSL_CTX *context, enum kmip_suites suites)
{
	SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
	                                     SSL_OP_NO_RENEGOTIATION | SSL_OP_CLEANSE_PLAINTEXT);
	SSL_CTX_set_num_tickets(context, 0);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_read_ahead(context, 1);
	SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	SSL_CTX_set_security_level(context, 2);
	return SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) &&
	       kmip_suites_apply(context, suites) && !tls_set_algorithms(context);
}

/* A killed `craton-kmip renew` can leave the new key while the former certificate is still the
 * first. Clients trust only that one so far. */
static void try_former_key(const char *key_file, const pki_certificates *chain, EVP_PKEY **key)
{
	struct path path = path_format("%s.old", key_file);
	struct complaint ignored;
	EVP_PKEY *former = NULL;
	if (pki_key_load(path.text, NULL, &former, &ignored) != ERR_OK ||
	    !pki_chain_has_key(chain, former)) {
		EVP_PKEY_free(former);
		return;
	}

	fprintf(stderr,
	        "craton-kmip: warning: a renewal is unfinished, so the server uses %s; "
	        "repeat `craton-kmip renew`\n",
	        path.text);
	EVP_PKEY_free(*key);
	*key = former;
}

static enum err load_identity(SSL_CTX *context, const struct kmip_settings *settings,
                              struct complaint *complaint)
{
	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL;
	enum err err = pki_key_load(settings->key_file, NULL, &key, complaint);
	if (err == ERR_OK)
		err = pki_certificates_read(settings->certificate_file, &chain, complaint);
	if (err == ERR_OK && !pki_chain_has_key(chain, key))
		try_former_key(settings->key_file, chain, &key);

	X509 *own = sk_X509_shift(chain);
	if (err == ERR_OK && !SSL_CTX_use_cert_and_key(context, own, key, chain, 1))
		err = complain(complaint, ERR_CONFIG,
		               "%s: the first certificate does not belong to the key %s, or is too "
		               "weak; name a matching pair in [server]",
		               settings->certificate_file, settings->key_file);
	X509_free(own);
	pki_certificates_free(chain);
	EVP_PKEY_free(key);
	return err;
}

enum err trust_init(struct trust *trust, const struct kmip_settings *settings,
                    struct complaint *complaint)
{
	*trust = (struct trust){ SSL_CTX_new_ex(digest_context(), NULL, TLS_server_method()),
		                 settings->clients_file, settings->has_groups,
		                 .lock = PTHREAD_MUTEX_INITIALIZER };
	if (!trust->context ||
	    !set_policy(trust->context, (enum kmip_suites)settings->cipher_suites))
		return complain(complaint, ERR_CONFIG,
		                "TLS cannot be set up: OpenSSL's providers lack its algorithms; "
		                "check openssl.cnf");
	SSL_CTX_set_cert_verify_callback(trust->context, verify_client, trust);
	return load_identity(trust->context, settings, complaint) == ERR_OK &&
	                       refresh_clients_locked(trust, complaint) == ERR_OK
	               ? ERR_OK
	               : ERR_CONFIG;
}
