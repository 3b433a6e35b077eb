/* A KMIP server's claims and reports, and the digests that it reads, with a real token. */
#include "tools/keys/interface.h"
#include "node/usage/claims.h"
#include "node/usage/sums.h"
#include "tests/support/kmip_record.h"
#include "tests/unit/node/key_asks.h"
#include <stdio.h>
#include <stdlib.h>

#define FLOOD_CALLS (3 * SUMS_MAX)

static void name_stays_one_value_of_the_detail(void)
{
	struct audit_detail detail;
	audit_claim_insert(&detail, "class=data parent=1", "a\" b\n\\");

	CU_ASSERT_STRING_EQUAL(detail.text,
	                       "class=data kmip-client=\"a\\x22 b\\x0a\\x5c\" parent=1");
	struct audit_claim found = audit_claim_find(detail.text);
	CU_ASSERT_STRING_EQUAL(found.text, "kmip-client=\"a\\x22 b\\x0a\\x5c\"");
}

static void label_does_not_pass_for_a_claim(void)
{
	struct audit_claim found = audit_claim_find("old-label=x kmip-client=db");

	CU_ASSERT_STRING_EQUAL(found.text, "");
}

static void only_the_whole_identifier_selects_a_record(void)
{
	struct audit_detail detail;
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	const char id[] = "1 kmip-id=2";
	audit_detail_begin(&detail);
	audit_detail_add_kmip_id(&detail, record.action, (struct bytes){ id, strlen(id) });
	record.detail = detail.text;

	CU_ASSERT(audit_record_has_kmip_id(&record, id));
	CU_ASSERT(!audit_record_has_kmip_id(&record, "1"));
	CU_ASSERT(!audit_record_has_kmip_id(&record, "2"));

	record.action = (char[]){ "object.change" };
	record.detail = (char[]){ "old-label=x kmip-id=2" };
	CU_ASSERT(!audit_record_has_kmip_id(&record, "2"));
}

/* ---- sums */

struct claim_tally {
	uint64_t sums, calls;

	/* The sums that name the KMIP client "db" and have kept their detail. */
	uint64_t exact;
};

/* Empties and destroys `sums`. */
static struct claim_tally tally_sums(struct sums *sums)
{
	struct claim_tally tally = { 0, 0, 0 };
	for (struct sum *sum = sums_take(sums, 0), *next; sum; sum = next) {
		next = sum->next;
		tally.sums++;
		tally.calls += sum->count;
		tally.exact += strcmp(sum->kmip_client, "db") == 0 && !*sum->detail;
		free(sum);
	}

	sums_destroy(sums);
	return tally;
}

/* Counts `call` many times, each with another number in `text`, to which the call points. */
static struct sums *flood_sums(const struct usage_call *call, char text[AUDIT_WORD_SIZE])
{
	struct sums *sums = sums_create();
	for (int i = 0; i < FLOOD_CALLS; i++) {
		snprintf(text, AUDIT_WORD_SIZE, "%d", i);
		sums_add(sums, call, MINUTE_MS);
	}
	return sums;
}

static void invented_names_are_counted_together_until_the_minute_ends(void)
{
	char name[AUDIT_WORD_SIZE];
	struct usage_call call = { .client = "thief", .kmip_client = name };
	struct sums *sums = flood_sums(&call, name);

	sums_add(sums, &(struct usage_call){ .client = "kmip", .kmip_client = "db" }, MINUTE_MS);
	call.kmip_client = "db";
	sums_add(sums, &call, INT64_C(2) * MINUTE_MS);

	struct claim_tally tally = tally_sums(sums);
	CHECK_EQUAL(tally.sums, CLIENT_CLAIMS_MAX + 3);
	CHECK_EQUAL(tally.calls, FLOOD_CALLS + 2);
	CHECK_EQUAL(tally.exact, 2);
}

static void flood_of_one_kmip_client_leaves_room_for_the_next(void)
{
	char detail[AUDIT_WORD_SIZE];
	struct usage_call call = { .kmip_client = "array", .detail = detail, .failure = "no" };
	struct sums *sums = flood_sums(&call, detail);

	sums_add(sums, &(struct usage_call){ .kmip_client = "db", .failure = "no" }, MINUTE_MS);
	CHECK_EQUAL(tally_sums(sums).exact, 1);
}

static void invented_operations_take_a_small_share(void)
{
	char action[AUDIT_WORD_SIZE];
	struct usage_call call = { .action = action, .is_reported = true };

	struct claim_tally tally = tally_sums(flood_sums(&call, action));
	CU_ASSERT(tally.sums < SUMS_MAX / 8);
	CHECK_EQUAL(tally.calls, FLOOD_CALLS);
}

/* ---- requests */

static struct key generate_kmip_key(bool is_sensitive)
{
	struct template wanted = { .count = 0 };
	begin();
	aes_key(&wanted, true, FLAGS({ CKA_SENSITIVE, is_sensitive }, { CKA_EXTRACTABLE, true }));
	template_bytes(&wanted, CKA_CRATON_KMIP, RECORD(KMIP_ACTIVE, 1));

	struct key key = { .reply = generate_by(CKM_AES_KEY_GEN, &wanted) };
	key.ref = made_in(key.reply);
	return key;
}

static void digest_is_the_hash_of_the_value_and_no_read(void)
{
	struct key key = generate_kmip_key(false);
	uint8_t value[64], digest[64], expected[SHA256_SIZE];
	size_t size = 0;

	CHECK_EQUAL(value_of(&key.ref, CKA_VALUE, value, &size), CKR_OK);
	CU_ASSERT(talk.client.usage.has_read_secret);
	sha256(&(struct bytes){ value, size }, 1, expected);

	CHECK_EQUAL(value_of(&key.ref, CKA_CRATON_KMIP_DIGEST, digest, &size), CKR_OK);
	CHECK_EQUAL(size, SHA256_SIZE);
	CHECK_EQUAL(memcmp(digest, expected, sizeof expected), 0);
	CU_ASSERT(talk.client.usage.has_read_digest && !talk.client.usage.has_read_secret);
	reply_free(key.reply);
}

static void check_empty_digest(struct key *key)
{
	Craton__Reply *reply = read_one(&key->ref, CKA_CRATON_KMIP_DIGEST);
	CHECK_EQUAL(reply->attributes->list[0]->rv, CKR_OK);
	CHECK_EQUAL(reply->attributes->list[0]->value.len, 0);
	CU_ASSERT(!talk.client.usage.was_denied_secret);

	reply_free(reply);
	reply_free(key->reply);
}

static void closed_key_has_no_digest(void)
{
	struct key key = generate_kmip_key(true);

	check_empty_digest(&key);
}

static void log_in_with_use_rights(void)
{
	char entry[] = "client:web=use";
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	body.slot = talk.slot;
	body.allowed = (char *[]){ entry };
	body.n_allowed = 1;
	REQUEST(SLOT_ACCESS, slot_access, body);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);

	talk.client = (struct client){ .identity = { IDENTITY_CLIENT, "web" } };
	CHECK_EQUAL(talk_login(&talk, CRATON__ROLE__ROLE_USER, USER_PIN), CKR_OK);
}

static void client_that_may_only_use_a_key_gets_no_digest(void)
{
	struct key key = generate_kmip_key(false);

	log_in_with_use_rights();
	check_empty_digest(&key);
}

/* Returns true if the node counts a refused read of `key` for the KMIP client `name`. */
static bool is_refusal_counted(struct key *key, char *name)
{
	Craton__KmipClaim claim = CRATON__KMIP_CLAIM__INIT;
	Craton__GetAttributes body = CRATON__GET_ATTRIBUTES__INIT;
	claim.client = name;
	body.object = &key->ref;
	body.types = (uint64_t[]){ CKA_VALUE };
	body.n_types = 1;
	REQUEST(GET_ATTRIBUTES, get_attributes, body);
	request.kmip_claim = &claim;

	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	CU_ASSERT(!talk.client.usage.has_read_secret);
	return talk.client.usage.was_denied_secret;
}

static void claim_hides_no_read_beyond_the_rights(void)
{
	struct key key = generate_kmip_key(true);
	char name[] = "db", none[] = "";
	CU_ASSERT(!is_refusal_counted(&key, name));
	CU_ASSERT(is_refusal_counted(&key, none));

	log_in_with_use_rights();
	CU_ASSERT(is_refusal_counted(&key, name));
	reply_free(key.reply);
}

static void report_needs_a_login(void)
{
	Craton__KmipReport body = CRATON__KMIP_REPORT__INIT;
	begin();
	REQUEST(KMIP_REPORT, kmip_report, body);

	talk.ticket_size = 0;
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_USER_NOT_LOGGED_IN);
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node/kmip_trail", begin, close_house, SAY(name_stays_one_value_of_the_detail),
           SAY(label_does_not_pass_for_a_claim), SAY(only_the_whole_identifier_selects_a_record),
           SAY(invented_names_are_counted_together_until_the_minute_ends),
           SAY(flood_of_one_kmip_client_leaves_room_for_the_next),
           SAY(invented_operations_take_a_small_share),
           SAY(digest_is_the_hash_of_the_value_and_no_read), SAY(closed_key_has_no_digest),
           SAY(client_that_may_only_use_a_key_gets_no_digest),
           SAY(claim_hides_no_read_beyond_the_rights), SAY(report_needs_a_login))
