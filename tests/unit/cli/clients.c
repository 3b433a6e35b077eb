/* The merging of access lists, certificate records and the members' tables into the rows of `craton
 * client list`. */
#include "common/base/crypto/digest.h"
#include "tools/cli/certificate/client.h"
#include "tests/check.h"
#include "common/wire/access_list.h"

#define TEXT(literal) ((char *)(uintptr_t)(literal))
#define ITEMS_MAX 4
#define LIBRARY "libcraton-pkcs11 in nginx"

static uint8_t keys[2][SHA256_SIZE] = { { 1 }, { 2 } };

/* One slot, the records, and the tables of two members. */
static struct {
	Craton__Reply replies[4];
	Craton__SlotListReply slots;
	Craton__SlotInfo slot, *slot_pointer;
	char *allowed[ITEMS_MAX];
	Craton__CertificateListReply records;
	Craton__CertificateInfo entries[ITEMS_MAX], *entry_pointers[ITEMS_MAX];
	Craton__ClientListReply tables[2];
	Craton__ClientInfo infos[2], *info_pointers[2];
	struct client_facts facts;
} cluster;

static void begin_cluster(void)
{
	memset(&cluster, 0, sizeof cluster);
	cluster.slot.allowed = cluster.allowed;
	cluster.slot_pointer = &cluster.slot;
	cluster.slots = (Craton__SlotListReply){ .n_list = 1, .list = &cluster.slot_pointer };
	cluster.records.entries = cluster.entry_pointers;
	cluster.replies[0].slot_list = &cluster.slots;
	cluster.replies[1].certificate_list = &cluster.records;
	cluster.facts = (struct client_facts){ .slots = &cluster.replies[0],
		                               .records = &cluster.replies[1],
		                               .table_count = 2 };
}

/* `key` NULL: the identity is revoked. */
static void add_record(const char *identity, uint8_t *key, int64_t recorded_ms, int64_t expires_ms,
                       bool is_revoked)
{
	Craton__CertificateInfo *entry = &cluster.entries[cluster.records.n_entries];
	*entry = (Craton__CertificateInfo){ .identity = TEXT(identity),
		                            .recorded_ms = recorded_ms,
		                            .expires_ms = expires_ms,
		                            .revoked_ms = is_revoked };
	entry->key.data = key;
	entry->key.len = key ? SHA256_SIZE : 0;
	cluster.entry_pointers[cluster.records.n_entries++] = entry;
}

static void set_connection(size_t member, const char *program, int64_t last_ms, int64_t expires_ms)
{
	cluster.infos[member] = (Craton__ClientInfo){ .name = TEXT("web"),
		                                      .program = TEXT(program),
		                                      .last_ms = last_ms,
		                                      .expires_ms = expires_ms,
		                                      .key = { SHA256_SIZE, keys[0] },
		                                      .connections = 1 };
	cluster.info_pointers[member] = &cluster.infos[member];
	cluster.tables[member] = (Craton__ClientListReply){
		.n_clients = 1, .clients = &cluster.info_pointers[member]
	};
	cluster.replies[2 + member].client_list = &cluster.tables[member];
	cluster.facts.tables[member] = &cluster.replies[2 + member];
}

static struct client_row merge_one(void)
{
	struct client_row *rows = NULL;
	size_t count = 0;
	CHECK_EQUAL(client_rows_merge(&cluster.facts, &rows, &count), true);
	CHECK_EQUAL(count, 1);
	struct client_row row = count ? rows[0] : (struct client_row){ .name = "" };
	free(rows);
	CU_ASSERT_STRING_EQUAL(row.name, "web");
	return row;
}

static void only_clients_get_rows(void)
{
	begin_cluster();
	cluster.allowed[cluster.slot.n_allowed++] = TEXT(ACCESS_LIST_NONE);
	cluster.allowed[cluster.slot.n_allowed++] = TEXT("client:web");
	cluster.allowed[cluster.slot.n_allowed++] = TEXT("user:alice");
	add_record("admin:alice", keys[1], 1, 100, false);
	CHECK_EQUAL(merge_one().is_listed, true);
}

static void last_connection_is_the_latest_of_any_member(void)
{
	begin_cluster();
	set_connection(0, LIBRARY, 10, 100);
	set_connection(1, LIBRARY, 20, 200);
	struct client_row row = merge_one();
	CHECK_EQUAL(row.last_table, 1);
	CHECK_EQUAL(row.connections, 2);
	CHECK_EQUAL(row.expires_ms, 200);
	CU_ASSERT_PTR_EQUAL(row.library, &cluster.infos[1]);
	set_connection(1, "", 20, 200);
	CU_ASSERT_PTR_EQUAL(merge_one().library, &cluster.infos[0]);
}

static void expiry_is_that_of_the_newest_record(void)
{
	begin_cluster();
	add_record("client:web", keys[1], 2, 100, false);
	add_record("client:web", keys[0], 1, 900, false);
	CHECK_EQUAL(merge_one().expires_ms, 100);
	set_connection(0, LIBRARY, 10, 900);
	CHECK_EQUAL(merge_one().expires_ms, 100);
}

static void revoked_certificate_gives_no_expiry(void)
{
	begin_cluster();
	set_connection(0, LIBRARY, 10, 900);
	add_record("client:web", NULL, 0, 0, true);
	CHECK_EQUAL(merge_one().expires_ms, 0);
	add_record("client:web", keys[1], 2, 100, false);
	CHECK_EQUAL(merge_one().expires_ms, 100);
}

TESTS("cli clients", SAY(only_clients_get_rows), SAY(last_connection_is_the_latest_of_any_member),
      SAY(expiry_is_that_of_the_newest_record), SAY(revoked_certificate_gives_no_expiry))
