/* An application's session copies, while `talk` acts as another process that changes their
 * source. */
#include "common/cryptoki/key/key_state.h"
#include "store/object/destroyed.h"
#include "tests/unit/node/through_library.h"
#include <string.h>

/* A token key, a session copy of it, and a copy of that copy. */
struct family {
	struct id id;
	CK_OBJECT_HANDLE source, copies[2];
};

CK_RV intercept_token_call(const char *function)
{
	(void)function;
	return CKR_OK;
}

static CK_ULONG find_by_label(const char *label, CK_OBJECT_HANDLE *first)
{
	CK_OBJECT_HANDLE found[4] = {};
	CK_ULONG count;
	MUST(p11->C_FindObjectsInit(session,
	                            TEMPLATE({ CKA_LABEL, (void *)label, strlen(label) })));
	MUST(p11->C_FindObjects(session, found, 4, &count));
	MUST(p11->C_FindObjectsFinal(session));

	if (first)
		*first = found[0];
	return count;
}

static CK_RV sign_with(CK_OBJECT_HANDLE key)
{
	CK_BYTE data[] = "data", mac[32];
	CK_ULONG size = sizeof mac;
	CK_RV rv = p11->C_SignInit(session, &(CK_MECHANISM){ CKM_SHA256_HMAC, nullptr, 0 }, key);
	return rv == CKR_OK ? p11->C_Sign(session, data, sizeof data, mac, &size) : rv;
}

static void check_copies_sign(const struct family *family, CK_RV expected)
{
	CHECK_EQUAL(sign_with(family->copies[0]), expected);
	CHECK_EQUAL(sign_with(family->copies[1]), expected);
}

/* Both copies have signed, so the node has them in its key cache. */
static struct family make_family(const char *label)
{
	struct family family = { .id = generate_token_key(label) };
	CHECK_EQUAL(find_by_label(label, &family.source), 1);
	MUST(p11->C_CopyObject(session, family.source, TEMPLATE(NO(CKA_TOKEN)), &family.copies[0]));
	MUST(p11->C_CopyObject(session, family.copies[0], nullptr, 0, &family.copies[1]));
	check_copies_sign(&family, CKR_OK);
	return family;
}

static enum err note_number(void *number, const Craton__Destroyed *destroyed)
{
	*(uint64_t *)number = destroyed->number;
	return ERR_OK;
}

static void undelete_latest(void)
{
	Craton__Undelete body = CRATON__UNDELETE__INIT;
	uint64_t number = 0;
	CHECK_EQUAL(directory_destroyed_objects(house.node->directory, talk.slot, 0, note_number,
	                                        &number),
	            ERR_OK);

	body.slot = talk.slot;
	body.numbers = &number;
	body.n_numbers = 1;
	REQUEST(UNDELETE, undelete, body);
	CHECK_EQUAL(talk_rv(&talk, &request, nullptr), CKR_OK);
}

static void copies_are_invalid_while_their_source_is_destroyed(void)
{
	library_open();
	struct family family = make_family("destroyed");
	CK_OBJECT_HANDLE stored;

	CHECK_EQUAL(destroy(&family.id, nullptr), CKR_OK);
	check_copies_sign(&family, CKR_KEY_HANDLE_INVALID);
	check_copies_sign(&family, CKR_KEY_HANDLE_INVALID);
	CHECK_EQUAL(p11->C_CopyObject(session, family.copies[0], TEMPLATE(YES(CKA_TOKEN)), &stored),
	            CKR_OBJECT_HANDLE_INVALID);
	CHECK_EQUAL(find_by_label("destroyed", nullptr), 0);

	undelete_latest();
	check_copies_sign(&family, CKR_OK);
	CHECK_EQUAL(find_by_label("destroyed", nullptr), 3);
	library_close();
}

static void set_signing(struct id *id, bool signs)
{
	Craton__ObjectRef ref = CRATON__OBJECT_REF__INIT;
	struct template changes = { .count = 0 };
	Craton__Reply *reply;
	ref.id = (ProtobufCBinaryData){ ID_SIZE, id->bytes };

	template_bool(&changes, CKA_SIGN, signs);
	template_bool(&changes, CKA_ENCRYPT, false);
	template_bool(&changes, CKA_WRAP, false);
	CHECK_EQUAL(change(&ref, &changes, &reply), CKR_OK);
	reply_free(reply);
}

static void copies_do_not_sign_while_their_source_is_retired(void)
{
	library_open();
	struct family family = make_family("retired");
	CK_OBJECT_HANDLE stored;
	CK_BBOOL signs = CK_TRUE;

	set_signing(&family.id, false);
	check_copies_sign(&family, CKR_KEY_FUNCTION_NOT_PERMITTED);
	MUST(p11->C_GetAttributeValue(session, family.copies[1],
	                              TEMPLATE({ CKA_SIGN, &signs, 1 })));
	CHECK_EQUAL(signs, CK_FALSE);
	MUST(p11->C_CopyObject(session, family.copies[0], TEMPLATE(YES(CKA_TOKEN)), &stored));
	CHECK_EQUAL(sign_with(stored), CKR_KEY_FUNCTION_NOT_PERMITTED);

	set_signing(&family.id, true);
	check_copies_sign(&family, CKR_OK);
	library_close();
}

static void copies_outlive_a_source_that_their_own_process_destroys(void)
{
	library_open();
	struct family family = make_family("moved");
	CK_OBJECT_HANDLE stored;

	MUST(p11->C_DestroyObject(session, family.source));
	check_copies_sign(&family, CKR_OK);
	MUST(p11->C_CopyObject(session, family.copies[1], TEMPLATE(YES(CKA_TOKEN)), &stored));
	CHECK_EQUAL(sign_with(stored), CKR_OK);
	CHECK_EQUAL(p11->C_GetAttributeValue(session, stored,
	                                     TEMPLATE({ CKA_CRATON_COPY_SOURCE, nullptr, 0 })),
	            CKR_ATTRIBUTE_TYPE_INVALID);
	library_close();
}

TESTS("node session_copy", SAY(copies_are_invalid_while_their_source_is_destroyed),
      SAY(copies_do_not_sign_while_their_source_is_retired),
      SAY(copies_outlive_a_source_that_their_own_process_destroys))
