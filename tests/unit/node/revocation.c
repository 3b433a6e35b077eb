/* Open connections follow revocations, the authority's file and the clock. The clock stands still,
 * so the watchdog runs only where a test moves it. */
#include "node/propose.h"
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/node/doors.h"
#include "common/wire/transport/revoked_keys.h"
#include <openssl/x509.h>
#include <stdio.h>
#include <time.h>

#define HOUR_S 3600
#define WATCHDOG_MS 200

static struct channel *connect_with(struct tls *tls)
{
	struct channel *channel = connect_to(
		&(struct address){ .host = "127.0.0.1", .port = (uint16_t)tls_port }, tls);
	CU_ASSERT_EQUAL_FATAL(hello(channel), ERR_OK);
	stepped_clock_settle();
	return channel;
}

struct test_client {
	struct tls *tls;
	struct channel *channel;
};

static struct test_client connect_as(enum identity_kind kind, const char *name)
{
	struct tls *tls = test_authority_tls(house.authority, kind, name);
	return (struct test_client){ tls, connect_with(tls) };
}

static void close_client(struct test_client client)
{
	channel_close(client.channel);
	tls_destroy(client.tls);
}

/* NULL if the connection has ended. */
static Craton__Reply *send_request(struct channel *channel, Craton__Request *request)
{
	Craton__Reply *reply = NULL;
	struct id id = id_random();
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	(void)call(channel, request, PATIENCE_MS, DEADLINE_NEVER, &reply);
	request->request_id = (ProtobufCBinaryData){ 0, NULL };
	return reply;
}

static bool get_slot_list(struct channel *channel)
{
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.slot_list = &body;
	Craton__Reply *reply = send_request(channel, &request);
	bool has_reply = reply != NULL;
	reply_free(reply);
	return has_reply;
}

/* Over `channel`, or as root if that is NULL. */
static Craton__Fault send_certificate(struct channel *channel, Craton__Request__BodyCase kind,
                                      Craton__CertificateInfo *certificate)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	struct talk talk;
	request.body_case = kind;
	request.certificate_revoke = certificate; /* a union with certificate_record */
	talk_begin(&talk, &house, 0);
	Craton__Reply *reply = channel ? send_request(channel, &request)
	                               : talk_ask(&talk, &request);
	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	Craton__Fault fault = reply->fault;
	reply_free(reply);
	return fault;
}

static Craton__Fault revoke_over(struct channel *channel, char *identity)
{
	Craton__CertificateInfo target = CRATON__CERTIFICATE_INFO__INIT;
	target.identity = identity;
	return send_certificate(channel, CRATON__REQUEST__BODY_CERTIFICATE_REVOKE, &target);
}

static void revoke_identity(void *identity)
{
	CU_ASSERT_EQUAL(revoke_over(NULL, identity), CRATON__FAULT__FAULT_NONE);
}

static Craton__Fault record_tls(struct tls *tls)
{
	struct tls_credentials credentials;
	struct certificate_summary summary;
	CU_ASSERT_TRUE_FATAL(tls_get_credentials(tls, &credentials) &&
	                     certificate_summarise(sk_X509_value(credentials.chain, 0), &summary));
	tls_release_credentials(&credentials);
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	return send_certificate(NULL, CRATON__REQUEST__BODY_CERTIFICATE_RECORD, &entry);
}

static Craton__Reply *exchange_hello(struct tls *tls)
{
	struct channel *channel = connect_to(
		&(struct address){ .host = "127.0.0.1", .port = (uint16_t)tls_port }, tls);
	Craton__Reply *reply = NULL;
	CU_ASSERT_EQUAL_FATAL(call_hello_for_reply(channel, "test", DEADLINE_NEVER, &reply),
	                      ERR_OK);
	channel_close(channel);
	return reply;
}

static void check_hello(struct tls *tls, Craton__Revocation expected)
{
	Craton__Reply *reply = exchange_hello(tls);
	CU_ASSERT_EQUAL(reply->revocation, expected);
	CU_ASSERT_EQUAL(call_judge_hello(reply),
	                expected == CRATON__REVOCATION__NOT_REVOKED ? ERR_OK : ERR_REFUSED);
	reply_free(reply);
}

/* ---- revocation */

static void revocation_ends_the_connections_of_that_client_only(void)
{
	doors_open(0, 0);
	struct test_client web = connect_as(IDENTITY_CLIENT, "web"),
			   shop = connect_as(IDENTITY_CLIENT, "shop");
	revoke_identity("client:web");
	CU_ASSERT_EQUAL(fake_settled(), consensus_applied(house.node->consensus));
	CU_ASSERT_FALSE(get_slot_list(web.channel));
	CU_ASSERT_TRUE(get_slot_list(shop.channel));
	close_client(web);
	close_client(shop);
	doors_close();
}

static void watchdog_closes_an_idle_connection_after_its_revocation(void)
{
	doors_open(0, 0);
	struct test_client idle = connect_as(IDENTITY_CLIENT, "idle");
	revoke_identity("client:idle");
	AWAIT_STEPPING("the connection ends", WATCHDOG_MS, !channel_is_idle(idle.channel));
	close_client(idle);
	doors_close();
}

static void revoked_name_returns_with_a_new_recorded_key_only(void)
{
	doors_open(0, 0);
	struct test_client old = connect_as(IDENTITY_CLIENT, "back");
	struct tls *later = test_authority_tls(house.authority, IDENTITY_CLIENT, "back");
	revoke_identity("client:back");
	/* it was never recorded, but connected */
	check_hello(old.tls, CRATON__REVOCATION__REVOKED_KEY);
	check_hello(later, CRATON__REVOCATION__REVOKED_IDENTITY);
	CU_ASSERT_EQUAL(record_tls(old.tls), CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_EQUAL(record_tls(later), CRATON__FAULT__FAULT_NONE);
	check_hello(later, CRATON__REVOCATION__NOT_REVOKED);
	tls_destroy(later);
	close_client(old);
	doors_close();
}

static void request_is_refused_if_the_node_learns_of_the_revocation_while_it_catches_up(void)
{
	doors_open(0, 0);
	struct test_client late = connect_as(IDENTITY_ADMIN, "late");
	Craton__CertificateInfo target = CRATON__CERTIFICATE_INFO__INIT;
	target.identity = "client:bystander";
	unsigned proposals = fake_proposals();
	fake_with_barrier(revoke_identity, "admin:late");
	CU_ASSERT_EQUAL(
		send_certificate(late.channel, CRATON__REQUEST__BODY_CERTIFICATE_REVOKE, &target),
		CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_EQUAL(fake_proposals(), proposals + 1);
	close_client(late);
	doors_close();
}

static void mutation_that_commits_after_the_revocation_has_no_effect_and_no_reply(void)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.name = "minority";
	body.value = "refuse";
	request.body_case = CRATON__REQUEST__BODY_CLUSTER_SET;
	request.cluster_set = &body;
	doors_open(0, 0);
	struct test_client slow = connect_as(IDENTITY_ADMIN, "slow");
	fake_before_next(revoke_identity, "admin:slow");
	Craton__Reply *reply = send_request(slow.channel, &request);
	CU_ASSERT_PTR_NULL(reply);
	CU_ASSERT_EQUAL(atomic_load(&house.node->settings.minority), MINORITY_SERVE);
	reply_free(reply);
	close_client(slow);
	doors_close();
}

static void administrator_who_revokes_their_own_certificate_gets_the_reply(void)
{
	doors_open(0, 0);
	struct test_client alice = connect_as(IDENTITY_ADMIN, "alice");
	struct channel *root = welcome();
	CU_ASSERT_EQUAL(revoke_over(alice.channel, "admin:alice"), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_FALSE(is_served(alice.channel));
	CU_ASSERT_TRUE(is_served(root));
	channel_close(root);
	close_client(alice);
	doors_close();
}

/* ---- the authority and the clock */

static void reload_authority(const char *file)
{
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL(tls_reload(house.node->tls, file, house.config.certificate_file,
	                           house.config.key_file, NULL, &complaint),
	                ERR_OK);
}

static void append_file(FILE *out, const char *path)
{
	FILE *in = fopen(path, "r");
	CU_ASSERT_PTR_NOT_NULL_FATAL(in);
	for (int byte; (byte = fgetc(in)) != EOF;)
		fputc(byte, out);
	fclose(in);
}

/* The node trusts a second authority as well, and a client of that one is connected. */
static struct test_client connect_under(struct test_authority *second, long until_s)
{
	struct test_client client;
	struct complaint complaint = { "" };
	FILE *both = fopen(house_file(&house, "both.pem"), "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(both);
	append_file(both, house.config.authority_file);
	append_file(both, test_authority_file(second, "authority", "crt"));
	fclose(both);
	reload_authority(house_file(&house, "both.pem"));
	test_authority_issue(second, "client",
	                     &(struct test_certificate){ .uris = { "craton:client:second" },
	                                                 .from_s = -HOUR_S,
	                                                 .until_s = until_s });
	CU_ASSERT_EQUAL_FATAL(tls_create(house_file(&house, "both.pem"),
	                                 test_authority_file(second, "client", "crt"),
	                                 test_authority_file(second, "client", "key"), NULL,
	                                 &client.tls, &complaint),
	                      ERR_OK);
	client.channel = connect_with(client.tls);
	return client;
}

/* Certificates are dated by the real clock. */
static long count_seconds_until(long stepped_s)
{
	return (long)(clock_wall_ms() / 1000 - time(NULL)) + stepped_s;
}

static void client_of_a_withdrawn_authority_is_out_after_the_reload(void)
{
	struct test_authority *second = test_authority_create();
	doors_open(0, 0);
	struct test_client gone = connect_under(second, count_seconds_until(HOUR_S)),
			   kept = connect_as(IDENTITY_CLIENT, "kept");
	CU_ASSERT_TRUE(get_slot_list(gone.channel));
	reload_authority(house.config.authority_file);
	CU_ASSERT_FALSE(get_slot_list(gone.channel));
	CU_ASSERT_TRUE(get_slot_list(kept.channel));
	close_client(gone);
	close_client(kept);
	doors_close();
	test_authority_destroy(second);
}

static void check_expiry(long authority_s, long client_s)
{
	struct test_authority *second = test_authority_create();
	doors_open(0, 0);
	test_authority_renew(second, count_seconds_until(authority_s));
	struct test_client client = connect_under(second, count_seconds_until(client_s));
	stepped_clock_advance(HOUR_S * 1000LL / 2);
	CU_ASSERT_TRUE(get_slot_list(client.channel));
	stepped_clock_advance(HOUR_S * 1000LL);
	CU_ASSERT_FALSE(get_slot_list(client.channel));
	reload_authority(house.config.authority_file);
	close_client(client);
	doors_close();
	test_authority_destroy(second);
}

static void connection_ends_when_its_certificate_expires(void)
{
	check_expiry(10L * HOUR_S, HOUR_S);
}

static void connection_ends_when_its_authority_expires(void)
{
	check_expiry(HOUR_S, 10L * HOUR_S);
}

/* ---- nodes */

static void revocation_that_would_lose_the_majority_is_refused(void)
{
	struct certificate_summary own;
	doors_open(0, 0);
	CU_ASSERT_TRUE_FATAL(certificate_summarise_own(house.node->tls, &own));
	Craton__CertificateInfo key = certificate_summary_message(&own);
	CU_ASSERT_EQUAL(revoke_over(NULL, "node:a"), CRATON__FAULT__FAULT_REFUSED);
	CU_ASSERT_EQUAL(send_certificate(NULL, CRATON__REQUEST__BODY_CERTIFICATE_REVOKE, &key),
	                CRATON__FAULT__FAULT_REFUSED);
	own.key[0] ^= 1;
	key.forms.len = 0;
	CU_ASSERT_EQUAL(send_certificate(NULL, CRATON__REQUEST__BODY_CERTIFICATE_REVOKE, &key),
	                CRATON__FAULT__FAULT_NONE);
	fake_peer(2, "b");
	CU_ASSERT_EQUAL(revoke_over(NULL, "node:b"), CRATON__FAULT__FAULT_REFUSED);
	fake_peer(0, "");
	doors_close();
}

static void peer_under_a_revoked_name_is_heard_only_as_a_successor_out_of_contact(void)
{
	Craton__Member member = CRATON__MEMBER__INIT;
	struct certificate_summary unknown = { .identity = "node:p",
		                               .key = { 1 },
		                               .forms = { 1, { { 1 } } } };
	struct certificate_summary known = { .identity = "node:p",
		                             .key = { 2 },
		                             .forms = { 1, { { 2 } } } };
	Craton__CertificateInfo entry = certificate_summary_message(&known);
	struct member_event event;
	member.id = 7;
	member.name = "p";
	member.address = "p:1";
	doors_open(0, 0);
	member_event_init(&event, &member, 0, 0);
	CU_ASSERT_EQUAL(node_propose(house.node, NULL, &event.event, DEADLINE_NEVER), ERR_OK);
	send_certificate(NULL, CRATON__REQUEST__BODY_CERTIFICATE_RECORD, &entry);
	CU_ASSERT_EQUAL(trust_judge_peer(house.node, 7, &unknown, true), PEER_ACCEPTED);
	revoke_identity("node:p");
	CU_ASSERT_EQUAL(trust_judge_peer(house.node, 8, &known, false), PEER_REVOKED);
	CU_ASSERT_EQUAL(trust_judge_peer(house.node, 8, &unknown, true), PEER_REVOKED);
	CU_ASSERT_EQUAL(trust_judge_peer(house.node, 7, &unknown, false), PEER_REFUSED);
	CU_ASSERT_EQUAL(trust_judge_peer(house.node, 8, &unknown, false), PEER_PROVISIONAL);
	doors_close();
}

static void client_learns_revoked_keys_of_nodes_and_excludes_open_channels(void)
{
	struct certificate_summary other = { .identity = "node:q", .key = { 9 } }, own;
	Craton__CertificateInfo target = certificate_summary_message(&other);
	doors_open(0, 0);
	send_certificate(NULL, CRATON__REQUEST__BODY_CERTIFICATE_REVOKE, &target);
	struct test_client client = connect_as(IDENTITY_CLIENT, "learner");
	struct channel *second = connect_with(client.tls);
	Craton__Reply *reply = exchange_hello(client.tls);
	CU_ASSERT_PTR_NOT_NULL(
		memmem(reply->revoked_keys.data, reply->revoked_keys.len, other.key, SHA256_SIZE));
	CU_ASSERT_FALSE(revoked_keys_check_peer(client.channel));
	CU_ASSERT_TRUE(certificate_summarise_own(house.node->tls, &own));
	revoked_keys_learn(second, &(ProtobufCBinaryData){ SHA256_SIZE, own.key });
	CU_ASSERT_TRUE(revoked_keys_check_peer(client.channel));
	reply_free(reply);
	channel_close(second);
	close_client(client);
	doors_close();
}

static void backup_role_gets_a_status_without_details(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.wants_events = true;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	doors_open(0, 0);
	struct test_client nightly = connect_as(IDENTITY_BACKUP, "nightly");
	Craton__Reply *reply = send_request(nightly.channel, &request);
	CU_ASSERT_PTR_NOT_NULL_FATAL(reply);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	CU_ASSERT_STRING_EQUAL(reply->status->state, "serving");
	CU_ASSERT_STRING_EQUAL(reply->status->token_label, "");
	CU_ASSERT_EQUAL(reply->status->n_counters + reply->status->n_events, 0);
	reply_free(reply);
	close_client(nightly);
	doors_close();
}

TESTS_WITH("node: revocation", NULL, the_end,
           SAY(revocation_ends_the_connections_of_that_client_only),
           SAY(watchdog_closes_an_idle_connection_after_its_revocation),
           SAY(revoked_name_returns_with_a_new_recorded_key_only),
           SAY(request_is_refused_if_the_node_learns_of_the_revocation_while_it_catches_up),
           SAY(mutation_that_commits_after_the_revocation_has_no_effect_and_no_reply),
           SAY(administrator_who_revokes_their_own_certificate_gets_the_reply),
           SAY(client_of_a_withdrawn_authority_is_out_after_the_reload),
           SAY(connection_ends_when_its_certificate_expires),
           SAY(connection_ends_when_its_authority_expires),
           SAY(revocation_that_would_lose_the_majority_is_refused),
           SAY(peer_under_a_revoked_name_is_heard_only_as_a_successor_out_of_contact),
           SAY(client_learns_revoked_keys_of_nodes_and_excludes_open_channels),
           SAY(backup_role_gets_a_status_without_details))
