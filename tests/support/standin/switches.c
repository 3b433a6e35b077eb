#include "tests/support/standin/switches.h"
#include "tests/support/standin/pq_scheme.h"
#include "tests/support/standin/profiles.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VALUES_MAX 64
#define TEXT_MAX 1024

struct values {
	CK_ULONG list[VALUES_MAX];
	size_t count;
};
static struct values settings[SETTINGS];
static const char *base = "";
static bool is_read;

static const char *const names[SETTINGS] = {
#define SETTING(symbol, name) [symbol] = (name),
#include "tests/support/standin/settings.h"
#undef SETTING
};

static const struct {
	const char *word;
	CK_ULONG value;
} words[] = {
	{ "trusted", CKA_TRUSTED },
	{ "wrap-with-trusted", CKA_WRAP_WITH_TRUSTED },
	{ "wrap-template", CKA_WRAP_TEMPLATE },
	{ "unwrap-template", CKA_UNWRAP_TEMPLATE },
	{ "copyable", CKA_COPYABLE },
	{ "modifiable", CKA_MODIFIABLE },
	{ "allowed-mechanisms", CKA_ALLOWED_MECHANISMS },
	{ "derive", CKA_DERIVE },
	{ "extractable", CKA_EXTRACTABLE },
	{ "value-len", CKA_VALUE_LEN },
	{ "destroyable", CKA_DESTROYABLE },
	{ "sensitive", CKA_SENSITIVE },
	{ "private", CKA_PRIVATE },
	{ "sign-recover", CKA_SIGN_RECOVER },
	{ "verify-recover", CKA_VERIFY_RECOVER },
	{ "ec-params", CKA_EC_PARAMS },
	{ "rsa", CKK_RSA },
	{ "dsa", CKK_DSA },
	{ "dh", CKK_DH },
	{ "ec", CKK_EC },
	{ "ml-dsa", CKK_ML_DSA },
	{ "ml-kem", CKK_ML_KEM },
	{ "slh-dsa", CKK_SLH_DSA },
	{ "parameter-set", CKA_PARAMETER_SET },
	{ "seed", PQ_FORM_SEED },
	{ "expanded", PQ_FORM_EXPANDED },
	{ "both", PQ_FORM_BOTH },
	{ "p256", 256 },
	{ "p384", 384 },
	{ "p521", 521 },
	{ "k256", 257 },
};

static bool read_value(const char *text, CK_ULONG *out)
{
	char *end = NULL;
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		if (strcmp(words[i].word, text) == 0) {
			*out = words[i].value;
			return true;
		}
	*out = strtoul(text, &end, 0);
	return *text && !*end;
}

static bool read_values(char *text, struct values *out)
{
	char *rest = NULL;
	out->count = 0;
	if (strcmp(text, "no") == 0)
		return true;
	for (char *value = strtok_r(text, "+", &rest); value; value = strtok_r(NULL, "+", &rest))
		if (out->count == VALUES_MAX || !read_value(value, &out->list[out->count++]))
			return false;
	return out->count > 0;
}

static const struct profile *profile_find(const char *name)
{
	for (size_t i = 0; i < sizeof profiles / sizeof *profiles; i++)
		if (strcmp(profiles[i].name, name) == 0)
			return &profiles[i];
	return NULL;
}

static bool read_setting(char *item)
{
	char yes[] = "1", *value = strchr(item, '=');
	if (value)
		*value++ = '\0';
	for (int i = 0; i < SETTINGS; i++)
		if (strcmp(names[i], item) == 0)
			return read_values(value ? value : yes, &settings[i]);
	return false;
}

static bool read_items(const char *text, bool takes_profiles)
{
	char items[TEXT_MAX], *rest = NULL;
	snprintf(items, sizeof items, "%s", text);
	for (char *item = strtok_r(items, " ,", &rest); item; item = strtok_r(NULL, " ,", &rest)) {
		const struct profile *profile = takes_profiles ? profile_find(item) : NULL;
		if (profile && profile->mechanisms) {
			memcpy(settings[HAS_ONLY].list, profile->mechanisms,
			       profile->mechanism_count * sizeof *profile->mechanisms);
			settings[HAS_ONLY].count = profile->mechanism_count;
		}
		if (profile ? !read_items(profile->settings, false) : !read_setting(item)) {
			fprintf(stderr,
			        "standin: CRATON_STANDIN: \"%s\" is neither a setting nor a "
			        "profile, or has a wrong value\n",
			        item);
			return false;
		}
	}
	return true;
}

void switches_set_base(const char *text)
{
	base = text;
}

bool switches_read(const char *text)
{
	is_read = true;
	memset(settings, 0, sizeof settings);
	return read_items(base, false) && (!text || read_items(text, true));
}

bool switches_read_first(const char *text)
{
	return is_read || switches_read(text);
}

bool switch_on(enum setting setting)
{
	return settings[setting].count > 0;
}

CK_ULONG switch_number(enum setting setting, CK_ULONG preset)
{
	return switch_on(setting) ? settings[setting].list[0] : preset;
}

CK_RV switch_code(enum setting setting, CK_RV preset)
{
	CK_RV code = switch_number(setting, 1);
	return code == 1 ? preset : code; /* a setting without a value has the value 1 */
}

CK_RV switch_refuse(enum setting setting, CK_ULONG detail, CK_RV rv)
{
	if (switch_on(TELL))
		fprintf(stderr, "standin: %s: 0x%lx is answered 0x%lx\n", names[setting], detail,
		        rv);
	return rv;
}

size_t switch_values(enum setting setting, const CK_ULONG **values)
{
	*values = settings[setting].list;
	return settings[setting].count;
}

bool switch_lists(enum setting setting, CK_ULONG value)
{
	for (size_t i = 0; i < settings[setting].count; i++)
		if (settings[setting].list[i] == value)
			return true;
	return false;
}
