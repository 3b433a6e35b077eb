/* Two processes. The one that the operator started shows what the other is waiting for, and ends when that one serves. The other takes the domain's keys
 * into the token, then is the node. */
#include "node/commands/join.h"
#include "base/log/log.h"
#include "node/daemon/daemon.h"
#include "node/commands/front.h"
#include "node/daemon/node_id.h"
#include "node/commands/reception.h"
#include "node/config/service_user.h"
#include "node/config/so_pin.h"
#include "node/daemon/takeover.h"
#include "node/node.h"
#include "node/node_secrets.h"
#include "node/restart.h"
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

struct join {
	struct node_config *config;
	const struct so_pin_source *so_pin_source;
	enum domain_level level;
	struct front_end *front;
	struct state_folder *folder;
	struct secret *cluster_secret, *pin, *so_pin;
	struct tls *tls;
	struct voucher *voucher;
	struct enrolment *enrolment;
	struct buf transport_key;
	struct reception reception;
	struct reception_guest guest;
	struct complaint complaint;
};

/* ---- what the host has */

static enum err load_secrets(struct join *join)
{
	enum err err = node_load_cluster_secret(join->config, &join->cluster_secret, &join->complaint);
	if (err == ERR_OK)
		err = node_load_token_pin(join->config, &join->pin, &join->complaint);
	if (err == ERR_OK)
		err = node_load_tls(join->config, &join->tls, &join->complaint);
	return err == ERR_OK ? voucher_open(join->config, &join->voucher, &join->complaint) : err;
}

/* Whether the token holds a domain's keys, and which domain's. */
static enum err look_at_token(struct join *join, const struct token_config *config)
{
	struct token *token = NULL;
	struct domain *domain = NULL;
	struct complaint why = { "" };
	enum err err = token_open(config, &token, &join->complaint);
	if (err != ERR_OK)
		return err;
	err = domain_open(token, &domain, &why);
	if (err == ERR_OK) {
		join->guest.is_enrolled = true;
		memcpy(join->guest.domain, domain_id(domain), DOMAIN_ID_SIZE);
		domain_close(domain);
	}
	token_close(token);
	return err == ERR_OK || err == ERR_NOT_FOUND ? ERR_OK : complain(&join->complaint, err, "%s", why.text);
}

static enum err make_transport_key(struct join *join, const struct token_config *config)
{
	char text[FINGERPRINT_SIZE];
	enum err err = join->level == DOMAIN_TRUSTED ? so_pin_load(join->config, join->so_pin_source, &join->so_pin, &join->complaint) : ERR_OK;
	if (err != ERR_OK)
		return err;
	front_show(join->front, "making a transport key in the token");
	err = enrolment_begin(config, join->so_pin, &join->enrolment, &join->transport_key, &join->complaint);
	if (err != ERR_OK)
		return err;
	fingerprint(join->transport_key.data, join->transport_key.size, text);
	fprintf(stderr, "Fingerprint of the transport key of this node's token, which the administrator is asked for:\n\n    %s\n\n", text);
	return ERR_OK;
}

static enum err prepare_token(struct join *join)
{
	struct token_config token = node_config_token(join->config, join->pin);
	front_show(join->front, "opening the token");
	enum err err = look_at_token(join, &token);
	return err == ERR_OK && !join->guest.is_enrolled ? make_transport_key(join, &token) : err;
}

/* ---- the call */

static enum err keep_id(void *context, uint64_t id, struct complaint *complaint)
{
	struct join *join = context;
	return node_id_keep(join->config, id, complaint);
}

/* Calls that end without a complaint are in order: the administrator looks at the fingerprint and calls again. */
static enum err await_call(struct join *join)
{
	struct pollfd call = { .fd = join->reception.listening, .events = POLLIN };
	struct complaint why, shown = { "" };
	char text[512];
	enum err err = ERR_TIMEOUT;
	snprintf(text, sizeof text, "waiting for a call of the cluster. On the administrator's machine: craton member add %s --address "
	         "HOST:PORT, where HOST:PORT is where the other nodes reach [raft] listen = %s", join->config->name, join->config->raft_listen_text);
	while (err != ERR_OK) {
		front_show(join->front, text);
		if (poll(&call, 1, -1) < 0 && errno != EINTR)
			return complain(&join->complaint, ERR_IO, "poll: %s", strerror(errno));
		err = reception_answer(&join->reception, &join->guest, &why);
		bool is_for_operator = err == ERR_REFUSED || err == ERR_CONFIG || err == ERR_BUSY || err == ERR_IO || err == ERR_TOKEN;
		if (is_for_operator && *why.text && strcmp(why.text, shown.text) != 0)
			fprintf(stderr, "cratond: %s\n", why.text);
		if (is_for_operator)
			shown = why;
	}
	return ERR_OK;
}

static enum err get_introduced(struct join *join)
{
	enum err err = load_secrets(join);
	if (err == ERR_OK)
		err = reception_open(join->config, join->tls, join->cluster_secret, &join->reception, &join->complaint);
	if (err == ERR_OK)
		err = prepare_token(join);
	join->guest.voucher = join->voucher;
	join->guest.enrolment = join->enrolment;
	return err == ERR_OK ? await_call(join) : err;
}

static void release(struct join *join)
{
	reception_close(&join->reception);
	enrolment_destroy(join->enrolment);
	buf_finish(&join->transport_key);
	voucher_close(join->voucher);
	tls_destroy(join->tls);
	secret_destroy(join->so_pin);
	secret_destroy(join->pin);
	secret_destroy(join->cluster_secret);
	state_folder_unlock(join->folder);
}

/* A first start, or one that was interrupted before the cluster had given this node its id. */
static enum err check_settings(struct node_config *config, struct complaint *complaint)
{
	config->id = 0; /* [node] id and [founder] may be left from a node that was here before */
	return node_config_try(config, complaint);
}

struct work {
	struct node_config *config;
	struct so_pin_source *so_pin;
	enum domain_level level;
};

/* A node that has an id in its state folder was introduced before, and its token held the keys. */
static enum err become_member(const struct work *work, struct front_end *front, struct complaint *complaint)
{
	struct node_config *config = work->config;
	struct join join = { .config = config, .so_pin_source = work->so_pin, .level = work->level, .front = front, .reception.listening = -1 };
	if (config->has_joined || state_folder_is_claimed(config->state_folder))
		return ERR_OK;
	buf_init(&join.transport_key, ENROLMENT_TEXT_MAX);
	join.guest = (struct reception_guest){ .transport_key = &join.transport_key, .level = work->level, .keep_id = keep_id, .context = &join };
	enum err err = check_settings(config, &join.complaint);
	if (err == ERR_OK)
		err = state_folder_lock(config->state_folder, &join.folder, &join.complaint);
	if (err == ERR_OK)
		err = get_introduced(&join);
	release(&join);
	*complaint = join.complaint;
	return err;
}

/* ---- the node */

struct background {
	const struct node_config *config;
	struct front_end *front;
};

static void show(void *context, const char *text)
{
	struct background *background = context;
	front_show(background->front, text);
}

static void say(void *context, const char *text)
{
	struct background *background = context;
	front_say(background->front, text);
}

static void go_on_alone(void *context)
{
	struct background *background = context;
	struct complaint why = { "" };
	if (takeover_offer(background->config, &why) != ERR_OK)
		log_warn("node", "takeover not prepared reason=\"%s\"", why.text);
	front_leave(background->front);
}

static int run_node(const struct node_config *config, struct front_end *front)
{
	struct background background = { config, front };
	struct daemon_events events = { .waits = show, .fails = say, .serves = go_on_alone, .context = &background };
	char *arguments[] = { "cratond", "-c", config->file, "--background", NULL };
	struct complaint complaint = { "" };
	restart_prepare(arguments);
	enum err err = front_log_to(config->state_folder, &complaint);
	if (err == ERR_OK)
		return daemon_run(config, &events);
	fprintf(stderr, "cratond: %s\n", complaint.text);
	return exit_status(err);
}

static int join_cluster(void *context, struct front_end *front)
{
	struct work *work = context;
	struct complaint complaint = { "" };
	enum err err = service_user_become(work->config, work->so_pin, &complaint);
	front_tie();
	if (err == ERR_OK)
		err = become_member(work, front, &complaint);
	if (err == ERR_OK)
		return run_node(work->config, front);
	fprintf(stderr, "cratond: %s\n", *complaint.text ? complaint.text : err_name(err));
	return exit_status(err);
}

int join_run(struct node_config *config, struct so_pin_source *so_pin, enum domain_level level)
{
	struct work work = { config, so_pin, level };
	int status = takeover_find(config) ? 0 : front_run(join_cluster, &work);
	if (status == 0)
		fprintf(stderr, "%s serves, as process %ld in the background, which logs to %s/" FRONT_LOG_FILE ". Start its service now: it takes "
		        "over from that process.\n",
		        config->name, (long)takeover_find(config), config->state_folder);
	return status;
}
