/* The audit record of a key's export, with a real token and consensus of one. */
#include "node/usage/spool.h"
#include "node/usage/usage.h"
#include "common/messages/bytes.h"
#include "store/audit.h"
#include "tests/unit/node/key_asks.h"
#include "tools/keys/interface.h"
#include <stdio.h>
#include <string.h>

static struct key key;

/* The detail of the last record that count_records has found. */
static char detail[AUDIT_DETAIL_SIZE];

static void begin_with_key(bool is_extractable)
{
	begin();
	reply_free(key.reply);
	key = make_key(true, FLAGS({ CKA_EXTRACTABLE, is_extractable }, { CKA_PRIVATE, false }));
}

static CK_RV record_export(struct id id, const char *recipient)
{
	Craton__KeyExport body = CRATON__KEY_EXPORT__INIT;
	body.key = &key.ref;
	body.recipient = wire_text(recipient);
	REQUEST(KEY_EXPORT, key_export, body);

	talk.request = id;
	talk.keep_request = true;
	CK_RV rv = talk_rv(&talk, &request, NULL);
	talk.keep_request = false;
	return rv;
}

static size_t count_records(Craton__AuditChain chain)
{
	Craton__AuditFilter filter = CRATON__AUDIT_FILTER__INIT;
	filter.action = wire_text("key.export");
	filter.objects = &key.ref.id;
	filter.n_objects = 1;

	Craton__AuditPage *page;
	const struct audit_query query = { .chain = chain, .filter = &filter };
	CU_ASSERT_EQUAL_FATAL(directory_audit_query(house.node->directory, &query, &page), ERR_OK);
	size_t count = page->n_records;
	if (count)
		snprintf(detail, sizeof detail, "%s", page->records[count - 1]->detail);

	craton__audit_page__free_unpacked(page, NULL);
	return count;
}

#define CHANGES CRATON__AUDIT_CHAIN__AUDIT_CHANGES

static void retry_leaves_one_record(void)
{
	struct id id = id_random();
	begin_with_key(true);

	CHECK_EQUAL(record_export(id, "cloud"), CKR_OK);
	CHECK_EQUAL(record_export(id, "cloud"), CKR_OK);
	CHECK_EQUAL(count_records(CHANGES), 1);

	CHECK_EQUAL(record_export(id, "thief"), CKR_OK);
	CHECK_EQUAL(count_records(CHANGES), 2);
}

static void recipient_stays_one_bounded_value(void)
{
	char text[CK_CRATON_RECIPIENT_MAX + 2] = "";
	begin_with_key(true);
	CHECK_EQUAL(record_export(id_random(), text), CKR_ARGUMENTS_BAD);
	memset(text, 'x', sizeof text - 1);
	CHECK_EQUAL(record_export(id_random(), text), CKR_ARGUMENTS_BAD);

	CHECK_EQUAL(record_export(id_random(), "a\"\n kmip-id=1"), CKR_OK);
	CHECK_EQUAL(count_records(CHANGES), 1);
	CU_ASSERT_STRING_EQUAL(detail, "recipient=\"a'\\x0a kmip-id=1\"");
}

static void export_that_cannot_happen_is_not_recorded(void)
{
	begin_with_key(false);
	CHECK_EQUAL(record_export(id_random(), "cloud"), CKR_KEY_UNEXTRACTABLE);
	CHECK_EQUAL(count_records(CHANGES), 0);

	begin_with_key(true);
	talk.ticket_size = 0;
	CHECK_EQUAL(record_export(id_random(), "cloud"), CKR_USER_NOT_LOGGED_IN);
	CHECK_EQUAL(count_records(CHANGES), 0);
}

static void records_wait_for_a_majority_and_leave_space_for_administrators(void)
{
	const struct usage_call backup = { .action = "backup.read" };
	begin_with_key(true);

	fake_majority(false);
	CHECK_EQUAL(record_export(id_random(), "cloud"), CKR_CRATON_RECORD_PENDING);
	for (int i = 1; i < SPOOL_CLIENT_FILES_MAX; i++)
		CHECK_EQUAL(usage_spool_change(house.node->usage, &backup, "", true), ERR_OK);
	CHECK_EQUAL(record_export(id_random(), "late"), CKR_CRATON_NOT_RECORDED);
	CHECK_EQUAL(house.node->stats.failed_ms, 0);
	CHECK_EQUAL(usage_spool_change(house.node->usage, &backup, "", true), ERR_OK);

	fake_majority(true);
	CHECK_EQUAL(usage_flush(house.node->usage, DEADLINE_NEVER), ERR_OK);
	CHECK_EQUAL(count_records(CHANGES), 1);
	CHECK_EQUAL(count_records(CRATON__AUDIT_CHAIN__AUDIT_USES), 1);
	CU_ASSERT_STRING_EQUAL(detail, "recipient=\"late\"");
}

static void close_house(void)
{
	reply_free(key.reply);
	house_close(&house);
}

TESTS_WITH("node/key_export", begin, close_house, SAY(retry_leaves_one_record),
           SAY(recipient_stays_one_bounded_value), SAY(export_that_cannot_happen_is_not_recorded),
           SAY(records_wait_for_a_majority_and_leave_space_for_administrators))
