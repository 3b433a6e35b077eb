#include "node/commands/reception.h"
#include "base/advice.h"
#include "wire/transport/channel.h"
#include "wire/transport/socket.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define GREETING_MS 5000
#define CALL_MS 10000         /* for a message that takes the caller no work */
#define CEREMONY_MS 180000    /* for the keys: the caller's token wraps them */

enum err reception_open(const struct node_config *config, struct tls *tls, const struct secret *secret, struct reception *out, struct complaint *complaint)
{
	*out = (struct reception){
		.config = config,
		.introducer = { .tls = tls, .secret = secret, .age_ms_max = config->message_age_ms_max },
		.listening = -1,
	};
	return address_listen(&config->raft_listen, 0600, &out->listening, complaint);
}

void reception_close(struct reception *reception)
{
	if (reception->listening >= 0)
		close(reception->listening);
	reception->listening = -1;
}

/* ---- one call */

/* The cluster has a member of this name, with promises that this host does not know. */
static enum err miss_folder(const struct node_config *config, uint64_t id, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG, "%s belongs to the cluster already (id %llu), with a state folder that is not here: start its cratond with "
	                "that folder. If it is lost, " ADVICE_REPLACE_NODE, config->name, (unsigned long long)id);
}

/* Whether the caller means this host as it is. */
static enum err check_call(const struct node_config *config, const struct reception_guest *guest, const struct enrolment_call *call,
                           struct complaint *complaint)
{
	if (guest->id && guest->id != call->id)
		return complain(complaint, ERR_CONFIG, "the cluster knows %s as id %llu, but the state folder %s is that of id %llu: empty the folder if that "
		                "node was removed, and repeat: cratond -c FILE join", config->name, (unsigned long long)call->id, config->state_folder,
		                (unsigned long long)guest->id);
	if (!guest->id && call->is_member)
		return miss_folder(config, call->id, complaint);
	if (!guest->id && !guest->keep_id)
		return complain(complaint, ERR_CONFIG, "%s has no state folder yet: run there, in place of domain enroll: cratond -c FILE join",
		                config->name);
	if (guest->is_enrolled && memcmp(guest->domain, call->domain, DOMAIN_ID_SIZE) != 0)
		return complain(complaint, ERR_CONFIG, "the token of %s (%s) holds the keys of another domain: initialise it, or remove its domain keys "
		                "(labelled \"craton domain …\", \"craton-user-…\" or \"craton-adopted-…\"), and repeat the command there",
		                config->name, config->uri);
	return ERR_OK;
}

static enum err send_request(struct introduction *introduction, const struct reception_guest *guest, struct complaint *complaint)
{
	struct enrolment_reply reply = { .is_enrolled = false };
	struct bytes key = { guest->transport_key->data, guest->transport_key->size };
	buf_init(&reply.request, ENROLMENT_TEXT_MAX);
	enum err err = enrolment_request_write(guest->voucher, &key, guest->level, &reply.request, complaint);
	if (err == ERR_OK)
		err = enrolment_reply_send(introduction, &reply);
	enrolment_reply_finish(&reply);
	return err;
}

static enum err unwrap_keys(struct reception_guest *guest, const struct enrolment_call *call, const struct bytes *answer, struct complaint *complaint)
{
	struct bytes key = { guest->transport_key->data, guest->transport_key->size };
	struct identity who;
	struct buf wrapped;
	buf_init(&wrapped, ENROLMENT_TEXT_MAX);
	enum err err = enrolment_answer_read(guest->voucher, answer->data, answer->size, &key, &who, &wrapped, complaint);
	if (err == ERR_OK)
		err = enrolment_finish(guest->enrolment, wrapped.data, wrapped.size, complaint);
	buf_finish(&wrapped);
	guest->is_enrolled = err == ERR_OK;
	memcpy(guest->domain, call->domain, sizeof guest->domain);
	return err;
}

/* The caller hangs up if the administrator has to confirm the fingerprint first. */
static enum err take_keys(struct introduction *introduction, struct reception_guest *guest, const struct enrolment_call *call, struct complaint *complaint)
{
	struct bytes answer;
	enum err err = send_request(introduction, guest, complaint);
	if (err == ERR_OK)
		err = introduction_receive(introduction, deadline_in(CEREMONY_MS), &answer);
	return err == ERR_OK ? unwrap_keys(guest, call, &answer, complaint) : err;
}

static void send_outcome(struct introduction *introduction, enum err err, const struct complaint *complaint)
{
	struct enrolment_reply reply = { .is_enrolled = err == ERR_OK };
	if (err != ERR_OK)
		reply.complaint = *complaint;
	buf_init(&reply.request, 0);
	enrolment_reply_send(introduction, &reply);
	enrolment_reply_finish(&reply);
}

/* An error without a complaint is one of the connection: there is nothing to be told on it. */
static enum err answer(struct reception *reception, struct introduction *introduction, struct reception_guest *guest, struct complaint *complaint)
{
	struct enrolment_call call;
	enum err err = enrolment_call_receive(introduction, deadline_in(CALL_MS), &call);
	if (err != ERR_OK)
		return err;
	err = check_call(reception->config, guest, &call, complaint);
	if (err == ERR_OK && !guest->is_enrolled)
		err = take_keys(introduction, guest, &call, complaint);
	if (err == ERR_OK && guest->keep_id)
		err = guest->keep_id(guest->context, call.id, complaint);
	if (err == ERR_OK || *complaint->text)
		send_outcome(introduction, err, complaint);
	return err;
}

enum err reception_answer(struct reception *reception, struct reception_guest *guest, struct complaint *complaint)
{
	struct introduction introduction;
	*complaint = (struct complaint){ "" };
	int fd = accept4(reception->listening, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return errno == EAGAIN || errno == EINTR || errno == ECONNABORTED ? ERR_TIMEOUT : complain(complaint, ERR_IO, "accept: %s", strerror(errno));
	socket_tune(fd);
	enum err err = introduction_accept(&reception->introducer, fd, deadline_in(GREETING_MS), &introduction, complaint);
	if (err == ERR_BUSY && guest->id == introduction.id)
		*complaint = (struct complaint){ "" }; /* its node is stopped, as it should be */
	else if (err == ERR_BUSY)
		miss_folder(reception->config, introduction.id, complaint);
	if (err != ERR_OK)
		return err;
	memcpy(guest->caller, introduction.name, sizeof guest->caller);
	err = answer(reception, &introduction, guest, complaint);
	introduction_end(&introduction);
	return err;
}
