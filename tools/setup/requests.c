/* The set-up's requests to its own node. The node's socket gives root and the node's user an
 * administrator's rights. */
#include "common/base/text/format.h"
#include "tools/admin/request.h"
#include "tools/setup/setup_private.h"
#include "common/status/vitals.h"
#include "common/wire/transport/peer_certificate.h"
#include <openssl/x509.h>

#define STATUS_MS 3000
#define MUTATION_MS 20000

/* *cluster: zero until the node knows it. ERR_CLOSED: it does not listen. */
static enum err send_request(const struct setup *setup, const Craton__Request *request,
                             int64_t limit_ms, struct id *cluster, Craton__Reply **reply)
{
	struct local_call local = { .socket = &setup->config.unix_listen,
		                    .program = "cratond init",
		                    .connect_ms = limit_ms,
		                    .reply_ms = limit_ms };
	enum err err = setup->config.listens_unix ? local_call_run(&local, request, reply)
	                                          : ERR_CLOSED;
	*cluster = local.cluster;
	return err == ERR_OK ? ERR_OK : local.is_connected ? ERR_BUSY : ERR_CLOSED;
}

/* Damage suspends a node too. */
static bool cannot_write(const Craton__Status *status)
{
	struct vitals vitals;
	return status->is_suspended && !status->is_partial &&
	       vitals_unpack(status->vitals.data, status->vitals.len, &vitals) &&
	       !*vitals.texts[VITAL_STATE_DAMAGE];
}

/* A new cluster also gets its id, and opens the version gate, just after its start. A node that
 * moves may have no contact before its move is recorded. */
static enum node_progress judge_status(const struct setup *setup, const Craton__Status *status,
                                       bool has_cluster, struct complaint *reason)
{
	enum node_state state = node_state_parse(status->state);
	bool is_serving = state == NODE_SERVING;
	bool is_founded = has_cluster && (!setup->is_init || setup->is_finished ||
	                                  status->level >= status->level_known);
	const char *text = !is_serving           ? status->state
	                   : !status->in_contact ? "no contact with a leader"
	                                         : "the cluster is being founded";
	complaint_set(reason, "%s", *status->waits_for ? status->waits_for : text);
	if (state == NODE_STARTING)
		return NODE_IS_SURVEYING;
	if (state == NODE_TOKEN_OUT || state == NODE_TOKEN_HANGS || state == NODE_NEEDS_ENROLMENT)
		return NODE_LACKS_TOKEN;
	if (cannot_write(status))
		return NODE_CANNOT_WRITE;
	return is_serving && (status->in_contact || setup->is_moving) && is_founded
	               ? NODE_IS_SERVING
	               : NODE_IS_STARTING;
}

enum node_progress setup_query_node(const struct setup *setup, struct complaint *reason)
{
	Craton__Reply *reply = NULL;
	struct id cluster;
	enum err err = send_request(setup, REQUEST_FOR(status, NULL), STATUS_MS, &cluster, &reply);
	enum node_progress progress = err == ERR_CLOSED ? NODE_IS_SILENT : NODE_IS_STARTING;
	if (err == ERR_OK && reply->body_case == CRATON__REPLY__BODY_STATUS)
		progress = judge_status(setup, reply->status, !id_is_zero(&cluster), reason);
	reply_free(reply);
	return progress;
}

struct complaint setup_query_damage(const struct setup *setup)
{
	struct complaint damage = { "" };
	struct vitals vitals;
	Craton__Reply *reply = NULL;
	enum err err = send_request(setup, REQUEST_FOR(status, NULL), STATUS_MS,
	                            &(struct id){ { 0 } }, &reply);
	if (err == ERR_OK && reply->body_case == CRATON__REPLY__BODY_STATUS &&
	    vitals_unpack(reply->status->vitals.data, reply->status->vitals.len, &vitals))
		complaint_set(&damage, "%s", vitals.texts[VITAL_STATE_DAMAGE]);
	reply_free(reply);
	return damage;
}

bool setup_is_idle(const struct setup *setup)
{
	Craton__Reply *reply = NULL;
	enum err err = send_request(setup, REQUEST_FOR(status, NULL), STATUS_MS,
	                            &(struct id){ { 0 } }, &reply);
	bool is_idle = err == ERR_OK && reply->body_case == CRATON__REPLY__BODY_STATUS &&
	               !reply->status->objects && !reply->status->n_peers;
	reply_free(reply);
	return is_idle;
}

enum err setup_fetch_members(struct setup *setup, Craton__Reply **out)
{
	enum err err = send_request(setup, REQUEST_FOR_MEMBERS, MUTATION_MS, &(struct id){ { 0 } },
	                            out);
	if (err == ERR_OK && (*out)->body_case == CRATON__REPLY__BODY_MEMBER_LIST)
		return ERR_OK;

	reply_free(*out);
	*out = NULL;
	complaint_set(&setup->complaint,
	              "%s does not list the cluster's members; see `craton status`, and run this "
	              "command again",
	              setup->name);
	return ERR_CLOSED;
}

/* Never replaced: a later cluster with the same domain keys does not know what the first one did
 * with them. */
enum err setup_note_cluster(struct setup *setup)
{
	Craton__Reply *reply = NULL;
	struct id cluster;
	if (!setup->is_founder || path_exists(setup_file(setup, NOTE_CLUSTER)))
		return ERR_OK;
	enum err err = send_request(setup, REQUEST_FOR(status, NULL), STATUS_MS, &cluster, &reply);
	reply_free(reply);
	if (err != ERR_OK)
		return complain(&setup->complaint, err,
		                "node %s has not told its cluster's id; repeat this command",
		                setup->name);
	return setup_write_note(setup, NOTE_CLUSTER, hex_format(cluster.bytes, ID_SIZE).text);
}

/* `failure` begins the complaint. */
static enum err send_mutation(struct setup *setup, const Craton__Request *request,
                              struct path failure)
{
	Craton__Reply *reply = NULL;
	struct id cluster;
	deadline_ms deadline = deadline_in(MUTATION_MS);
	enum err err = send_request(setup, request, MUTATION_MS, &cluster, &reply);
	while (err == ERR_OK && request->body_case == CRATON__REQUEST__BODY_MEMBER_MOVE &&
	       reply->fault == CRATON__FAULT__FAULT_NO_MAJORITY && !deadline_passed(deadline)) {
		/* the node has waited for the others to find it, but only briefly */
		reply_free(reply);
		err = send_request(setup, request, MUTATION_MS, &cluster, &reply);
	}
	if (err != ERR_OK || reply->fault != CRATON__FAULT__FAULT_NONE)
		err = complain(&setup->complaint, ERR_CLOSED, "%s: %s; run this command again",
		               failure.text, reply ? reply->complaint : "the node did not reply");
	reply_free(reply);
	return err;
}

static enum err record_certificate(struct setup *setup, const char *file)
{
	pki_certificates *chain = NULL;
	struct certificate_summary summary;
	enum err err = pki_certificates_read(file, &chain, &setup->complaint);
	if (err == ERR_OK && !certificate_summarise(sk_X509_value(chain, 0), &summary))
		err = complain(&setup->complaint, ERR_NO_MEMORY, "out of memory");
	pki_certificates_free(chain);
	if (err != ERR_OK)
		return err;
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	return send_mutation(
		setup, REQUEST_FOR(certificate_record, &entry),
		path_format("%s: the cluster has not recorded this certificate", file));
}

enum err setup_record_certificates(struct setup *setup)
{
	const char *folder = setup->authority_files.folder;
	char admin[NAME_MAX + 1];
	if (!setup->is_init)
		return ERR_OK;
	enum err err = record_certificate(setup, setup->config.certificate_file);
	if (err != ERR_OK || !config_find(path_format("%s/admin.conf", folder).text, "tls",
	                                  "certificate", admin, sizeof admin))
		return err;
	return record_certificate(setup, (*admin == '/' ? path_format("%s", admin)
	                                                : path_format("%s/%s", folder, admin))
	                                         .text);
}

enum err setup_record_address(struct setup *setup, const char *address)
{
	Craton__MemberMove body = CRATON__MEMBER_MOVE__INIT;
	body.name = setup->name;
	body.address = (char *)(uintptr_t)address;
	return send_mutation(setup, REQUEST_FOR(member_move, &body),
	                     path_format("the cluster has not recorded the address %s", address));
}

enum err setup_set_cluster(struct setup *setup, const char *name, const char *value)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = (char *)(uintptr_t)name;
	body.value = (char *)(uintptr_t)value;
	return send_mutation(setup, REQUEST_FOR(cluster_set, &body),
	                     path_format("the cluster has not taken the setting %s", name));
}
