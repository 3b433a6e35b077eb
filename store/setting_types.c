#include "store/setting_types.h"
#include "common/base/array.h"
#include "store/directory.h"
#include <stdio.h>
#include <string.h>

static const struct setting_audit cluster_set = { "cluster.set", NULL, "value",
	                                          SETTING_LABEL_NAME };
static const struct setting_audit backup_save = { "backup.save", NULL, "taken-ms",
	                                          SETTING_LABEL_NONE };
static const struct setting_audit member_set = { "member.set", NULL, "duty", SETTING_LABEL_MEMBER };
static const struct setting_audit spare_set = { "spare.set", "spare.remove", NULL,
	                                        SETTING_LABEL_KEY };

static const struct setting_type types[] = {
	{ SETTING_ACT, &craton__act__descriptor, &cluster_set },
	{ SETTING_APPROVER, &craton__approver__descriptor, &cluster_set },
	{ SETTING_ANSWERS, &craton__member_answers__descriptor, &cluster_set },
	{ SETTING_BACKUP, NULL, &backup_save },
	{ SETTING_BACKUP_FAILURE, &craton__backup_failure__descriptor, &cluster_set },
	{ SETTING_CERTIFICATE, &craton__certificate_info__descriptor, &cluster_set },
	{ SETTING_DUTY, NULL, &member_set },
	{ SETTING_FORMER_HOLDINGS, &craton__holdings__descriptor, &cluster_set },
	{ SETTING_GUESSES, &craton__guesses__descriptor, &cluster_set },
	{ SETTING_HOLDINGS, &craton__holdings__descriptor, &cluster_set },
	{ SETTING_MEANINGS, &craton__meanings__descriptor, &cluster_set },
	{ SETTING_MEMBER, &craton__member_record__descriptor, &cluster_set },
	{ SETTING_MEMBER_KEYS, &craton__member_keys__descriptor, &cluster_set },
	{ SETTING_RENEWAL, &craton__renewal__descriptor, &cluster_set },
	{ SETTING_SPARE, &craton__spare_token__descriptor, &spare_set },
	{ SETTING_TOKEN, &craton__token_record__descriptor, &cluster_set },
};
static const struct setting_type plain_type = { "", NULL, &cluster_set };

bool setting_is_of_type(const char *name, const char *type_name)
{
	size_t size = strlen(type_name);
	return strncmp(name, type_name, size) == 0 &&
	       (name[size] == '\0' || type_name[size - 1] == '.');
}

const struct setting_type *setting_type_find(const char *name)
{
	for (size_t i = 0; i < COUNT(types); i++)
		if (setting_is_of_type(name, types[i].name))
			return &types[i];
	return &plain_type;
}

struct setting_name setting_name_member(const char *prefix, uint64_t id)
{
	struct setting_name name;
	snprintf(name.text, sizeof name.text, "%s%" PRIu64, prefix, id);
	return name;
}

bool setting_parse_decimal(const struct bytes *text, uint64_t *out)
{
	const uint8_t *digits = text->data;
	*out = 0;
	for (size_t i = 0; i < text->size; i++) {
		uint8_t digit = (uint8_t)(digits[i] - '0');
		if (digit > 9 || *out > (UINT64_MAX - digit) / 10)
			return false;
		*out = *out * 10 + digit;
	}
	return text->size > 0;
}
