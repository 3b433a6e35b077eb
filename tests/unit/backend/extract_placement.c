/* The checks of a placement that no authentic backup and no honest token reach. */
#include "backend/key/extract/placement.h"
#include "backend/domain/own_objects.h"
#include "backend/domain/template.h"
#include "backend/key/held.h"
#include "backend/key/seal_private.h"
#include "tests/unit/backend/house.h"
#include <fcntl.h>
#include <stdlib.h>

static struct house house;
static CK_FUNCTION_LIST *p11, real;
static size_t placed_count;

static void set_up(void)
{
	house_open(&house, 1);
	p11 = token_functions(house.tokens[0]);
	real = *p11;
}

static void tear_down(void)
{
	house_close(&house);
}

static Craton__Object *make_key(void)
{
	const struct kind closed = { CKO_SECRET_KEY, CKK_AES, CLOSED_KEY };
	Craton__Object *key;

	CU_ASSERT_FATAL(secret_key(house.domains[0], CKM_AES_KEY_GEN, closed, 32, &key) == CKR_OK);
	return key;
}

static size_t count_objects(void)
{
	CK_SESSION_HANDLE session;
	struct handle_list all;

	CU_ASSERT_FATAL(token_borrow(house.tokens[0], &session) == CKR_OK);
	CU_ASSERT_EQUAL(template_find_all(token_module(house.tokens[0]), session,
	                                  &(CK_ATTRIBUTE)YES(CKA_TOKEN), 1, &all),
	                CKR_OK);
	token_return(house.tokens[0], session, CKR_OK);
	free(all.handles);
	return all.count;
}

/* Frees `object`, and repairs the token's functions. */
static void expect_outcome(Craton__Object *object, enum placement_outcome outcome,
                           const char *reason)
{
	struct extract_journal journal = { .fd = -1 };
	struct placement *placement;
	struct placement_result result;
	size_t before = count_objects();

	CU_ASSERT_FATAL(placement_begin(house.domains[0], &journal, false, &placement, NULL) ==
	                ERR_OK);
	CU_ASSERT_EQUAL(placement_add(placement, object, &result, NULL), ERR_OK);
	placement_end(placement);
	journal_close(&journal);
	object_free(object);
	*p11 = real;

	if (result.outcome != outcome || !strstr(result.reason.text, reason))
		CU_ASSERT_STRING_EQUAL(result.reason.text, reason);
	CU_ASSERT_EQUAL(result.outcome, outcome);
	CU_ASSERT_EQUAL(count_objects(), before + (outcome == PLACEMENT_DONE));
	placed_count += outcome == PLACEMENT_DONE;
}

static void placed_key_is_found_without_journal(void)
{
	Craton__Object *key = make_key();

	expect_outcome(object_copy(key), PLACEMENT_DONE, "");
	expect_outcome(key, PLACEMENT_FOUND, "");
}

static void key_with_edited_flag_is_refused(void)
{
	Craton__Object *key = make_key();

	object_set_bool(key, CKA_EXTRACTABLE, true);
	expect_outcome(key, PLACEMENT_FAILED, "seal is damaged");
}

static void key_of_another_slot_is_refused(void)
{
	Craton__Object *key = make_key();

	key->slot++;
	expect_outcome(key, PLACEMENT_FAILED, "seal is damaged");
}

static CK_RV ignore_change(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *list,
                           CK_ULONG count)
{
	(void)session;
	(void)object;
	(void)list;
	(void)count;
	return CKR_OK;
}

static void key_that_stays_extractable_is_not_stored(void)
{
	Craton__Object *key = make_key();

	p11->C_SetAttributeValue = ignore_change;
	expect_outcome(key, PLACEMENT_FAILED, "does not make it sensitive");
}

static CK_RV copy_another_key(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                              CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	CK_ULONG size = 32;
	CK_ATTRIBUTE closed[] = { YES(CKA_SENSITIVE), { CKA_VALUE_LEN, &size, sizeof size } };

	CU_ASSERT_EQUAL(real.C_GenerateKey(session, &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 },
	                                   closed, COUNT(closed), &object),
	                CKR_OK);
	return real.C_CopyObject(session, object, list, count, out);
}

static void key_that_is_stored_wrongly_is_removed(void)
{
	Craton__Object *key = make_key();

	p11->C_CopyObject = copy_another_key;
	expect_outcome(key, PLACEMENT_FAILED, "changed its value");
}

/* The token clears this attribute's first byte, for its stored objects or for the others. */
static CK_ATTRIBUTE_TYPE lost_flag;
static bool is_lost_when_stored;

static CK_RV read_without_flag(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                               CK_ATTRIBUTE *list, CK_ULONG count)
{
	CK_BBOOL is_stored = CK_FALSE;
	real.C_GetAttributeValue(session, object, &(CK_ATTRIBUTE){ CKA_TOKEN, &is_stored, 1 }, 1);

	CK_RV rv = real.C_GetAttributeValue(session, object, list, count);
	for (CK_ULONG i = 0; is_stored == is_lost_when_stored && i < count; i++)
		if (list[i].type == lost_flag && list[i].pValue)
			*(CK_BBOOL *)list[i].pValue = CK_FALSE;
	return rv;
}

static void lose_flag(CK_ATTRIBUTE_TYPE type, bool when_stored)
{
	lost_flag = type;
	is_lost_when_stored = when_stored;
	p11->C_GetAttributeValue = read_without_flag;
}

static void key_that_is_not_sensitive_in_the_token_does_not_stay_there(void)
{
	Craton__Object *key = make_key();

	lose_flag(CKA_SENSITIVE, false);
	expect_outcome(object_copy(key), PLACEMENT_FAILED, "does not make it sensitive");
	lose_flag(CKA_SENSITIVE, true);
	expect_outcome(object_copy(key), PLACEMENT_FAILED, "does not keep its CKA_SENSITIVE");
	expect_outcome(key, PLACEMENT_DONE, "");
}

/* Returns a closed secret of `size` bytes, sealed without an RSA pair, with the flag `type` set to
 * `value`. All such secrets have the same CKA_ID. */
static Craton__Object *import_secret(size_t size, CK_ATTRIBUTE_TYPE type, bool value)
{
	Craton__Object *key =
		object_new((struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET, CLOSED_KEY });
	object_set_bytes(key, CKA_ID, "id", 2);
	object_set_bool(key, type, value);

	uint8_t bytes[64];
	random_bytes(bytes, sizeof bytes);
	struct attribute_list secret = { 0 };
	CHECK_EQUAL(attribute_list_set(&secret, CKA_VALUE, bytes, size), ERR_OK);
	CHECK_EQUAL(seal_import(house.domains[0], &secret, key), CKR_OK);
	attribute_list_finish(&secret);
	return key;
}

static void key_that_loses_its_id_or_becomes_public_is_removed(void)
{
	Craton__Object *key = import_secret(32, CKA_PRIVATE, true);

	lose_flag(CKA_PRIVATE, true);
	expect_outcome(object_copy(key), PLACEMENT_FAILED, "does not keep its CKA_PRIVATE");
	lose_flag(CKA_ID, true);
	expect_outcome(object_copy(key), PLACEMENT_FAILED, "does not keep its CKA_ID");
	expect_outcome(key, PLACEMENT_DONE, "");
}

static void padded_key_is_placed_only_if_it_does_not_derive(void)
{
	expect_outcome(import_secret(36, CKA_DERIVE, true), PLACEMENT_FAILED, "append zeros");
	expect_outcome(import_secret(36, CKA_DERIVE, false), PLACEMENT_DONE, "");
	expect_outcome(import_secret(40, CKA_DERIVE, true), PLACEMENT_DONE, "");
}

/* A new key gets the handle of the stored key with the same attributes, if there is one. */
static CK_RV generate_in_place(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                               CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	CK_ULONG found = 0;
	CHECK_EQUAL(real.C_FindObjectsInit(session, list, count), CKR_OK);
	CHECK_EQUAL(real.C_FindObjects(session, out, 1, &found), CKR_OK);
	CHECK_EQUAL(real.C_FindObjectsFinal(session), CKR_OK);

	if (found)
		return CKR_OK;
	return real.C_GenerateKey(session, mechanism, list, count, out);
}

static void key_does_not_overwrite_another_with_its_id(void)
{
	expect_outcome(import_secret(32, CKA_SIGN, true), PLACEMENT_DONE, "");
	Craton__Object *same_id = import_secret(32, CKA_SIGN, true), *other = make_key();

	p11->C_GenerateKey = generate_in_place;
	expect_outcome(object_copy(same_id), PLACEMENT_FAILED, "would overwrite");
	p11->C_GenerateKey = generate_in_place;
	expect_outcome(other, PLACEMENT_DONE, "");
	expect_outcome(same_id, PLACEMENT_DONE, "");
}

static void domain_keys_that_cannot_be_destroyed_are_noticed_first(void)
{
	const struct module *module = token_module(house.tokens[0]);
	CK_SESSION_HANDLE session;
	CU_ASSERT_FATAL(token_borrow(house.tokens[0], &session) == CKR_OK);
	CHECK_EQUAL(own_objects_check_removal(module, session, NULL), ERR_OK);

	lose_flag(CKA_DESTROYABLE, true);
	CHECK_EQUAL(own_objects_check_removal(module, session, NULL), ERR_REFUSED);
	*p11 = real;
	token_return(house.tokens[0], session, CKR_OK);
}

static void key_is_not_stored_without_its_entry_in_the_journal(void)
{
	Craton__Object *key = make_key();
	size_t before = count_objects();
	struct extract_journal journal = { .fd = -1 };
	struct placement *placement;
	CHECK_EQUAL(placement_begin(house.domains[0], &journal, false, &placement, NULL), ERR_OK);

	struct placement_result result;
	journal.fd = open("/dev/full", O_WRONLY | O_CLOEXEC);
	CHECK_EQUAL(placement_add(placement, key, &result, NULL), ERR_IO);
	placement_end(placement);
	journal_close(&journal);

	CHECK_EQUAL(count_objects(), before);
	expect_outcome(key, PLACEMENT_DONE, "");
}

static void resident_key_is_not_placed(void)
{
	uint8_t identity[RESIDENT_IDENTITY_SIZE] = { 1 };
	Craton__ResidentRecord record = CRATON__RESIDENT_RECORD__INIT;
	Craton__Object *key = object_new((struct kind){ CKO_SECRET_KEY, CKK_AES, CLOSED_KEY });
	record.identity = (ProtobufCBinaryData){ sizeof identity, identity };

	CHECK_EQUAL(seal_resident(house.domains[0], &record, key), CKR_OK);
	expect_outcome(key, PLACEMENT_RESIDENT, "resident key");
}

static void node_generated_key_is_placed_only_if_allowed(void)
{
	static const uint8_t ed25519[] = { 6, 3, 0x2b, 0x65, 0x70 }, seed[32] = { 1 };
	Craton__Object *key =
		object_new((struct kind){ CKO_PRIVATE_KEY, CKK_EC_EDWARDS, CLOSED_KEY });
	object_set_bytes(key, CKA_EC_PARAMS, ed25519, sizeof ed25519);
	object_set_bool(key, CKA_SIGN, false);

	CK_SESSION_HANDLE session;
	CU_ASSERT_FATAL(token_borrow(house.tokens[0], &session) == CKR_OK);
	CHECK_EQUAL(seal_value(house.domains[0], session, SEAL_VALUE,
	                       &(struct bytes){ seed, sizeof seed }, key),
	            CKR_OK);
	token_return(house.tokens[0], session, CKR_OK);

	domain_set_held(house.domains[0], HELD_ML_KEM, 0);
	expect_outcome(object_copy(key), PLACEMENT_FAILED, "set node_generated");
	domain_set_held(house.domains[0], held_kind(key), 0);
	expect_outcome(key, PLACEMENT_DONE, "");
}

static CK_RV ignore_destruction(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	(void)session;
	(void)object;
	return CKR_OK;
}

static void removal_of_domain_keys_is_verified(void)
{
	const struct module *module = token_module(house.tokens[0]);
	CK_SESSION_HANDLE session;
	CU_ASSERT_FATAL(token_borrow(house.tokens[0], &session) == CKR_OK);

	p11->C_DestroyObject = ignore_destruction;
	CU_ASSERT_EQUAL(own_objects_remove(module, session, NULL), ERR_TOKEN);
	*p11 = real;
	CU_ASSERT_EQUAL(own_objects_remove(module, session, NULL), ERR_OK);

	token_return(house.tokens[0], session, CKR_OK);
	CU_ASSERT_EQUAL(count_objects(), placed_count);
}

TESTS_WITH("moving: extract placement", set_up, tear_down, SAY(placed_key_is_found_without_journal),
           SAY(key_with_edited_flag_is_refused), SAY(key_of_another_slot_is_refused),
           SAY(key_that_stays_extractable_is_not_stored),
           SAY(key_that_is_stored_wrongly_is_removed),
           SAY(key_that_is_not_sensitive_in_the_token_does_not_stay_there),
           SAY(domain_keys_that_cannot_be_destroyed_are_noticed_first),
           SAY(key_is_not_stored_without_its_entry_in_the_journal), SAY(resident_key_is_not_placed),
           SAY(node_generated_key_is_placed_only_if_allowed),
           SAY(key_that_loses_its_id_or_becomes_public_is_removed),
           SAY(padded_key_is_placed_only_if_it_does_not_derive),
           SAY(key_does_not_overwrite_another_with_its_id), SAY(removal_of_domain_keys_is_verified))
