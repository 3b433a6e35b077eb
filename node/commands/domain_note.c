/* A spare token was enrolled by the token of a node: the node, which runs beside this process, tells the cluster. */
#include "base/id.h"
#include "node/commands/domain_private.h"
#include "wire/transport/call.h"

#define CONNECT_MS 3000
#define NOTE_MS 20000

static enum err judge(const Craton__Reply *reply, struct complaint *complaint)
{
	if (reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED, "%s", *reply->complaint ? reply->complaint : "its node refused the request");
}

static enum err send_note(struct channel *channel, const struct enrolment_asker *spare, struct complaint *complaint)
{
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	Craton__SpareSet body = CRATON__SPARE_SET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	struct id id = id_random();
	Craton__HelloReply *hello = NULL;
	Craton__Reply *reply = NULL;
	token.name = (char *)(uintptr_t)spare->name; /* protobuf-c's strings are not const; packing only reads them */
	token.label = (char *)(uintptr_t)spare->label;
	token.serial = (char *)(uintptr_t)spare->serial;
	body.token = &token;
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	request.timeout_ms = NOTE_MS;
	request.body_case = CRATON__REQUEST__BODY_SPARE_SET;
	request.spare_set = &body;
	enum err err = call_hello(channel, "cratond domain admit", deadline_in(CONNECT_MS), &hello);
	if (err == ERR_OK)
		err = call(channel, &request, NOTE_MS, deadline_in(NOTE_MS), &reply);
	err = err == ERR_OK ? judge(reply, complaint) : complain(complaint, err, "its node does not answer: %s", err_name(err));
	if (hello)
		craton__hello_reply__free_unpacked(hello, NULL);
	reply_free(reply);
	return err;
}

enum err domain_note_spare(const struct node_config *config, const struct enrolment_asker *spare, struct complaint *complaint)
{
	struct channel *channel = NULL;
	if (!config->listens_unix)
		return complain(complaint, ERR_NOT_FOUND, "its node has no [listen] unix");
	enum err err = channel_connect(&config->unix_listen, NULL, NULL, deadline_in(CONNECT_MS), &channel);
	if (err != ERR_OK)
		return complain(complaint, err, "its node can't be reached at %s: %s", config->unix_path, err_name(err));
	err = send_note(channel, spare, complaint);
	channel_close(channel);
	return err;
}
