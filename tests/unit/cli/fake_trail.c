#include "tests/unit/cli/fake_trail.h"
#include "common/audit/filter.h"
#include "tests/check.h"

#define PAGE_SIZE 2

struct fake_trail trail;

void hash_record(Craton__AuditChain chain, uint64_t number)
{
	CU_ASSERT_TRUE_FATAL(
		audit_hash_record(&trail.records[chain][number], trail.hashes[chain][number]));
}

Craton__AuditRecord *append_record(Craton__AuditChain chain, char *label)
{
	uint64_t number = ++trail.last[chain];
	Craton__AuditRecord *record = &trail.records[chain][number];
	craton__audit_record__init(record);
	record->chain = chain;
	record->number = number;
	record->index = ++trail.index;
	record->time_ms = START_MS + (int64_t)trail.index * 1000;
	record->client = "craton:client:web";
	record->action = chain == USES ? "sign" : "object.generate";
	record->label = label;
	record->outcome = "ok";
	record->count = record->slot = 1;
	record->previous = (ProtobufCBinaryData){ SHA256_SIZE, trail.hashes[chain][number - 1] };
	record->hash = (ProtobufCBinaryData){ SHA256_SIZE, trail.hashes[chain][number] };
	hash_record(chain, number);
	return record;
}

void append_pairs(unsigned count)
{
	while (count--) {
		append_record(CHANGES, "tls");
		append_record(USES, "tls");
	}
}

/* ---- the nodes */

static void reply_page(struct fake_call *call, const Craton__AuditRead *query, Craton__Reply *reply)
{
	struct audit_filter filter;
	Craton__AuditPage *page = reply->audit_page = fake_alloc(call, sizeof *page);
	reply->body_case = CRATON__REPLY__BODY_AUDIT_PAGE;
	craton__audit_page__init(page);
	page->records = fake_alloc(call, PAGE_SIZE * sizeof(Craton__AuditRecord *));
	page->first = trail.pruned[query->chain] + 1;
	page->after = query->after < page->first ? page->first - 1 : query->after;
	(void)audit_filter_init(&filter, query->filter);
	while (page->n_records < PAGE_SIZE && page->after < trail.last[query->chain]) {
		page->records[page->n_records] = &trail.records[query->chain][++page->after];
		page->n_records += audit_filter_matches(&filter, page->records[page->n_records]);
	}
}

static void reply_extents(struct fake_call *call, Craton__Reply *reply)
{
	Craton__AuditExtents *extents = reply->audit_extents = fake_alloc(call, sizeof *extents);
	reply->body_case = CRATON__REPLY__BODY_AUDIT_EXTENTS;
	craton__audit_extents__init(extents);
	extents->index = trail.index;
	extents->era = trail.era;
	extents->chains = fake_alloc(call, AUDIT_CHAIN_COUNT * sizeof(Craton__AuditExtent *));
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		Craton__AuditExtent *extent = extents->chains[extents->n_chains++] =
			fake_alloc(call, sizeof *extent);
		craton__audit_extent__init(extent);
		extent->first = trail.pruned[i] + 1;
		extent->last = trail.last[i];
		extent->hash = (ProtobufCBinaryData){ SHA256_SIZE, trail.hashes[i][trail.last[i]] };
	}
}

void answer_from_trail(void *context, struct fake_call *call, const Craton__Request *request,
                       Craton__Reply *reply)
{
	unsigned *pages = context;
	reply->index = trail.index;
	if (pages == trail.pages && trail.pages_of_a_max && *pages == trail.pages_of_a_max) {
		trail.cuts++;
		fake_connection_cut(call);
	} else if (request->body_case == CRATON__REQUEST__BODY_AUDIT_READ) {
		++*pages;
		reply_page(call, request->audit_read, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_AUDIT_EXTENTS) {
		reply_extents(call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST) {
		reply->body_case = CRATON__REPLY__BODY_MEMBER_LIST;
		craton__member_list_reply__init(
			reply->member_list = fake_alloc(call, sizeof *reply->member_list));
	} else {
		reply->body_case = CRATON__REPLY__BODY_DONE;
		craton__done__init(reply->done = fake_alloc(call, sizeof *reply->done));
	}
}
