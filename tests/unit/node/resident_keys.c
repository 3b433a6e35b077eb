/* A node that offers HMAC keys of its own token. A real token, consensus of one, and a clock that
 * the test steps. */
#include "backend/key/physical.h"
#include "node/holders.h"
#include "node/object/object.h"
#include "node/resident/residents.h"
#include "store/object/resident.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"
#include <sys/stat.h>
#include <unistd.h>

#define MINUTE_MS 60000

/* ---- The token */

static CK_FUNCTION_LIST real;

static struct {
	/* C_SignInit takes the handle `from` for `to`. */
	CK_OBJECT_HANDLE from, to;

	/* Readings of this object fail, either for ever or `refusals` times. */
	CK_OBJECT_HANDLE unreadable;
	unsigned refusals;

	/* This key's signatures fail with a code that blames the data. */
	CK_OBJECT_HANDLE broken;

	bool hides_check_values, hides_locks;
	unsigned tests, derivations;

	/* The number of readings of the case's first key. */
	CK_OBJECT_HANDLE first;
	unsigned readings;

	/* The code with which each test of a key fails. */
	CK_RV test_failure;

	/* The number of coming signatures of `digest` that are wrong. */
	unsigned wrong_signatures;
} token;

static uint8_t digest[SHA256_SIZE] = { 1, 2, 3 };

static CK_RV sign_data(CK_SESSION_HANDLE session, CK_BYTE *data, CK_ULONG size, CK_BYTE *out,
                       CK_ULONG *out_size)
{
	CK_RV rv = real.C_Sign(session, data, size, out, out_size);
	if (rv == CKR_OK && out && secret_equal(data, size, digest, sizeof digest) &&
	    token.wrong_signatures) {
		token.wrong_signatures--;
		out[0] ^= 1;
	}
	return rv;
}

static CK_RV begin_signing(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	if (key == token.broken)
		return CKR_DATA_INVALID;
	return real.C_SignInit(session, mechanism, key == token.from ? token.to : key);
}

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *list,
                            CK_ULONG count)
{
	if (object == token.unreadable) {
		if (token.refusals && --token.refusals == 0)
			token.unreadable = 0;
		return CKR_DEVICE_ERROR;
	}
	token.readings += object == token.first;

	CK_RV rv = real.C_GetAttributeValue(session, object, list, count);
	for (CK_ULONG i = 0; token.hides_check_values && i < count; i++)
		if (list[i].type == CKA_CHECK_VALUE)
			list[i].ulValueLen = 0;

	for (CK_ULONG i = 0; token.hides_locks && i < count; i++)
		if (list[i].type >= CKA_MODIFIABLE && list[i].type <= CKA_DESTROYABLE)
			list[i].ulValueLen = CK_UNAVAILABLE_INFORMATION;
	return rv;
}

static CK_RV count_derivation(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                              CK_OBJECT_HANDLE base, CK_ATTRIBUTE *list, CK_ULONG count,
                              CK_OBJECT_HANDLE *out)
{
	token.derivations++;
	return real.C_DeriveKey(session, mechanism, base, list, count, out);
}

CK_FUNCTION_LIST *__real_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags);
CK_FUNCTION_LIST *__wrap_p11_kit_module_load(const char *path, int flags)
{
	CK_FUNCTION_LIST *list = __real_p11_kit_module_load(path, flags);
	if (list && list->C_SignInit != begin_signing) {
		real = *list;
		list->C_SignInit = begin_signing;
		list->C_Sign = sign_data;
		list->C_GetAttributeValue = get_attributes;
		list->C_DeriveKey = count_derivation;
	}
	return list;
}

__typeof__(key_test_secret) __real_key_test_secret, __wrap_key_test_secret;
CK_RV __wrap_key_test_secret(const struct found_key *key, enum key_test *test,
                             const uint8_t input[PROOF_SEED_SIZE],
                             uint8_t identity[RESIDENT_IDENTITY_SIZE])
{
	token.tests++;
	if (token.test_failure)
		return token.test_failure;
	return __real_key_test_secret(key, test, input, identity);
}

static CK_SESSION_HANDLE borrow_session(void)
{
	CK_SESSION_HANDLE session = 0;
	CU_ASSERT_EQUAL_FATAL(token_borrow(house.node->token, &session), CKR_OK);
	return session;
}

/* The label of the keys that the current case offers. */
static char label[ID_TEXT_SIZE];

static CK_OBJECT_HANDLE put_key(const char *name, uint8_t first_byte)
{
	const uint8_t value[32] = { first_byte };
	struct physical key = { .count = 0 };
	physical_number(&key, CKA_CLASS, CKO_SECRET_KEY);
	physical_number(&key, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	physical_flag(&key, CKA_TOKEN, true);
	physical_flag(&key, CKA_DERIVE, true);
	physical_bytes(&key, CKA_LABEL, name, strlen(name));
	physical_bytes(&key, CKA_VALUE, value, sizeof value);

	CK_OBJECT_HANDLE handle = 0;
	CK_SESSION_HANDLE session = borrow_session();
	CHECK_EQUAL(real.C_CreateObject(session, key.list, key.count, &handle), CKR_OK);
	token_return(house.node->token, session, CKR_OK);
	return handle;
}

/* Fails if the key is not there. */
static void remove_key(CK_OBJECT_HANDLE handle)
{
	CK_SESSION_HANDLE session = borrow_session();
	CHECK_EQUAL(real.C_DestroyObject(session, handle), CKR_OK);
	token_return(house.node->token, session, CKR_OK);
}

static void reopen_token(void)
{
	struct complaint complaint;
	token_shut(house.node->token);
	CHECK_EQUAL(token_reopen(house.node->token, false, &complaint), ERR_OK);
	CHECK_EQUAL(domain_find(house.node->domain, &complaint), ERR_OK);
	token_admit(house.node->token);
}

/* ---- The node */

static void take_turn_after(int64_t ms)
{
	stepped_clock_advance(ms);
	stepped_clock_expire_waits(true);
	routines_run_turn(house.node->residents);
	stepped_clock_expire_waits(false);
}

/* Returns the handle of a new key, which the node offers to a new slot. */
static CK_OBJECT_HANDLE begin_offering(bool hides_check_values)
{
	struct slot_record slot;
	struct id name = id_random();
	memset(&token, 0, sizeof token);
	begin();
	token.hides_check_values = hides_check_values;
	id_text(&name, label);
	CHECK_EQUAL(directory_slot(house.node->directory, talk.slot, &slot), ERR_OK);

	FILE *file = fopen(house.config.file, "ae");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fprintf(file, "[offer k%.8s]\nuri = pkcs11:object=%s\nslot = %s\n", label, label,
	        slot.serial);
	fclose(file);

	token.first = put_key(label, 1);
	take_turn_after(0);
	return token.first;
}

/* Asks to attach the key that is offered to talk.slot. Returns its id, or zeros if it is refused.
 */
static struct id attach_key_to(uint32_t slot)
{
	Craton__OfferListRequest listing = CRATON__OFFER_LIST_REQUEST__INIT;
	Craton__KeyAttach attach = CRATON__KEY_ATTACH__INIT;
	struct talk admin;
	talk_begin(&admin, &house, 0);

	REQUEST(OFFER_LIST, offer_list, listing);
	Craton__Reply *list = talk_ask(&admin, &request);
	CU_ASSERT_EQUAL_FATAL(list->body_case, CRATON__REPLY__BODY_OFFER_LIST);
	for (size_t i = 0; i < list->offer_list->n_keys; i++)
		if (list->offer_list->keys[i]->slot == talk.slot)
			attach.references = &list->offer_list->keys[i]->reference;
	CU_ASSERT_PTR_NOT_NULL_FATAL(attach.references);

	attach.slot = slot;
	attach.n_references = 1;
	request.body_case = BODY(KEY_ATTACH);
	request.key_attach = &attach;
	Craton__Reply *reply = talk_ask(&admin, &request);
	CHECK_EQUAL(reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL_FATAL(reply->rv, CKR_OK);

	struct id id = { { 0 } };
	const ProtobufCBinaryData *object = &reply->key_attach->results[0]->object;
	id_from_bytes(&id, object->data, object->len);
	reply_free(reply);
	reply_free(list);
	return id;
}

static size_t count_holders(const struct id *id)
{
	Craton__KeyHolders *holders = holders_describe(house.node->holders, id);
	size_t count = holders->n_nodes;
	craton__key_holders__free_unpacked(holders, NULL);
	return count;
}

/* A fault gives CKR_FUNCTION_FAILED. */
static CK_RV use_key(const struct id *id)
{
	Craton__Reply *reply = mac_with(id, NULL);
	CK_RV rv = reply->fault == CRATON__FAULT__FAULT_NONE ? reply->rv : CKR_FUNCTION_FAILED;
	reply_free(reply);
	return rv;
}

/* ---- The cases */

static void lost_and_regained_key_is_noticed_within_half_a_minute(void)
{
	CK_OBJECT_HANDLE handle = begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(count_holders(&id), 1);

	remove_key(handle);
	take_turn_after(MINUTE_MS / 2);
	CHECK_EQUAL(count_holders(&id), 0);
	CHECK_EQUAL(use_key(&id), CKR_DEVICE_REMOVED);
	CHECK_EQUAL(count_of(label), 1);

	put_key(label, 1);
	take_turn_after(MINUTE_MS / 2);
	CHECK_EQUAL(count_holders(&id), 1);
	CHECK_EQUAL(use_key(&id), CKR_OK);
}

static void key_is_proved_once_and_again_before_its_first_use_after_reopening(void)
{
	begin_offering(false);
	CHECK_EQUAL(token.tests, 0);
	struct id id = attach_key_to(talk.slot);
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(use_key(&id), CKR_OK);
	CHECK_EQUAL(token.tests, 2); /* The identity in the record is computed twice. */

	reopen_token();
	token.tests = 0;
	take_turn_after(0);
	CHECK_EQUAL(count_holders(&id), 1);
	unsigned before = token.tests;

	size_t ticket_size = talk.ticket_size;
	talk.ticket_size = 0;
	CHECK_EQUAL(use_key(&id), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(token.tests, before);

	talk.ticket_size = ticket_size;
	CHECK_EQUAL(use_key(&id), CKR_OK);
	CHECK_EQUAL(use_key(&id), CKR_OK);
	CHECK_EQUAL(token.tests, before + 1);
}

static void search_without_a_login_loses_no_key(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);

	CK_SESSION_HANDLE session = borrow_session();
	CHECK_EQUAL(real.C_Logout(session), CKR_OK);
	token_return(house.node->token, session, CKR_OK);
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_holders(&id), 1);

	reopen_token();
	take_turn_after(0);
	CHECK_EQUAL(use_key(&id), CKR_OK);
}

static void failed_proof_is_repeated_after_a_pause(void)
{
	CK_OBJECT_HANDLE handle = begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	remove_key(handle);
	put_key(label, 1);

	token.test_failure = CKR_GENERAL_ERROR;
	take_turn_after(MINUTE_MS);
	unsigned before = token.tests;
	CHECK_EQUAL(use_key(&id), CKR_FUNCTION_FAILED);
	CHECK_EQUAL(token.tests, before);

	for (int i = 0; i < 12; i++)
		take_turn_after(1000);
	CHECK_EQUAL(count_holders(&id), 0);

	/* The test may be the reason why the token was reopened. */
	before = token.tests;
	reopen_token();
	take_turn_after(0);
	CHECK_EQUAL(token.tests, before);

	token.test_failure = CKR_OK;
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_holders(&id), 1);
}

static void refused_proof_is_repeated_within_a_minute(void)
{
	CK_OBJECT_HANDLE handle = begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	remove_key(handle);
	put_key(label, 1);

	token.test_failure = CKR_PIN_EXPIRED;
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_holders(&id), 0);

	token.test_failure = CKR_OK;
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_holders(&id), 1);
}

static void unreadable_object_hides_no_other_key(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);

	reopen_token();
	token.unreadable = put_key(label, 2);
	take_turn_after(0);
	CHECK_EQUAL(use_key(&id), CKR_OK);
}

static void key_survives_a_limit_on_the_rate_of_reads(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);

	remove_key(token.first);
	token.unreadable = put_key(label, 1);
	token.refusals = 3;
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(token.refusals, 0);
	CHECK_EQUAL(use_key(&id), CKR_OK);
}

static void unreadable_key_returns_without_a_change_in_the_token(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	put_key(label, 2);

	remove_key(token.first);
	token.unreadable = put_key(label, 1);
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_holders(&id), 0);

	token.unreadable = 0;
	take_turn_after(5000);
	CHECK_EQUAL(count_holders(&id), 1);
}

static size_t count_offered(void)
{
	struct key_catalog *catalog = residents_borrow_catalog(house.node->residents);
	size_t count = catalog->count;
	key_catalog_release(catalog);
	return count;
}

/* A new node has no offers of earlier cases, and no reading of all objects is near. */
static void restart_without_offers(void)
{
	house_close(&house);
	memset(&house, 0, sizeof house);
}

static void unchanged_key_is_not_read_again(void)
{
	restart_without_offers();
	begin_offering(false);
	attach_key_to(talk.slot);
	token.readings = 0;

	take_turn_after(MINUTE_MS);
	put_key(label, 2);
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_offered(), 2);
	CHECK_EQUAL(token.readings, 0);
}

static void interval_of_zero_ends_the_periodic_checks(void)
{
	begin_offering(false);
	size_t before = count_offered();
	int64_t interval_ms = house.config.resident.check_interval_ms;

	house.config.resident.check_interval_ms = 0;
	put_key(label, 2);
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_offered(), before);

	house.config.resident.check_interval_ms = interval_ms;
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(count_offered(), before + 1);
}

static void key_that_fails_every_use_loses_its_holder_and_blames_no_input(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(use_key(&id), CKR_OK);

	token.broken = token.first;
	CHECK_EQUAL(use_key(&id), CKR_FUNCTION_FAILED);
	take_turn_after(0);
	CHECK_EQUAL(count_holders(&id), 0);

	token.broken = 0;
	take_turn_after(MINUTE_MS);
	CHECK_EQUAL(use_key(&id), CKR_OK);
}

static void replaced_key_without_check_value_is_noticed_after_a_minute(void)
{
	CK_OBJECT_HANDLE handle = begin_offering(true);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(use_key(&id), CKR_OK);

	token.to = put_key("another", 2);
	token.from = handle;
	stepped_clock_advance(MINUTE_MS);
	CHECK_EQUAL(use_key(&id), CKR_FUNCTION_FAILED);
	take_turn_after(0);
	CHECK_EQUAL(use_key(&id), CKR_DEVICE_REMOVED);
}

static void key_in_use_stops_when_its_offer_ends(void)
{
	struct stat before;
	begin();
	CU_ASSERT_EQUAL_FATAL(stat(house.config.file, &before), 0);

	begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(use_key(&id), CKR_OK);

	CHECK_EQUAL(truncate(house.config.file, before.st_size), 0);
	take_turn_after(0);
	CHECK_EQUAL(use_key(&id), CKR_DEVICE_REMOVED);
}

static void key_is_not_attached_to_another_slot(void)
{
	begin_offering(false);
	struct talk admin;
	talk_begin(&admin, &house, 0);

	struct id id = attach_key_to(talk_create_slot(&admin, "the thief's"));
	CU_ASSERT_TRUE(id_is_zero(&id));
}

static void record_that_was_moved_to_another_slot_finds_no_key(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	struct source_key *key = NULL;
	Craton__Object *object;
	uint64_t version;
	CU_ASSERT_EQUAL_FATAL(
		directory_object(house.node->directory, talk.slot, &id, &object, &version), ERR_OK);

	CHECK_EQUAL(residents_find(house.node->residents, object, DEADLINE_NEVER, &key),
	            KEY_PRESENT);
	source_key_release(key);
	object->slot++;
	CHECK_EQUAL(residents_find(house.node->residents, object, DEADLINE_NEVER, &key),
	            KEY_ABSENT);
	object_destroy(object);
}

static void eviction_leaves_the_key_in_the_token(void)
{
	CK_OBJECT_HANDLE handle = begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(use_key(&id), CKR_OK);

	key_cache_remove_all(house.node->key_cache);
	key_cache_clean(house.node->key_cache);
	CHECK_EQUAL(use_key(&id), CKR_OK);
	remove_key(handle);
}

static Craton__Reply *derive_from(struct id *id, Craton__Mechanism *mechanism)
{
	Craton__ObjectRef base = CRATON__OBJECT_REF__INIT;
	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	struct template template_;
	aes_key(&template_, false, NULL, 0);
	template_number(&template_, CKA_KEY_TYPE, CKK_AES);

	base.id = (ProtobufCBinaryData){ ID_SIZE, id->bytes };
	body.mechanism = mechanism;
	body.base_key = &base;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(DERIVE_KEY, derive_key, body);
	return talk_ask(&talk, &request);
}

static void derivation_that_would_copy_the_key_does_not_reach_the_token(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	uint8_t zeros[32] = { 0 };
	Craton__Mechanism copying = mechanism_of(CKM_XOR_BASE_AND_DATA);
	Craton__Mechanism hashing = mechanism_of(CKM_SHA256_KEY_DERIVATION);
	copying.parameter_case = CRATON__MECHANISM__PARAMETER_RAW;
	copying.raw = (ProtobufCBinaryData){ sizeof zeros, zeros };

	token.derivations = 0;
	CHECK_EQUAL(rv_of(derive_from(&id, &copying)), CKR_MECHANISM_INVALID);
	CHECK_EQUAL(token.derivations, 0);
	rv_of(derive_from(&id, &hashing));
	CU_ASSERT_NOT_EQUAL(token.derivations, 0);
}

static void mark_cached_key(const struct id *id, bool is_in_second_token)
{
	struct loaded_key *key = key_cache_borrow(house.node->key_cache, id);
	CU_ASSERT_PTR_NOT_NULL_FATAL(key);
	key->is_in_second_token = is_in_second_token;
	key_cache_return(house.node->key_cache, key);
}

/* Also frees the reply. */
static bool is_left_to_another_holder(Craton__Reply *reply)
{
	bool is_left = reply->fault == CRATON__FAULT__FAULT_UNABLE &&
	               strstr(reply->complaint, "second token cannot");
	reply_free(reply);
	return is_left;
}

/* The key's attributes allow these uses if another holder has it in its own token. */
static void key_in_a_second_token_does_not_wrap_unwrap_or_derive(void)
{
	begin_offering(false);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(use_key(&id), CKR_OK);

	struct key other = wrapping_key();
	Craton__Mechanism hashing = mechanism_of(CKM_SHA256_KEY_DERIVATION);
	const ProtobufCBinaryData wrapped = { sizeof digest, digest };
	Craton__ObjectRef key = CRATON__OBJECT_REF__INIT;
	key.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };

	for (int is_second = 1; is_second >= 0; is_second--) {
		mark_cached_key(&id, is_second);
		CHECK_EQUAL(is_left_to_another_holder(wrap(&key, &other.ref)), is_second);
		CHECK_EQUAL(is_left_to_another_holder(unwrap(&key, &wrapped, NULL, 0)), is_second);
		CHECK_EQUAL(rv_of(wrap(&other.ref, &key)), CKR_KEY_UNEXTRACTABLE);

		token.derivations = 0;
		CHECK_EQUAL(is_left_to_another_holder(derive_from(&id, &hashing)), is_second);
		CHECK_EQUAL(token.derivations == 0, is_second);
	}
	reply_free(other.reply);
}

static void loaded_key_is_not_tested_for_a_client_without_a_login(void)
{
	begin_offering(true);
	struct id id = attach_key_to(talk.slot);
	CHECK_EQUAL(use_key(&id), CKR_OK);
	stepped_clock_advance(MINUTE_MS);
	token.tests = 0;

	talk.ticket_size = 0;
	CHECK_EQUAL(use_key(&id), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(token.tests, 0);

	CHECK_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
	CHECK_EQUAL(use_key(&id), CKR_OK);
	CHECK_EQUAL(token.tests, 1);
}

static void key_that_fails_its_test_is_not_attached(void)
{
	static const CK_RV failures[] = { CKR_USER_NOT_LOGGED_IN, CKR_KEY_FUNCTION_NOT_PERMITTED };
	for (size_t i = 0; i < sizeof failures / sizeof *failures; i++) {
		begin_offering(false);
		token.test_failure = failures[i];
		attach_key_to(talk.slot);
		CU_ASSERT_NOT_EQUAL(token.tests, 0);
		CHECK_EQUAL(count_of(label), 0);
	}
}

static void attachment_needs_a_slot_and_has_a_limit(void)
{
	static ProtobufCBinaryData references[ATTACH_KEYS_MAX + 1];
	Craton__KeyAttach body = CRATON__KEY_ATTACH__INIT;
	Craton__Fault fault;
	REQUEST(KEY_ATTACH, key_attach, body);
	begin();
	body.slot = talk.slot + 1;
	body.references = references;
	body.n_references = ATTACH_KEYS_MAX;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_SLOT_ID_INVALID);

	body.n_references++;
	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_MALFORMED);
}

static void put_ec_pair(bool is_locked)
{
	static const uint8_t p256[] = { 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 };
	struct physical halves[2] = { { .count = 0 }, { .count = 0 } };
	for (size_t i = 0; i < 2; i++) {
		physical_flag(&halves[i], CKA_TOKEN, true);
		physical_flag(&halves[i], CKA_DESTROYABLE, !is_locked);
		physical_bytes(&halves[i], CKA_LABEL, label, strlen(label));
	}
	physical_bytes(&halves[0], CKA_EC_PARAMS, p256, sizeof p256);

	CK_MECHANISM generation = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
	CK_OBJECT_HANDLE handles[2];
	CK_SESSION_HANDLE session = borrow_session();
	CHECK_EQUAL(real.C_GenerateKeyPair(session, &generation, halves[0].list, halves[0].count,
	                                   halves[1].list, halves[1].count, &handles[0],
	                                   &handles[1]),
	            CKR_OK);
	token_return(house.node->token, session, CKR_OK);
}

static void wrong_signature_of_the_right_key_is_repeated_once_and_never_returned(void)
{
	remove_key(begin_offering(false));
	put_ec_pair(false);
	take_turn_after(MINUTE_MS);
	struct id id = attach_key_to(talk.slot);

	Craton__ObjectRef key = CRATON__OBJECT_REF__INIT;
	Craton__Mechanism ecdsa = mechanism_of(CKM_ECDSA);
	Craton__Crypt body = CRATON__CRYPT__INIT;
	key.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	body.kind = CRATON__CRYPT_KIND__SIGN;
	body.key = &key;
	body.mechanism = &ecdsa;
	body.data = (ProtobufCBinaryData){ sizeof digest, digest };
	REQUEST(CRYPT, crypt, body);

	for (unsigned count = 0; count <= 2; count++) {
		token.wrong_signatures = count;
		Craton__Reply *reply = talk_ask(&talk, &request);
		CHECK_EQUAL(token.wrong_signatures, 0);
		CHECK_EQUAL(reply->rv, count < 2 ? CKR_OK : CKR_DEVICE_ERROR);
		CHECK_EQUAL(reply->body_case == CRATON__REPLY__BODY_CRYPT, count < 2);
		reply_free(reply);
	}
}

/* Returns the id of the one copy that was made with the attached `key`. */
static struct id find_copy(const struct id *key)
{
	Craton__Object *object;
	uint64_t version;
	CU_ASSERT_EQUAL_FATAL(
		directory_object(house.node->directory, talk.slot, key, &object, &version), ERR_OK);

	struct id id = { { 0 } };
	Craton__ResidentRecord *record = resident_record_unpack(object);
	CU_ASSERT_EQUAL_FATAL(record->n_copies, 1);
	id_from_bytes(&id, record->copies[0].data, record->copies[0].len);

	craton__resident_record__free_unpacked(record, NULL);
	object_destroy(object);
	return id;
}

static void detach_key(struct id *id)
{
	Craton__KeyDetach body = CRATON__KEY_DETACH__INIT;
	struct id request_id = id_random();
	body.slot = talk.slot;
	body.objects = &(ProtobufCBinaryData){ ID_SIZE, id->bytes };
	body.n_objects = 1;

	REQUEST(KEY_DETACH, key_detach, body);
	request.request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static void locked_copy_goes_only_with_its_key(void)
{
	remove_key(begin_offering(false));
	put_ec_pair(true);
	take_turn_after(MINUTE_MS);
	struct id key = attach_key_to(talk.slot), public_key = find_copy(&key);

	CHECK_EQUAL(destroy(&public_key, NULL), CKR_ACTION_PROHIBITED);
	CHECK_EQUAL(count_of(label), 2);
	detach_key(&key);
	CHECK_EQUAL(count_of(label), 0);
}

/* Releases up to 0.5.0 did not read the locks. */
static void copy_has_the_same_id_with_and_without_its_locks(void)
{
	remove_key(begin_offering(false));
	token.hides_locks = true;
	put_ec_pair(true);
	take_turn_after(MINUTE_MS);
	struct id key = attach_key_to(talk.slot), before = find_copy(&key);
	CHECK_EQUAL(destroy(&before, NULL), CKR_OK);
	detach_key(&key);

	token.hides_locks = false;
	reopen_token();
	take_turn_after(MINUTE_MS);
	key = attach_key_to(talk.slot);
	struct id after = find_copy(&key);
	CU_ASSERT_TRUE(id_equal(&before, &after));
	CHECK_EQUAL(destroy(&after, NULL), CKR_ACTION_PROHIBITED);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: resident_keys", NULL, tear_down,
           SAY(lost_and_regained_key_is_noticed_within_half_a_minute),
           SAY(key_is_proved_once_and_again_before_its_first_use_after_reopening),
           SAY(search_without_a_login_loses_no_key), SAY(failed_proof_is_repeated_after_a_pause),
           SAY(replaced_key_without_check_value_is_noticed_after_a_minute),
           SAY(refused_proof_is_repeated_within_a_minute),
           SAY(unreadable_object_hides_no_other_key), SAY(key_in_use_stops_when_its_offer_ends),
           SAY(key_survives_a_limit_on_the_rate_of_reads),
           SAY(unreadable_key_returns_without_a_change_in_the_token),
           SAY(unchanged_key_is_not_read_again), SAY(interval_of_zero_ends_the_periodic_checks),
           SAY(key_that_fails_every_use_loses_its_holder_and_blames_no_input),
           SAY(key_is_not_attached_to_another_slot),
           SAY(record_that_was_moved_to_another_slot_finds_no_key),
           SAY(eviction_leaves_the_key_in_the_token),
           SAY(derivation_that_would_copy_the_key_does_not_reach_the_token),
           SAY(key_in_a_second_token_does_not_wrap_unwrap_or_derive),
           SAY(loaded_key_is_not_tested_for_a_client_without_a_login),
           SAY(key_that_fails_its_test_is_not_attached),
           SAY(attachment_needs_a_slot_and_has_a_limit), SAY(locked_copy_goes_only_with_its_key),
           SAY(copy_has_the_same_id_with_and_without_its_locks),
           SAY(wrong_signature_of_the_right_key_is_repeated_once_and_never_returned))
