/* kmip_objects key|data NAME           creates an active KMIP object; a key's value is 32 zeros
 * kmip_objects revoke NAME REVISION    stores a compromised record of that revision
 * kmip_objects check NAME REVISION     reads the value, and compares the record: active at revision
 *                                      1, else compromised
 *
 * It prints the CK_RV. The module, slot and PIN come from the environment
 * (scripts/benchmarks/module.h). */
#include "scripts/benchmarks/module.h"
#include "tools/keys/slot.h"
#include "tests/support/kmip_record.h"
#include <stdio.h>
#include <stdlib.h>

static struct module module;

static CK_RV create_object(const char *name, bool is_key)
{
	uint8_t value[32] = { 0 };
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, is_key ? CKO_SECRET_KEY : CKO_DATA),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_TEXT(CKA_LABEL, name),
		{ CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1) },
		KEY_ATTRIBUTE(CKA_VALUE, value),
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, true),
	};
	return module.p11->C_CreateObject(module.session, template, is_key ? 7 : 5,
	                                  &(CK_OBJECT_HANDLE){ 0 });
}

static CK_RV check_object(CK_OBJECT_HANDLE object, uint64_t revision)
{
	struct test_record record,
		expected = record_of(revision == 1 ? KMIP_ACTIVE : KMIP_COMPROMISED, revision);
	uint8_t value[32];
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE(CKA_CRATON_KMIP, record),
		                    KEY_ATTRIBUTE(CKA_VALUE, value) };
	CK_RV rv = module.p11->C_GetAttributeValue(module.session, object, KEY_TEMPLATE(template));
	return rv == CKR_OK && memcmp(&record, &expected, sizeof record) != 0 ? CKR_DATA_INVALID
	                                                                      : rv;
}

static CK_RV use_object(const char *verb, const char *name, uint64_t revision)
{
	CK_OBJECT_HANDLE object = module_find(&module, module.session, CKO_SECRET_KEY, name);
	if (!object)
		object = module_find(&module, module.session, CKO_DATA, name);
	if (strcmp(verb, "check") == 0)
		return check_object(object, revision);
	return module.p11->C_SetAttributeValue(
		module.session, object,
		&(CK_ATTRIBUTE){ CKA_CRATON_KMIP, RECORD(KMIP_COMPROMISED, revision) }, 1);
}

int main(int count, char **words)
{
	if (count < 3)
		return 2;
	module_open(&module);
	printf("0x%lx\n", count == 3
	                          ? create_object(words[2], strcmp(words[1], "key") == 0)
	                          : use_object(words[1], words[2], strtoull(words[3], NULL, 10)));
	module_close(&module);
	return 0;
}
