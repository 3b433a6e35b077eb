/* cratond domain enroll: a token asks for the domain's keys, and takes them. */
#include "base/armour.h"
#include "node/commands/domain_private.h"
#include "node/commands/reception.h"
#include "node/node_secrets.h"
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* Without input: for the cluster's first call, and for the next one, before which an administrator compares the fingerprint. */
#define FIRST_CALL_MS 10000
#define NEXT_CALL_MS 600000

/* No certificate speaks for it: a spare token has none, and domain_pair_run needs none. */
static bool is_unsigned(const struct domain_task *task)
{
	return task->config->is_spare || task->options->is_paired;
}

static struct enrolment_asker describe_self(const struct domain_task *task, const struct enrolment *enrolment)
{
	struct enrolment_asker self = { .is_spare = task->config->is_spare, .level = task->level };
	CK_TOKEN_INFO token = enrolment_token(enrolment);
	snprintf(self.name, sizeof self.name, "%s", task->config->name);
	memcpy(self.label, token.label, token_text_size(token.label, sizeof token.label));
	memcpy(self.serial, token.serialNumber, token_text_size(token.serialNumber, sizeof token.serialNumber));
	return self;
}

static enum err ask(struct domain_task *task, const struct enrolment *enrolment, const struct buf *transport_key)
{
	struct enrolment_asker self = describe_self(task, enrolment);
	struct bytes key = { transport_key->data, transport_key->size };
	struct buf text;
	buf_init(&text, ENROLMENT_TEXT_MAX);
	enum err err = is_unsigned(task) ? enrolment_unsigned_write(&self, &key, &text, &task->complaint)
	                                 : enrolment_request_write(task->voucher, &key, task->level, &text, &task->complaint);
	if (err == ERR_OK)
		err = domain_write_message(&text, &task->complaint);
	buf_finish(&text);
	return err;
}

/* ------------------------------------------------------------------ the answer */

/* Says who answered, since an operator can tell a name from another better than a number. */
static void show_success(const struct domain_task *task, const char *caller)
{
	if (task->config->is_spare)
		fprintf(stderr, "cratond: enrolled: token %s holds the domain's keys\n", task->config->name);
	else
		fprintf(stderr, "cratond: enrolled%s%s\n", *caller ? "; admitted by node " : "", caller);
	if (task->config->is_spare && fputs(ARMOUR_ENROLLED, stdout) >= 0)
		fflush(stdout);
}

static enum err take_answer(struct domain_task *task, struct enrolment *enrolment, const struct buf *transport_key)
{
	struct buf text, wrapped;
	struct identity who;
	struct bytes key = { transport_key->data, transport_key->size };
	buf_init(&text, ENROLMENT_TEXT_MAX);
	buf_init(&wrapped, ENROLMENT_TEXT_MAX);
	enum err err = armour_read(&text, &task->complaint);
	if (err == ERR_OK)
		err = enrolment_answer_read(task->voucher, text.data, text.size, &key, &who, &wrapped, &task->complaint);
	if (err == ERR_OK)
		err = enrolment_finish(enrolment, wrapped.data, wrapped.size, &task->complaint);
	if (err == ERR_OK)
		show_success(task, who.name);
	buf_finish(&text);
	buf_finish(&wrapped);
	return err;
}

/* /dev/null and a closed stdin bring no answer; any other that ends has failed to. */
static bool is_nothing(int fd)
{
	struct stat st;
	return fstat(fd, &st) != 0 || (S_ISCHR(st.st_mode) && st.st_rdev == makedev(1, 3));
}

static enum err take_call(struct domain_task *task, struct reception *reception, struct reception_guest *guest)
{
	struct complaint why;
	enum err err = reception_answer(reception, guest, &why);
	if (err == ERR_OK)
		show_success(task, guest->caller);
	else if (*why.text && (err == ERR_REFUSED || err == ERR_CONFIG))
		fprintf(stderr, "cratond: %s\n", why.text);
	return err;
}

static enum err await_keys(struct domain_task *task, struct reception *reception, struct reception_guest *guest)
{
	bool has_input = reception->listening < 0 || !is_nothing(STDIN_FILENO), is_limited = !has_input && !task->options->is_waiting;
	struct pollfd wanted[] = { { .fd = has_input ? STDIN_FILENO : -1, .events = POLLIN }, { .fd = reception->listening, .events = POLLIN } };
	deadline_ms first = deadline_in(FIRST_CALL_MS), last = deadline_in(NEXT_CALL_MS);
	for (;;) {
		int64_t left_ms = (*guest->caller ? last : first) - clock_ms();
		if (is_limited && left_ms <= 0)
			return complain(&task->complaint, ERR_CLOSED, "stdin has no answer, and the cluster sent no keys. To wait for `craton member admit %s` "
			                "without a limit, add --wait", task->config->name);
		if (poll(wanted, 2, is_limited ? (int)left_ms : -1) <= 0)
			continue;
		if (wanted[0].revents)
			return take_answer(task, guest->enrolment, guest->transport_key);
		if (take_call(task, reception, guest) == ERR_OK)
			return ERR_OK;
	}
}

/* From stdin, or from a node of the cluster that calls, whichever is first. */
static enum err await_answer(struct domain_task *task, struct enrolment *enrolment, const struct buf *transport_key)
{
	const struct node_config *config = task->config;
	struct reception_guest guest = { .voucher = task->voucher, .enrolment = enrolment, .transport_key = transport_key, .level = task->level };
	struct reception reception = { .listening = -1 };
	struct complaint why = { "" };
	enum err err = node_load_cluster_secret(config, &task->cluster_secret, &why);
	if (err == ERR_OK)
		err = reception_open(config, task->tls, task->cluster_secret, &reception, &why);
	if (err != ERR_OK)
		fprintf(stderr, "cratond: the cluster can't connect to this host: %s\n", why.text);
	guest.id = state_folder_is_claimed(config->state_folder) ? (uint64_t)config->id : 0;
	err = await_keys(task, &reception, &guest);
	reception_close(&reception);
	return err;
}

/* ------------------------------------------------------------------ the command */

static void show_advice(const struct domain_task *task, const struct buf *transport_key)
{
	char advice[400];
	if (task->config->is_spare)
		snprintf(advice, sizeof advice, "give the request to: cratond -c FILE domain admit, on a node's host; then its answer to this command. Or, where this host "
		         "reaches both tokens, begin again with: --from FILE");
	else
		snprintf(advice, sizeof advice, "on the administrator's machine run: craton member admit %s. Or give the request to: cratond -c FILE "
		         "domain admit, on a node of the domain; then its answer to this command", task->config->name);
	domain_show_fingerprint(advice, transport_key);
}

enum err domain_enroll(struct domain_task *task)
{
	struct enrolment *enrolment = NULL;
	struct buf transport_key;
	buf_init(&transport_key, ENROLMENT_TEXT_MAX);
	enum err err = domain_take_so_pin(task);
	if (err == ERR_OK && !is_unsigned(task))
		err = domain_take_voucher(task);
	if (err == ERR_OK)
		err = enrolment_begin(&task->token, task->so_pin, &enrolment, &transport_key, &task->complaint);
	if (err == ERR_OK)
		err = ask(task, enrolment, &transport_key);
	if (err == ERR_OK && !task->options->is_paired)
		show_advice(task, &transport_key);
	if (err == ERR_OK)
		err = is_unsigned(task) ? take_answer(task, enrolment, &transport_key) : await_answer(task, enrolment, &transport_key);
	enrolment_destroy(enrolment);
	buf_finish(&transport_key);
	return err;
}
