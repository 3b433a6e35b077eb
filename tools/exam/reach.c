#include "tools/exam/reach.h"
#include "common/base/text/shell_word.h"
#include "common/wire/transport/dial.h"
#include <errno.h>
#include <inttypes.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool reach_fail_silent(struct reach *reach, enum err err)
{
	const struct client_member *member = reach->member;
	const char *setting = member->address.is_unix
	                              ? "[listen] unix"
	                              : "[listen] tls (not its [raft] or [http] listen)";
	if (err == ERR_TIMEOUT) {
		finding_set(&reach->problem, FINDING_ERROR,
		            "%s accepts connections but does not answer within %" PRId64 " ms",
		            member->address_text, reach->timeout_ms);
		finding_advise(&reach->problem,
		               "The node hangs or is overloaded: see the log of %s on its host. If "
		               "it is well, compare "
		               "the address with its %s.",
		               member->name, setting);
	} else {
		finding_set(&reach->problem, FINDING_ERROR,
		            "%s accepts connections but does not speak the client protocol",
		            member->address_text);
		finding_advise(&reach->problem,
		               "The address must be the node's %s. If it is, see the log of %s on "
		               "its host.",
		               setting, member->name);
	}
	return false;
}

bool reach_fail_misnamed(struct reach *reach, const char *name)
{
	reach->is_refused = true;

	finding_set(&reach->problem, FINDING_ERROR, "the node at %s is called %s, not %s",
	            reach->member->address_text, name, reach->member->name);
	finding_advise(&reach->problem,
	               "Correct the address, or rename [member %s] to [member %s] in craton.conf.",
	               reach->member->name, name);
	return false;
}

/* ---- the name. getaddrinfo has no timeout, so it runs in a thread that can be abandoned. */

struct host_lookup {
	struct address address;
	struct resolved where;
	atomic_int owners;
};

static void release_lookup(struct host_lookup *lookup)
{
	if (atomic_fetch_sub(&lookup->owners, 1) == 1)
		free(lookup);
}

static void *run_lookup(void *data)
{
	struct host_lookup *lookup = data;
	(void)socket_resolve(&lookup->address, &lookup->where); /* `where` stays empty */
	release_lookup(lookup);
	return NULL;
}

static enum err resolve_in_time(struct reach *reach)
{
	pthread_t thread;
	struct host_lookup *lookup = malloc(sizeof *lookup);
	if (lookup)
		*lookup = (struct host_lookup){ .address = reach->member->address, .owners = 2 };
	if (!lookup || pthread_create(&thread, NULL, run_lookup, lookup) != 0) {
		free(lookup);
		return socket_resolve(&reach->member->address, &reach->where);
	}
	int64_t end_ms = clock_wall_ms() + reach->timeout_ms;
	bool is_done = pthread_timedjoin_np(
			       thread, NULL,
			       &(struct timespec){ end_ms / 1000, end_ms % 1000 * 1000000 }) == 0;
	if (is_done)
		reach->where = lookup->where;
	else
		pthread_detach(thread);
	release_lookup(lookup);
	return !is_done ? ERR_TIMEOUT : reach->where.count ? ERR_OK : ERR_NOT_FOUND;
}

static bool resolve_host(struct reach *reach)
{
	const struct address *address = &reach->member->address;
	enum err err = socket_resolve_number(address, &reach->where) == ERR_OK
	                       ? ERR_OK
	                       : resolve_in_time(reach);
	if (err == ERR_OK)
		return true;
	finding_set(&reach->problem, FINDING_ERROR, "the host name %s cannot be resolved%s",
	            address->host, err == ERR_TIMEOUT ? ": the name server does not answer" : "");
	finding_advise(&reach->problem,
	               "Correct the address, DNS or /etc/hosts until `getent hosts %s` shows it.",
	               shell_word_quote(address->host).text);
	return false;
}

/* ---- the socket */

/* 0 with *fd, or an errno. */
static int connect_member(const struct reach *reach, int *fd)
{
	struct dial dial;
	if (reach->member->address.is_unix)
		return socket_dial_unix(&reach->member->address, fd, &(uint64_t){ 0 }) == ERR_OK
		               ? 0
		               : errno;
	dial_init(&dial, &reach->where);
	enum err err = dial_wait(&dial, deadline_in(reach->timeout_ms));
	if (err == ERR_OK)
		*fd = dial_take(&dial).fd;
	dial_finish(&dial);
	if (err == ERR_OK)
		return 0;
	return err == ERR_TIMEOUT ? ETIMEDOUT : dial.error;
}

static bool fail_connecting(struct reach *reach, int error)
{
	const struct client_member *member = reach->member;
	struct doctor_finding *problem = &reach->problem;
	if (error == EAGAIN) /* the queue of a Unix socket is full */
		return reach_fail_silent(reach, ERR_TIMEOUT);
	finding_set(problem, FINDING_ERROR, "cannot connect to %s: %s", member->address_text,
	            strerror(error));

	reach->is_refused = member->address.is_unix && error == EACCES;
	if (reach->is_refused)
		finding_advise(problem,
		               "This user needs write access to the socket ([listen] unix_mode in "
		               "cratond.conf) and search access to its folders: "
		               "see `namei -l %s`.",
		               shell_word_quote(member->address.host).text);
	else if (member->address.is_unix || error == ECONNREFUSED)
		finding_advise(problem,
		               "Start the node %s on its host. If it runs, compare the address "
		               "with its [listen] %s.",
		               member->name, member->address.is_unix ? "unix" : "tls");
	else
		finding_advise(problem,
		               "Check the address, that the host is up, and that firewalls allow "
		               "TCP port %u from here.",
		               member->address.port);
	return false;
}

/* ---- TLS */

struct handshake_notes {
	int64_t certificate_seconds;
	char issuer[128]; /* of the node's certificate */
	int alert;        /* by which the node rejected the client's certificate; 0: none */
};

static int note_certificate(int is_good, X509_STORE_CTX *store)
{
	struct handshake_notes *notes = SSL_get_app_data(
		X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
	const X509 *certificate = X509_STORE_CTX_get0_cert(store);
	int days = 0, seconds = 0;
	ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate));
	notes->certificate_seconds = (int64_t)days * DAY_S + seconds;
	X509_NAME_oneline(X509_get_issuer_name(certificate), notes->issuer, sizeof notes->issuer);
	return is_good;
}

static void note_alert(const SSL *ssl, int where, int value)
{
	struct handshake_notes *notes = SSL_get_app_data(ssl);
	int alert = value & 0xff;
	bool is_about_certificate = (alert >= SSL_AD_BAD_CERTIFICATE &&
	                             alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
	                            alert == SSL_AD_UNKNOWN_CA || alert == SSL_AD_DECRYPT_ERROR;
	if (where == SSL_CB_READ_ALERT && is_about_certificate)
		notes->alert = alert;
}

static bool fail_node_certificate(struct reach *reach, long verdict, const char *issuer)
{
	reach->is_refused = true;

	const char *name = reach->member->name;
	struct doctor_finding *problem = &reach->problem;
	finding_set(problem, FINDING_ERROR,
	            "the certificate of the node at %s is not accepted: %s (issuer %s)",
	            reach->member->address_text, X509_verify_cert_error_string(verdict), issuer);
	if (verdict == X509_V_ERR_CERT_HAS_EXPIRED)
		finding_advise(problem,
		               "If `date` is right here, the certificate of %s has to be renewed: "
		               "see \"Expired certificates\" in certificates.md.",
		               name);
	else if (verdict == X509_V_ERR_CERT_NOT_YET_VALID)
		finding_advise(problem, "This host's clock may be behind: check `date`.");
	else
		finding_advise(problem,
		               "[tls] authority must be the same certificate as in the node's "
		               "cratond.conf. If it is, the address leads to another "
		               "cluster or service.");
	return false;
}

static bool fail_client_certificate(struct reach *reach, int alert)
{
	reach->is_refused = true;

	finding_set(&reach->problem, FINDING_ERROR,
	            "the node at %s rejects this client's certificate: %s",
	            reach->member->address_text, SSL_alert_desc_string_long(alert));
	finding_advise(&reach->problem,
	               "It must be issued by the node's [tls] authority and be valid by the node's "
	               "clock. On its host check "
	               "the time and the log of %s.",
	               reach->member->name);
	return false;
}

/* In TLS 1.3 the server judges the client's certificate after the client has finished, so this
 * reads on until the server closes. */
static enum err run_handshake(SSL *ssl, int fd, deadline_ms deadline, struct identity *peer)
{
	enum err err = ERR_OK;
	short events = 0;
	size_t size;
	char byte;
	while (err == ERR_OK &&
	       (err = tls_shake(ssl, &(struct identity){ .kind = IDENTITY_NODE }, peer, &events)) ==
	               ERR_OK &&
	       events)
		err = socket_wait(fd, events, deadline);
	if (err != ERR_OK)
		return err;
	shutdown(fd, SHUT_WR);
	while (tls_read(ssl, &byte, 1, &size, &events) == ERR_OK && events &&
	       socket_wait(fd, events, deadline) == ERR_OK)
		continue;
	return ERR_OK;
}

static bool inspect_tls(struct reach *reach, int fd)
{
	struct handshake_notes notes = { .alert = 0 };
	struct identity peer = { .name = "" };
	SSL *ssl;
	if (tls_start(reach->tls, false, fd, 0, &ssl) != ERR_OK)
		return fail_connecting(reach, ENOMEM);
	SSL_set_app_data(ssl, &notes);
	SSL_set_verify(ssl, SSL_get_verify_mode(ssl), note_certificate);
	SSL_set_info_callback(ssl, note_alert);
	enum err err = run_handshake(ssl, fd, deadline_in(reach->timeout_ms), &peer);
	long verdict = SSL_get_verify_result(ssl);
	tls_close(ssl);
	reach->certificate_seconds = notes.certificate_seconds;
	if (verdict != X509_V_OK)
		return fail_node_certificate(reach, verdict, notes.issuer);
	if (notes.alert)
		return fail_client_certificate(reach, notes.alert);
	if (err != ERR_OK)
		return reach_fail_silent(reach, err);
	return strcmp(peer.name, reach->member->name) == 0 || reach_fail_misnamed(reach, peer.name);
}

bool reach_inspect(struct reach *reach)
{
	bool is_unix = reach->member->address.is_unix;
	int fd = -1;
	if (!is_unix && !resolve_host(reach))
		return false;
	int error = connect_member(reach, &fd);
	if (error)
		return fail_connecting(reach, error);
	bool ok = is_unix || inspect_tls(reach, fd);
	close(fd);
	return ok;
}

static void fail_socket_owner(struct reach *reach)
{
	reach->is_refused = true;

	finding_set(&reach->problem, FINDING_ERROR,
	            "%s is not trusted: its process runs neither as root, nor as this user, nor as "
	            "the owner of the "
	            "socket's folder",
	            reach->member->address_text);
	finding_advise(&reach->problem,
	               "Put the node's [listen] unix into a folder that the node's user owns, such "
	               "as /run/craton/%s.",
	               reach->member->name);
}

struct channel *reach_connect(struct reach *reach)
{
	const struct client_member *member = reach->member;
	struct identity expected = { .kind = IDENTITY_NODE };
	deadline_ms deadline = deadline_in(reach->timeout_ms);
	struct channel *channel = NULL;
	snprintf(expected.name, sizeof expected.name, "%s", member->name);
	enum err err = channel_dial(&member->address, &reach->where, reach->tls, &expected,
	                            &channel);
	if (err == ERR_OK)
		err = channel_dial_through(channel, deadline);
	if (err == ERR_OK)
		return channel;
	channel_close(channel);
	if (err == ERR_REFUSED && member->address.is_unix)
		fail_socket_owner(reach);
	else
		reach_fail_silent(reach, err);
	return NULL;
}
