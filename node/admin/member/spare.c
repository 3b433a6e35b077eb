/* The cluster's records of spare tokens. A spare token holds the domain keys but belongs to no
 * node, and is kept in case all other tokens are lost. The cluster only stores a note of each spare
 * in a setting, so that `craton status` can warn if there is none. */
#include "common/base/array.h"
#include "node/admin/admin_private.h"
#include "node/admin/member/member_replace.h"
#include "node/admin/settings.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include <stdio.h>
#include <string.h>

#define SPARE_NAME_MAX 56  /* bytes */
#define SPARE_SIZE_MAX 512 /* bytes, packed */
#define SPARE_TEXT_MAX 64  /* bytes of the label, and of the serial number */

/* ---- Reading */

static enum err add_spare(void *context, const char *name, void *spare)
{
	Craton__Status *status = context;
	(void)name;
	if (ARRAY_APPEND(status->spares, status->n_spares, spare))
		return ERR_OK;
	craton__spare_token__free_unpacked(spare, NULL);
	return ERR_NO_MEMORY;
}

enum err spares_describe(struct node *node, Craton__Status *status)
{
	return directory_records(node->directory, SETTING_SPARE, add_spare, status);
}

/* ---- Changing */

static CK_RV check_token(struct context *context, const Craton__SpareToken *token)
{
	if (!token || !node_config_is_name(token->name) || strlen(token->name) > SPARE_NAME_MAX)
		return context_fail(
			context, CRATON__FAULT__FAULT_MALFORMED,
			"\"%.64s\" is not a valid name for a spare token; use 1 to %d letters, "
			"digits, '-', '_' or '.'",
			token ? token->name : "", SPARE_NAME_MAX);
	if (strlen(token->label) > SPARE_TEXT_MAX || strlen(token->serial) > SPARE_TEXT_MAX)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the token's label or serial number is longer than %d bytes",
		                    SPARE_TEXT_MAX);
	return CKR_OK;
}

/* The search for the records of one token. */
struct spare_search {
	const Craton__SpareToken *token;

	/* True if the token is recorded under its own name. */
	bool is_recorded;

	/* Another name under which it is recorded, or an empty string. */
	char other_name[SPARE_NAME_MAX + 1];
};

static enum err compare_spare(void *context, const char *, void *record)
{
	struct spare_search *search = context;
	Craton__SpareToken *spare = record;
	bool is_same = strcmp(spare->label, search->token->label) == 0 &&
	               strcmp(spare->serial, search->token->serial) == 0;

	if (is_same && strcmp(spare->name, search->token->name) == 0)
		search->is_recorded = true;
	else if (is_same)
		snprintf(search->other_name, sizeof search->other_name, "%s", spare->name);

	craton__spare_token__free_unpacked(spare, nullptr);
	return ERR_OK;
}

CK_RV spare_refuse_second_name(struct context *context, const Craton__SpareToken *token)
{
	struct spare_search search = { .token = token };
	enum err err = directory_records(context->node->directory, SETTING_SPARE, compare_spare,
	                                 &search);
	if (err != ERR_OK)
		return context_fail_err(context, err, "reading the spare tokens");
	if (search.is_recorded || !*search.other_name)
		return CKR_OK;

	return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
	                    "the token with this label and serial number is spare token %s "
	                    "already, and would count twice. Use that name, or first run `craton "
	                    "spare remove %s`. A different token needs another label",
	                    search.other_name, search.other_name);
}

/* Refuses to remove a spare token that the cluster has never known. Removing a spare for the second
 * time succeeds, because its setting still exists with an empty value. That is intended: the
 * request may be a retry, or `cratond extract` may have removed the spare already. */
static CK_RV check_removal(struct context *context, const char *name, const char *setting)
{
	struct id key = change_key(0, &context->request->request_id, 0);
	struct request_record record;
	struct buf value;
	if (change_is_known(context, &key, &record))
		return CKR_OK;

	buf_init(&value, SPARE_SIZE_MAX);
	enum err err = directory_setting(context->node->directory, setting, &value);
	bool is_there = err == ERR_OK;
	buf_finish(&value);

	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return context_fail_err(context, err, "reading the spare tokens");
	return is_there ? CKR_OK
	                : context_fail(context, CRATON__FAULT__FAULT_REFUSED,
	                               "the cluster knows no spare token %s; see craton spare list",
	                               name);
}

/* Refuses to record a passed check of a spare token that is marked as lacking the present domain
 * keys. Such a token can still pass the check, with a backup from before these keys were replaced.
 * Recording that result would clear the mark (`needs_enrolment`). */
static CK_RV require_enrolled_spare(struct context *context, const char *name, const char *setting)
{
	Craton__SpareToken *stored = NULL;
	struct buf value;
	buf_init(&value, SPARE_SIZE_MAX);

	enum err err = directory_setting(context->node->directory, setting, &value);
	if (err == ERR_OK)
		stored = craton__spare_token__unpack(NULL, value.size, value.data);
	bool needs_enrolment = stored && stored->needs_enrolment;
	craton__spare_token__free_unpacked(stored, NULL);
	buf_finish(&value);

	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return context_fail_err(context, err, "reading the spare tokens");
	if (!needs_enrolment)
		return CKR_OK;

	return context_fail(context, CRATON__FAULT__FAULT_REFUSED,
	                    "spare token %s is not enrolled in the new domain; run craton spare "
	                    "create with --new-domain, or craton spare add if you have enrolled it "
	                    "in another way",
	                    name);
}

/* Packs a spare token's record into `out`, and returns its size. `now_ms` becomes the time of
 * enrolment if the request names none. */
static size_t pack_token(const Craton__SpareToken *from, int64_t now_ms,
                         uint8_t out[SPARE_SIZE_MAX])
{
	/* Copy field by field, so that fields unknown to this release are not stored. */
	Craton__SpareToken token = CRATON__SPARE_TOKEN__INIT;
	token.name = from->name;
	token.label = from->label;
	token.serial = from->serial;
	token.enrolled_ms = from->enrolled_ms ? from->enrolled_ms : now_ms;
	token.passed_ms = from->passed_ms;
	return craton__spare_token__pack(&token, out);
}

CK_RV answer_spare_set(struct context *context)
{
	const Craton__SpareSet *body = context->request->spare_set;
	struct setting_event event;
	char setting[sizeof SETTING_SPARE + SPARE_NAME_MAX];
	uint8_t packed[SPARE_SIZE_MAX];

	CK_RV rv = check_token(context, body->token);
	if (rv != CKR_OK)
		return rv;

	snprintf(setting, sizeof setting, SETTING_SPARE "%s", body->token->name);
	if (body->is_removed)
		rv = check_removal(context, body->token->name, setting);
	else
		rv = spare_refuse_second_name(context, body->token);
	if (rv == CKR_OK && !body->is_removed && body->token->passed_ms)
		rv = require_enrolled_spare(context, body->token->name, setting);
	if (rv != CKR_OK)
		return rv;

	size_t size = body->is_removed ? 0 : pack_token(body->token, clock_wall_ms(), packed);
	setting_event_init(&event, setting, packed, size);
	return change_once(context, &event.event, CKR_FUNCTION_FAILED, NULL);
}

void audit_spare_set(struct audit *audit)
{
	const Craton__SpareToken *token = audit->request->spare_set->token;
	if (audit->request->spare_set->is_removed)
		log_audit(audit, "remove spare token name=%s", token ? token->name : "");
	else if (token && token->passed_ms)
		log_audit(audit, "record spare token check name=%s serial=%s", token->name,
		          token->serial);
	else if (token && token->enrolled_ms)
		log_audit(audit, "withdraw spare token check name=%s serial=%s", token->name,
		          token->serial);
	else
		log_audit(audit, "add spare token name=%s serial=%s", token ? token->name : "",
		          token ? token->serial : "");
}
