/* With `run --resident`, the calls use resident keys, which the program `owner` puts into the
 * members' tokens. Each has a sealed twin of the same value, whose answers it must match. */
#include "tests/conformance/differential/call.h"
#include <unistd.h>

/* SoftHSM computes no HMAC with a shorter key under SHA-256, so a node could not prove it. */
#define HMAC_KEY_SIZE_MIN 32

static const char *find_place(void)
{
	return getenv("DIFFERENTIAL_RESIDENT");
}

bool resident_is_tested(void)
{
	return find_place() != NULL;
}

CK_FLAGS resident_list_uses(void)
{
	CK_FLAGS uses = CKF_SIGN | CKF_VERIFY | CKF_ENCRYPT | CKF_DECRYPT;
	if (strcmp(find_place(), "own") == 0)
		uses |= CKF_DERIVE | CKF_WRAP | CKF_UNWRAP;
	return uses;
}

static bool can_be_resident(const struct key *key)
{
	if (key->type == CKK_GENERIC_SECRET)
		return key->value.size >= HMAC_KEY_SIZE_MIN;
	if (key->type == CKK_EC_EDWARDS)
		return key->kind == &pair_kinds[ED25519] || key->kind == &pair_kinds[ED448];
	return key->type == CKK_RSA || key->type == CKK_EC || key->type == CKK_AES;
}

static void print_template(FILE *out, const struct key *key, bool is_public)
{
	struct template template;
	template_begin(&template, key, is_public, true);
	template_add_value(&template, key, is_public);

	for (CK_ULONG i = 0; i < template.count; i++) {
		const uint8_t *value = template.list[i].pValue;
		fprintf(out, " %lx=", template.list[i].type);
		for (CK_ULONG at = 0; at < template.list[i].ulValueLen; at++)
			fprintf(out, "%02x", value[at]);
	}
	fprintf(out, "\n");
}

static void attach_key(const struct key *key)
{
	char command[128];
	snprintf(command, sizeof command, "\"$DIFFERENTIAL_OWNER\" add '%s'", key->label);
	FILE *owner = popen(command, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(owner);

	print_template(owner, key, false);
	if (key->kind)
		print_template(owner, key, true);
	CU_ASSERT_EQUAL_FATAL(pclose(owner), 0);
}

struct key *resident_replace_key(struct key *sealed, const char *name)
{
	if (!resident_is_tested() || !sealed->exists || !can_be_resident(sealed))
		return sealed;
	if (sealed->resident)
		return sealed->resident;

	struct key *key = malloc(sizeof *key);
	CU_ASSERT_PTR_NOT_NULL_FATAL(key);
	*key = *sealed;
	memset(key->handles, 0, sizeof key->handles);
	snprintf(key->label, sizeof key->label, "%d resident %s", (int)getpid(), name);

	key->sealed = sealed;
	sealed->resident = key;
	attach_key(key);
	return key;
}
