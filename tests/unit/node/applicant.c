/* A host that waits with a join code, on real connections. Its token counts as enrolled, so that no
 * token is needed. */
#include "node/enrol/applicant.h"
#include "common/base/crypto/join_code.h"
#include "node/enrol/enrol_private.h"
#include "tests/check.h"
#include "tests/support/await.h"
#include "tests/support/certificates.h"
#include "tests/support/reserved_port.h"
#include "common/wire/transport/channel.h"
#include "common/wire/transport/socket.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define SILENT_CONNECTIONS 100

static struct test_authority *authority;
static struct tls *sponsor_tls;
static struct node_config config;
static struct applicant applicant;
static pthread_t host_thread;
static int stop_fd;

/* Unless this is 0, the host starts as a witness whose state folder has this id. */
static uint64_t witness_id;

static void *answer_calls(void *unused)
{
	struct complaint complaint;
	(void)unused;
	while (applicant_answer_call(&applicant, stop_fd, DEADLINE_NEVER, &complaint) !=
	       ERR_NOT_YET)
		;
	return NULL;
}

static struct address reserve_address(void)
{
	return (struct address){ .host = "127.0.0.1", .port = reserve_port() };
}

static void start_host(void)
{
	struct complaint complaint = { "" };
	signal(SIGPIPE, SIG_IGN); /* for the relay */
	authority = test_authority_create();
	sponsor_tls = test_authority_tls(authority, IDENTITY_NODE, "a");
	test_authority_issue_identity(authority, "b", &(struct identity){ IDENTITY_NODE, "b" });
	config = (struct node_config){ .name = "b",
		                       .state_folder = "state",
		                       .raft_listen = reserve_address(),
		                       .message_age_ms_max = PATIENCE_MS };
	config.key_file = strdup(test_authority_file(authority, "b", "key"));
	config.certificate_file = config.authority_file =
		strdup(test_authority_file(authority, "missing", "crt"));
	applicant = (struct applicant){ .config = &config, .is_enrolled = true };
	applicant.id = witness_id;
	config.is_witness = witness_id != 0;
	stop_fd = eventfd(0, EFD_CLOEXEC);
	if (applicant_listen_with_code(&applicant, &complaint) != ERR_OK ||
	    applicant_create_code(&applicant, &complaint) != ERR_OK ||
	    pthread_create(&host_thread, NULL, answer_calls, NULL) != 0) {
		fprintf(stderr, "the host does not start: %s\n", complaint.text);
		abort();
	}
}

static void stop_host(void)
{
	eventfd_write(stop_fd, 1);
	pthread_join(host_thread, NULL);
	close(stop_fd);
	applicant_end(&applicant);
	free(config.key_file);
	free(config.certificate_file);
	tls_destroy(sponsor_tls);
	test_authority_destroy(authority);
}

static enum err greet_host(const struct address *address, const char *name,
                           const struct secret *code)
{
	const struct introducer introducer = { 1, sponsor_tls, code, PATIENCE_MS, true };
	struct introduction introduction;
	enum err err = introduction_open(&introducer, address, 2, name, deadline_in(PATIENCE_MS),
	                                 &introduction, NULL);
	if (err != ERR_OK)
		return err;
	CU_ASSERT_TRUE(key_forms_has(&introduction.key, applicant.tls_key_hash));
	introduction_end(&introduction);
	return ERR_OK;
}

static void probe_tells_that_the_host_needs_a_code(void)
{
	bool needs_code = false;
	CHECK_EQUAL(introduction_probe(sponsor_tls, &config.raft_listen, deadline_in(PATIENCE_MS),
	                               &needs_code, NULL),
	            ERR_OK);
	CU_ASSERT_TRUE(needs_code);
}

static void only_the_right_code_and_name_are_accepted(void)
{
	struct secret *wrong = secret_create(applicant.code->data, applicant.code->size);
	wrong->data[0] ^= 1;
	CHECK_EQUAL(greet_host(&config.raft_listen, "b", wrong), ERR_REFUSED);
	CHECK_EQUAL(greet_host(&config.raft_listen, "c", applicant.code), ERR_REFUSED);
	CHECK_EQUAL(greet_host(&config.raft_listen, "b", applicant.code), ERR_OK);
	secret_destroy(wrong);
}

/* One after the other, their greetings would take much longer than PATIENCE_MS. */
static void silent_connections_do_not_block_the_sponsor(void)
{
	int silent[SILENT_CONNECTIONS];
	for (size_t i = 0; i < SILENT_CONNECTIONS; i++) {
		CHECK_EQUAL(
			address_connect(&config.raft_listen, deadline_in(PATIENCE_MS), &silent[i]),
			ERR_OK);
		/* the start of a TLS record */
		CHECK_EQUAL(write(silent[i], "\x16\x03", i % 3), (ssize_t)(i % 3));
	}
	CHECK_EQUAL(greet_host(&config.raft_listen, "b", applicant.code), ERR_OK);
	for (size_t i = 0; i < SILENT_CONNECTIONS; i++)
		close(silent[i]);
}

static int connect_from(uint32_t source)
{
	struct sockaddr_in from = { .sin_family = AF_INET, .sin_addr = { htonl(source) } };
	struct sockaddr_in to = { .sin_family = AF_INET,
		                  .sin_addr = { htonl(INADDR_LOOPBACK) },
		                  .sin_port = htons(config.raft_listen.port) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	CHECK_EQUAL(bind(fd, (struct sockaddr *)&from, sizeof from), 0);
	CHECK_EQUAL(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
	return fd;
}

static void silent_connections_evict_only_those_of_their_address(void)
{
	int sponsor = connect_from(INADDR_LOOPBACK), silent[SILENT_CONNECTIONS];
	for (size_t i = 0; i < SILENT_CONNECTIONS; i++)
		silent[i] = connect_from(INADDR_LOOPBACK + 1);
	CHECK_EQUAL(socket_wait(silent[0], POLLIN, deadline_in(PATIENCE_MS)), ERR_OK);
	CHECK_EQUAL(poll(&(struct pollfd){ sponsor, POLLIN, 0 }, 1, 0), 0);
	for (size_t i = 0; i < SILENT_CONNECTIONS; i++)
		close(silent[i]);
	close(sponsor);
}

static SSL *start_relay_side(SSL_CTX *context, int fd, int (*shake)(SSL *))
{
	SSL *ssl = SSL_new(context);
	fcntl(fd, F_SETFL, 0);
	SSL_set_fd(ssl, fd);
	shake(ssl);
	return ssl;
}

static void forward_records(SSL *const sides[2])
{
	for (;;) {
		struct pollfd wanted[] = { { SSL_get_fd(sides[0]), POLLIN, 0 },
			                   { SSL_get_fd(sides[1]), POLLIN, 0 } };
		char data[SSL3_RT_MAX_PLAIN_LENGTH];
		int from = poll(wanted, 2, PATIENCE_MS) > 0 && !wanted[0].revents;
		int size = SSL_read(sides[from], data, sizeof data);
		if (size <= 0 || SSL_write(sides[!from], data, size) <= 0)
			return;
	}
}

/* Ends the sponsor's TLS, even with the host's own key, and forwards the plaintext on a second
 * connection. */
static void *run_relay(void *listening)
{
	struct tls_credentials own;
	SSL_CTX *context = SSL_CTX_new(TLS_method());
	int to_host = -1;
	tls_get_credentials(applicant.provisional_tls, &own);
	SSL_CTX_use_certificate(context, sk_X509_value(own.chain, 0));
	SSL_CTX_use_PrivateKey(context, own.key);
	(void)socket_wait(*(int *)listening, POLLIN, deadline_in(PATIENCE_MS));
	int to_sponsor = accept4(*(int *)listening, NULL, NULL, SOCK_CLOEXEC);
	(void)address_connect(&config.raft_listen, deadline_in(PATIENCE_MS), &to_host);
	SSL *const sides[] = { start_relay_side(context, to_sponsor, SSL_accept),
		               start_relay_side(context, to_host, SSL_connect) };
	forward_records(sides);
	SSL_free(sides[0]);
	SSL_free(sides[1]);
	close(to_sponsor);
	close(to_host);
	SSL_CTX_free(context);
	tls_release_credentials(&own);
	return NULL;
}

static void proof_of_the_code_does_not_pass_a_relay(void)
{
	const struct address address = reserve_address();
	pthread_t relay;
	int listening = -1;
	CHECK_EQUAL(address_listen(&address, 0, &listening, NULL), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&relay, NULL, run_relay, &listening), 0);
	CHECK_EQUAL(greet_host(&address, "b", applicant.code), ERR_REFUSED);
	pthread_join(relay, NULL);
	close(listening);
}

static void restart_host(uint64_t id)
{
	stop_host();
	witness_id = id;
	start_host();
}

/* `refusal` is a part of the host's complaint, or empty if the host must go on. */
static void check_call(struct enrol_call call, const char *refusal)
{
	const struct introducer sponsor = { 1, sponsor_tls, applicant.code, PATIENCE_MS, true };
	deadline_ms deadline = deadline_in(PATIENCE_MS);
	struct introduction introduction;
	CU_ASSERT_EQUAL_FATAL(introduction_open(&sponsor, &config.raft_listen, witness_id, "b",
	                                        deadline, &introduction, NULL),
	                      ERR_OK);

	struct buf message;
	buf_init(&message, INTRODUCTION_SIZE_MAX);
	enrol_call_write(&call, &message);
	CHECK_EQUAL(enrol_send_message(&introduction, &message), ERR_OK);

	struct bytes received;
	struct enrol_reply reply;
	CU_ASSERT_EQUAL_FATAL(introduction_receive(&introduction, deadline, &received), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(enrol_reply_parse(&received, &reply), ERR_OK);
	if (!*refusal || !strstr(reply.complaint.text, refusal))
		CU_ASSERT_STRING_EQUAL(reply.complaint.text, refusal);
	introduction_end(&introduction);
}

static void witness_refuses_another_id(void)
{
	restart_host(2);
	check_call((struct enrol_call){ .id = 3 }, "is that of id 2");
	check_call((struct enrol_call){ .id = 2 }, "");
	restart_host(0);
}

TESTS_WITH("node: applicant", start_host, stop_host, SAY(probe_tells_that_the_host_needs_a_code),
           SAY(only_the_right_code_and_name_are_accepted),
           SAY(silent_connections_do_not_block_the_sponsor),
           SAY(silent_connections_evict_only_those_of_their_address),
           SAY(proof_of_the_code_does_not_pass_a_relay), SAY(witness_refuses_another_id))
