/* The operand of `craton certificate revoke`, and when the command asks first. */
#include "tools/cli/certificate/revocation.h"
#include "tests/check.h"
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

TESTS_WITH("cli: revocation", NULL, clear_cluster,
           SAY(operand_is_an_identity_a_serial_or_a_key_hash),
           SAY(unknown_short_or_ambiguous_operand_is_refused),
           SAY(shown_certificate_takes_the_row_of_its_record_and_the_state_of_its_name),
           SAY(certificate_is_untrusted_without_a_present_authority_above_it),
           SAY(own_and_last_administrators_certificate_need_confirmation),
           SAY(members_current_key_stands_for_the_member_and_an_earlier_one_does_not))
