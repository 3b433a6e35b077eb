/* A sponsor gives the domain keys only to the host that the operator has confirmed, and the cluster
 * secret only after the certificate and the PIN have passed. The test plays the member's host and
 * the worker that wraps the keys. */
#include "common/base/crypto/join_code.h"
#include "common/base/text/format.h"
#include "node/enrol/sponsor.h"
#include "node/propose.h"
#include "node/reconcile/member.h"
#include "node/request/approval.h"
#include "store/approval/member_keys.h"
#include "store/audit.h"
#include "store/cluster/certificates.h"
#include "store/parts.h"
#include "tests/unit/node/asks.h"

static const struct bytes transport_key = { "a transport key", 15 },
			  other_key = { "another transport key", 21 };
static const ProtobufCBinaryData so_pin = { 6, (uint8_t *)"123456" },
				 wrong_pin = { 5, (uint8_t *)"wrong" }, nothing = { 0, NULL };

static struct {
	struct buf request, chain, reply;
	uint8_t key_hash[SHA256_SIZE]; /* the hash of the key with which it answers TLS */
	unsigned messages;             /* from the sponsor, on this connection */
	bool is_enrolled, shows_chain, refuses_keys, is_revoked;
	bool has_secret, lacks_code, is_running, has_one_key_form;
	/* "ACTION DETAIL;" for each that the trail had of this member when its last message came */
	char records[1024];
	const char *name;
} host;
static unsigned wrappings;

static void read_records(void)
{
	Craton__AuditPage *page = NULL;
	size_t size = 0;
	*host.records = '\0';
	CU_ASSERT_EQUAL_FATAL(
		directory_audit_query(
			house.node->directory,
			&(struct audit_query){ .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES },
			&page),
		ERR_OK);
	for (size_t i = 0; i < page->n_records && size < sizeof host.records; i++)
		if (strcmp(page->records[i]->label, host.name) == 0)
			size += (size_t)snprintf(host.records + size, sizeof host.records - size,
			                         "%s %s;", page->records[i]->action,
			                         page->records[i]->detail);
	craton__audit_page__free_unpacked(page, NULL);
}

#define WRAPPED(function) typeof(function) __wrap_##function
WRAPPED(introduction_probe);
WRAPPED(introduction_open);
WRAPPED(introduction_send);
WRAPPED(introduction_receive);
WRAPPED(introduction_end);
WRAPPED(sponsor_answer_by_worker);
WRAPPED(certificates_judge);
WRAPPED(approval_take);

static struct {
	bool lacks_votes;
	unsigned requests;
	char words[1024];
} approval;

CK_RV __wrap_approval_take(struct context *context, const char *act, bool is_for_each_node,
                           Craton__SpareToken *token)
{
	CU_ASSERT_FALSE(is_for_each_node);
	CHECK_EQUAL(token != NULL, context->request->body_case == BODY(SPARE_ADMIT));
	approval.requests++;
	snprintf(approval.words, sizeof approval.words, "%s", act);
	return approval.lacks_votes
	               ? context_fail(context, CRATON__FAULT__FAULT_REFUSED, "the act waits")
	               : CKR_OK;
}

enum err __wrap_introduction_probe(struct tls *tls, const struct address *address,
                                   deadline_ms deadline, bool *needs_code,
                                   struct complaint *complaint)
{
	(void)tls, (void)address, (void)deadline, (void)complaint;
	*needs_code = !host.lacks_code;
	return ERR_OK;
}

enum err __wrap_introduction_open(const struct introducer *introducer,
                                  const struct address *address, uint64_t id, const char *name,
                                  deadline_ms deadline, struct introduction *out,
                                  struct complaint *complaint)
{
	(void)introducer, (void)address, (void)deadline, (void)complaint;
	host.name = name;
	*out = (struct introduction){ .id = id, .side = INTRODUCTION_WAITS };
	if (host.is_running)
		out->side = INTRODUCTION_RUNS;

	/* The code may commit to any form of the key. */
	if (!host.has_one_key_form)
		key_forms_add(&out->key, (uint8_t[SHA256_SIZE]){ 1 });
	key_forms_add(&out->key, host.key_hash);
	host.messages = 0;
	return ERR_OK;
}

enum err __wrap_introduction_send(struct introduction *introduction, const void *data, size_t size)
{
	const struct secret *secret = house.node->cluster_secret;
	(void)introduction;
	host.messages++;
	read_records();
	host.has_secret |= memmem(data, size, secret->data, secret->size) != NULL;
	return ERR_OK;
}

enum err __wrap_introduction_receive(struct introduction *introduction, deadline_ms deadline,
                                     struct bytes *out)
{
	const struct enrol_reply reply = {
		.is_enrolled = host.messages > 1 ? !host.refuses_keys : host.is_enrolled,
		.request = { host.request.data, host.request.size },
		.certificate = { host.chain.data, host.shows_chain ? host.chain.size : 0 },
	};
	(void)introduction, (void)deadline;
	buf_reset(&host.reply);
	enrol_reply_write(&reply, &host.reply);
	*out = (struct bytes){ host.reply.data, host.reply.size };
	return ERR_OK;
}

void __wrap_introduction_end(struct introduction *introduction)
{
	(void)introduction;
}

enum err __wrap_sponsor_answer_by_worker(struct node *node, const struct enrol_request *request,
                                         const struct sponsor_terms *terms, struct buf *out,
                                         struct complaint *complaint)
{
	(void)node;
	if (!secret_equal(terms->pin.data, terms->pin.size, so_pin.data, so_pin.len))
		return complain(complaint, ERR_CONFIG, "wrong PIN");
	wrappings += request != NULL;
	buf_add(out, "wrapped keys", 12);
	return ERR_OK;
}

enum err __wrap_certificates_judge(struct directory *directory, const char *identity,
                                   const struct key_forms *key, Craton__Revocation *out)
{
	(void)directory, (void)identity;
	*out = host.is_revoked && key_forms_has(key, host.key_hash)
	               ? CRATON__REVOCATION__REVOKED_KEY
	               : CRATON__REVOCATION__NOT_REVOKED;
	return ERR_OK;
}

static void write_request(struct tls *signer, struct enrol_request request)
{
	host.is_enrolled = host.shows_chain = host.refuses_keys = host.is_revoked =
		host.has_secret = false;
	host.lacks_code = host.is_running = host.has_one_key_form = false;
	wrappings = 0;
	buf_reset(&host.request);
	enrol_request_set_key(&request, &transport_key);
	CHECK_EQUAL(enrol_request_write(signer, &request, &host.request, NULL), ERR_OK);
}

/* Gives the host a new key and a certificate for it. */
static void make_host(struct test_authority *authority, enum identity_kind kind, const char *name,
                      bool signs)
{
	struct tls *tls = test_authority_tls(authority, kind, name);
	struct tls_credentials own;
	CU_ASSERT_TRUE(tls_get_credentials(tls, &own) && pki_key_hash(own.key, host.key_hash));
	buf_reset(&host.chain);
	CHECK_EQUAL(pki_certificates_encode(own.chain, &host.chain, NULL), ERR_OK);
	tls_release_credentials(&own);
	struct enrol_request request = { .level = DOMAIN_TRUSTED };
	snprintf(request.name, sizeof request.name, "%s", name);
	write_request(signs ? tls : NULL, request);
	tls_destroy(tls);
}

/* The address is never connected to. */
static void invite(char *name)
{
	static unsigned port;
	char address[32];
	Craton__MemberAdd body = CRATON__MEMBER_ADD__INIT;
	snprintf(address, sizeof address, "127.0.0.1:%u", ++port);
	body.name = name;
	body.address = address;
	body.learner = true;
	REQUEST(MEMBER_ADD, member_add, body);
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

static bool is_admitted(const char *name)
{
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	REQUEST(MEMBER_LIST, member_list, body);
	Craton__Reply *reply = talk_ask(&talk, &request);
	bool is_found = false;
	for (size_t i = 0; i < reply->member_list->n_members; i++) {
		const Craton__Member *member = reply->member_list->members[i];
		is_found |= strcmp(member->name, name) == 0 &&
		            member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	}
	reply_free(reply);
	return is_found;
}

static Craton__Fault send_admission(char *name, Craton__MemberAdmit body)
{
	Craton__Fault fault;
	body.name = name;
	REQUEST(MEMBER_ADMIT, member_admit, body);
	talk_rv(&talk, &request, &fault);
	CHECK_EQUAL(is_admitted(name), fault == CRATON__FAULT__FAULT_NONE);
	if (fault != CRATON__FAULT__FAULT_NONE && approval.lacks_votes)
		CHECK_EQUAL(host.messages, 1);
	else if (fault != CRATON__FAULT__FAULT_NONE && !host.refuses_keys)
		CHECK_EQUAL(wrappings + host.has_secret, 0);
	return fault;
}

static Craton__Fault admit_by_fingerprint(char *name, const struct bytes *confirmed_key)
{
	uint8_t digest[SHA256_SIZE];
	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	if (confirmed_key) {
		sha256(confirmed_key, 1, digest);
		body.transport_key = (ProtobufCBinaryData){ sizeof digest, digest };
	}
	body.so_pin = so_pin;
	return send_admission(name, body);
}

/* The code that the host would show now. */
static struct secret *make_code(const char *name, const char *level, const struct bytes *key)
{
	uint8_t digest[SHA256_SIZE];
	sha256(key, 1, digest);
	return join_code_create(&(struct join_offer){ name,
	                                              level,
	                                              { host.key_hash, SHA256_SIZE },
	                                              { digest, *level ? SHA256_SIZE : 0 } });
}

/* Destroys the code. */
static Craton__Fault admit_by_code(char *name, struct secret *code, ProtobufCBinaryData pin,
                                   bool gives_chain)
{
	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	body.so_pin = pin;
	body.code = (ProtobufCBinaryData){ code->size, code->data };
	body.certificate = gives_chain ? (ProtobufCBinaryData){ host.chain.size, host.chain.data }
	                               : nothing;
	Craton__Fault fault = send_admission(name, body);
	secret_destroy(code);
	return fault;
}

static void keys_are_wrapped_only_for_the_confirmed_transport_key(void)
{
	invite("b");
	make_host(house.authority, IDENTITY_NODE, "b", true);
	CHECK_EQUAL(admit_by_fingerprint("b", &other_key), CRATON__FAULT__FAULT_NOT_SERVING);
	CHECK_EQUAL(admit_by_fingerprint("b", NULL), CRATON__FAULT__FAULT_NOT_SERVING);
	CHECK_EQUAL(admit_by_fingerprint("b", &transport_key), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(wrappings, 1);
	CU_ASSERT_FALSE(host.has_secret);
}

static void keys_are_wrapped_only_for_a_request_that_the_member_has_signed(void)
{
	struct test_authority *foreign = test_authority_create();
	invite("c");
	make_host(house.authority, IDENTITY_NODE, "other", true);
	CHECK_EQUAL(admit_by_fingerprint("c", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	make_host(house.authority, IDENTITY_ADMIN, "c", true);
	CHECK_EQUAL(admit_by_fingerprint("c", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	make_host(foreign, IDENTITY_NODE, "c", true);
	CHECK_EQUAL(admit_by_fingerprint("c", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	make_host(house.authority, IDENTITY_NODE, "c", false);
	CHECK_EQUAL(admit_by_fingerprint("c", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	test_authority_destroy(foreign);
}

static void member_is_not_admitted_before_its_token_holds_the_keys(void)
{
	Craton__MemberMeet body = CRATON__MEMBER_MEET__INIT;
	body.name = "d";
	REQUEST(MEMBER_MEET, member_meet, body);
	invite("d");
	make_host(house.authority, IDENTITY_NODE, "d", true);
	CHECK_EQUAL(talk_rv(&talk, &request, NULL), CKR_OK);
	CU_ASSERT_FALSE(is_admitted("d"));
	host.refuses_keys = true;
	CHECK_EQUAL(admit_by_fingerprint("d", &transport_key), CRATON__FAULT__FAULT_REFUSED);
}

static void invite_late(void *name)
{
	invite(name);
}

static void sponsor_catches_up_before_it_misses_a_member(void)
{
	make_host(house.authority, IDENTITY_NODE, "late", true);
	CHECK_EQUAL(admit_by_fingerprint("late", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	fake_with_barrier(invite_late, "late");
	CHECK_EQUAL(admit_by_fingerprint("late", &transport_key), CRATON__FAULT__FAULT_NONE);
}

static void revoked_node_is_not_enrolled(void)
{
	invite("e");
	make_host(house.authority, IDENTITY_NODE, "e", true);
	host.is_revoked = true;
	CHECK_EQUAL(admit_by_fingerprint("e", &transport_key), CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(admit_by_code("e", make_code("e", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	host.is_enrolled = true;
	CHECK_EQUAL(admit_by_fingerprint("e", NULL), CRATON__FAULT__FAULT_REFUSED);
}

static void host_that_knows_the_code_of_another_is_refused(void)
{
	invite("f");
	make_host(house.authority, IDENTITY_NODE, "f", false);
	struct secret *code_of_other_key = make_code("f", "trusted", &transport_key);
	make_host(house.authority, IDENTITY_NODE, "f", false);
	CHECK_EQUAL(admit_by_code("f", code_of_other_key, so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(admit_by_code("f", make_code("f", "trusted", &other_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(admit_by_code("f", make_code("f", "user", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(admit_by_code("f", make_code("g", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(admit_by_code("f", make_code("f", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_TRUE(host.has_secret);
}

static void cluster_secret_needs_a_node_certificate_for_the_key_of_the_host(void)
{
	struct test_authority *foreign = test_authority_create();
	invite("g");
	make_host(foreign, IDENTITY_NODE, "g", false);
	CHECK_EQUAL(admit_by_code("g", make_code("g", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	make_host(house.authority, IDENTITY_CLIENT, "g", false);
	CHECK_EQUAL(admit_by_code("g", make_code("g", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	make_host(house.authority, IDENTITY_NODE, "g", false);
	CHECK_EQUAL(admit_by_code("g", make_code("g", "trusted", &transport_key), so_pin, false),
	            CRATON__FAULT__FAULT_REFUSED);
	host.shows_chain = true;
	host.key_hash[0] ^= 1;
	CHECK_EQUAL(admit_by_code("g", make_code("g", "trusted", &transport_key), so_pin, false),
	            CRATON__FAULT__FAULT_REFUSED);
	host.key_hash[0] ^= 1;
	CHECK_EQUAL(admit_by_code("g", make_code("g", "trusted", &transport_key), so_pin, false),
	            CRATON__FAULT__FAULT_NONE);
	test_authority_destroy(foreign);
}

static void cluster_secret_needs_the_pin_even_if_the_token_holds_the_keys(void)
{
	invite("h");
	make_host(house.authority, IDENTITY_NODE, "h", false);
	CHECK_EQUAL(admit_by_code("h", make_code("h", "trusted", &transport_key), wrong_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	host.is_enrolled = true;
	CHECK_EQUAL(admit_by_code("h", make_code("h", "", &transport_key), wrong_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(admit_by_code("h", make_code("h", "", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_TRUE(host.has_secret);
	CHECK_EQUAL(wrappings, 0);
}

/* The request names no fingerprint: the code commits to the host's. */
static void keys_and_cluster_secret_are_in_the_trail_before_they_are_sent(void)
{
	uint8_t digest[SHA256_SIZE];
	char wanted[512];
	invite("i");
	make_host(house.authority, IDENTITY_NODE, "i", false);
	host.refuses_keys = true;
	CHECK_EQUAL(admit_by_code("i", make_code("i", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	sha256(&transport_key, 1, digest);
	snprintf(wanted, sizeof wanted, "token.admit fingerprint=%s;",
	         hex_format(digest, SHA256_SIZE).text);
	CU_ASSERT_PTR_NOT_NULL(strstr(host.records, wanted));
	snprintf(wanted, sizeof wanted, "member.secret key_hash=%s address=127.0.0.1:",
	         hex_format((uint8_t[SHA256_SIZE]){ 1 }, SHA256_SIZE).text);
	CU_ASSERT_PTR_NOT_NULL(strstr(host.records, wanted));
}

static void member_out_of_contact_calls_no_host_for_a_certificate(void)
{
	invite("j");
	make_host(house.authority, IDENTITY_NODE, "j", true);
	struct identity root = talk.client.identity;
	talk.client.identity = (struct identity){ IDENTITY_ADMIN, "bob" };
	fake_majority(false);
	CHECK_EQUAL(admit_by_fingerprint("j", &transport_key), CRATON__FAULT__FAULT_NO_MAJORITY);
	fake_majority(true);
	CHECK_EQUAL(admit_by_fingerprint("j", &transport_key), CRATON__FAULT__FAULT_NONE);
	talk.client.identity = root;
}

static void joining_host_gets_nothing_before_one_approval_that_names_its_keys(void)
{
	char words[sizeof approval.words];
	invite("k");
	make_host(house.authority, IDENTITY_NODE, "k", false);
	approval.lacks_votes = true;
	approval.requests = 0;
	CHECK_EQUAL(admit_by_code("k", make_code("k", "trusted", &transport_key), wrong_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(approval.requests, 0);
	CHECK_EQUAL(admit_by_code("k", make_code("k", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(approval.words, "admit the member \"k\" (id "));
	CU_ASSERT_PTR_NOT_NULL(
		strstr(approval.words,
	               ", and give the domain keys at level trusted to the transport key c399"));
	CU_ASSERT_PTR_NOT_NULL(
		strstr(approval.words, ", and give the cluster secret to the TLS key 0100"));
	memcpy(words, approval.words, sizeof words);
	approval.lacks_votes = false;
	CHECK_EQUAL(admit_by_code("k", make_code("k", "trusted", &transport_key), so_pin, true),
	            CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_STRING_EQUAL(approval.words, words);
	CHECK_EQUAL(approval.requests, 2);
}

static void host_that_needs_no_keys_is_admitted_only_with_an_approval(void)
{
	invite("l");
	make_host(house.authority, IDENTITY_NODE, "l", true);
	host.is_enrolled = approval.lacks_votes = true;
	CHECK_EQUAL(admit_by_fingerprint("l", NULL), CRATON__FAULT__FAULT_REFUSED);
	approval.lacks_votes = false;
	CHECK_EQUAL(admit_by_fingerprint("l", NULL), CRATON__FAULT__FAULT_NONE);
}

static Craton__Fault admit_spare(ProtobufCBinaryData pin)
{
	Craton__Fault fault;
	Craton__SpareAdmit body = CRATON__SPARE_ADMIT__INIT;
	body.request = (ProtobufCBinaryData){ host.request.size, host.request.data };
	body.so_pin = pin;
	REQUEST(SPARE_ADMIT, spare_admit, body);
	talk_rv(&talk, &request, &fault);
	return fault;
}

static void spare_token_gets_keys_only_with_the_pin(void)
{
	write_request(NULL, (struct enrol_request){ .name = "node", .level = DOMAIN_TRUSTED });
	CHECK_EQUAL(admit_spare(so_pin), CRATON__FAULT__FAULT_REFUSED);
	CHECK_EQUAL(wrappings, 0);
	write_request(NULL, (struct enrol_request){
				    .name = "safe", .is_spare = true, .level = DOMAIN_TRUSTED });
	CHECK_EQUAL(admit_spare(nothing), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(wrappings, 0);
	CHECK_EQUAL(admit_spare(so_pin), CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(wrappings, 1);
}

/* ---- members that were admitted earlier */

#define OLD_ID 2

static void begin_with_old_member(bool is_witness)
{
	house_renew(&house);
	begin();
	invite("old");
	CHECK_EQUAL(member_admitted(house.node, OLD_ID, is_witness, NULL, deadline_in(PATIENCE_MS)),
	            ERR_OK);
	make_host(house.authority, IDENTITY_NODE, "old", true);
	host.has_one_key_form = true;
}

static void check_reply(Craton__Request *request, Craton__Fault fault, const char *part)
{
	Craton__Reply *reply = talk_ask(&talk, request);
	CHECK_EQUAL(reply->fault, fault);
	if (reply->fault != fault || !strstr(reply->complaint, part))
		CU_ASSERT_STRING_EQUAL(reply->complaint, part);
	reply_free(reply);
}

static ProtobufCBinaryData hash_transport_key(void)
{
	static uint8_t digest[SHA256_SIZE];
	sha256(&transport_key, 1, digest);
	return (ProtobufCBinaryData){ sizeof digest, digest };
}

static void witness_that_returns_with_a_token_gets_no_keys(void)
{
	Craton__MemberAdmit body = CRATON__MEMBER_ADMIT__INIT;
	body.name = "old";
	body.transport_key = hash_transport_key();
	body.so_pin = so_pin;
	REQUEST(MEMBER_ADMIT, member_admit, body);

	begin_with_old_member(true);
	check_reply(&request, CRATON__FAULT__FAULT_REFUSED, "is a witness");
	CHECK_EQUAL(wrappings, 0);

	begin_with_old_member(false);
	check_reply(&request, CRATON__FAULT__FAULT_NONE, "");
	CHECK_EQUAL(wrappings, 1);
}

static Craton__MemberReplace replacement;

static void reset_replacement(void)
{
	static uint8_t code[JOIN_CODE_SIZE];
	struct secret *shown = make_code("old", "trusted", &transport_key);
	memcpy(code, shown->data, sizeof code);
	secret_destroy(shown);

	craton__member_replace__init(&replacement);
	replacement.name = "old";
	replacement.address = "127.0.0.1:999";
	replacement.old_id = OLD_ID;
	replacement.code = (ProtobufCBinaryData){ sizeof code, code };
	replacement.tls_key = (ProtobufCBinaryData){ SHA256_SIZE, host.key_hash };
	replacement.transport_key = hash_transport_key();
	replacement.certificate = (ProtobufCBinaryData){ host.chain.size, host.chain.data };
}

static void begin_replacement(void)
{
	begin_with_old_member(false);
	reset_replacement();
}

/* Sends the replacement, and then undoes the test's alterations of it. */
static void check_replacement(Craton__Fault fault, const char *part)
{
	REQUEST(MEMBER_REPLACE, member_replace, replacement);
	check_reply(&request, fault, part);
	CHECK_EQUAL(directory_has_removed(house.node->directory, OLD_ID),
	            fault == CRATON__FAULT__FAULT_NONE);
	reset_replacement();
}

static void replacement_needs_the_confirmed_member_and_keys(void)
{
	uint8_t other_hash[SHA256_SIZE] = { 2 };
	begin_replacement();

	replacement.name = "unknown";
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "has no member unknown");
	replacement.code.len--;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "the code has an unknown form");
	replacement.certificate = nothing;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "has no certificate");
	replacement.old_id++;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "another command has replaced");
	replacement.tls_key.data = other_hash;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "has other keys");
	replacement.transport_key.data = other_hash;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "has other keys");

	check_replacement(CRATON__FAULT__FAULT_NONE, "");
}

static void replacement_needs_room_in_the_list_of_certificates(void)
{
	begin_replacement();
	house.node->directory->certificates += CERTIFICATES_ROOT_MAX;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "list of certificates is full");

	house.node->directory->certificates -= CERTIFICATES_ROOT_MAX;
	check_replacement(CRATON__FAULT__FAULT_NONE, "");
}

static void replacement_is_refused_while_either_host_runs_a_node(void)
{
	begin_replacement();
	host.is_running = true;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "still answers");

	host.lacks_code = true;
	replacement.is_trial = true;
	check_replacement(CRATON__FAULT__FAULT_REFUSED, "already runs");

	host.is_running = host.lacks_code = false;
	check_replacement(CRATON__FAULT__FAULT_NONE, "");
}

static void promote_old_member(void *unused)
{
	(void)unused;
	struct talk other = talk;
	Craton__MemberPromote body = CRATON__MEMBER_PROMOTE__INIT;
	body.name = "old";
	REQUEST(MEMBER_PROMOTE, member_promote, body);
	CHECK_EQUAL(talk_rv(&other, &request, NULL), CKR_OK);
}

static void end_majority(void *unused)
{
	(void)unused;
	fake_majority(false);
}

static void replacement_that_is_not_committed_fails(void)
{
	begin_replacement();
	fake_before_next(promote_old_member, NULL);
	check_replacement(CRATON__FAULT__FAULT_BUSY, "another command is changing");

	fake_before_next(end_majority, NULL);
	check_replacement(CRATON__FAULT__FAULT_NO_MAJORITY, "");
	replacement.is_trial = true;
	check_replacement(CRATON__FAULT__FAULT_NO_MAJORITY, "");
	fake_majority(true);
}

typeof(certificates_judge) __real_certificates_judge;

static void replacement_revokes_the_published_key_of_an_unseen_member(void)
{
	struct member_keys keys = { 0 };
	struct buf record;
	begin_replacement();
	key_forms_add(&keys.present, (uint8_t[SHA256_SIZE]){ 3 });
	buf_init(&record, SETTING_SIZE_MAX);
	CU_ASSERT_TRUE(member_keys_pack(&keys, &record));
	CHECK_EQUAL(node_publish_record(house.node, SETTING_MEMBER_KEYS, OLD_ID, &record,
	                                &(bool){ false }),
	            ERR_OK);
	buf_finish(&record);

	Craton__Revocation revocation;
	check_replacement(CRATON__FAULT__FAULT_NONE, "");
	CHECK_EQUAL(
		__real_certificates_judge(house.node->directory, "", &keys.present, &revocation),
		ERR_OK);
	CHECK_EQUAL(revocation, CRATON__REVOCATION__REVOKED_KEY);
}

static void start_node(void)
{
	buf_init(&host.request, ENROL_TEXT_SIZE_MAX);
	buf_init(&host.chain, ENROL_TEXT_SIZE_MAX);
	buf_init(&host.reply, INTRODUCTION_SIZE_MAX);
	begin();
}

static void stop_node(void)
{
	house_close(&house);
	buf_finish(&host.request);
	buf_finish(&host.chain);
	buf_finish(&host.reply);
}

TESTS_WITH("node: admission", start_node, stop_node,
           SAY(keys_are_wrapped_only_for_the_confirmed_transport_key),
           SAY(keys_are_wrapped_only_for_a_request_that_the_member_has_signed),
           SAY(member_is_not_admitted_before_its_token_holds_the_keys),
           SAY(sponsor_catches_up_before_it_misses_a_member), SAY(revoked_node_is_not_enrolled),
           SAY(host_that_knows_the_code_of_another_is_refused),
           SAY(cluster_secret_needs_a_node_certificate_for_the_key_of_the_host),
           SAY(cluster_secret_needs_the_pin_even_if_the_token_holds_the_keys),
           SAY(keys_and_cluster_secret_are_in_the_trail_before_they_are_sent),
           SAY(member_out_of_contact_calls_no_host_for_a_certificate),
           SAY(joining_host_gets_nothing_before_one_approval_that_names_its_keys),
           SAY(host_that_needs_no_keys_is_admitted_only_with_an_approval),
           SAY(spare_token_gets_keys_only_with_the_pin),
           SAY(witness_that_returns_with_a_token_gets_no_keys),
           SAY(replacement_needs_the_confirmed_member_and_keys),
           SAY(replacement_is_refused_while_either_host_runs_a_node),
           SAY(replacement_that_is_not_committed_fails),
           SAY(replacement_revokes_the_published_key_of_an_unseen_member),
           SAY(replacement_needs_room_in_the_list_of_certificates))
