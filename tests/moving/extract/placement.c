/* The checks of a placement that no authentic backup and no honest token reach. */
#include "backend/key/extract/placement.h"
#include "backend/domain/own_objects.h"
#include "backend/domain/template.h"
#include "tests/unit/backend/house.h"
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

	CU_ASSERT(strstr(result.reason.text, reason) != NULL);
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
           SAY(key_that_is_stored_wrongly_is_removed), SAY(removal_of_domain_keys_is_verified))
