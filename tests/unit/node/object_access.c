/* Every request that names a private key is refused without the login of its slot's user: whether
 * the key is stored or carried, loaded or not. */
#include "node/crypt/crypt.h"
#include "tests/unit/node/key_asks.h"

static const ProtobufCBinaryData block = { 16, (uint8_t *)"sixteen bytes of" };

/* New keys are not private, so that only the key under test needs a login. */
#define PUBLIC { CKA_PRIVATE, false }
#define ALL_USES \
	{ CKA_DERIVE, true }, { CKA_EXTRACTABLE, true }, \
	{ \
		CKA_SENSITIVE, false \
	}

static struct key partner;     /* not private, and of the caller's slot */
static Craton__Reply *wrapped; /* a key that the key under test has wrapped */

static Craton__Reply *send_crypt(Craton__Crypt *body, CK_MECHANISM_TYPE type,
                                 Craton__ObjectRef *key)
{
	Craton__Mechanism mechanism = mechanism_of(type);
	Craton__Crypt whole = *body;
	whole.key = key;
	whole.mechanism = &mechanism;
	whole.data = block;
	REQUEST(CRYPT, crypt, whole);
	return talk_ask(&talk, &request);
}

static Craton__Reply *encrypt_at(Craton__CryptStage stage, Craton__ObjectRef *key)
{
	Craton__Crypt body = CRATON__CRYPT__INIT;
	body.kind = CRATON__CRYPT_KIND__ENCRYPT;
	body.stage = stage;
	return send_crypt(&body, CKM_AES_ECB, key);
}

static Craton__Reply *encrypt_whole(Craton__ObjectRef *key)
{
	return encrypt_at(CRATON__CRYPT_STAGE__WHOLE, key);
}

static Craton__Reply *try_encryption(Craton__ObjectRef *key)
{
	return encrypt_at(CRATON__CRYPT_STAGE__TRY, key);
}

static Craton__Reply *encrypt_first_part(Craton__ObjectRef *key)
{
	Craton__Reply *reply = encrypt_at(CRATON__CRYPT_STAGE__FIRST, key);
	crypt_give_up(house.node, &talk.client);
	return reply;
}

static Craton__Reply *wrap_with_key(Craton__ObjectRef *key)
{
	return wrap(key, &partner.ref);
}

static Craton__Reply *wrap_under_partner(Craton__ObjectRef *key)
{
	return wrap(&partner.ref, key);
}

static Craton__Reply *unwrap_with_key(Craton__ObjectRef *key)
{
	return unwrap(key, &wrapped->crypt->data, FLAGS(PUBLIC));
}

static Craton__Reply *derive_from_key(Craton__ObjectRef *key)
{
	struct template template_;
	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_AES_ECB_ENCRYPT_DATA);
	aes_key(&template_, false, FLAGS(PUBLIC));
	template_number(&template_, CKA_KEY_TYPE, CKK_AES);
	mechanism.parameter_case = CRATON__MECHANISM__PARAMETER_RAW;
	mechanism.raw = block;
	body.base_key = key;
	body.mechanism = &mechanism;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(DERIVE_KEY, derive_key, body);
	return talk_ask(&talk, &request);
}

static Craton__Reply *read_value(Craton__ObjectRef *key)
{
	return read_one(key, CKA_VALUE);
}

static Craton__Reply *read_size(Craton__ObjectRef *key)
{
	Craton__ObjectSize body = CRATON__OBJECT_SIZE__INIT;
	body.object = key;
	REQUEST(OBJECT_SIZE, object_size, body);
	return talk_ask(&talk, &request);
}

static Craton__Reply *copy_key(Craton__ObjectRef *key)
{
	return copy(key, FLAGS({ CKA_TOKEN, false }));
}

static Craton__Reply *change_label(Craton__ObjectRef *key)
{
	struct template template_ = { .count = 0 };
	Craton__SetAttributes body = CRATON__SET_ATTRIBUTES__INIT;
	template_bytes(&template_, CKA_LABEL, "new", 3);
	body.object = key;
	body.attributes = template_.list;
	body.n_attributes = template_.count;
	REQUEST(SET_ATTRIBUTES, set_attributes, body);
	return talk_ask(&talk, &request);
}

#define USE(function) { #function, function }
static const struct {
	const char *name;
	Craton__Reply *(*send)(Craton__ObjectRef *key);
} uses[] = {
	USE(change_label),       USE(read_value),      USE(read_size),          USE(copy_key),
	USE(encrypt_whole),      USE(try_encryption),  USE(encrypt_first_part), USE(wrap_with_key),
	USE(wrap_under_partner), USE(unwrap_with_key), USE(derive_from_key),
};

static bool is_denied(const Craton__Reply *reply)
{
	CK_RV rv = reply->rv;
	return reply->fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT ||
	       rv == CKR_USER_NOT_LOGGED_IN || rv == CKR_OBJECT_HANDLE_INVALID ||
	       rv == CKR_KEY_HANDLE_INVALID || rv == CKR_WRAPPING_KEY_HANDLE_INVALID ||
	       rv == CKR_UNWRAPPING_KEY_HANDLE_INVALID;
}

static void check_uses(Craton__ObjectRef *key, bool is_allowed)
{
	for (size_t i = 0; i < sizeof uses / sizeof *uses; i++) {
		Craton__Reply *reply = uses[i].send(key);
		bool is_right = is_allowed ? reply->fault == CRATON__FAULT__FAULT_NONE &&
		                                     reply->rv == CKR_OK
		                           : is_denied(reply);
		if (!is_right)
			fprintf(stderr, "%s: fault %d, rv 0x%llx\n", uses[i].name,
			        (int)reply->fault, (unsigned long long)reply->rv);
		CU_ASSERT_TRUE(is_right);
		reply_free(reply);
	}
}

static struct id id_of(const Craton__ObjectRef *ref)
{
	struct id id;
	CU_ASSERT_TRUE_FATAL(id_from_bytes(&id, ref->id.data, ref->id.len));
	return id;
}

static void check_key_is_denied(Craton__ObjectRef *key)
{
	Craton__Fault fault;
	Craton__ObjectRef id_only = *key;
	struct id id = id_of(key);
	id_only.carried = NULL;
	check_uses(key, false);
	check_uses(&id_only, false);
	CU_ASSERT_NOT_EQUAL(destroy(&id, &fault), CKR_OK);
}

/* `become_stranger` changes `talk`, which is the key's owner before. */
static void check_stranger(void (*become_stranger)(void), bool is_token)
{
	begin();
	struct key key = make_key(is_token, FLAGS(ALL_USES)),
		   owners_partner = make_key(true, FLAGS(PUBLIC, ALL_USES));
	struct id id = id_of(&key.ref);
	wrapped = wrap(&key.ref, &owners_partner.ref);
	CU_ASSERT_EQUAL_FATAL(wrapped->body_case, CRATON__REPLY__BODY_CRYPT);
	struct talk owner = talk;
	become_stranger();
	struct talk stranger = talk;
	struct key strangers_partner = make_key(true, FLAGS(PUBLIC, ALL_USES));

	partner = strangers_partner;
	key_cache_remove(house.node->key_cache, &id);
	check_key_is_denied(&key.ref);
	talk = owner;
	partner = owners_partner;
	check_uses(&key.ref, true); /* the requests are valid; and they load the key */
	talk = stranger;
	partner = strangers_partner;
	check_key_is_denied(&key.ref);

	reply_free(strangers_partner.reply);
	reply_free(owners_partner.reply);
	reply_free(key.reply);
	reply_free(wrapped);
}

static void log_out(void)
{
	talk.ticket_size = 0;
}

static void log_in_as_so(void)
{
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, CRATON__ROLE__ROLE_SO, SO_PIN), CKR_OK);
}

static void private_key_is_denied_without_a_login(void)
{
	check_stranger(log_out, true);
	check_stranger(log_out, false);
}

static void private_key_is_denied_to_the_so(void)
{
	check_stranger(log_in_as_so, true);
	check_stranger(log_in_as_so, false);
}

static void key_is_denied_to_the_user_of_another_slot(void)
{
	check_stranger(begin, true);
	check_stranger(begin, false);
}

static void check_is_denied(Craton__Reply *reply)
{
	CU_ASSERT_TRUE(is_denied(reply));
	reply_free(reply);
}

static void session_key_cannot_be_moved_to_another_slot(void)
{
	begin();
	struct key key = make_key(false, FLAGS(ALL_USES));
	begin();
	key.ref.carried->slot = talk.slot;
	check_is_denied(encrypt_whole(&key.ref));
	check_is_denied(read_value(&key.ref));
	reply_free(key.reply);
}

static void session_key_is_refused_under_another_id(void)
{
	begin();
	struct key key = make_key(false, FLAGS(ALL_USES));
	struct id other = id_of(&key.ref);
	key.ref.id.data = other.bytes;
	for (size_t i = 0; i < ID_SIZE; i++) {
		other.bytes[i] ^= 1;
		check_is_denied(encrypt_whole(&key.ref));
		check_is_denied(read_value(&key.ref));
		other.bytes[i] ^= 1;
	}
	reply_free(key.reply);
}

/* Its seal is valid for ever, and a backup holds it. */
static void destroyed_key_cannot_be_carried_back(void)
{
	begin();
	struct key key = make_key(true, FLAGS(ALL_USES));
	struct id id = id_of(&key.ref);
	uint64_t version;
	CU_ASSERT_EQUAL_FATAL(
		directory_object(house.node->directory, talk.slot, &id, &key.ref.carried, &version),
		ERR_OK);
	CU_ASSERT_EQUAL(destroy(&id, NULL), CKR_OK);
	check_is_denied(encrypt_whole(&key.ref));
	check_is_denied(copy_key(&key.ref));
	craton__object__free_unpacked(key.ref.carried, NULL);
	reply_free(key.reply);
}

static void operation_in_parts_does_not_go_on_with_the_login_of_another_slot(void)
{
	begin();
	struct talk other = talk;
	begin();
	struct key key = make_key(false, FLAGS(ALL_USES));
	CU_ASSERT_EQUAL(rv_of(encrypt_at(CRATON__CRYPT_STAGE__FIRST, &key.ref)), CKR_OK);
	other.client = talk.client;
	talk = other;
	CU_ASSERT_EQUAL(rv_of(encrypt_at(CRATON__CRYPT_STAGE__PART, &key.ref)),
	                CKR_KEY_HANDLE_INVALID);
	crypt_give_up(house.node, &talk.client);
	reply_free(key.reply);
}

static Craton__Reply *generate_pair_that_always_authenticates(void)
{
	struct template public_ = { .count = 0 }, private_ = { .count = 0 };
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_RSA_PKCS_KEY_PAIR_GEN);
	template_number(&public_, CKA_MODULUS_BITS, 1024);
	template_bool(&private_, CKA_ALWAYS_AUTHENTICATE, true);
	body.mechanism = &mechanism;
	body.public_attributes = public_.list;
	body.n_public_attributes = public_.count;
	body.private_attributes = private_.list;
	body.n_private_attributes = private_.count;
	REQUEST(GENERATE_KEY_PAIR, generate_key_pair, body);
	return talk_ask(&talk, &request);
}

static void key_that_always_authenticates_needs_the_pin_to_sign_or_decrypt(void)
{
	static const Craton__CryptKind kinds[] = { CRATON__CRYPT_KIND__SIGN,
		                                   CRATON__CRYPT_KIND__SIGN_RECOVER,
		                                   CRATON__CRYPT_KIND__DECRYPT };
	Craton__ObjectRef key = CRATON__OBJECT_REF__INIT;
	Craton__Crypt body = CRATON__CRYPT__INIT;
	begin();
	Craton__Reply *pair = generate_pair_that_always_authenticates();
	CU_ASSERT_EQUAL_FATAL(pair->body_case, CRATON__REPLY__BODY_CREATED);
	key.carried = pair->created->carried[1];
	key.id = key.carried->id;
	for (size_t i = 0; i < 2 * sizeof kinds / sizeof *kinds; i++) {
		body.kind = kinds[i / 2];
		body.stage = i % 2 ? CRATON__CRYPT_STAGE__FIRST : CRATON__CRYPT_STAGE__WHOLE;
		CU_ASSERT_EQUAL(rv_of(send_crypt(&body, CKM_RSA_PKCS, &key)),
		                CKR_USER_NOT_LOGGED_IN);
	}
	reply_free(pair);
}

static size_t count_found(const Craton__Find *body)
{
	Craton__Find search = *body;
	REQUEST(FIND, find, search);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_FIND);
	size_t count = reply->find->n_list;
	reply_free(reply);
	return count;
}

static void continued_search_finds_a_private_key_for_its_user_only(void)
{
	Craton__Find body = CRATON__FIND__INIT;
	body.place = 1;
	begin();
	generate_token_key("private");
	CU_ASSERT_EQUAL(count_found(&body), 1);
	log_out();
	CU_ASSERT_EQUAL(count_found(&body), 0);
	begin();
	CU_ASSERT_EQUAL(count_found(&body), 0);
}

static void unwrapping_needs_its_own_attribute(void)
{
	begin();
	struct key key = wrapping_key(), target = loose_key(false);
	Craton__Reply *blob = wrap(&key.ref, &target.ref);
	struct key only_unwraps = { copy(&key.ref, FLAGS({ CKA_WRAP, false })),
		                    CRATON__OBJECT_REF__INIT };
	struct key only_wraps = { copy(&key.ref, FLAGS({ CKA_UNWRAP, false })),
		                  CRATON__OBJECT_REF__INIT };
	only_unwraps.ref = made_in(only_unwraps.reply);
	only_wraps.ref = made_in(only_wraps.reply);
	CU_ASSERT_EQUAL(rv_of(unwrap(&only_unwraps.ref, &blob->crypt->data, NULL, 0)), CKR_OK);
	CU_ASSERT_EQUAL(rv_of(unwrap(&only_wraps.ref, &blob->crypt->data, NULL, 0)),
	                CKR_KEY_FUNCTION_NOT_PERMITTED);
	reply_free(only_wraps.reply);
	reply_free(only_unwraps.reply);
	reply_free(blob);
	reply_free(target.reply);
	reply_free(key.reply);
}

static bool alters_objects;

enum err __real_directory_object(struct directory *directory, uint32_t slot, const struct id *id,
                                 Craton__Object **out, uint64_t *version);
enum err __wrap_directory_object(struct directory *directory, uint32_t slot, const struct id *id,
                                 Craton__Object **out, uint64_t *version);

enum err __wrap_directory_object(struct directory *directory, uint32_t slot, const struct id *id,
                                 Craton__Object **out, uint64_t *version)
{
	enum err err = __real_directory_object(directory, slot, id, out, version);
	for (size_t i = 0; err == ERR_OK && alters_objects && i < (*out)->n_attributes; i++)
		if ((*out)->attributes[i]->type == CKA_ENCRYPT)
			(*out)->attributes[i]->value.data[0] = CK_TRUE;
	return err;
}

static void stored_key_with_altered_attributes_is_not_loaded(void)
{
	begin();
	struct key key = make_key(true, FLAGS({ CKA_ENCRYPT, false }));
	alters_objects = true;
	Craton__Reply *reply = encrypt_at(CRATON__CRYPT_STAGE__WHOLE, &key.ref);
	alters_objects = false;
	CU_ASSERT_EQUAL(reply->fault, CRATON__FAULT__FAULT_UNABLE);
	reply_free(reply);
	reply_free(key.reply);
}

static void start_node(void)
{
	begin();
}

static void stop_node(void)
{
	house_close(&house);
}

TESTS_WITH("node: object_access", start_node, stop_node, SAY(private_key_is_denied_without_a_login),
           SAY(private_key_is_denied_to_the_so), SAY(key_is_denied_to_the_user_of_another_slot),
           SAY(session_key_cannot_be_moved_to_another_slot),
           SAY(session_key_is_refused_under_another_id), SAY(destroyed_key_cannot_be_carried_back),
           SAY(operation_in_parts_does_not_go_on_with_the_login_of_another_slot),
           SAY(key_that_always_authenticates_needs_the_pin_to_sign_or_decrypt),
           SAY(continued_search_finds_a_private_key_for_its_user_only),
           SAY(stored_key_with_altered_attributes_is_not_loaded),
           SAY(unwrapping_needs_its_own_attribute))
