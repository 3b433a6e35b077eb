/* Reads the audit trail: the range of records that each chain holds, and one page of the results of
 * a query. */
#include "store/parts.h"
#include "store/sql/audit_block.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

/* The most work for one page of results, counted in records read. That much takes some tens of
 * milliseconds. Each block of records has a search index, and reading one counts as BLOCK_WORK
 * records. */
#define PAGE_WORK_MAX 20000
#define BLOCK_WORK 4

struct page_search {
	struct database *reader;
	Craton__AuditChain chain;
	Craton__AuditPage *page; /* page->after is the number of the last record examined */
	size_t count_max, work;
	struct audit_filter filter;
	struct audit_block_search blocks;
};

enum err directory_audit_extents(struct directory *directory,
                                 struct audit_extent out[AUDIT_CHAIN_COUNT], uint64_t *index)
{
	struct database *reader;
	struct state_row state = { .applied = 0 };
	enum err err = readers_begin(directory->readers, &reader);
	if (err == ERR_OK)
		err = state_read(reader, &state);
	for (Craton__AuditChain chain = 0; err == ERR_OK && chain < AUDIT_CHAIN_COUNT; chain++) {
		struct audit_chain found;
		err = audit_chain_read(reader, chain, &found);
		out[chain] = found.extent;
	}

	readers_return(directory->readers, reader);
	if (index)
		*index = state.applied;
	return err;
}

/* ------------------------------------------------------------------ a page */

static bool is_page_full(const struct page_search *search)
{
	return search->page->n_records == search->count_max;
}

static enum err add_if_matching(struct page_search *search, const struct audit_row *row,
                                const uint8_t previous[SHA256_SIZE])
{
	Craton__AuditRecord *record = audit_row_unpack(row, search->chain);
	if (!record)
		return ERR_NO_MEMORY;

	search->page->after = row->number;
	if (!audit_filter_matches(&search->filter, record)) {
		craton__audit_record__free_unpacked(record, NULL);
		return ERR_OK;
	}

	search->page->records[search->page->n_records++] = record;
	return wire_set_bytes(&record->previous, previous, SHA256_SIZE) &&
	                       wire_set_bytes(&record->hash, row->hash, SHA256_SIZE)
	               ? ERR_OK
	               : ERR_NO_MEMORY;
}

/* Adds the matching records with the numbers `from` to `to` to the page. The row before `from` is
 * read too, because each record is returned with the hash of its predecessor. Only record 1 has no
 * predecessor, and gets zeros. */
static enum err read_records(struct page_search *search, uint64_t from, uint64_t to)
{
	uint8_t previous[SHA256_SIZE] = { 0 };
	sqlite3_stmt *statement = audit_rows_select(search->reader, search->chain, from - 1, to);
	struct audit_row row;
	enum err err = ERR_OK;
	while (err == ERR_OK && !is_page_full(search) &&
	       (err = audit_rows_step(search->reader, statement, &row)) == ERR_OK) {
		if (row.number >= from)
			err = add_if_matching(search, &row, previous);
		memcpy(previous, row.hash, SHA256_SIZE);
		search->work++;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Reads the search index of a `block` of records into `body`. Returns ERR_NOT_FOUND if the block is
 * not complete yet, because only complete blocks have an index. */
static enum err read_index(struct page_search *search, uint64_t block,
                           uint8_t body[AUDIT_BLOCK_BODY_SIZE])
{
	uint64_t id = audit_block_get_id(search->chain, block);
	sqlite3_stmt *statement = DATABASE_BIND(search->reader, AUDIT_BLOCKS_SELECT, SQL_INT(id),
	                                        SQL_INT(id));
	enum err err = database_step(search->reader, statement);
	if (err == ERR_OK && !column_exactly(statement, 1, body, AUDIT_BLOCK_BODY_SIZE))
		err = ERR_DAMAGED;
	sqlite3_reset(statement);
	search->work += BLOCK_WORK;
	return err;
}

static enum err read_candidates(struct page_search *search, uint64_t block,
                                const uint8_t body[AUDIT_BLOCK_BODY_SIZE])
{
	uint64_t numbers[AUDIT_BLOCK_SIZE];
	size_t count = audit_block_search_keys(&search->blocks, block, body, numbers);
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count && !is_page_full(search); i++)
		if (numbers[i] > search->page->after)
			err = read_records(search, numbers[i], numbers[i]);
	return err;
}

/* Searches from the record after page->after to the end of that record's block. The block's index,
 * if there is one, tells which records need not be read. */
static enum err search_block(struct page_search *search)
{
	Craton__AuditPage *page = search->page;
	uint8_t body[AUDIT_BLOCK_BODY_SIZE];
	uint64_t block = audit_block_of(page->after + 1), end = (block + 1) * AUDIT_BLOCK_SIZE;
	if (end > page->head->number)
		end = page->head->number;

	enum err err = read_index(search, block, body);
	if (err == ERR_NOT_FOUND)
		err = read_records(search, page->after + 1, end);
	else if (err == ERR_OK && audit_block_overlaps(&search->filter, body))
		err = search->filter.key_count ? read_candidates(search, block, body)
		                               : read_records(search, page->after + 1, end);

	if (!is_page_full(search))
		page->after = end;
	return err;
}

static enum err fill_page(struct page_search *search)
{
	Craton__AuditPage *page = search->page;
	struct audit_chain found;
	enum err err = audit_chain_read(search->reader, search->chain, &found);
	if (err != ERR_OK)
		return err;

	if (!wire_set_bytes(&page->head->hash, found.extent.hash, SHA256_SIZE))
		return ERR_NO_MEMORY;
	page->head->chain = search->chain;
	page->head->number = found.extent.last;
	page->first = found.extent.first;

	if (page->after < page->first)
		page->after = page->first - 1;
	while (err == ERR_OK && page->after < found.extent.last && !is_page_full(search) &&
	       search->work < PAGE_WORK_MAX)
		err = search_block(search);

	page->more = page->after < found.extent.last;
	return err;
}

static enum err create_page(struct page_search *search, uint64_t after)
{
	Craton__AuditPage *page = search->page = malloc(sizeof *page);
	if (!page)
		return ERR_NO_MEMORY;

	craton__audit_page__init(page);
	page->after = after;
	page->records = (Craton__AuditRecord **)calloc(search->count_max,
	                                               sizeof(Craton__AuditRecord *));
	page->head = malloc(sizeof *page->head);
	if (page->head)
		craton__audit_head__init(page->head);
	return page->records && page->head ? ERR_OK : ERR_NO_MEMORY;
}

static enum err run_query(struct directory *directory, const struct audit_query *query,
                          struct page_search *search)
{
	search->chain = query->chain;
	search->count_max = query->count_max && query->count_max < AUDIT_PAGE_RECORDS_MAX
	                            ? query->count_max
	                            : AUDIT_PAGE_RECORDS_MAX;

	enum err err = audit_filter_init(&search->filter, query->filter);
	if (err == ERR_OK)
		err = create_page(search, query->after);
	if (err != ERR_OK)
		return err;

	audit_block_search_init(&search->blocks, &search->filter);
	err = readers_begin(directory->readers, &search->reader);
	if (err == ERR_OK)
		err = fill_page(search);
	readers_return(directory->readers, search->reader);
	return err;
}

enum err directory_audit_query(struct directory *directory, const struct audit_query *query,
                               Craton__AuditPage **out)
{
	*out = NULL;
	if (!audit_chain_name(query->chain))
		return ERR_MALFORMED;

	struct page_search *search = calloc(1, sizeof *search);
	if (!search)
		return ERR_NO_MEMORY;

	enum err err = run_query(directory, query, search);
	if (err == ERR_OK)
		*out = search->page;
	else if (search->page)
		craton__audit_page__free_unpacked(search->page, NULL);

	free(search);
	return err;
}
