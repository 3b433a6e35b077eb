/* EncapsulateKey and DecapsulateKey, on a stand-in token that needs CKA_VALUE_LEN. Consensus of
 * one. */
#include "store/audit.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/key_asks.h"
#include <string.h>

#define CIPHERTEXT_SIZE 1088 /* ML-KEM-768 */

struct kem_pair {
	Craton__Reply *reply;
	Craton__ObjectRef public_key, private_key;
};

/* Adds to both templates. */
static struct kem_pair generate_kem_pair(struct template *public_wanted,
                                         struct template *private_wanted)
{
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_ML_KEM_KEY_PAIR_GEN);
	template_number(public_wanted, CKA_PARAMETER_SET, CKP_ML_KEM_768);
	template_bool(public_wanted, CKA_TOKEN, true);
	template_bool(private_wanted, CKA_TOKEN, true);
	body.mechanism = &mechanism;
	body.public_attributes = public_wanted->list;
	body.n_public_attributes = public_wanted->count;
	body.private_attributes = private_wanted->list;
	body.n_private_attributes = private_wanted->count;
	REQUEST(GENERATE_KEY_PAIR, generate_key_pair, body);
	struct kem_pair pair = { talk_ask(&talk, &request), CRATON__OBJECT_REF__INIT,
		                 CRATON__OBJECT_REF__INIT };
	CU_ASSERT_EQUAL_FATAL(pair.reply->fault, CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL_FATAL(pair.reply->rv, CKR_OK);
	pair.public_key.id = pair.reply->created->list[0]->id;
	pair.private_key.id = pair.reply->created->list[1]->id;
	return pair;
}

static struct kem_pair begin_with_pair(void)
{
	begin();
	return generate_kem_pair(&(struct template){ .count = 0 },
	                         &(struct template){ .count = 0 });
}

static Craton__Reply *encapsulate_with(Craton__ObjectRef *key, struct template *wanted)
{
	Craton__EncapsulateKey body = CRATON__ENCAPSULATE_KEY__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_ML_KEM);
	body.public_key = key;
	body.mechanism = &mechanism;
	body.attributes = wanted->list;
	body.n_attributes = wanted->count;
	REQUEST(ENCAPSULATE_KEY, encapsulate_key, body);
	return talk_ask(&talk, &request);
}

static Craton__Reply *decapsulate_with(Craton__ObjectRef *key, ProtobufCBinaryData ciphertext,
                                       struct template *wanted)
{
	Craton__DecapsulateKey body = CRATON__DECAPSULATE_KEY__INIT;
	Craton__Mechanism mechanism = mechanism_of(CKM_ML_KEM);
	body.private_key = key;
	body.mechanism = &mechanism;
	body.ciphertext = ciphertext;
	body.attributes = wanted->list;
	body.n_attributes = wanted->count;
	REQUEST(DECAPSULATE_KEY, decapsulate_key, body);
	return talk_ask(&talk, &request);
}

/* Every ciphertext of the right length decapsulates to some key. */
static ProtobufCBinaryData get_zeros(size_t size)
{
	static uint8_t zeros[CIPHERTEXT_SIZE + 1];
	return (ProtobufCBinaryData){ size, zeros };
}

static void make_readable(struct template *wanted, bool is_token)
{
	*wanted = (struct template){ .count = 0 };
	template_bool(wanted, CKA_TOKEN, is_token);
	template_bool(wanted, CKA_SENSITIVE, false);
}

/* Whether the reply's ciphertext decapsulates to the reply's key. */
static bool is_matching(struct kem_pair *pair, const Craton__Reply *encapsulated)
{
	struct template wanted;
	Craton__ObjectRef sent = made_in(encapsulated);
	make_readable(&wanted, false);
	Craton__Reply *decapsulated = decapsulate_with(&pair->private_key,
	                                               encapsulated->created->ciphertext, &wanted);
	Craton__ObjectRef received = made_in(decapsulated);
	bool is_same = same_value(&sent, &received, CKA_VALUE);
	reply_free(decapsulated);
	return is_same;
}

static void only_the_intact_ciphertext_gives_the_key(void)
{
	struct kem_pair pair = begin_with_pair();
	struct template wanted;
	for (int is_token = 0; is_token < 2; is_token++) {
		make_readable(&wanted, is_token);
		Craton__Reply *reply = encapsulate_with(&pair.public_key, &wanted);
		CU_ASSERT_TRUE(is_matching(&pair, reply));
		CHECK_EQUAL(reply->created->ciphertext.len, CIPHERTEXT_SIZE);
		reply->created->ciphertext.data[0] ^= 1;
		CU_ASSERT_FALSE(is_matching(&pair, reply));
		reply_free(reply);
	}
	CHECK_EQUAL(rv_of(decapsulate_with(&pair.private_key, get_zeros(0), &wanted)),
	            CKR_WRAPPED_KEY_LEN_RANGE);
	CHECK_EQUAL(
		rv_of(decapsulate_with(&pair.private_key, get_zeros(CIPHERTEXT_SIZE + 1), &wanted)),
		CKR_WRAPPED_KEY_LEN_RANGE);
	reply_free(pair.reply);
}

static void new_key_is_the_whole_secret_and_not_local(void)
{
	static const struct {
		CK_ATTRIBUTE_TYPE type;
		uint64_t value;
		CK_RV rv;
	} rows[] = {
		{ CKA_KEY_TYPE, CKK_AES, CKR_OK },
		{ CKA_KEY_TYPE, CKK_DES3, CKR_TEMPLATE_INCONSISTENT },
		{ CKA_VALUE_LEN, 32, CKR_OK },
		{ CKA_VALUE_LEN, 16, CKR_TEMPLATE_INCONSISTENT },
		{ CKA_VALUE_LEN, 64, CKR_TEMPLATE_INCONSISTENT },
		{ CKA_CLASS, CKO_PRIVATE_KEY, CKR_TEMPLATE_INCONSISTENT },
		{ CKA_VALUE, 1, CKR_ATTRIBUTE_READ_ONLY },
	};
	struct kem_pair pair = begin_with_pair();
	struct template wanted;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		wanted.count = 0;
		template_number(&wanted, rows[i].type, rows[i].value);
		CHECK_EQUAL(rv_of(encapsulate_with(&pair.public_key, &wanted)), rows[i].rv);
	}
	for (int is_closed = 0; is_closed < 2; is_closed++) {
		wanted.count = 0;
		if (is_closed)
			template_bool(&wanted, CKA_EXTRACTABLE, false);
		Craton__Reply *reply = decapsulate_with(&pair.private_key,
		                                        get_zeros(CIPHERTEXT_SIZE), &wanted);
		Craton__ObjectRef key = made_in(reply);
		CU_ASSERT_TRUE(says(&key, CKA_SENSITIVE, true) &&
		               says(&key, CKA_EXTRACTABLE, !is_closed));
		CU_ASSERT_TRUE(says(&key, CKA_LOCAL, false) &&
		               says(&key, CKA_ALWAYS_SENSITIVE, false) &&
		               says(&key, CKA_NEVER_EXTRACTABLE, false));
		reply_free(reply);
	}
	reply_free(pair.reply);
}

/* Checks both functions with a pair of these templates, for a key that is readable. */
static void check_both_uses(struct template *public_wanted, struct template *private_wanted,
                            CK_RV encapsulation_rv, CK_RV decapsulation_rv)
{
	struct kem_pair pair = generate_kem_pair(public_wanted, private_wanted);
	struct template wanted;
	make_readable(&wanted, false);
	CHECK_EQUAL(rv_of(encapsulate_with(&pair.public_key, &wanted)), encapsulation_rv);
	CHECK_EQUAL(rv_of(decapsulate_with(&pair.private_key, get_zeros(CIPHERTEXT_SIZE), &wanted)),
	            decapsulation_rv);
	reply_free(pair.reply);
	public_wanted->count = private_wanted->count = 0;
}

/* Sets a template attribute that holds one flag, which is true. */
static void add_flag_template(struct template *wanted, CK_ATTRIBUTE_TYPE type,
                              CK_ATTRIBUTE_TYPE flag, uint8_t packed[32])
{
	struct template inner = { .count = 0 };
	Craton__Attributes message = CRATON__ATTRIBUTES__INIT;
	template_bool(&inner, flag, true);
	message.list = inner.list;
	message.n_list = inner.count;
	template_bytes(wanted, type, packed, craton__attributes__pack(&message, packed));
}

static void attributes_of_the_pair_restrict_its_use(void)
{
	struct template public_wanted = { .count = 0 }, private_wanted = { .count = 0 };
	uint8_t packed[32];
	begin();
	template_bool(&public_wanted, CKA_ENCAPSULATE, false);
	template_bool(&private_wanted, CKA_DECAPSULATE, false);
	check_both_uses(&public_wanted, &private_wanted, CKR_KEY_FUNCTION_NOT_PERMITTED,
	                CKR_KEY_FUNCTION_NOT_PERMITTED);
	template_number(&public_wanted, CKA_ALLOWED_MECHANISMS, CKM_ML_KEM);
	template_number(&private_wanted, CKA_ALLOWED_MECHANISMS, CKM_ML_DSA);
	check_both_uses(&public_wanted, &private_wanted, CKR_OK, CKR_MECHANISM_INVALID);
	template_bool(&private_wanted, CKA_ALWAYS_AUTHENTICATE, true);
	check_both_uses(&public_wanted, &private_wanted, CKR_OK, CKR_USER_NOT_LOGGED_IN);
	add_flag_template(&public_wanted, CKA_ENCAPSULATE_TEMPLATE, CKA_SENSITIVE, packed);
	add_flag_template(&private_wanted, CKA_DECAPSULATE_TEMPLATE, CKA_SENSITIVE, packed);
	check_both_uses(&public_wanted, &private_wanted, CKR_TEMPLATE_INCONSISTENT,
	                CKR_TEMPLATE_INCONSISTENT);
}

static void only_decapsulation_needs_a_login(void)
{
	struct kem_pair pair = begin_with_pair();
	struct template wanted = { .count = 0 };
	template_bool(&wanted, CKA_PRIVATE, false);
	CHECK_EQUAL(rv_of(decapsulate_with(&pair.private_key, get_zeros(CIPHERTEXT_SIZE), &wanted)),
	            CKR_OK);
	talk.ticket_size = 0;
	CHECK_EQUAL(rv_of(decapsulate_with(&pair.private_key, get_zeros(CIPHERTEXT_SIZE), &wanted)),
	            CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(rv_of(encapsulate_with(&pair.public_key, &wanted)), CKR_OK);
	reply_free(pair.reply);
}

struct attempt {
	Craton__ObjectRef *key;
	Craton__Reply *reply;
};

/* The key's template makes the secret a token object. */
static void send_attempt(void *context)
{
	struct attempt *attempt = context;
	struct template wanted = { .count = 0 };
	template_bool(&wanted, CKA_SENSITIVE, false);
	attempt->reply = encapsulate_with(attempt->key, &wanted);
}

/* The first attempt has made its own key and ciphertext when the hedge commits. */
static void every_attempt_gets_the_ciphertext_of_the_stored_key(void)
{
	struct template public_wanted = { .count = 0 };
	uint8_t packed[32];
	begin();
	add_flag_template(&public_wanted, CKA_ENCAPSULATE_TEMPLATE, CKA_TOKEN, packed);
	struct kem_pair pair = generate_kem_pair(&public_wanted, &(struct template){ .count = 0 });
	struct attempt attempts[3] = { { &pair.public_key, NULL },
		                       { &pair.public_key, NULL },
		                       { &pair.public_key, NULL } };
	talk.request = id_random();
	talk.keep_request = true;
	fake_before_next(send_attempt, &attempts[1]);
	send_attempt(&attempts[0]);
	send_attempt(&attempts[2]);
	talk.keep_request = false;
	for (size_t i = 0; i < 3; i++) {
		CU_ASSERT_TRUE(is_matching(&pair, attempts[i].reply));
		CHECK_EQUAL(attempts[i].reply->created->n_list, 1);
		CHECK_EQUAL(memcmp(attempts[i].reply->created->ciphertext.data,
		                   attempts[0].reply->created->ciphertext.data, CIPHERTEXT_SIZE),
		            0);
	}
	for (size_t i = 0; i < 3; i++)
		reply_free(attempts[i].reply);
	reply_free(pair.reply);
}

static size_t count_records(Craton__AuditChain chain, const char *action)
{
	Craton__AuditPage *page;
	size_t count = 0;
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(house.node->directory,
	                                            &(struct audit_query){ .chain = chain }, &page),
	                      ERR_OK);
	for (size_t i = 0; i < page->n_records; i++)
		count += page->records[i]->slot == talk.slot &&
		         strcmp(page->records[i]->action, action) == 0;
	craton__audit_page__free_unpacked(page, NULL);
	return count;
}

static void both_functions_are_audited(void)
{
	struct kem_pair pair = begin_with_pair();
	struct template wanted;
	Craton__UsageFlush body = CRATON__USAGE_FLUSH__INIT;
	make_readable(&wanted, true);
	CHECK_EQUAL(rv_of(encapsulate_with(&pair.public_key, &wanted)), CKR_OK);
	CHECK_EQUAL(rv_of(decapsulate_with(&pair.private_key, get_zeros(CIPHERTEXT_SIZE), &wanted)),
	            CKR_OK);
	REQUEST(USAGE_FLUSH, usage_flush, body);
	CHECK_EQUAL(rv_of(talk_ask(&talk, &request)), CKR_OK);
	CHECK_EQUAL(count_records(CRATON__AUDIT_CHAIN__AUDIT_CHANGES, "object.encapsulate"), 1);
	CHECK_EQUAL(count_records(CRATON__AUDIT_CHAIN__AUDIT_CHANGES, "object.decapsulate"), 1);
	CHECK_EQUAL(count_records(CRATON__AUDIT_CHAIN__AUDIT_USES, "encapsulate"), 1);
	CHECK_EQUAL(count_records(CRATON__AUDIT_CHAIN__AUDIT_USES, "decapsulate"), 1);
	reply_free(pair.reply);
}

static void late_retry_fails_without_the_ciphertext(void)
{
	struct kem_pair pair = begin_with_pair();
	struct template wanted;
	make_readable(&wanted, true);
	CHECK_EQUAL(rv_of(encapsulate_with(&pair.public_key, &wanted)), CKR_OK);
	struct id first = talk.request;
	stepped_clock_advance(CARRIED_AGE_MS + 1000);
	/* each entry prunes two records, and earlier tests have left some */
	for (int i = 0; i < 4; i++)
		generate_token_key("later");
	talk.request = first;
	talk.keep_request = true;
	CHECK_EQUAL(rv_of(encapsulate_with(&pair.public_key, &wanted)), CKR_FUNCTION_FAILED);
	reply_free(pair.reply);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: encapsulation", NULL, tear_down, SAY(only_the_intact_ciphertext_gives_the_key),
           SAY(new_key_is_the_whole_secret_and_not_local),
           SAY(attributes_of_the_pair_restrict_its_use), SAY(only_decapsulation_needs_a_login),
           SAY(every_attempt_gets_the_ciphertext_of_the_stored_key),
           SAY(both_functions_are_audited), SAY(late_retry_fails_without_the_ciphertext))
