/* Keys and hosts are named by one letter. Times are days, and certificates last 825. */
#include "common/status/expiry.h"
#include "common/base/crypto/digest.h"
#include "tests/check.h"
#include "tests/unit/status/cluster.h"

#define ITEMS_MAX 8
#define AT_DAY(day) (NOW_MS + (day) * DAY_MS)
#define CHECK_USED(day, keys) CU_ASSERT_STRING_EQUAL(list_used(day), keys)

static Craton__CertificateInfo records[ITEMS_MAX], *record_list[ITEMS_MAX];
static Craton__Sighting sightings[ITEMS_MAX], *sighting_list[ITEMS_MAX];
static Craton__Renewal renewal, *renewal_list[] = { &renewal };
static Craton__Approver approver, *approver_list[] = { &approver };
static Craton__CertificateListReply list = { .entries = record_list, .renewals = renewal_list };
static Craton__Upkeep seen = { .sightings = sighting_list };
static Craton__Approvals approvals = { .approvers = approver_list };

static Craton__CertificateInfo make_certificate(uint8_t key, int day)
{
	static uint8_t keys[256][SHA256_SIZE];
	keys[key][0] = key;
	return (Craton__CertificateInfo){ .identity = TEXT("client:web"),
		                          .key = { SHA256_SIZE, keys[key] },
		                          .recorded_ms = AT_DAY(day),
		                          .expires_ms = AT_DAY(day + 825) };
}

static Craton__CertificateInfo *add_record(uint8_t key, int day)
{
	Craton__CertificateInfo *record = &records[list.n_entries];
	*record = make_certificate(key, day);
	record_list[list.n_entries++] = record;
	return record;
}

/* Returns the only record, of the key A from day 0. */
static Craton__CertificateInfo *begin_case(void)
{
	list.n_entries = list.n_renewals = seen.n_sightings = approvals.n_approvers = 0;
	return add_record('A', 0);
}

static Craton__Sighting *add_use(const Craton__CertificateInfo *certificate, uint64_t host,
                                 int first_day, int last_day)
{
	Craton__Sighting *use = &sightings[seen.n_sightings];
	*use = (Craton__Sighting){ .identity = certificate->identity,
		                   .key = certificate->key,
		                   .begins_ms = certificate->recorded_ms,
		                   .expires_ms = certificate->expires_ms,
		                   .address = TEXT("192.0.2.1"),
		                   .installation = host,
		                   .first_ms = AT_DAY(first_day),
		                   .last_ms = AT_DAY(last_day) };
	sighting_list[seen.n_sightings++] = use;
	return use;
}

static Craton__CertificateInfo *add_successor(Craton__CertificateInfo *holder, uint8_t key, int day)
{
	renewal = (Craton__Renewal){ .holder = holder,
		                     .successor = add_record(key, day),
		                     .stage = CRATON__RENEWAL_STAGE__RENEWAL_IN_USE };
	list.n_renewals = 1;
	return renewal.successor;
}

static bool append_key(void *context, const Craton__Sighting *used,
                       const Craton__CertificateInfo *record)
{
	char *keys = context;
	(void)record;
	keys[strlen(keys)] = (char)used->key.data[0];
	return true;
}

static const char *list_used(int day)
{
	static char keys[2 * ITEMS_MAX + 1];
	struct expiry_facts facts = { &list, &approvals, &seen, AT_DAY(day) };
	memset(keys, 0, sizeof keys);
	CHECK_EQUAL(expiry_visit_used(&facts, append_key, keys), true);
	return keys;
}

static void last_usable_record_and_approver_count_without_a_connection(void)
{
	approver.certificate = begin_case();
	add_record('B', 1);
	add_record('C', 2)->revoked_ms = 1;
	add_record('D', 2)->identity = TEXT("node:a");
	CHECK_USED(2000, "B");
	approvals.n_approvers = 1;
	CHECK_USED(2000, "AB");
}

static void successor_counts_once_it_is_fetched(void)
{
	add_successor(begin_case(), 'B', 550);
	CHECK_USED(700, "B");
	renewal.stage = CRATON__RENEWAL_STAGE__RENEWAL_ISSUED;
	CHECK_USED(700, "A");
}

static void idle_second_host_counts_until_after_its_expiry(void)
{
	add_use(begin_case(), 'x', 0, 1);
	add_use(add_successor(add_record('B', 2), 'C', 552), 'y', 552, 820);
	CHECK_USED(820, "AC");
	CHECK_USED(850, "AC");
	CHECK_USED(870, "C");
}

static void new_files_replace_the_old_ones_of_their_host(void)
{
	add_use(begin_case(), 'x', 0, 819);
	Craton__Sighting *use = add_use(add_record('B', 815), 'x', 820, 820);
	use->address = TEXT("192.0.2.2");
	CHECK_USED(820, "B");
	use->installation = 'y';
	CHECK_USED(820, "AB");
}

static void host_without_an_installation_is_known_by_its_address(void)
{
	add_use(begin_case(), 0, 0, 819);
	Craton__Sighting *use = add_use(add_record('B', 815), 0, 820, 820);
	CHECK_USED(820, "B");
	use->address = TEXT("192.0.2.2");
	CHECK_USED(820, "AB");
}

static void clone_counts_while_it_uses_a_renewed_key(void)
{
	Craton__CertificateInfo *old = begin_case();
	Craton__Sighting *clone = add_use(old, 'y', 0, 549);
	add_use(add_successor(old, 'B', 550), 'x', 550, 551);
	CHECK_USED(551, "B");
	clone->last_ms = AT_DAY(700);
	CHECK_USED(730, "AB");
	CHECK_USED(740, "B");
}

static void server_that_cannot_reload_counts_until_it_restarts(void)
{
	Craton__CertificateInfo *old = begin_case();
	Craton__Sighting *server = add_use(old, 'x', 0, 699);
	add_use(add_successor(old, 'B', 550), 'x', 550, 700);
	server->connections = 1;
	CHECK_USED(700, "AB");
	server->connections = 0;
	CHECK_USED(700, "B");
}

static void unseen_record_replaces_only_keys_that_were_not_used_since(void)
{
	Craton__Sighting *use = add_use(begin_case(), 'x', 0, 814);
	Craton__CertificateInfo *next = add_record('B', 815);
	CHECK_USED(820, "B");
	use->last_ms = AT_DAY(815) + 1;
	CHECK_USED(820, "AB");
	next->author = use->key;
	CHECK_USED(820, "B");
}

static void unrecorded_certificate_counts_until_its_name_is_revoked(void)
{
	Craton__CertificateInfo foreign = make_certificate('B', 500);
	add_use(begin_case(), 'x', 0, 499);
	add_use(&foreign, 'x', 500, 500);
	CHECK_USED(1300, "B");

	Craton__CertificateInfo *revocation = add_record('C', 0);
	revocation->key.len = 0;
	revocation->revoked_ms = 1;
	CHECK_USED(1300, "");
}

static void renewal_that_keeps_the_key_leaves_one_certificate(void)
{
	Craton__CertificateInfo old = *begin_case();
	list.n_entries = 0;
	add_use(&old, 'x', 0, 549);
	add_use(add_successor(&old, 'A', 550), 'x', 550, 550);
	CHECK_USED(551, "A");
	renewal.stage = CRATON__RENEWAL_STAGE__RENEWAL_REQUESTED;
	CHECK_USED(1300, "A");
}

TESTS("status: expiry", SAY(last_usable_record_and_approver_count_without_a_connection),
      SAY(successor_counts_once_it_is_fetched), SAY(idle_second_host_counts_until_after_its_expiry),
      SAY(new_files_replace_the_old_ones_of_their_host),
      SAY(host_without_an_installation_is_known_by_its_address),
      SAY(clone_counts_while_it_uses_a_renewed_key),
      SAY(server_that_cannot_reload_counts_until_it_restarts),
      SAY(unseen_record_replaces_only_keys_that_were_not_used_since),
      SAY(unrecorded_certificate_counts_until_its_name_is_revoked),
      SAY(renewal_that_keeps_the_key_leaves_one_certificate))
