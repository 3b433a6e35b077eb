/* The set-up's requests to its own node. The node's socket gives root and the node's user an administrator's rights. */
#include "base/id.h"
#include "node/setup/setup_private.h"
#include "wire/transport/call.h"
#include "wire/transport/peer_certificate.h"
#include <string.h>

#define STATUS_MS 3000
#define MUTATION_MS 20000

/* *has_cluster: the node knows its cluster's id. ERR_CLOSED: it does not listen. */
static enum err send_request(const struct setup *setup, Craton__Request *request, int64_t limit_ms, bool *has_cluster, Craton__Reply **reply)
{
	Craton__HelloReply *hello = NULL;
	struct channel *channel = NULL;
	struct id cluster;
	deadline_ms deadline = deadline_in(limit_ms);
	request->timeout_ms = (uint32_t)limit_ms;
	if (!setup->config.listens_unix || channel_connect(&setup->config.unix_listen, NULL, NULL, deadline, &channel) != ERR_OK)
		return ERR_CLOSED;
	enum err err = call_hello(channel, "cratond init", deadline, &hello);
	if (err == ERR_OK) {
		*has_cluster = id_from_bytes(&cluster, hello->cluster.data, hello->cluster.len) && !id_is_zero(&cluster);
		craton__hello_reply__free_unpacked(hello, NULL);
		err = call(channel, request, limit_ms, deadline, reply);
	}
	channel_close(channel);
	return err == ERR_OK ? ERR_OK : ERR_BUSY;
}

/* A new cluster also gets its id, and opens the version gate, just after its start. */
static enum node_progress judge_status(const struct setup *setup, const Craton__Status *status, bool has_cluster, struct complaint *reason)
{
	bool is_serving = strcmp(status->state, "serving") == 0, is_founded = has_cluster && (!setup->is_init || status->level >= status->level_known);
	const char *text = !is_serving ? status->state : !status->in_contact ? "no contact with a leader" : "the cluster is being founded";
	complain(reason, ERR_OK, "%s", *status->waits_for ? status->waits_for : text);
	return is_serving && status->in_contact && is_founded ? NODE_IS_SERVING : NODE_IS_STARTING;
}

enum node_progress setup_query_node(const struct setup *setup, struct complaint *reason)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	bool has_cluster = false;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	enum err err = send_request(setup, &request, STATUS_MS, &has_cluster, &reply);
	enum node_progress progress = err == ERR_CLOSED ? NODE_IS_SILENT : NODE_IS_STARTING;
	if (err == ERR_OK && reply->body_case == CRATON__REPLY__BODY_STATUS)
		progress = judge_status(setup, reply->status, has_cluster, reason);
	reply_free(reply);
	return progress;
}

static enum err record_certificate(struct setup *setup, const char *file)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	pki_certificates *chain = NULL;
	struct certificate_summary summary;
	struct id id = id_random();
	bool has_cluster;
	enum err err = pki_certificates_read(file, &chain, &setup->complaint);
	if (err == ERR_OK && !certificate_summarise(sk_X509_value(chain, 0), &summary))
		err = complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");
	pki_certificates_free(chain);
	if (err != ERR_OK)
		return err;
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_RECORD;
	request.certificate_record = &entry;
	if (send_request(setup, &request, MUTATION_MS, &has_cluster, &reply) != ERR_OK || reply->fault != CRATON__FAULT__FAULT_NONE)
		err = complain(&setup->complaint, ERR_CLOSED, "%s: the cluster has not recorded this certificate: %s; run this command again", file,
		               reply ? reply->complaint : "the node did not reply");
	reply_free(reply);
	return err;
}

enum err setup_record_certificates(struct setup *setup)
{
	const char *folder = setup->authority_files.folder;
	char admin[NAME_MAX + 1];
	if (!setup->is_init)
		return ERR_OK;
	enum err err = record_certificate(setup, setup->config.certificate_file);
	if (err != ERR_OK || !config_find(path_format("%s/admin.conf", folder).text, "tls", "certificate", admin, sizeof admin))
		return err;
	return record_certificate(setup, (*admin == '/' ? path_format("%s", admin) : path_format("%s/%s", folder, admin)).text);
}

enum err setup_set_cluster(struct setup *setup, const char *name, const char *value)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	struct id id = id_random();
	bool has_cluster;
	enum err err = ERR_OK;
	body.name = (char *)(uintptr_t)name;
	body.value = (char *)(uintptr_t)value;
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	request.body_case = CRATON__REQUEST__BODY_CLUSTER_SET;
	request.cluster_set = &body;
	if (send_request(setup, &request, MUTATION_MS, &has_cluster, &reply) != ERR_OK || reply->fault != CRATON__FAULT__FAULT_NONE)
		err = complain(&setup->complaint, ERR_CLOSED, "the cluster has not taken the setting %s: %s; run this command again", name,
		               reply ? reply->complaint : "the node did not reply");
	reply_free(reply);
	return err;
}
