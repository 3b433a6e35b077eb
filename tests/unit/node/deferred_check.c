/* CKA_CHECK_VALUE of session keys, which the node computes only when it is needed. */
#include "tests/unit/node/through_library.h"
#include "backend/key/physical.h"
#include "common/wire/transport/call.h"
#include <openssl/sha.h>

#define CHECK_SIZE 3

static atomic_bool refuses_digests, are_unlike;

CK_RV intercept_token_call(const char *function)
{
	return refuses_digests && strcmp(function, "C_DigestInit") == 0 ? CKR_MECHANISM_INVALID
	                                                                : CKR_OK;
}

bool __wrap_proofs_are_tokens_unlike(const struct node *node);

bool __wrap_proofs_are_tokens_unlike(const struct node *node)
{
	(void)node;
	return are_unlike;
}

static void expect_check_value(CK_OBJECT_HANDLE key, const CK_BYTE *expected)
{
	CK_BYTE check[8] = { 0 };
	CK_ATTRIBUTE attribute = { CKA_CHECK_VALUE, check, sizeof check };
	CU_ASSERT_EQUAL(p11->C_GetAttributeValue(session, key, &attribute, 1), CKR_OK);
	CU_ASSERT_EQUAL(attribute.ulValueLen, expected ? CHECK_SIZE : 0);
	CU_ASSERT_TRUE(!expected || memcmp(check, expected, CHECK_SIZE) == 0);
}

/* The node defers no check value of its first key of a kind. */
static CK_OBJECT_HANDLE generate_deferred(CK_BYTE block[BLOCK_SIZE])
{
	generate_secret(session, CKM_AES_KEY_GEN, NULL, 0);
	CK_OBJECT_HANDLE key = generate_secret(session, CKM_AES_KEY_GEN,
	                                       TEMPLATE(YES(CKA_EXTRACTABLE), YES(CKA_DERIVE)));
	encrypt_zeros(session, key, block);
	return key;
}

static bool is_found(CK_OBJECT_HANDLE key, CK_ATTRIBUTE *wanted, CK_ULONG count)
{
	CK_OBJECT_HANDLE found[256];
	CK_ULONG found_count;
	MUST(p11->C_FindObjectsInit(session, wanted, count));
	MUST(p11->C_FindObjects(session, found, sizeof found / sizeof *found, &found_count));
	MUST(p11->C_FindObjectsFinal(session));
	for (CK_ULONG i = 0; i < found_count; i++)
		if (found[i] == key)
			return true;
	return false;
}

static void check_value_is_right_for_every_origin_after_the_token_has_lost_the_key(void)
{
	CK_BYTE block[BLOCK_SIZE], derived_block[BLOCK_SIZE],
		value[32] = "the value of a generic secret", digest[SHA_DIGEST_LENGTH];
	CK_OBJECT_HANDLE generated = generate_deferred(block), unwrapped, decrypting, imported;
	struct wrapped_key wrapped = wrap_secret(CKM_AES_KEY_WRAP, generated, generated);
	CK_OBJECT_HANDLE derived = derive_secret(session, generated, NULL, 0);
	for (int i = 0; i < 2; i++) {
		MUST(unwrap_secret(session, &wrapped, CKK_AES, NULL, 0, &unwrapped));
		MUST(unwrap_secret(session, &wrapped, CKK_AES,
		                   TEMPLATE(NO(CKA_ENCRYPT), NO(CKA_EXTRACTABLE)), &decrypting));
		MUST(import_secret(CKK_GENERIC_SECRET, value, sizeof value, NULL, 0, &imported));
	}
	encrypt_zeros(session, derived, derived_block);
	restart_token();
	expect_check_value(generated, block);
	expect_check_value(unwrapped, block);
	expect_check_value(decrypting, block);
	expect_check_value(derived, derived_block);
	expect_check_value(imported, SHA1(value, sizeof value, digest));
}

/* The token pads it when it is sealed. */
static void check_value_of_an_odd_length_is_right(void)
{
	CK_BYTE value[24] = "a generic secret value", digest[SHA_DIGEST_LENGTH];
	CK_OBJECT_HANDLE key;
	MUST(import_secret(CKK_GENERIC_SECRET, value, sizeof value, NULL, 0, &key));
	MUST(import_secret(CKK_GENERIC_SECRET, value, 20, NULL, 0, &key));
	expect_check_value(key, SHA1(value, 20, digest));
}

static void search_finds_session_key_by_its_check_value(void)
{
	CK_BYTE block[BLOCK_SIZE];
	CK_OBJECT_HANDLE key = generate_deferred(block);
	CU_ASSERT_TRUE(is_found(key, TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE })));
	CU_ASSERT_TRUE(
		is_found(key, TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE }, YES(CKA_DERIVE))));
	CU_ASSERT_FALSE(
		is_found(key, TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE }, NO(CKA_DERIVE))));
	CU_ASSERT_FALSE(is_found(key, TEMPLATE({ CKA_CHECK_VALUE, block, 0 })));
	block[0] ^= 1;
	CU_ASSERT_FALSE(is_found(key, TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE })));
}

static void copies_and_changed_keys_have_the_check_value(void)
{
	CK_BYTE block[BLOCK_SIZE];
	CK_OBJECT_HANDLE key = generate_deferred(block), copy;
	MUST(p11->C_CopyObject(session, key, TEMPLATE(YES(CKA_TOKEN)), &copy));
	CU_ASSERT_TRUE(
		is_found(copy, TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE }, YES(CKA_TOKEN))));
	MUST(p11->C_CopyObject(session, key, TEMPLATE(NO(CKA_EXTRACTABLE), YES(CKA_SENSITIVE)),
	                       &copy));
	expect_check_value(copy, block);
	CU_ASSERT_EQUAL(p11->C_CopyObject(session, key,
	                                  TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE }), &copy),
	                CKR_OK);
	MUST(p11->C_SetAttributeValue(session, key, TEMPLATE(NO(CKA_DERIVE))));
	expect_check_value(key, block);
	MUST(p11->C_SetAttributeValue(session, key, TEMPLATE(NO(CKA_ENCRYPT))));
	expect_check_value(key, block);
}

static void emptied_check_value_stays_empty(void)
{
	CK_BYTE block[BLOCK_SIZE];
	CK_OBJECT_HANDLE key = generate_deferred(block);
	MUST(p11->C_SetAttributeValue(session, key, TEMPLATE({ CKA_CHECK_VALUE, block, 0 })));
	expect_check_value(key, NULL);
	expect_check_value(
		generate_secret(session, CKM_AES_KEY_GEN, TEMPLATE({ CKA_CHECK_VALUE, block, 0 })),
		NULL);
}

static void check_value_in_a_template_is_compared(void)
{
	CK_BYTE block[BLOCK_SIZE];
	CK_OBJECT_HANDLE key = generate_deferred(block), unwrapped;
	struct wrapped_key wrapped = wrap_secret(CKM_AES_KEY_WRAP, key, key);
	CU_ASSERT_EQUAL(unwrap_secret(session, &wrapped, CKK_AES,
	                              TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE }), &unwrapped),
	                CKR_OK);
	block[0] ^= 1;
	CU_ASSERT_EQUAL(unwrap_secret(session, &wrapped, CKK_AES,
	                              TEMPLATE({ CKA_CHECK_VALUE, block, CHECK_SIZE }), &unwrapped),
	                CKR_ATTRIBUTE_VALUE_INVALID);
}

static void wrap_template_sees_the_check_value(void)
{
	CK_BYTE block[BLOCK_SIZE], other_block[BLOCK_SIZE];
	CK_OBJECT_HANDLE key = generate_deferred(block), other = generate_deferred(other_block);
	CK_ATTRIBUTE inner = { CKA_CHECK_VALUE, block, CHECK_SIZE };
	CK_OBJECT_HANDLE wrapping_key = generate_secret(
		session, CKM_AES_KEY_GEN, TEMPLATE({ CKA_WRAP_TEMPLATE, &inner, sizeof inner }));
	struct wrapped_key wrapped = wrap_secret(CKM_AES_KEY_WRAP, wrapping_key, key);
	CU_ASSERT_EQUAL(p11->C_WrapKey(session, &(CK_MECHANISM){ CKM_AES_KEY_WRAP, NULL, 0 },
	                               wrapping_key, other, wrapped.bytes, &wrapped.size),
	                CKR_KEY_HANDLE_INVALID);
}

/* ---- when the node defers */

/* Of the second of two generic secrets. */
static bool is_deferred(bool is_token)
{
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;
	Craton__Mechanism mechanism;
	struct template template_ = { .count = 0 };
	template_number(&template_, CKA_VALUE_LEN, 32);
	template_bool(&template_, CKA_TOKEN, is_token);
	craton__mechanism__init(&mechanism);
	mechanism.type = CKM_GENERIC_SECRET_KEY_GEN;
	body.mechanism = &mechanism;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(GENERATE_KEY, generate_key, body);
	reply_free(talk_ask(&talk, &request));
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_CREATED);
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	ref.carried = is_token ? NULL : reply->created->carried[0];
	ref.id = is_token ? reply->created->list[0]->id : ref.carried->id;
	Craton__Reply *read = read_one(&ref, CKA_CHECK_VALUE);
	CU_ASSERT_EQUAL(read->attributes->list[0]->value.len, CHECK_SIZE);
	bool defers = ref.carried && ref.carried->defers_check_value;
	reply_free(read);
	reply_free(reply);
	return defers;
}

static void check_value_is_deferred_only_if_the_members_can_compute_it(void)
{
	CU_ASSERT_TRUE(is_deferred(false));
	CU_ASSERT_FALSE(is_deferred(true));
	are_unlike = true;
	CU_ASSERT_FALSE(is_deferred(false));
	are_unlike = false;
}

static void check_value_is_not_deferred_on_a_token_that_only_tells_it(void)
{
	restart_token();
	refuses_digests = true;
	CU_ASSERT_FALSE(is_deferred(false));
	refuses_digests = false;
	restart_token();
}

TESTS_WITH("deferred check values", library_open, library_close,
           SAY(check_value_is_right_for_every_origin_after_the_token_has_lost_the_key),
           SAY(check_value_of_an_odd_length_is_right),
           SAY(search_finds_session_key_by_its_check_value),
           SAY(copies_and_changed_keys_have_the_check_value), SAY(emptied_check_value_stays_empty),
           SAY(check_value_in_a_template_is_compared), SAY(wrap_template_sees_the_check_value),
           SAY(check_value_is_deferred_only_if_the_members_can_compute_it),
           SAY(check_value_is_not_deferred_on_a_token_that_only_tells_it))
