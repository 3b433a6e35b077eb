#include "tools/cli/audit/reader.h"
#include <string.h>

void audit_reader_init(struct audit_reader *reader, struct admin *admin)
{
	*reader = (struct audit_reader){ .admin = admin };
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		craton__audit_filter__init(&reader->chains[i].filter);
}

static void drop_page(struct reader_chain *chain)
{
	reply_free(chain->page);
	chain->page = NULL;
	chain->next = 0;
}

void audit_reader_finish(struct audit_reader *reader)
{
	admin_disconnect(&reader->connection);
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++)
		drop_page(&reader->chains[i]);
}

void audit_reader_restart(struct audit_reader *reader, Craton__AuditChain chain,
                          const Craton__AuditFilter *filter)
{
	drop_page(&reader->chains[chain]);
	reader->chains[chain].after = 0;
	reader->chains[chain].filter = *filter;
}

/* ---- requests */

static enum err send_request(struct audit_reader *reader, Craton__Request *request,
                             Craton__Reply **out, struct complaint *complaint)
{
	enum err err = admin_read_page(reader->admin, &reader->connection, reader->has_replied,
	                               request, out, complaint);
	reader->has_replied |= err == ERR_OK;
	return err;
}

static enum err complain_of_reply(const struct audit_reader *reader, const char *what,
                                  struct complaint *complaint)
{
	complaint_set(
		complaint,
		"%s: %s; `craton status` shows whether its directory differs from the others'",
		reader->admin->config.members[reader->admin->member].name, what);
	return ERR_DAMAGED;
}

static bool is_intact(const Craton__AuditRecord *record)
{
	uint8_t hash[SHA256_SIZE];
	return record->object.len <= ID_SIZE && record->key_id.len <= AUDIT_KEY_ID_SIZE_MAX &&
	       record->hash.len == SHA256_SIZE && audit_hash_record(record, hash) &&
	       memcmp(hash, record->hash.data, SHA256_SIZE) == 0;
}

static bool is_page_valid(const Craton__AuditPage *page, const Craton__AuditRead *query)
{
	uint64_t number = query->after;
	for (size_t i = 0; i < page->n_records; i++) {
		const Craton__AuditRecord *record = page->records[i];
		if (record->chain != query->chain || record->number <= number || !is_intact(record))
			return false;
		number = record->number;
	}
	return !page->n_records || page->after >= number;
}

static enum err fetch_page(struct audit_reader *reader, Craton__AuditRead *query,
                           Craton__Reply **out, struct complaint *complaint)
{
	enum err err = send_request(reader, REQUEST_FOR(audit_read, query), out, complaint);
	if (err != ERR_OK || is_page_valid((*out)->audit_page, query))
		return err;
	reply_free(*out);
	*out = NULL;
	return complain_of_reply(reader, "it has sent a damaged audit record", complaint);
}

static bool are_extents_valid(const Craton__AuditExtents *extents)
{
	for (size_t i = 0; i < extents->n_chains; i++) {
		const Craton__AuditExtent *extent = extents->chains[i];
		if (extent->hash.len != SHA256_SIZE || extent->last >= INT64_MAX ||
		    extent->first < 1 || extent->first > extent->last + 1)
			return false;
	}
	return extents->n_chains >= AUDIT_CHAIN_COUNT;
}

static enum err fetch_extents(struct audit_reader *reader, Craton__Reply **out,
                              struct complaint *complaint)
{
	enum err err = send_request(reader, REQUEST_FOR(audit_extents, NULL), out, complaint);
	return err != ERR_OK || are_extents_valid((*out)->audit_extents)
	               ? err
	               : complain_of_reply(reader, "its audit trail is damaged", complaint);
}

/* ---- passes */

/* A new era's log begins above every earlier index (store/transfer/refounding.h), so the shared
 * records are those up to reader->index. */
static enum err rewind_to_fork(struct audit_reader *reader, Craton__AuditChain chain,
                               struct complaint *complaint)
{
	struct reader_chain *state = &reader->chains[chain];
	uint64_t low = state->first - 1,
		 high = state->after < state->last ? state->after : state->last;
	while (low < high) {
		Craton__AuditRead query = CRATON__AUDIT_READ__INIT;
		Craton__Reply *reply = NULL;
		query.chain = chain;
		query.after = low + (high - low) / 2;
		query.count_max = 1;
		enum err err = fetch_page(reader, &query, &reply, complaint);
		if (err != ERR_OK)
			return err;
		if (reply->audit_page->n_records &&
		    reply->audit_page->records[0]->index <= reader->index)
			low = query.after + 1;
		else
			high = query.after;
		reply_free(reply);
	}
	state->after = high;
	return ERR_OK;
}

static void take_extent(struct reader_chain *chain, const Craton__AuditExtent *extent)
{
	drop_page(chain);
	chain->first = extent->first;
	chain->last = extent->last;
	chain->first_ms = extent->first_ms;
	memcpy(chain->hash, extent->hash.data, SHA256_SIZE);
}

enum err audit_reader_begin_pass(struct audit_reader *reader, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = fetch_extents(reader, &reply, complaint);
	for (size_t i = 0; err == ERR_OK && i < AUDIT_CHAIN_COUNT; i++) {
		take_extent(&reader->chains[i], reply->audit_extents->chains[i]);
		if (reader->index && reply->audit_extents->era > reader->index)
			err = rewind_to_fork(reader, (Craton__AuditChain)i, complaint);
	}
	if (err == ERR_OK) {
		reader->index = reply->audit_extents->index;
		reader->era = reply->audit_extents->era;
		reader->members = reply->members;
		if (reader->admin->index < reader->index)
			reader->admin->index = reader->index;
	}
	reply_free(reply);
	return err;
}

/* ---- records */

static enum err complain_of_new_era(struct complaint *complaint)
{
	return complain(complaint, ERR_BUSY,
	                "the cluster was restored or recovered while its audit trail was read; "
	                "repeat the command");
}

static enum err load_page(struct audit_reader *reader, Craton__AuditChain chain,
                          struct complaint *complaint)
{
	struct reader_chain *state = &reader->chains[chain];
	Craton__AuditRead query = CRATON__AUDIT_READ__INIT;
	query.chain = chain;
	query.after = state->after;
	query.filter = &state->filter;
	enum err err = fetch_page(reader, &query, &state->page, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__AuditPage *page = state->page->audit_page;
	if (page->after <= state->after)
		return complain_of_new_era(complaint);
	if (state->after && page->first > state->after + 1)
		state->overtaken += page->first - state->after - 1;
	return ERR_OK;
}

enum err audit_reader_peek(struct audit_reader *reader, Craton__AuditChain chain,
                           const Craton__AuditRecord **out, struct complaint *complaint)
{
	struct reader_chain *state = &reader->chains[chain];
	*out = NULL;
	while (state->after < state->last) {
		enum err err = state->page ? ERR_OK : load_page(reader, chain, complaint);
		if (err != ERR_OK)
			return err;
		const Craton__AuditPage *page = state->page->audit_page;
		if (state->next < page->n_records &&
		    page->records[state->next]->number <= state->last) {
			*out = page->records[state->next];
			return (*out)->index <= reader->index ? ERR_OK
			                                      : complain_of_new_era(complaint);
		}
		state->after = page->after < state->last ? page->after : state->last;
		drop_page(state);
	}
	return ERR_OK;
}

Craton__AuditRecord *audit_reader_take(struct audit_reader *reader, Craton__AuditChain chain)
{
	struct reader_chain *state = &reader->chains[chain];
	Craton__AuditRecord **place = &state->page->audit_page->records[state->next++],
			    *record = *place;
	*place = NULL;
	state->after = record->number;
	return record;
}
