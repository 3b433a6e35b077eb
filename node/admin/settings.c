#include "node/admin/settings.h"
#include "common/base/array.h"
#include "common/base/log/log.h"
#include "node/admin/admin_private.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include "store/old_tickets.h"
#include "store/quantity_setting.h"
#include <stdio.h>
#include <string.h>

/* The first value is what holds where nothing was set. The values' places are those of the
 * enums. */
static const struct setting {
	const char *name;
	const char *values[2];
	size_t offset; /* in struct settings, of an _Atomic int */
} known[] = {
	{ "minority",
	  { [MINORITY_SERVE] = "serve", [MINORITY_REFUSE] = "refuse" },
	  offsetof(struct settings, minority) },
	{ "reads",
	  { [READS_SESSION] = "session", [READS_LINEARIZABLE] = "linearizable" },
	  offsetof(struct settings, reads) },
};

static const _Atomic int *place_of(const struct settings *settings, const struct setting *setting)
{
	return (const _Atomic int *)(const void *)((const char *)settings + setting->offset);
}

static bool value_of(const struct setting *setting, const char *text, int *value)
{
	for (int i = 0; i < 2; i++) {
		if (strcmp(setting->values[i], text) != 0)
			continue;
		*value = i;
		return true;
	}
	return false;
}

enum err setting_text(struct node *node, const char *name, char text[SETTING_TEXT_SIZE])
{
	struct buf value;
	buf_init(&value, SETTING_TEXT_SIZE - 1);
	enum err err = directory_setting(node->directory, name, &value);
	size_t size = err == ERR_OK ? value.size : 0;
	if (size)
		memcpy(text, value.data, size);
	text[size] = '\0';
	buf_finish(&value);
	return err == ERR_TOO_BIG ? ERR_OK : err;
}

static void learn(struct node *node, const struct setting *setting)
{
	char text[SETTING_TEXT_SIZE];
	int value = 0, before;
	enum err err = setting_text(node, setting->name, text);
	if (err != ERR_OK && err != ERR_NOT_FOUND) {
		log_error("node", "cluster setting not read name=%s err=%s", setting->name,
		          err_name(err));
		return;
	}
	value_of(setting, text, &value);
	before = atomic_exchange((_Atomic int *)(uintptr_t)place_of(&node->settings, setting),
	                         value);
	if (before != value)
		log_info("node", "cluster setting applied name=%s value=%s", setting->name,
		         setting->values[value]);
}

void settings_learn(struct node *node)
{
	for (size_t i = 0; i < COUNT(known); i++)
		learn(node, &known[i]);
	Craton__Duty duty = duty_of(node, (uint64_t)node->config->id);
	if (atomic_exchange(&node->settings.duty, (int)duty) != (int)duty)
		log_info("node", "duty changed duty=%s", duty_name(duty));
}

const char *settings_name(size_t i)
{
	if (i < COUNT(known))
		return known[i].name;
	return i - COUNT(known) < QUANTITY_SETTING_COUNT ? quantity_settings[i - COUNT(known)].name
	                                                 : NULL;
}

const char *settings_value(const struct node *node, size_t i, char text[SETTING_TEXT_SIZE])
{
	uint64_t value;
	if (i < COUNT(known))
		return known[i].values[atomic_load(place_of(&node->settings, &known[i]))];
	enum quantity_setting_id id = (enum quantity_setting_id)(i - COUNT(known));
	return directory_quantity(node->directory, id, &value) == ERR_OK
	               ? quantity_setting_format(&quantity_settings[id], value, text)
	               : "";
}

/* ---- what an administrator sets */

static CK_RV refuse_name(struct context *context, const char *name)
{
	char names[128] = "";
	for (size_t i = 0; settings_name(i); i++)
		snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", i ? ", " : "",
		         settings_name(i));
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
	                    "no setting is called \"%.40s\"; there are: %s", name, names);
}

/* `level`: the least of the cluster and of the event; 0: any. */
static CK_RV commit_setting(struct context *context, const char *name, const char *text,
                            uint32_t level)
{
	struct setting_event event;
	CK_RV rv = gate_require(context, level);
	setting_event_init(&event, name, text, strlen(text));
	event.event.level = level;
	return rv == CKR_OK ? change_once(context, &event.event, CKR_FUNCTION_FAILED, NULL) : rv;
}

static CK_RV set_quantity(struct context *context, const struct quantity_setting *setting,
                          const char *given)
{
	struct complaint complaint;
	char text[QUANTITY_TEXT_SIZE];
	uint64_t value;
	if (quantity_setting_check(setting, given, &value, &complaint) != ERR_OK)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "%s", complaint.text);
	return commit_setting(context, setting->name, quantity_setting_format(setting, value, text),
	                      setting->level);
}

CK_RV answer_cluster_set(struct context *context)
{
	const Craton__ClusterSetting *body = context->request->cluster_set;
	const struct setting *setting = NULL;
	int value;
	/* `craton cluster end-old-logins`. It cannot be taken back, so it is not among the known
	 * settings. */
	if (strcmp(body->name, SETTING_OLD_TICKETS) == 0 &&
	    strcmp(body->value, OLD_TICKETS_REFUSED) == 0)
		return commit_setting(context, body->name, body->value, OLD_TICKETS_LEVEL);
	if (strncmp(body->name, CHOICE_PREFIX, strlen(CHOICE_PREFIX)) == 0)
		return choice_answer(context, body->name + strlen(CHOICE_PREFIX), body->value);
	for (size_t i = 0; i < QUANTITY_SETTING_COUNT; i++)
		if (strcmp(quantity_settings[i].name, body->name) == 0)
			return set_quantity(context, &quantity_settings[i], body->value);
	for (size_t i = 0; i < COUNT(known); i++)
		if (strcmp(known[i].name, body->name) == 0)
			setting = &known[i];
	if (!setting)
		return refuse_name(context, body->name);
	if (!value_of(setting, body->value, &value))
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "%s must be %s or %s, not \"%.40s\"", setting->name,
		                    setting->values[0], setting->values[1], body->value);
	return commit_setting(context, body->name, body->value, 0);
}

void audit_cluster_set(struct audit *audit)
{
	log_audit(audit, "change cluster setting name=%s value=%s",
	          audit->request->cluster_set->name, audit->request->cluster_set->value);
}
