/* A revoked node that keeps running: the library and `craton` learn of it from another member, and
 * send it no request. The clock stands still, so the census waits for both members. */
#include "tools/admin/admin.h"
#include "common/wire/levels.h"
#include "common/wire/transport/revoked_keys.h"
#include "ha/membership.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include "tests/support/reserved_port.h"
#include "common/wire/transport/peer_certificate.h"
#include "common/wire/transport/socket.h"
#include <openssl/x509.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#define CONNECTIONS_MAX 16
#define REQUESTS 40

struct tls_node {
	char name[2];
	struct tls *tls;
	uint16_t port;
	int listening;
	pthread_t accepter, threads[CONNECTIONS_MAX];
	struct node_connection {
		struct tls_node *node;
		int fd;
	} connections[CONNECTIONS_MAX];
	size_t count;
	atomic_bool tells_revocation, is_too_old;
	atomic_uint requests; /* without Hello */
};

static struct test_authority *authority;
static struct tls_node revoked, other;
static struct certificate_summary revoked_certificate;

/* ---- the nodes */

static enum err answer_request(struct tls_node *node, struct channel *channel,
                               const Craton__Request *request)
{
	uint8_t cluster[ID_SIZE] = { 1 };
	Craton__HelloReply hello = CRATON__HELLO_REPLY__INIT;
	Craton__Reply reply = CRATON__REPLY__INIT;
	Craton__NodeHealth health = CRATON__NODE_HEALTH__INIT;
	health.in_contact = true;
	health.level_known = node->is_too_old ? LEVEL_FLOOR - 1 : LEVEL_FLOOR;
	health.voters = health.voters_connected = 2;
	hello.health = &health;
	hello.protocol = 1;
	hello.node = node->name;
	hello.cluster = (ProtobufCBinaryData){ sizeof cluster, cluster };
	if (request->body_case == CRATON__REQUEST__BODY_HELLO) {
		reply.body_case = CRATON__REPLY__BODY_HELLO;
		reply.hello = &hello;
	} else {
		node->requests++;
	}
	if (node->tells_revocation)
		reply.revoked_keys = (ProtobufCBinaryData){ SHA256_SIZE, revoked_certificate.key };
	return call_answer(channel, &reply, DEADLINE_NEVER);
}

static void *serve_connection(void *context)
{
	const struct node_connection *connection = context;
	struct channel *channel = NULL;
	enum err err = channel_accept(connection->fd, connection->node->tls, DEADLINE_NEVER,
	                              &channel);
	while (err == ERR_OK) {
		Craton__Request *request = NULL;
		err = call_receive(channel, FRAME_SIZE_MAX, DEADLINE_NEVER, PATIENCE_MS, &request);
		if (err == ERR_OK)
			err = answer_request(connection->node, channel, request);
		request_free(request);
	}
	channel_close(channel);
	return NULL;
}

static void *accept_connections(void *context)
{
	struct tls_node *node = context;
	while (node->count < CONNECTIONS_MAX &&
	       socket_wait(node->listening, POLLIN, DEADLINE_NEVER) == ERR_OK) {
		struct node_connection *connection = &node->connections[node->count];
		*connection = (struct node_connection){ node, accept4(node->listening, NULL, NULL,
			                                              SOCK_CLOEXEC) };
		if (connection->fd < 0 || pthread_create(&node->threads[node->count], NULL,
		                                         serve_connection, connection) != 0)
			break;
		node->count++;
	}
	return NULL;
}

static void start_node(struct tls_node *node, char name)
{
	*node = (struct tls_node){ .name = { name }, .port = reserve_port() };
	node->tls = test_authority_tls(authority, IDENTITY_NODE, node->name);
	CU_ASSERT_EQUAL_FATAL(
		address_listen(&(struct address){ .host = "127.0.0.1", .port = node->port }, 0,
	                       &node->listening, NULL),
		ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&node->accepter, NULL, accept_connections, node), 0);
}

static void stop_node(struct tls_node *node)
{
	shutdown(node->listening, SHUT_RDWR);
	pthread_join(node->accepter, NULL);
	for (size_t i = 0; i < node->count; i++)
		pthread_join(node->threads[i], NULL);
	close(node->listening);
	tls_destroy(node->tls);
}

/* The revoked node is the first of craton.conf. */
static void open_cluster(struct admin *admin)
{
	struct tls_credentials credentials;
	authority = test_authority_create();
	start_node(&revoked, 'a');
	start_node(&other, 'b');
	CU_ASSERT_TRUE_FATAL(
		tls_get_credentials(revoked.tls, &credentials) &&
		certificate_summarise(sk_X509_value(credentials.chain, 0), &revoked_certificate));
	tls_release_credentials(&credentials);
	test_authority_issue_identity(authority, "own",
	                              &(struct identity){ IDENTITY_ADMIN, "own" });
	FILE *file = fopen(test_authority_file(authority, "craton", "conf"), "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fprintf(file,
	        "[tls]\nauthority = authority.crt\ncertificate = own.crt\nkey = "
	        "own.key\n[members]\nlearn = no\n"
	        "[member a]\naddress = 127.0.0.1:%u\n[member b]\naddress = 127.0.0.1:%u\n",
	        revoked.port, other.port);
	fclose(file);
	CU_ASSERT_EQUAL_FATAL(admin_open(test_authority_file(authority, "craton", "conf"),
	                                 IDENTITY_ADMIN, admin, NULL),
	                      ERR_OK);
}

static void close_cluster(struct admin *admin)
{
	admin_close(admin);
	stop_node(&revoked);
	stop_node(&other);
	test_authority_destroy(authority);
}

/* ---- the clients */

static void call_group(struct group *group)
{
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	struct request request = REQUEST_INIT;
	Craton__Reply *reply = NULL;
	request.message.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.message.slot_list = &body;
	CU_ASSERT_EQUAL(group_call(group, &request, &reply), ERR_OK);
	reply_free(reply);
}

static void call_often(struct group *group)
{
	for (int i = 0; i < REQUESTS; i++)
		call_group(group);
}

static void new_library_sends_no_request_to_a_revoked_node(void)
{
	struct admin admin;
	open_cluster(&admin);
	other.tells_revocation = true;
	struct group *group = group_create_configured(&admin.config, admin.tls, false);
	call_often(group);
	CU_ASSERT_EQUAL(revoked.requests, 0);
	group_destroy(group);
	close_cluster(&admin);
}

static void library_sends_no_request_to_a_node_below_the_floor(void)
{
	struct admin admin;
	open_cluster(&admin);
	revoked.is_too_old = true;
	struct group *group = group_create_configured(&admin.config, admin.tls, false);
	call_often(group);
	CU_ASSERT_EQUAL(revoked.requests, 0);
	group_destroy(group);
	revoked.is_too_old = false;
	close_cluster(&admin);
}

static void running_library_leaves_its_connections_to_a_revoked_node(void)
{
	struct admin admin;
	open_cluster(&admin);
	struct group *group = group_create_configured(&admin.config, admin.tls, false);
	call_often(group);
	CU_ASSERT_NOT_EQUAL(revoked.requests, 0);
	other.tells_revocation = true;
	call_often(group);
	unsigned requests = revoked.requests;
	call_often(group);
	CU_ASSERT_EQUAL(revoked.requests, requests);
	group_destroy(group);
	close_cluster(&admin);
}

static void craton_sends_no_request_to_a_revoked_node(void)
{
	struct complaint complaint = { "" };
	struct admin admin;
	open_cluster(&admin);
	other.tells_revocation = true;
	CU_ASSERT_EQUAL(admin_mutate(&admin, REQUEST_FOR(slot_logout, NULL), NULL, &complaint),
	                ERR_OK);
	CU_ASSERT_EQUAL(revoked.requests, 0);
	close_cluster(&admin);
}

static struct channel *connect_node(const struct admin *admin, const struct tls_node *node)
{
	struct address address = { .host = "127.0.0.1", .port = node->port };
	struct channel *channel = NULL;
	CU_ASSERT_EQUAL_FATAL(channel_connect(&address, admin->tls, NULL, DEADLINE_NEVER, &channel),
	                      ERR_OK);
	return channel;
}

static void one_survivor_can_report_two_running_nodes(void)
{
	static struct tls_node second;
	struct certificate_summary certificate;
	struct admin admin;
	open_cluster(&admin);
	start_node(&second, 'c');
	CU_ASSERT_TRUE_FATAL(certificate_summarise_own(second.tls, &certificate));

	struct channel *survivor = connect_node(&admin, &other);
	revoked_keys_learn(survivor,
	                   &(ProtobufCBinaryData){ SHA256_SIZE, revoked_certificate.key });
	revoked_keys_learn(survivor, &(ProtobufCBinaryData){ SHA256_SIZE, certificate.key });
	channel_close(survivor);

	for (int i = 0; i < 2; i++) {
		struct channel *channel = connect_node(&admin, i ? &second : &revoked);
		CU_ASSERT_TRUE(revoked_keys_check_peer(channel));
		channel_close(channel);
	}

	stop_node(&second);
	close_cluster(&admin);
}

TESTS("ha: revoked node", SAY(one_survivor_can_report_two_running_nodes),
      SAY(new_library_sends_no_request_to_a_revoked_node),
      SAY(library_sends_no_request_to_a_node_below_the_floor),
      SAY(running_library_leaves_its_connections_to_a_revoked_node),
      SAY(craton_sends_no_request_to_a_revoked_node))
