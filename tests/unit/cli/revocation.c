/* The operand of `craton certificate revoke`, and when the command asks first. */
#include "tools/cli/certificate/revocation.h"
#include "tests/check.h"
#include "tests/support/fake_node.h"
#include "tests/unit/cli/fake_renewal.h"
#include "tests/unit/cli/runner.h"
#include "tools/cli/certificate/renew_private.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NOW_MS 1000
#define CERTIFICATES_MAX 8

static struct certificate_summary summaries[CERTIFICATES_MAX];
static Craton__CertificateInfo messages[CERTIFICATES_MAX], *entries[CERTIFICATES_MAX],
	*nodes[CERTIFICATES_MAX];
static Craton__CertificateListReply list;
static Craton__Reply reply;
static struct certificate_inventory inventory;

static void clear_cluster(void)
{
	free(inventory.rows);
	inventory = (struct certificate_inventory){ .replies = { &reply } };
	list = (Craton__CertificateListReply){ .entries = entries, .nodes = nodes };
	reply.certificate_list = &list;
}

/* The key hash is the byte `key` throughout, and the serial 0x0A and `serial`. */
static struct certificate_summary make_summary(const char *identity, uint8_t key, uint8_t serial)
{
	struct certificate_summary summary = { .serial = { 0x0a, serial },
		                               .serial_size = 2,
		                               .expires_ms = NOW_MS + 1 };
	snprintf(summary.identity, sizeof summary.identity, "%s", identity);
	memset(summary.key, key, sizeof summary.key);
	key_forms_add(&summary.forms, summary.key);
	return summary;
}

static Craton__CertificateInfo *add_message(const char *identity, uint8_t key, uint8_t serial)
{
	size_t i = list.n_entries + list.n_nodes;
	summaries[i] = make_summary(identity, key, serial);
	messages[i] = certificate_summary_message(&summaries[i]);
	return &messages[i];
}

static Craton__CertificateInfo *add_entry(const char *identity, uint8_t key, uint8_t serial)
{
	Craton__CertificateInfo *entry = add_message(identity, key, serial);
	return entries[list.n_entries++] = entry;
}

static void add_node(const char *identity, uint8_t key, uint8_t serial)
{
	Craton__CertificateInfo *node = add_message(identity, key, serial);
	nodes[list.n_nodes++] = node;
}

static void merge_inventory(void)
{
	free(inventory.rows);
	CU_ASSERT_EQUAL_FATAL(inventory_merge(&inventory), ERR_OK);
}

/* `key` 0: the whole identity. */
static void check_target(const char *text, const char *identity, uint8_t key)
{
	struct revocation_target target;
	CU_ASSERT_EQUAL_FATAL(revocation_find_target(&inventory, text, NULL, &target, NULL),
	                      ERR_OK);
	CU_ASSERT_STRING_EQUAL(target.certificate.identity, identity);
	CU_ASSERT_EQUAL(target.has_key ? target.certificate.key[SHA256_SIZE - 1] : 0, key);
}

static enum err find_target(const char *text)
{
	struct revocation_target target;
	return revocation_find_target(&inventory, text, NULL, &target, NULL);
}

static void operand_is_an_identity_a_serial_or_a_key_hash(void)
{
	clear_cluster();
	add_entry("client:web", 0xab, 0xf1);
	add_node("node:a", 0xcd, 0xf2);
	merge_inventory();
	check_target("backup:nightly", "backup:nightly", 0);
	check_target("craton:admin:alice", "admin:alice", 0);
	check_target("0AF1", "client:web", 0xab);
	check_target("a:f1", "client:web", 0xab);
	check_target("CDCDCDCD", "node:a", 0xcd);
	check_target("client:new/1111111111111111111111111111111111111111111111111111111111111111",
	             "client:new", 0x11);
}

static void unknown_short_or_ambiguous_operand_is_refused(void)
{
	static const char *const unknown[] = { "",           ":",       "0",      "web",
		                               "user:root",  "client:", "ababab", "client:web/abab",
		                               "client:web/" };
	clear_cluster();
	add_entry("client:web", 0xab, 1);
	add_entry("client:shop", 0xcd, 1);
	merge_inventory();
	for (size_t i = 0; i < sizeof unknown / sizeof *unknown; i++)
		CU_ASSERT_EQUAL(find_target(unknown[i]), ERR_NOT_FOUND);
	CU_ASSERT_EQUAL(find_target("0A01"), ERR_CONFIG);
}

static void shown_certificate_takes_the_row_of_its_record_and_the_state_of_its_name(void)
{
	clear_cluster();
	add_entry("node:a", 1, 1)->recorded_ms = 5;
	Craton__CertificateInfo *name = add_entry("node:b", 0, 0);
	name->key.len = 0;
	name->revoked_ms = 7;
	add_node("node:a", 1, 2);
	add_node("node:b", 2, 3);
	merge_inventory();
	CU_ASSERT_EQUAL(inventory.count, 3);
	CU_ASSERT_EQUAL(inventory_find_shown(&inventory, "node:a")->recorded_ms, 5);
	CU_ASSERT_EQUAL(inventory_find_shown(&inventory, "node:a")->certificate->serial.data[1], 2);
	CU_ASSERT_EQUAL(inventory_find_shown(&inventory, "node:b")->revoked_ms, 7);
}

static enum revocation_risk assess_target(const char *identity, uint8_t key,
                                          const struct certificate_summary *own, bool is_member)
{
	merge_inventory();
	return revocation_assess(
		&inventory, &(struct revocation_target){ make_summary(identity, key, 0), key != 0 },
		own, is_member, NOW_MS);
}

static void own_and_last_administrators_certificate_need_confirmation(void)
{
	struct certificate_summary alice = make_summary("admin:alice", 1, 1);
	clear_cluster();
	CU_ASSERT_EQUAL(assess_target("admin:alice", 0, &alice, false), REVOCATION_OF_LAST_ADMIN);
	CU_ASSERT_EQUAL(assess_target("admin:alice", 0, NULL, false), REVOCATION_OF_LAST_ADMIN);
	CU_ASSERT_EQUAL(assess_target("admin:alice", 2, &alice, false), REVOCATION_ROUTINE);
	CU_ASSERT_EQUAL(assess_target("admin:bob", 0, &alice, false), REVOCATION_ROUTINE);
	CU_ASSERT_EQUAL(assess_target("client:web", 0, NULL, false), REVOCATION_ROUTINE);
	Craton__CertificateInfo *bob = add_entry("admin:bob", 3, 3);
	CU_ASSERT_EQUAL(assess_target("admin:alice", 1, &alice, false), REVOCATION_OF_SELF);
	CU_ASSERT_EQUAL(assess_target("admin:alice", 0, NULL, false), REVOCATION_ROUTINE);
	bob->expires_ms = NOW_MS;
	CU_ASSERT_EQUAL(assess_target("admin:alice", 0, NULL, false), REVOCATION_OF_LAST_ADMIN);
}

static void members_current_key_stands_for_the_member_and_an_earlier_one_does_not(void)
{
	clear_cluster();
	add_node("node:a", 1, 1);
	CU_ASSERT_EQUAL(assess_target("node:a", 0, NULL, true), REVOCATION_OF_MEMBER);
	CU_ASSERT_EQUAL(assess_target("node:a", 1, NULL, true), REVOCATION_OF_MEMBER);
	CU_ASSERT_EQUAL(assess_target("node:a", 2, NULL, true), REVOCATION_ROUTINE);
	CU_ASSERT_EQUAL(assess_target("node:down", 3, NULL, true), REVOCATION_OF_MEMBER);
	CU_ASSERT_EQUAL(assess_target("node:removed", 0, NULL, false), REVOCATION_ROUTINE);
}

static bool is_untrusted(const char *issuers, int64_t recorded_ms)
{
	Craton__CertificateInfo certificate = { .issuers = { 8, (uint8_t[]){ "present!" } },
		                                .expires_ms = INT64_MAX };
	Craton__AuthorityInfo authority = { .certificate = &certificate, .begins_ms = 500 },
			      *authorities[] = { &authority };
	clear_cluster();
	Craton__CertificateInfo *entry = add_entry("client:web", 1, 1);
	entry->issuers = (ProtobufCBinaryData){ strlen(issuers), (uint8_t *)(uintptr_t)issuers };
	entry->recorded_ms = recorded_ms;
	list.authorities = authorities;
	list.n_authorities = 1;
	merge_inventory();
	list.authorities = NULL;
	return inventory.rows[0].is_untrusted;
}

static void certificate_is_untrusted_without_a_present_authority_above_it(void)
{
	CU_ASSERT_FALSE(is_untrusted("present!", 1));
	CU_ASSERT_FALSE(is_untrusted("between!present!", 1));
	CU_ASSERT_TRUE(is_untrusted("earlier!", 900));
	CU_ASSERT_FALSE(is_untrusted("", 500));
	CU_ASSERT_TRUE(is_untrusted("", 499));
}

/* ---- the commands, against a node that replies with `list` */

static Craton__Renewal renewal, *renewals[] = { &renewal };
static const char *command_line;
static unsigned mutations;

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *out)
{
	static Craton__MemberListReply members = CRATON__MEMBER_LIST_REPLY__INIT;
	(void)context;
	(void)call;

	if (request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_LIST) {
		out->body_case = CRATON__REPLY__BODY_CERTIFICATE_LIST;
		out->certificate_list = &list;
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST) {
		out->body_case = CRATON__REPLY__BODY_MEMBER_LIST;
		out->member_list = &members;
	} else if (request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_REVOKE ||
	           request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_FORGET) {
		mutations++;
	}
}

static struct fake_node *start_node(void)
{
	struct path socket = path_absolute("socket");
	remove(socket.text);
	runner_write("conf", path_format("[member a]\naddress = unix:%s\n", socket.text).text);

	list.base.descriptor = &craton__certificate_list_reply__descriptor;
	mutations = 0;
	return fake_node_start("a", socket.text, answer_request, NULL);
}

static void check_command(const char *words, int status, const char *expected)
{
	struct fake_node *node = start_node();
	runner_check(words, status, expected);
	fake_node_stop(node);
}

static void expect_no_mutation(void)
{
	check_command(command_line, 1, "nothing was done");
	CHECK_EQUAL(mutations, 0);
}

static void expect_mutation(void)
{
	check_command(command_line, 0, "");
	CHECK_EQUAL(mutations, 1);
}

static void check_needs_yes(const char *words)
{
	command_line = words;
	CU_ASSERT_TRUE(runner_call_on_terminal(expect_no_mutation, "no"));
	CU_ASSERT_TRUE(runner_call_on_terminal(expect_mutation, "yes"));
}

static void list_one_renewal(void)
{
	clear_cluster();
	craton__renewal__init(&renewal);
	renewal.holder = add_entry("client:web", 0xab, 1);
	renewal.successor = add_entry("client:web", 0xcd, 2);
	list.renewals = renewals;
	list.n_renewals = 1;
}

static void revocation_of_a_successor_needs_a_yes(void)
{
	list_one_renewal();
	check_needs_yes("-c conf certificate revoke abababab </dev/tty");
}

static void revocation_of_a_shared_key_needs_a_yes(void)
{
	clear_cluster();
	add_entry("client:web", 0xab, 1);
	add_entry("client:shop", 0xab, 2)->expires_ms = INT64_MAX;
	check_needs_yes("-c conf certificate revoke client:web </dev/tty");
}

static void forgetting_needs_a_yes(void)
{
	clear_cluster();
	check_needs_yes("-c conf certificate forget --since 2d --until 1d");
}

static void list_with_a_damaged_renewal_is_refused(void)
{
	list_one_renewal();
	check_command("-c conf certificate list", 0, "");

	renewal.holder->key.len = 1;
	check_command("-c conf certificate list", 1, "a renewal without its keys");
	renewal.holder = NULL;
	check_command("-c conf certificate list", 1, "a renewal without its keys");

	list_one_renewal();
	renewal.successor = NULL;
	check_command("-c conf certificate list", 1, "a renewal without its keys");
}

static enum err answer_renewals(void)
{
	struct fake_node *node = start_node();
	struct admin admin;
	struct complaint why = { "" };
	struct renew_job job = {
		.view = { .admin = &admin, .count = 1, .members = { { .name = "a" } } }
	};
	CHECK_EQUAL(admin_open("conf", IDENTITY_ADMIN, &admin, &why), ERR_OK);

	enum err err = renew_requests(&job, &why);
	admin_close(&admin);
	fake_node_stop(node);
	return err;
}

static void authority_refuses_a_renewal_with_a_short_key_hash(void)
{
	list_one_renewal();
	CHECK_EQUAL(answer_renewals(), ERR_OK);
	renewal.successor->key.len = 1;
	CHECK_EQUAL(answer_renewals(), ERR_MALFORMED);

	list_one_renewal();
	renewal.holder->key.len = 1;
	CHECK_EQUAL(answer_renewals(), ERR_MALFORMED);
}

static void revoked_member_is_left_out_of_a_renewal(void)
{
	const char *words = "certificate renew --due -c admin.conf --authority ca";
	Craton__Member member = CRATON__MEMBER__INIT;
	member.name = (char[]){ "a" };
	member.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	fake_renewal_begin(path_absolute("socket").text);
	fake_renewal.listed = &member;
	CHECK_EQUAL(fake_renewal_run(words), 0);

	member.is_revoked = true;
	CHECK_EQUAL(fake_renewal_run(words), 1);
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_printed, "a: its certificate is revoked"));
	fake_renewal_end();
}

static void tear_down(void)
{
	clear_cluster();
	runner_leave_folder();
}

TESTS_WITH("cli: revocation", runner_enter_folder, tear_down,
           SAY(operand_is_an_identity_a_serial_or_a_key_hash),
           SAY(unknown_short_or_ambiguous_operand_is_refused),
           SAY(shown_certificate_takes_the_row_of_its_record_and_the_state_of_its_name),
           SAY(certificate_is_untrusted_without_a_present_authority_above_it),
           SAY(own_and_last_administrators_certificate_need_confirmation),
           SAY(members_current_key_stands_for_the_member_and_an_earlier_one_does_not),
           SAY(revocation_of_a_successor_needs_a_yes), SAY(revocation_of_a_shared_key_needs_a_yes),
           SAY(forgetting_needs_a_yes), SAY(list_with_a_damaged_renewal_is_refused),
           SAY(authority_refuses_a_renewal_with_a_short_key_hash),
           SAY(revoked_member_is_left_out_of_a_renewal))
