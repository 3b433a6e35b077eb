/* The node's own part in records and revocations: the forms of a key, and who may forget. */
#include "node/propose.h"
#include "node/request/change.h"
#include "store/cluster/certificates.h"
#include "tests/unit/node/doors.h"
#include "common/wire/transport/revoked_keys.h"
#include "common/wire/transport/tls_private.h"
#include <openssl/core_names.h>
#include <openssl/x509.h>
#include <stdio.h>

#define DONE CRATON__FAULT__FAULT_NONE
#define REFUSED CRATON__FAULT__FAULT_REFUSED

struct written_key {
	struct certificate_summary summary;
	uint8_t der[1024];
	size_t size;
};

/* A made-up key hash. */
static struct written_key make_hash(const char *identity, unsigned number)
{
	struct written_key key = { .size = 0 };
	snprintf(key.summary.identity, sizeof key.summary.identity, "%s", identity);
	memcpy(key.summary.key, &number, sizeof number);
	return key;
}

static struct written_key write_key(const char *identity, const EVP_PKEY *source, const char *point,
                                    const char *curve)
{
	struct written_key key = make_hash(identity, 0);
	EVP_PKEY *copy = EVP_PKEY_dup((EVP_PKEY *)(uintptr_t)source);
	CU_ASSERT_TRUE_FATAL(
		EVP_PKEY_set_utf8_string_param(copy, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
	                                       point) &&
		EVP_PKEY_set_utf8_string_param(copy, OSSL_PKEY_PARAM_EC_ENCODING, curve));
	key.size = (size_t)i2d_PUBKEY(copy, &(unsigned char *){ key.der });
	CU_ASSERT_TRUE_FATAL(key_forms_parse((struct bytes){ key.der, key.size }, key.summary.key,
	                                     &key.summary.forms));
	EVP_PKEY_free(copy);
	return key;
}

/* As this administrator, or as root if that is NULL. */
static Craton__Fault send_request(struct tls *admin, Craton__Request *request)
{
	struct talk talk;
	struct id id = id_random();
	Craton__Reply *reply = NULL;
	if (admin) {
		struct channel *channel = connect_to(
			&(struct address){ .host = "127.0.0.1", .port = (uint16_t)tls_port },
			admin);
		request->request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
		CHECK_EQUAL(hello(channel), ERR_OK);
		CHECK_EQUAL(call(channel, request, PATIENCE_MS, DEADLINE_NEVER, &reply), ERR_OK);
		request->request_id = (ProtobufCBinaryData){ 0, NULL };
		channel_close(channel);
	} else {
		talk_begin(&talk, &house, 0);
		reply = talk_ask(&talk, request);
	}
	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	Craton__Fault fault = reply->fault;
	reply_free(reply);
	return fault;
}

static Craton__Fault record_key(struct written_key key)
{
	Craton__CertificateInfo entry = certificate_summary_message(&key.summary);
	Craton__Request request = CRATON__REQUEST__INIT;
	entry.key_info = (ProtobufCBinaryData){ key.size, key.der };
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_RECORD;
	request.certificate_record = &entry;
	return send_request(NULL, &request);
}

enum naming { BY_FILE, BY_HASH, BY_IDENTITY };

static Craton__Fault revoke_key(struct tls *admin, struct written_key key, enum naming naming)
{
	Craton__CertificateInfo target = certificate_summary_message(&key.summary);
	Craton__Request request = CRATON__REQUEST__INIT;
	target.forms.len = naming == BY_FILE ? target.forms.len : 0;
	target.key.len = naming == BY_IDENTITY ? 0 : target.key.len;
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_REVOKE;
	request.certificate_revoke = &target;
	return send_request(admin, &request);
}

/* As release 0.3.0 judges it: by the written form alone. */
static bool is_hash_revoked(struct written_key key)
{
	struct key_forms written = { .count = 0 };
	Craton__Revocation revocation;
	key_forms_add(&written, key.summary.key);
	CHECK_EQUAL(
		certificates_judge(house.node->directory, "client:other", &written, &revocation),
		ERR_OK);
	return revocation == CRATON__REVOCATION__REVOKED_KEY;
}

/* ---- forms */

static void revocation_stores_the_usual_form_and_the_recorded_ones(void)
{
	doors_open(0, 0);
	for (enum naming naming = BY_FILE; naming <= BY_IDENTITY; naming++) {
		EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
		struct written_key rare = write_key("client:rare", key, "hybrid", "explicit"),
				   compressed = write_key("client:short", key, "compressed",
		                                          "named_curve");
		CHECK_EQUAL(record_key(naming == BY_FILE ? compressed : rare), DONE);
		CHECK_EQUAL(revoke_key(NULL, rare, naming), DONE);
		CU_ASSERT_TRUE(is_hash_revoked(rare));
		CU_ASSERT_TRUE(is_hash_revoked(
			write_key("client:usual", key, "uncompressed", "named_curve")));
		CHECK_EQUAL(is_hash_revoked(compressed), naming == BY_FILE);
		EVP_PKEY_free(key);
	}
	doors_close();
}

static void key_revoked_in_another_form_is_not_recorded(void)
{
	doors_open(0, 0);
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	CHECK_EQUAL(
		revoke_key(NULL, write_key("client:old", key, "hybrid", "named_curve"), BY_HASH),
		DONE);
	CHECK_EQUAL(record_key(write_key("client:new", key, "compressed", "named_curve")), REFUSED);
	EVP_PKEY_free(key);
	doors_close();
}

static void record_cannot_claim_another_key_as_its_form(void)
{
	doors_open(0, 0);
	EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
	struct written_key victim = write_key("admin:owner", key, "uncompressed", "named_curve"),
			   thief = victim;
	thief.summary.key[0] ^= 1;
	CHECK_EQUAL(record_key(thief), CRATON__FAULT__FAULT_MALFORMED);
	thief.size = 0;
	CHECK_EQUAL(record_key(thief), DONE);
	CHECK_EQUAL(revoke_key(NULL, thief, BY_HASH), DONE);
	CU_ASSERT_FALSE(is_hash_revoked(victim));
	EVP_PKEY_free(key);
	doors_close();
}

static void majority_is_kept_for_another_form_and_another_name_of_a_nodes_key(void)
{
	struct tls_credentials own;
	doors_open(0, 0);
	CU_ASSERT_TRUE_FATAL(tls_get_credentials(house.node->tls, &own));
	CHECK_EQUAL(revoke_key(NULL, write_key("client:mask", own.key, "compressed", "named_curve"),
	                       BY_HASH),
	            REFUSED);
	CHECK_EQUAL(record_key(write_key("client:mask", own.key, "uncompressed", "named_curve")),
	            DONE);
	CHECK_EQUAL(revoke_key(NULL, make_hash("client:mask", 0), BY_IDENTITY), REFUSED);
	tls_release_credentials(&own);
	doors_close();
}

static void library_excludes_a_node_by_another_form_after_a_flood_of_keys(void)
{
	struct tls_credentials own;
	doors_open(0, 0);
	struct tls *tls = test_authority_tls(house.authority, IDENTITY_CLIENT, "library");
	struct channel *channel = connect_to(
		&(struct address){ .host = "127.0.0.1", .port = (uint16_t)tls_port }, tls);
	for (unsigned i = 1; i <= TLS_REVOKED_KEYS_MAX + 1; i++)
		revoked_keys_learn(
			channel, &(ProtobufCBinaryData){
					 SHA256_SIZE,
					 (uint8_t[SHA256_SIZE]){ (uint8_t)i, (uint8_t)(i >> 8) } });
	CU_ASSERT_FALSE(revoked_keys_check_peer(channel));
	CU_ASSERT_TRUE_FATAL(tls_get_credentials(house.node->tls, &own));
	struct written_key compressed = write_key("node:a", own.key, "compressed", "named_curve");
	revoked_keys_learn(channel, &(ProtobufCBinaryData){ SHA256_SIZE, compressed.summary.key });
	CU_ASSERT_TRUE(revoked_keys_check_peer(channel));
	tls_release_credentials(&own);
	channel_close(channel);
	tls_destroy(tls);
	doors_close();
}

/* ---- a full list */

static Craton__Fault forget_all(struct tls *admin)
{
	Craton__CertificateForget forget = CRATON__CERTIFICATE_FORGET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	forget.until_ms = INT64_MAX;
	request.body_case = CRATON__REQUEST__BODY_CERTIFICATE_FORGET;
	request.certificate_forget = &forget;
	return send_request(admin, &request);
}

static void only_root_forgets_a_revocation(void)
{
	doors_open(0, 0);
	struct tls *admin = test_authority_tls(house.authority, IDENTITY_ADMIN, "alice");
	CHECK_EQUAL(revoke_key(admin, make_hash("client:web", 1), BY_HASH), DONE);
	CHECK_EQUAL(forget_all(admin), REFUSED);
	CU_ASSERT_TRUE(is_hash_revoked(make_hash("client:web", 1)));
	CHECK_EQUAL(forget_all(NULL), DONE);
	CU_ASSERT_FALSE(is_hash_revoked(make_hash("client:web", 1)));
	tls_destroy(admin);
	doors_close();
}

TESTS_WITH("node: certificate_entries", NULL, the_end,
           SAY(revocation_stores_the_usual_form_and_the_recorded_ones),
           SAY(key_revoked_in_another_form_is_not_recorded),
           SAY(record_cannot_claim_another_key_as_its_form),
           SAY(majority_is_kept_for_another_form_and_another_name_of_a_nodes_key),
           SAY(library_excludes_a_node_by_another_form_after_a_flood_of_keys),
           SAY(only_root_forgets_a_revocation))
