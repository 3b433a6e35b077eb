#include "node/admin/settings.h"
#include "common/base/log/log.h"
#include "node/admin/admin_private.h"
#include "node/request/audit.h"
#include "node/request/change.h"
#include <stdio.h>
#include <string.h>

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

/* Reads a cluster setting that takes one of a fixed list of words, and stores the index of its
 * present word in `cached`. */
static void learn_setting(struct node *node, enum cluster_setting_id id, _Atomic int *cached)
{
	const struct cluster_setting *setting = &cluster_settings[id];
	char text[SETTING_TEXT_SIZE];
	enum err err = setting_text(node, setting->name, text);
	if (err != ERR_OK && err != ERR_NOT_FOUND) {
		log_error("node", "cluster setting not read name=%s err=%s", setting->name,
		          err_name(err));
		return;
	}

	int value = (int)cluster_setting_decode(setting, text, strlen(text));
	if (atomic_exchange(cached, value) != value)
		log_info("node", "cluster setting applied name=%s value=%s", setting->name,
		         setting->words[value]);
}

void settings_learn(struct node *node)
{
	learn_setting(node, SETTING_MINORITY, &node->settings.minority);
	learn_setting(node, SETTING_READS, &node->settings.reads);

	Craton__Duty duty = duty_of(node, (uint64_t)node->config->id);
	if (atomic_exchange(&node->settings.duty, (int)duty) != (int)duty)
		log_info("node", "duty changed duty=%s", duty_name(duty));
}

const char *settings_value(const struct node *node, enum cluster_setting_id id,
                           char text[SETTING_TEXT_SIZE])
{
	uint64_t value;
	if (id == SETTING_MINORITY)
		value = (uint64_t)atomic_load(&node->settings.minority);
	else if (id == SETTING_READS)
		value = (uint64_t)atomic_load(&node->settings.reads);
	else if (directory_cluster_setting(node->directory, id, &value) != ERR_OK)
		return "";
	return cluster_setting_format(&cluster_settings[id], value, text);
}

/* ---- Changes by an administrator */

static CK_RV refuse_name(struct context *context, const char *name)
{
	char names[128] = "";
	for (size_t i = 0; i < CLUSTER_SETTING_COUNT; i++)
		snprintf(names + strlen(names), sizeof names - strlen(names), "%s%s", i ? ", " : "",
		         cluster_settings[i].name);
	return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
	                    "no setting is called \"%.40s\"; there are: %s", name, names);
}

/* Commits a new value of the setting `name`. */
static CK_RV commit_setting(struct context *context, const char *name, const char *text)
{
	struct setting_event event;
	setting_event_init(&event, name, text, strlen(text));
	return change_once(context, &event.event, CKR_FUNCTION_FAILED, NULL);
}

static CK_RV set_cluster_setting(struct context *context, const struct cluster_setting *setting,
                                 const char *given)
{
	struct complaint complaint;
	char text[QUANTITY_TEXT_SIZE];
	uint64_t value;
	if (cluster_setting_check(setting, given, &value, &complaint) != ERR_OK)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED, "%s", complaint.text);

	return commit_setting(context, setting->name, cluster_setting_format(setting, value, text));
}

CK_RV answer_cluster_set(struct context *context)
{
	const Craton__ClusterSetting *body = context->request->cluster_set;

	if (strncmp(body->name, CHOICE_PREFIX, strlen(CHOICE_PREFIX)) == 0)
		return choice_answer(context, body->name + strlen(CHOICE_PREFIX), body->value);

	enum cluster_setting_id id;
	if (!cluster_setting_find(body->name, &id))
		return refuse_name(context, body->name);
	return set_cluster_setting(context, &cluster_settings[id], body->value);
}

void audit_cluster_set(struct audit *audit)
{
	log_audit(audit, "change cluster setting name=%s value=%s",
	          audit->request->cluster_set->name, audit->request->cluster_set->value);
}
