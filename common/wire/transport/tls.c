#include "common/wire/transport/tls.h"
#include "common/base/crypto/digest.h"
#include "common/base/file.h"
#include "common/base/host_mark.h"
#include "common/base/secret.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/pem.h"
#include "common/wire/transport/tls_private.h"
#include "common/wire/transport/tls_texts.h"
#include "common/wire/transport/tls_trust.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* The state of one call of tls_create_from. */
struct loading {
	const char *authority_file, *certificate_file, *key_file;
	struct tls_texts texts; /* borrowed; a file is read only if its text is missing here */
	struct tls *tls;
	X509 *certificate;
	/* the certificates that are sent after ours; NULL: OpenSSL takes them from the authority's
	 * file */
	STACK_OF(X509) * chain;
	EVP_PKEY *key;
	struct complaint *complaint;
	bool is_alone;           /* a node that has no others to connect to */
	const char *faulty_file; /* the file to blame if the current step fails */
	bool ignores_dates;
};

#define CONFIG_ERROR(loading, ...) complain((loading)->complaint, ERR_CONFIG, __VA_ARGS__)
/* An error that may pass by itself: the file's mount is missing, or the clock is not set. */
#define NOT_YET(loading, ...) complain((loading)->complaint, ERR_NOT_YET, __VA_ARGS__)

/* Files */

static enum err read_certificates(struct loading *l, const char *path, const struct buf *given,
                                  const char *what, STACK_OF(X509) * *out)
{
	struct buf read;
	buf_init(&read, TLS_PEM_SIZE_MAX);

	enum err err = ERR_OK;
	const struct buf *text = given;
	if (!given->size) {
		err = file_read(path ? path : "", &read);
		text = &read;
	}

	if (err == ERR_TOO_BIG)
		err = CONFIG_ERROR(l, "%s: larger than %u MiB, which no file of certificates is",
		                   path, TLS_PEM_SIZE_MAX >> 20);
	else if (err != ERR_OK)
		err = NOT_YET(l, "%s: %s cannot be read: %s", path, what, strerror(errno));
	else
		err = pem_read_certificates((struct bytes){ text->data, text->size }, path,
		                            digest_context(), out, l->complaint);

	buf_finish(&read);
	return err;
}

static enum err load_authority(struct loading *l)
{
	enum err err = read_certificates(l, l->authority_file, &l->texts.authority,
	                                 "the authority's certificate", &l->tls->authorities);
	if (err != ERR_OK)
		return err;

	bool has_only_roots = true;
	for (int i = 0; i < sk_X509_num(l->tls->authorities); i++)
		if (X509_self_signed(sk_X509_value(l->tls->authorities, i), 0) != 1)
			has_only_roots = false;

	/* OpenSSL would verify our certificate in each handshake, only to send a root that the peer
	 * must have already, and would decode again. */
	if (has_only_roots)
		SSL_CTX_set_mode(l->tls->context, SSL_MODE_NO_AUTO_CHAIN);

	if (!tls_trust_add(SSL_CTX_get_cert_store(l->tls->context), l->tls->authorities))
		return complain(l->complaint, ERR_NO_MEMORY, "TLS cannot be set up: no memory");
	return ERR_OK;
}

static enum err load_key(struct loading *l)
{
	struct secret *loaded = NULL;
	if (!l->texts.key) {
		enum err err = secret_load(l->key_file, NULL, NULL, 1, TLS_KEY_SIZE_MAX, &loaded,
		                           l->complaint);
		if (err == ERR_CONFIG && l->key_file && access(l->key_file, F_OK) != 0)
			return ERR_NOT_YET;
		if (err != ERR_OK)
			return err;
	}

	const struct secret *text = l->texts.key ? l->texts.key : loaded;
	const EVP_PKEY *public_key = X509_get0_pubkey(sk_X509_value(l->chain, 0));
	const char *type = public_key ? EVP_PKEY_get0_type_name(public_key) : NULL;
	enum err err = pem_read_key((struct bytes){ text->data, text->size }, l->key_file, type,
	                            digest_context(), &l->key, l->complaint);

	secret_destroy(loaded);
	return err;
}

/* Returns the index of the first certificate that matches the key. If none does, it returns the
 * likeliest one, so that the error message is about the right certificate. */
static int find_own_certificate(const struct loading *l)
{
	for (int i = 0; i < sk_X509_num(l->chain); i++)
		if (X509_check_private_key(sk_X509_value(l->chain, i), l->key))
			return i;

	for (int i = 0; i < sk_X509_num(l->chain); i++)
		if (!X509_check_ca(sk_X509_value(l->chain, i)))
			return i;
	return 0;
}

/* The file may have any order. It may also hold the certificate of another key, while both files
 * are being replaced. */
static void separate_own_certificate(struct loading *l)
{
	l->certificate = sk_X509_delete(l->chain, find_own_certificate(l));

	for (int i = sk_X509_num(l->chain); i-- > 0;)
		if (!X509_check_ca(sk_X509_value(l->chain, i)))
			X509_free(sk_X509_delete(l->chain, i));

	if (sk_X509_num(l->chain) == 0) {
		sk_X509_free(l->chain);
		l->chain = NULL;
	}
}

/* Checks, in the order in which an operator would want to hear of them */

static enum err check_dates(struct loading *l)
{
	if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(l->certificate), time(NULL)) <= 0)
		return NOT_YET(l,
		               "%s: the certificate has expired; issue a new one, if this "
		               "machine's clock is right: see \"Expired certificates\" in "
		               "certificates.md",
		               l->certificate_file);
	if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(l->certificate), time(NULL)) > 0)
		return NOT_YET(
			l, "%s: the certificate is not valid yet; is this machine's clock right?",
			l->certificate_file);
	return ERR_OK;
}

static enum err check_identity(struct loading *l, const struct identity *expected)
{
	char is[IDENTITY_TEXT_SIZE], should[IDENTITY_TEXT_SIZE];
	struct identity *self = &l->tls->self;
	if (!identity_of_certificate(self, l->certificate))
		return CONFIG_ERROR(l,
		                    "%s: the certificate must have exactly one subjectAltName of "
		                    "the form URI:craton:node:NAME, "
		                    "URI:craton:client:NAME, URI:craton:admin:NAME, "
		                    "URI:craton:backup:NAME or URI:craton:auditor:NAME",
		                    l->certificate_file);
	if (!expected || identity_is(self, expected))
		return ERR_OK;

	identity_text(self, is);
	identity_text(expected, should);
	return CONFIG_ERROR(l, "%s: the certificate says %s, but %s%s is wanted here",
	                    l->certificate_file, is, should, expected->name[0] ? "" : "NAME");
}

/* Intermediate certificates may also stand in the authority's file, and the peer may know only the
 * root. */
static void complete_chain(STACK_OF(X509) * chain, STACK_OF(X509) * verified)
{
	for (int i = 1; i < sk_X509_num(verified); i++)
		X509_add_cert(chain, sk_X509_value(verified, i),
		              X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP | X509_ADD_FLAG_NO_SS);
}

/* What the peers of each kind check: a node is a client of the other nodes, too. */
struct purpose {
	const char *name; /* as OpenSSL has it, for a chain that is judged by the other side */
	const char *usage, *role;
};
static const struct purpose as_client = { "ssl_client", "clientAuth", "client" };
static const struct purpose as_server = { "ssl_server", "serverAuth", "server" };

static enum err explain(struct loading *l, const struct purpose *purpose, int error, int depth)
{
	if (error == X509_V_ERR_INVALID_PURPOSE)
		return CONFIG_ERROR(l,
		                    "%s: %s is not for a TLS %s, and would be refused; issue it "
		                    "with extendedKeyUsage = %s",
		                    l->certificate_file,
		                    depth ? "the certificate of its authority" : "the certificate",
		                    purpose->role,
		                    l->tls->self.kind == IDENTITY_NODE ? "serverAuth, clientAuth"
		                                                       : purpose->usage);

	bool is_dated = error == X509_V_ERR_CERT_NOT_YET_VALID ||
	                error == X509_V_ERR_CERT_HAS_EXPIRED;
	return complain(l->complaint, is_dated ? ERR_NOT_YET : ERR_CONFIG,
	                "%s: not issued by the authority in %s: %s", l->certificate_file,
	                l->authority_file, X509_verify_cert_error_string(error));
}

static enum err check_purpose(struct loading *l, const struct purpose *purpose)
{
	X509_STORE_CTX *check = X509_STORE_CTX_new_ex(digest_context(), NULL);
	if (!check)
		return explain(l, purpose, X509_V_ERR_OUT_OF_MEM, 0);

	bool good = X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(l->tls->context),
	                                l->certificate, l->chain);
	if (good)
		good = X509_STORE_CTX_set_default(check, purpose->name);
	if (good && l->ignores_dates)
		X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
	if (good)
		good = X509_verify_cert(check) == 1;

	enum err err = ERR_OK;
	if (!good)
		err = explain(l, purpose, X509_STORE_CTX_get_error(check),
		              X509_STORE_CTX_get_error_depth(check));

	if (good && !l->tls->chain) {
		l->tls->chain = X509_STORE_CTX_get1_chain(check);
		if (!l->tls->chain)
			err = complain(l->complaint, ERR_NO_MEMORY,
			               "TLS cannot be set up: no memory");
	}
	if (good && l->chain)
		complete_chain(l->chain, X509_STORE_CTX_get0_chain(check));

	X509_STORE_CTX_free(check);
	return err;
}

static enum err check_issuer(struct loading *l)
{
	enum err err = ERR_OK;
	if (l->tls->self.kind == IDENTITY_NODE)
		err = check_purpose(l, &as_server);
	if (err == ERR_OK && !l->is_alone)
		err = check_purpose(l, &as_client);
	return err;
}

static enum err check_key(struct loading *l)
{
	if (!X509_check_private_key(l->certificate, l->key)) {
		l->faulty_file = l->key_file;
		return CONFIG_ERROR(l, "%s: the key does not belong to the certificate %s",
		                    l->key_file, l->certificate_file);
	}

	bool is_usable = SSL_CTX_use_certificate(l->tls->context, l->certificate);
	if (is_usable)
		is_usable = SSL_CTX_use_PrivateKey(l->tls->context, l->key);
	if (!is_usable)
		return CONFIG_ERROR(
			l, "%s: too weak or of a kind that TLS 1.3 can't use; use an EC P-256 key",
			l->certificate_file);

	/* The chain is added last: OpenSSL has a chain for each kind of key, and adds to the chain
	 * of the certificate that was set last. It leaves out weak certificates. */
	for (int i = 0; i < sk_X509_num(l->chain); i++)
		SSL_CTX_add1_chain_cert(l->tls->context, sk_X509_value(l->chain, i));
	return ERR_OK;
}

/* The context */

OSSL_LIB_CTX *tls_enter_context(void)
{
	return OSSL_LIB_CTX_set0_default(digest_context());
}

void tls_leave_context(OSSL_LIB_CTX *outer)
{
	OSSL_LIB_CTX_set0_default(outer);
}

static SSL_CTX *context_create(void)
{
	SSL_CTX *context = SSL_CTX_new_ex(digest_context(), NULL, TLS_method());
	if (!context)
		return NULL;

	SSL_CTX_clear_options(
		context, SSL_OP_ALLOW_CLIENT_RENEGOTIATION | SSL_OP_LEGACY_SERVER_CONNECT |
				 SSL_OP_PRIORITIZE_CHACHA | SSL_OP_NO_TLSv1_3 | SSL_OP_ENABLE_KTLS);
	/* OpenSSL decrypts a record in its own buffer, where a PIN would stay until later records
	 * overwrite it. */
	SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
	                                     SSL_OP_NO_RENEGOTIATION | SSL_OP_CLEANSE_PLAINTEXT);

	SSL_CTX_set_num_tickets(context, 0);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_mode(context,
	                 SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_read_ahead(context, 1); /* a record's header and body in one recv() */
	SSL_CTX_set_max_early_data(context, 0);

	SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	SSL_CTX_set_security_level(context, 2);
	if (SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) &&
	    SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION))
		return context;

	SSL_CTX_free(context);
	return NULL;
}

static enum err load_files(struct loading *l, const struct identity *expected)
{
	l->faulty_file = l->authority_file;
	enum err err = load_authority(l);
	if (err != ERR_OK)
		return err;

	l->faulty_file = l->certificate_file;
	err = read_certificates(l, l->certificate_file, &l->texts.certificate, "the certificate",
	                        &l->chain);
	if (err != ERR_OK)
		return err;

	err = load_key(l);
	if (err != ERR_OK) {
		l->faulty_file = l->key_file;
		return err;
	}

	separate_own_certificate(l);
	err = l->ignores_dates ? ERR_OK : check_dates(l);
	if (err == ERR_OK)
		err = check_identity(l, expected);
	if (err == ERR_OK)
		err = check_issuer(l);
	return err == ERR_OK ? check_key(l) : err;
}

static enum err load_all(struct loading *l, const struct identity *expected)
{
	l->tls->context = context_create();
	if (l->tls->context)
		l->tls->method = tls_bio_method();
	if (!l->tls->context || !l->tls->method)
		return complain(l->complaint, ERR_NO_MEMORY, "TLS cannot be set up: no memory");

	const char *refused = tls_set_algorithms(l->tls->context);
	if (refused)
		return CONFIG_ERROR(l,
		                    "TLS cannot be set up: OpenSSL's providers have none of the "
		                    "%s, or openssl.cnf names one that they lack",
		                    refused);

	/* Enter our context only now: the first SSL_CTX loads the process's openssl.cnf into the
	 * default context. */
	OSSL_LIB_CTX *outer = tls_enter_context();
	enum err err = load_files(l, expected);
	tls_leave_context(outer);
	return err;
}

static enum err create_from_source(const struct tls_source *source, const struct identity *expected,
                                   bool ignores_dates, struct tls **out,
                                   struct complaint *complaint)
{
	struct loading l = {
		source->authority_file, source->certificate_file,     source->key_file,
		.complaint = complaint, .is_alone = source->is_alone, .ignores_dates = ignores_dates
	};
	if (source->texts)
		l.texts = *source->texts;

	l.tls = calloc(1, sizeof *l.tls);
	if (!l.tls) {
		complaint_set(complaint, "TLS cannot be set up: no memory");
		return ERR_NO_MEMORY;
	}
	pthread_mutex_init(&l.tls->lock, NULL);
	l.tls->installation = host_mark_installation(source->certificate_file);

	ERR_set_mark();
	enum err err = load_all(&l, expected);
	X509_free(l.certificate);
	sk_X509_pop_free(l.chain, X509_free);
	EVP_PKEY_free(l.key);
	ERR_pop_to_mark();

	if (source->faulty_file)
		*source->faulty_file = l.faulty_file;
	if (err != ERR_OK) {
		tls_destroy(l.tls);
		return err;
	}
	*out = l.tls;
	return ERR_OK;
}

enum err tls_create_from(const struct tls_source *source, const struct identity *expected,
                         struct tls **out, struct complaint *complaint)
{
	return create_from_source(source, expected, false, out, complaint);
}

enum err tls_create_ignoring_dates(const struct tls_source *source, struct tls **out,
                                   struct complaint *complaint)
{
	return create_from_source(source, NULL, true, out, complaint);
}

enum err tls_create(const char *authority_file, const char *certificate_file, const char *key_file,
                    const struct identity *expected, struct tls **out, struct complaint *complaint)
{
	return tls_create_from(
		&(struct tls_source){ authority_file, certificate_file, key_file, .texts = NULL },
		expected, out, complaint);
}

void tls_replace(struct tls *tls, struct tls *fresh)
{
	pthread_mutex_lock(&tls->lock);
	SSL_CTX *context = tls->context;
	STACK_OF(X509) *chain = tls->chain, *authorities = tls->authorities;
	tls->context = fresh->context;
	tls->chain = fresh->chain;
	tls->authorities = fresh->authorities;
	tls->generation++;
	pthread_mutex_unlock(&tls->lock);

	/* The old context and certificates are freed together with `fresh`. */
	fresh->context = context;
	fresh->chain = chain;
	fresh->authorities = authorities;
	tls_destroy(fresh);
}

enum err tls_reload(struct tls *tls, const char *authority_file, const char *certificate_file,
                    const char *key_file, const struct tls_texts *texts,
                    struct complaint *complaint)
{
	struct tls *fresh;
	enum err err = tls_create_from(
		&(struct tls_source){ authority_file, certificate_file, key_file, .texts = texts },
		&tls->self, &fresh, complaint);
	if (err == ERR_OK)
		tls_replace(tls, fresh);
	return err;
}

uint64_t tls_generation(const struct tls *tls)
{
	return tls->generation;
}

bool tls_get_credentials(struct tls *tls, struct tls_credentials *out)
{
	pthread_mutex_lock(&tls->lock);
	EVP_PKEY *key = SSL_CTX_get0_privatekey(tls->context);
	*out = (struct tls_credentials){ X509_chain_up_ref(tls->chain),
		                         X509_chain_up_ref(tls->authorities),
		                         EVP_PKEY_up_ref(key) ? key : NULL };
	pthread_mutex_unlock(&tls->lock);
	return out->chain && out->authorities && out->key;
}

void tls_release_credentials(struct tls_credentials *credentials)
{
	pem_free_certificates(credentials->chain);
	pem_free_certificates(credentials->authorities);
	EVP_PKEY_free(credentials->key);
	*credentials = (struct tls_credentials){ .key = NULL };
}

void tls_set_connect_hook(struct tls *tls, void (*hook)(void *context), void *context)
{
	tls->connect_hook = hook;
	tls->hook_context = context;
}

void tls_destroy(struct tls *tls)
{
	if (!tls)
		return;

	SSL_CTX_free(tls->context);
	pem_free_certificates(tls->chain);
	pem_free_certificates(tls->authorities);
	BIO_meth_free(tls->method);
	pthread_mutex_destroy(&tls->lock);
	free(tls);
}

const struct identity *tls_identity(const struct tls *tls)
{
	return &tls->self;
}

#define DAY_S 86400

static int64_t seconds_left(const X509 *certificate)
{
	int days = 0, seconds = 0;
	ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate));
	return (int64_t)days * DAY_S + seconds;
}

int64_t tls_seconds_left(struct tls *tls)
{
	pthread_mutex_lock(&tls->lock);
	int64_t left_s = seconds_left(SSL_CTX_get0_certificate(tls->context));
	pthread_mutex_unlock(&tls->lock);
	return left_s;
}

int64_t tls_lifetime_seconds(struct tls *tls)
{
	int days = 0, seconds = 0;
	pthread_mutex_lock(&tls->lock);
	const X509 *own = SSL_CTX_get0_certificate(tls->context);
	ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(own), X509_get0_notAfter(own));
	pthread_mutex_unlock(&tls->lock);
	return (int64_t)days * DAY_S + seconds;
}

/* The chain begins with our own certificate. It is skipped, unless it is its own authority and so
 * the only one. */
int64_t tls_issuer_seconds_left(struct tls *tls)
{
	pthread_mutex_lock(&tls->lock);
	int64_t left_s = INT64_MAX;
	for (int i = sk_X509_num(tls->chain) > 1; i < sk_X509_num(tls->chain); i++) {
		int64_t issuer_s = seconds_left(sk_X509_value(tls->chain, i));
		left_s = issuer_s < left_s ? issuer_s : left_s;
	}
	pthread_mutex_unlock(&tls->lock);
	return left_s;
}
