/* cratond domain admit: a token of the domain gives the keys to one that asks for them. */
#include "base/accept_level.h"
#include "base/armour.h"
#include "base/fingerprint.h"
#include "base/shell_word.h"
#include "node/commands/domain_private.h"
#include <stdio.h>
#include <string.h>

#define UNSIGNED_DIGITS_MIN 32 /* of the fingerprint, where nothing else speaks for the transport key */

/* The request that came on stdin. */
struct applicant {
	struct enrolment_asker asker; /* as it says itself */
	struct buf transport_key;
};

static enum err confirm_fingerprint(struct domain_task *task, const struct applicant *applicant, int digits_min)
{
	const struct bytes key = { applicant->transport_key.data, applicant->transport_key.size };
	uint8_t digest[SHA256_SIZE];
	sha256(&key, 1, digest);
	return fingerprint_confirm(task->options->fingerprint, digits_min, *applicant->asker.name ? applicant->asker.name : "the other command", digest, sizeof digest,
	                           &task->complaint);
}

/* The certificate speaks for it, and the operators compare the fingerprint. */
static enum err read_signed(struct domain_task *task, const struct buf *text, struct applicant *out)
{
	struct identity who;
	char what[128];
	buf_reset(&out->transport_key);
	enum err err = enrolment_request_read(task->voucher, text->data, text->size, &who, &out->transport_key, &task->complaint);
	if (err != ERR_OK)
		return err;
	snprintf(out->asker.name, sizeof out->asker.name, "%s", who.name);
	snprintf(what, sizeof what, "node %s asks to be enrolled", who.name);
	domain_show_fingerprint(what, &out->transport_key);
	return task->options->fingerprint ? confirm_fingerprint(task, out, FINGERPRINT_DIGITS_MIN) : ERR_OK;
}

static enum err read_applicant(struct domain_task *task, struct applicant *out)
{
	struct buf text;
	buf_init(&text, ENROLMENT_TEXT_MAX);
	enum err err = armour_read(&text, &task->complaint);
	if (err == ERR_OK)
		err = enrolment_unsigned_read(text.data, text.size, &out->asker, &out->transport_key, &task->complaint);
	if (err == ERR_NOT_FOUND && task->voucher)
		err = read_signed(task, &text, out);
	else if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = confirm_fingerprint(task, out, UNSIGNED_DIGITS_MIN);
	buf_finish(&text);
	return err;
}

/* A node that started this process has asked the operator. */
static enum err confirm_level(struct domain_task *task, const struct enrolment_asker *asker)
{
	const struct lower_level lower = { *asker->name ? asker->name : "the other token", domain_level_name(asker->level), domain_level_name(task->level) };
	const char *accepted = task->options->accept_level;
	if (asker->level >= task->level)
		return ERR_OK;
	return accept_level_confirm(accepted || !domain_is_run_by_node(task) ? accepted : "", &lower, &task->complaint);
}

static enum err give(struct domain_task *task, const struct applicant *applicant)
{
	struct buf text, wrapped;
	buf_init(&text, ENROLMENT_TEXT_MAX);
	buf_init(&wrapped, ENROLMENT_TEXT_MAX);
	struct bytes key = { applicant->transport_key.data, applicant->transport_key.size };
	enum err err = domain_admit(&task->token, task->so_pin, key.data, key.size, applicant->asker.takes_pair, &wrapped, &task->complaint);
	struct bytes keys = { wrapped.data, wrapped.size };
	if (err == ERR_OK)
		err = enrolment_answer_write(task->voucher, &key, &keys, &text, &task->complaint);
	if (err == ERR_OK)
		err = domain_write_message(&text, &task->complaint);
	buf_finish(&text);
	buf_finish(&wrapped);
	return err;
}

/* ------------------------------------------------------------------ a spare token is noted */

/* The keys are given by then, so that nothing here is an error of the command. */
static void note_spare(const struct domain_task *task, const struct enrolment_asker *spare)
{
	struct complaint why = { "" };
	enum err err = ERR_CLOSED;
	if (!armour_await_enrolled())
		complain(&why, err, "the other token did not confirm that it imported the keys");
	else if (task->config->is_spare)
		complain(&why, err, "%s is not a node", task->config->name);
	else
		err = domain_note_spare(task->config, spare, &why);
	if (err == ERR_OK)
		fprintf(stderr, "cratond: the cluster knows spare token %s from now on; see: craton spare list\n", spare->name);
	else
		fprintf(stderr, "cratond: the cluster does not know of spare token %s (%s). If it is enrolled, run on an administrator's machine: craton spare add %s --label %s "
		        "--serial %s\n", spare->name, why.text, spare->name, shell_word_quote(spare->label).text, shell_word_quote(spare->serial).text);
}

/* ------------------------------------------------------------------ the command */

/* The running node that started this process can leave the token to it. It does not for a wrong PIN, which is tried once. */
static enum err try_token(struct domain_task *task)
{
	if (!domain_is_run_by_node(task))
		return ERR_OK;
	return domain_try_token(&task->token, &task->complaint) == ERR_OK ? ERR_OK : ERR_BUSY;
}

enum err domain_admit_other(struct domain_task *task)
{
	struct applicant applicant = { .asker.name = "" };
	buf_init(&applicant.transport_key, ENROLMENT_TEXT_MAX);
	enum err err = try_token(task);
	if (err == ERR_OK)
		err = domain_look(&task->token, &task->level, &task->complaint);
	if (err == ERR_OK)
		err = domain_take_so_pin(task);
	if (err == ERR_OK && task->config->certificate_file)
		err = domain_take_voucher(task);
	if (err == ERR_OK)
		err = read_applicant(task, &applicant);
	if (err == ERR_OK)
		err = confirm_level(task, &applicant.asker);
	if (err == ERR_OK)
		err = give(task, &applicant);
	if (err == ERR_OK && applicant.asker.is_spare && !domain_is_run_by_node(task))
		note_spare(task, &applicant.asker);
	buf_finish(&applicant.transport_key);
	return err;
}
