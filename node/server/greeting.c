#include "node/server/greeting.h"
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/messages/bytes.h"
#include "node/access.h"
#include "node/admin/status/status.h"
#include "node/client_table.h"
#include "node/left_behind.h"
#include "node/server/dispatch.h"
#include "node/server/server.h"
#include "store/cluster/members.h"
#include "store/repair.h"
#include "store/transfer/refounding.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PROTOCOL 1

#define ADVICE_RESTART_CLIENT \
	"upgrade Craton on the client's host, and restart the application with the new library"

static bool hello_body(struct node *node, Craton__Reply *reply)
{
	struct id cluster;
	Craton__HelloReply *body = REPLY_BODY(reply, HELLO, hello);
	if (!body)
		return false;

	body->protocol = PROTOCOL;
	body->node = strdup(node->config->name);
	body->era = directory_era(node->directory);
	body->knows_pkcs11_3_2 = true;
	if (directory_cluster_id(node->directory, &cluster))
		wire_set_bytes(&body->cluster, cluster.bytes, ID_SIZE);
	return body->node != NULL;
}

static void set_fault(Craton__Reply *reply, Craton__Fault fault, const char *complaint)
{
	char *copy = strdup(complaint);
	reply->fault = fault;
	if (copy)
		reply->complaint = copy;
}

static enum err refuse_as_damaged(Craton__Reply *reply)
{
	set_fault(reply, CRATON__FAULT__FAULT_NOT_SERVING, "this node's directory is damaged");
	return ERR_DAMAGED;
}

/* Fills the reply for an accepted client. If a read of the directory fails, the reply may lack the
 * cluster's id or the revoked nodes. The client is then refused, unless it is an administrator's
 * command that asks for the node's status. */
static enum err welcome_client(struct node *node, const struct client *client,
                               const Craton__Hello *hello, Craton__Reply *reply)
{
	if (!hello_body(node, reply))
		return ERR_NO_MEMORY;

	bool has_revoked_keys = reply_add_revoked_keys(node, reply);
	if (!directory_take_failed_read())
		return has_revoked_keys ? ERR_OK : ERR_NO_MEMORY;

	bool is_command = hello->wants_health && !hello->is_library;
	return client->may_administer && is_command ? ERR_OK : refuse_as_damaged(reply);
}

/* Refuses a client's certificate. A revocation code in the reply tells the client that the other
 * members refuse it too. A node that is out of contact with the majority sends the code only if the
 * key is revoked, not if the client's name is. The name may have been readmitted with a new key
 * without this node's knowledge. */
static void refuse_certificate(struct node *node, const struct client *client,
                               struct trust_verdict verdict, Craton__Reply *reply)
{
	char text[IDENTITY_TEXT_SIZE + 256];
	if (verdict.revocation == CRATON__REVOCATION__REVOKED_KEY)
		snprintf(text, sizeof text,
		         "the certificate of %s is revoked; get one with a new key from an "
		         "administrator",
		         client->name);
	else if (verdict.revocation == CRATON__REVOCATION__REVOKED_IDENTITY)
		snprintf(text, sizeof text,
		         "%s is revoked; get a certificate with a new key from an administrator "
		         "(one issued elsewhere needs `craton certificate record`)",
		         client->name);
	else
		snprintf(text, sizeof text, "the certificate of %s is not accepted: %s",
		         client->name, verdict.rejection);

	set_fault(reply, CRATON__FAULT__FAULT_REFUSED, text);
	if (verdict.revocation == CRATON__REVOCATION__REVOKED_KEY ||
	    consensus_in_contact(node->consensus))
		reply->revocation = verdict.revocation;
}

/* Refuses a program that is so old that it sends no version. The log has the advice too, because
 * some of these programs do not show the reply's text. */
static void refuse_as_too_old(const struct client *client, Craton__Reply *reply)
{
	static struct seldom seldom;
	unsigned suppressed;
	if (seldom_may_tell(&seldom, &suppressed))
		log_warn("node", "client too old client=%s origin=%s suppressed=%u do=\"%s\"",
		         client->name, client->origin, suppressed, ADVICE_RESTART_CLIENT);

	set_fault(reply, CRATON__FAULT__FAULT_REFUSED,
	          "this library or command is of release 0.2.0 or earlier; " ADVICE_RESTART_CLIENT);
}

/* Decides whether the client may connect, and replies to its Hello. Returns ERR_OK if the client is
 * accepted, and has been told so. */
static enum err answer_hello(struct connection *connection, struct client *client,
                             const Craton__Request *request)
{
	struct node *node = connection->node;
	Craton__Reply *reply = malloc(sizeof *reply);
	if (!reply)
		return ERR_NO_MEMORY;

	craton__reply__init(reply);
	reply->index = consensus_applied(node->consensus);
	reply->duty = (Craton__Duty)atomic_load(&node->settings.duty);

	directory_take_failed_read();
	enum err err = ERR_REFUSED;
	struct trust_verdict verdict = trust_check_client(node, client->certificate,
	                                                  &client->trust);
	if (request->hello->protocol != PROTOCOL)
		set_fault(reply, CRATON__FAULT__FAULT_MALFORMED,
		          "unsupported protocol version: this node speaks protocol 1");
	else if (directory_take_failed_read())
		(void)refuse_as_damaged(reply); /* `err` stays ERR_REFUSED */
	else if (!connection_heed_verdict(connection, verdict))
		refuse_certificate(node, client, verdict, reply);
	else if (!access_allowed(node->config, &client->identity))
		set_fault(reply, CRATON__FAULT__FAULT_REFUSED,
		          "this client may not connect: use a client certificate, or add the local "
		          "user to "
		          "[listen] users in cratond.conf");
	else if (!*request->hello->version)
		refuse_as_too_old(client, reply);
	else if (directory_applied(node->directory) &&
	         left_behind_is_known_to(node, request->hello->era))
		set_fault(reply, CRATON__FAULT__FAULT_REFUSED,
		          "this node was left behind when the cluster was restored or recovered");
	else
		err = ERR_OK;

	if (err == ERR_OK) {
		connection->is_busy_here = !server_accept_client(connection->server, connection,
		                                                 client->may_administer);
		if (connection->is_busy_here) {
			set_fault(reply, CRATON__FAULT__FAULT_BUSY,
			          "the node's connection limit is reached; raise [limits] "
			          "connections in cratond.conf");
			err = ERR_REFUSED;
		}
	}

	if (err == ERR_OK)
		err = welcome_client(node, client, request->hello, reply);
	if (err == ERR_OK && !diagnosis_add_health(node, client, request->hello, reply->hello))
		err = ERR_NO_MEMORY;

	enum err sent = call_answer(connection->channel, reply,
	                            deadline_in(node->config->hello_ms));
	reply_free(reply);
	return err == ERR_OK ? sent : err;
}

static uint64_t hash_parts(const struct bytes *parts, size_t count)
{
	uint8_t digest[SHA256_SIZE];
	uint64_t number;
	sha256(parts, count, digest);
	memcpy(&number, digest, sizeof number);
	return number | 1u;
}

uint64_t greeting_number_client(const struct client *client)
{
	return hash_parts(&(struct bytes){ client->name, strlen(client->name) }, 1);
}

/* Returns a number that identifies the client's process in the node's queues. On the Unix socket,
 * `origin` holds the process id. Over TLS the process id comes from the Hello. */
static uint64_t number_process(const struct client *client, const Craton__Hello *hello)
{
	const struct bytes parts[] = {
		{ client->name, strlen(client->name) + 1 },
		{ client->program, strlen(client->program) + 1 },
		{ client->origin, client->certificate ? 0 : strlen(client->origin) },
		{ &hello->installation, sizeof hello->installation },
		{ &hello->process, sizeof hello->process },
	};
	return hash_parts(parts, COUNT(parts));
}

enum err greeting_await(struct connection *connection, struct client *client, deadline_ms deadline)
{
	Craton__Request *request = NULL;
	enum err err = call_receive(connection->channel, FRAME_SIZE_MAX_EARLY, deadline,
	                            deadline_left(deadline), &request);
	if (err != ERR_OK)
		return err;

	if (request->body_case == CRATON__REQUEST__BODY_HELLO)
		err = answer_hello(connection, client, request);
	else
		err = ERR_MALFORMED;

	if (err == ERR_OK) {
		snprintf(client->program, sizeof client->program, "%s", request->hello->program);
		connection->borrower.process = number_process(client, request->hello);
		client->outdated_library = outdated_libraries_connect(
			&connection->node->outdated_libraries, client->name, request->hello);
		log_debug("node", "client connected client=%s origin=%s program=\"%s\"",
		          client->name, client->origin, client->program);
	}
	if (err == ERR_OK && client->certificate) {
		struct client_table *table = connection->node->clients;
		client->entry = client_table_connect(table, &client->certificate->summary,
		                                     request->hello, client->origin);
		client->sighting = sightings_connect(client_table_get_sightings(table),
		                                     client->certificate,
		                                     request->hello->installation, client->origin);
	}

	request_free(request);
	return err;
}
