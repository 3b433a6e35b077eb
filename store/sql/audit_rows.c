#include "store/sql/audit_rows.h"
#include "store/parts.h"
#include "store/sql/audit_block.h"
#include <assert.h>
#include <endian.h>
#include <string.h>

#define ROW_HEAD_SIZE (SHA256_SIZE + 2 * sizeof(uint64_t))

/* The greatest size of a row's body. The last 256 bytes are for the record's integers, the object's
 * id and protobuf's tags. */
#define ROW_SIZE_MAX (ROW_HEAD_SIZE + sizeof(struct audit_fields) + 256)

/* The bytes that are added to a row's size for its other columns, its part of the index, and the
 * unused space in its page. */
#define ROW_OVERHEAD 32

/* One of the audit tables, with its SQL statements. `letter` goes into the HMAC of each row, to
 * tell the tables apart. A row stores only the first two bytes of its HMAC, in the column `tag`,
 * which is enough to locate an altered row. The whole HMAC goes into the digest over all rows of
 * the directory. */
struct chain_table {
	char letter;
	enum statement select, last, add, remove;
};
static const struct chain_table chain_tables[AUDIT_CHAIN_COUNT] = {
	[CRATON__AUDIT_CHAIN__AUDIT_CHANGES] = { 'C', AUDIT_CHANGES_SELECT, AUDIT_CHANGES_LAST,
	                                         AUDIT_CHANGES_ADD, AUDIT_CHANGES_REMOVE },
	[CRATON__AUDIT_CHAIN__AUDIT_USES] = { 'U', AUDIT_USES_SELECT, AUDIT_USES_LAST,
	                                      AUDIT_USES_ADD, AUDIT_USES_REMOVE },
};
static const struct chain_table block_table = { .letter = 'B',
	                                        .select = AUDIT_BLOCKS_SELECT,
	                                        .add = AUDIT_BLOCKS_ADD,
	                                        .remove = AUDIT_BLOCKS_REMOVE };

/* ------------------------------------------------------------------ rows of any of the tables */

static sqlite3_stmt *bind_range(struct database *database, enum statement which, uint64_t from,
                                uint64_t to)
{
	return DATABASE_BIND(database, which, SQL_INT(from), SQL_INT(to));
}

static uint64_t get_tag(const struct hash *hash)
{
	return (uint64_t)hash->bytes[0] << 8 | hash->bytes[1];
}

static enum err insert_row(struct directory *directory, const struct chain_table *table,
                           uint64_t number, struct bytes body)
{
	struct hash hash;
	numbered_row_hash(&directory->key, table->letter, number, &body, &hash);
	hash_add(&directory->state.digest, &hash);

	return DATABASE_RUN(&directory->writer, table->add, SQL_INT(number),
	                    SQL_BLOB(body.data, body.size), SQL_INT(get_tag(&hash)));
}

static enum err remove_rows(struct directory *directory, const struct chain_table *table,
                            uint64_t from, uint64_t to)
{
	struct database *writer = &directory->writer;
	sqlite3_stmt *statement = bind_range(writer, table->select, from, to);

	enum err err;
	while ((err = database_step(writer, statement)) == ERR_OK) {
		struct bytes body = column_bytes(statement, 1);
		struct hash hash;
		numbered_row_hash(&directory->key, table->letter, column_u64(statement, 0), &body,
		                  &hash);
		hash_subtract(&directory->state.digest, &hash);
	}
	sqlite3_reset(statement);
	if (err != ERR_NOT_FOUND)
		return err;

	return database_run(writer, bind_range(writer, table->remove, from, to));
}

static const char *check_table(struct database *database, const struct chain_table *table,
                               const struct row_key *key, struct hash *sum)
{
	sqlite3_stmt *statement = bind_range(database, table->select, (uint64_t)INT64_MIN,
	                                     INT64_MAX);

	enum err err;
	while ((err = database_step(database, statement)) == ERR_OK) {
		struct bytes body = column_bytes(statement, 1);
		struct hash hash;
		numbered_row_hash(key, table->letter, column_u64(statement, 0), &body, &hash);
		if (get_tag(&hash) != column_u64(statement, 2))
			break;
		hash_add(sum, &hash);
	}
	sqlite3_reset(statement);

	if (err == ERR_NOT_FOUND)
		return NULL;
	if (err == ERR_OK)
		return "has an audit record that was altered";
	return "has an audit trail that can't be read to its end";
}

const char *audit_rows_check(struct database *database, const struct row_key *key, struct hash *sum)
{
	const char *wrong = check_table(database, &block_table, key, sum);
	for (size_t i = 0; !wrong && i < AUDIT_CHAIN_COUNT; i++)
		wrong = check_table(database, &chain_tables[i], key, sum);
	return wrong;
}

/* ------------------------------------------------------------------ reading a chain */

sqlite3_stmt *audit_rows_select(struct database *database, Craton__AuditChain chain, uint64_t from,
                                uint64_t to)
{
	return bind_range(database, chain_tables[chain].select, from, to);
}

enum err audit_rows_step(struct database *database, sqlite3_stmt *statement, struct audit_row *row)
{
	enum err err = database_step(database, statement);
	if (err != ERR_OK)
		return err;

	struct bytes body = column_bytes(statement, 1);
	if (body.size < ROW_HEAD_SIZE)
		return ERR_DAMAGED;

	struct cursor cursor = cursor_over(body.data, body.size);
	row->number = column_u64(statement, 0);
	memcpy(row->hash, cursor_bytes(&cursor, SHA256_SIZE), SHA256_SIZE);
	row->clock_ms = (int64_t)cursor_u64(&cursor);
	row->end = cursor_u64(&cursor);
	row->record = (struct bytes){ cursor.data, cursor.size };
	return ERR_OK;
}

Craton__AuditRecord *audit_row_unpack(const struct audit_row *row, Craton__AuditChain chain)
{
	Craton__AuditRecord *record = craton__audit_record__unpack(NULL, row->record.size,
	                                                           row->record.data);
	if (record) {
		record->chain = chain;
		record->number = row->number;
	}
	return record;
}

static enum err read_head(struct database *database, Craton__AuditChain chain,
                          struct audit_chain *out)
{
	struct audit_row row;
	sqlite3_stmt *statement = database_statement(database, chain_tables[chain].last);
	enum err err = audit_rows_step(database, statement, &row);
	if (err == ERR_OK) {
		out->extent.last = row.number;
		out->end = row.end;
		memcpy(out->extent.hash, row.hash, SHA256_SIZE);
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

static enum err take_first_time(const struct audit_row *row, Craton__AuditChain chain,
                                struct audit_chain *out)
{
	Craton__AuditRecord *record = audit_row_unpack(row, chain);
	if (!record)
		return ERR_NO_MEMORY;

	out->extent.first_ms = record->time_ms;
	out->first_clock_ms = row->clock_ms;
	craton__audit_record__free_unpacked(record, NULL);
	return ERR_OK;
}

/* Sets the fields of `out` that depend on the chain's oldest record. The fields for its newest
 * record must be set already, as read_head does. */
static enum err read_oldest(struct database *database, Craton__AuditChain chain,
                            struct audit_chain *out)
{
	struct audit_row row;
	sqlite3_stmt *statement = audit_rows_select(database, chain, 0, out->extent.last);
	enum err err = audit_rows_step(database, statement, &row);

	bool has_anchor = err == ERR_OK && !row.record.size;
	out->extent.first = has_anchor ? row.number + 1 : 1;
	out->extent.size = out->end - (has_anchor ? row.end : 0);
	out->extent.first_ms = out->first_clock_ms = 0;

	if (has_anchor)
		err = audit_rows_step(database, statement, &row);
	if (err == ERR_OK)
		err = take_first_time(&row, chain, out);

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err audit_chain_read(struct database *database, Craton__AuditChain chain,
                          struct audit_chain *out)
{
	uint64_t has_tables;
	*out = (struct audit_chain){ .extent.first = 1 };

	enum err err = database_read_number(
		database, database_statement(database, AUDIT_TABLES_FIND), &has_tables);
	if (!has_tables)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	err = read_head(database, chain, out);
	if (err != ERR_OK)
		return err;

	return read_oldest(database, chain, out);
}

/* ------------------------------------------------------------------ appending */

static void pack_row_head(const struct audit_row *row, uint8_t body[ROW_HEAD_SIZE])
{
	const uint64_t integers[] = { htobe64((uint64_t)row->clock_ms), htobe64(row->end) };
	memcpy(body, row->hash, SHA256_SIZE);
	memcpy(body + SHA256_SIZE, integers, sizeof integers);
}

static enum err insert_anchor(struct directory *directory, Craton__AuditChain chain,
                              const struct audit_row *row)
{
	uint8_t body[ROW_HEAD_SIZE];
	pack_row_head(row, body);
	enum err err = insert_row(directory, &chain_tables[chain], row->number,
	                          (struct bytes){ body, sizeof body });
	if (err != ERR_OK)
		return err;

	return read_oldest(&directory->writer, chain, &directory->audit.chains[chain]);
}

enum err table_audit_anchor(struct directory *directory, const Craton__AuditHead *head)
{
	struct audit_extent *extent = &directory->audit.chains[head->chain].extent;
	struct audit_row row = { .number = head->number };
	memcpy(row.hash, head->hash.data, SHA256_SIZE);

	memcpy(extent->hash, row.hash, SHA256_SIZE);
	extent->last = row.number;
	return insert_anchor(directory, head->chain, &row);
}

/* Writes the search index for the block that the chain's last record has just completed. */
static enum err index_block(struct directory *directory, Craton__AuditChain chain)
{
	const struct audit_extent *extent = &directory->audit.chains[chain].extent;
	uint8_t body[AUDIT_BLOCK_BODY_SIZE];
	uint64_t from = extent->last - AUDIT_BLOCK_SIZE + 1;
	struct audit_row row;
	enum err err;

	audit_block_begin(body);
	sqlite3_stmt *statement = audit_rows_select(&directory->writer, chain,
	                                            from > extent->first ? from : extent->first,
	                                            extent->last);
	while ((err = audit_rows_step(&directory->writer, statement, &row)) == ERR_OK) {
		Craton__AuditRecord *record = audit_row_unpack(&row, chain);
		if (!record) {
			err = ERR_NO_MEMORY;
			break;
		}
		audit_block_add(body, record);
		craton__audit_record__free_unpacked(record, NULL);
	}
	sqlite3_reset(statement);
	if (err != ERR_NOT_FOUND)
		return err;

	return insert_row(directory, &block_table,
	                  audit_block_get_id(chain, audit_block_of(extent->last)),
	                  (struct bytes){ body, sizeof body });
}

/* Makes `record` the next record of the chain: numbers it, links its hash to the previous record's,
 * and updates `state`. Packs its row into `body`, and returns the size of that row. */
static size_t link_record(struct audit_chain *state, Craton__AuditRecord record, int64_t clock_ms,
                          uint8_t body[ROW_SIZE_MAX])
{
	struct audit_extent *extent = &state->extent;
	struct audit_row row = { .clock_ms = clock_ms };

	record.number = ++extent->last;
	record.previous = (ProtobufCBinaryData){ SHA256_SIZE, extent->hash };
	bool is_bounded = audit_hash_record(&record, row.hash);
	assert(is_bounded);

	memcpy(extent->hash, row.hash, SHA256_SIZE);
	if (extent->first == extent->last) {
		extent->first_ms = record.time_ms;
		state->first_clock_ms = clock_ms;
	}

	record.chain = 0;
	record.number = record.previous.len = record.hash.len = 0;
	size_t size = ROW_HEAD_SIZE + craton__audit_record__pack(&record, body + ROW_HEAD_SIZE);

	extent->size += size + ROW_OVERHEAD;
	state->appended += size + ROW_OVERHEAD;
	state->end += size + ROW_OVERHEAD;

	row.end = state->end;
	pack_row_head(&row, body);
	return size;
}

enum err table_audit_add(struct directory *directory, const Craton__AuditRecord *record,
                         int64_t clock_ms)
{
	struct audit_chain *state = &directory->audit.chains[record->chain];
	uint8_t body[ROW_SIZE_MAX];
	size_t size = link_record(state, *record, clock_ms, body);
	enum err err = insert_row(directory, &chain_tables[record->chain], state->extent.last,
	                          (struct bytes){ body, size });
	if (err != ERR_OK || state->extent.last % AUDIT_BLOCK_SIZE != 0)
		return err;

	return index_block(directory, record->chain);
}

/* ------------------------------------------------------------------ pruning */

/* Sets *anchor to the newest row that must be pruned. The hash of that row will be kept, because
 * the first remaining record of the chain links to it. anchor->number is 0 if nothing must be
 * pruned. */
static enum err find_anchor(struct directory *directory, Craton__AuditChain chain,
                            const struct audit_pruning *pruning, struct audit_row *anchor)
{
	const struct audit_chain *state = &directory->audit.chains[chain];
	uint64_t start = state->end - state->extent.size, freed = 0;
	sqlite3_stmt *statement = audit_rows_select(&directory->writer, chain, state->extent.first,
	                                            state->extent.last);

	struct audit_row row;
	enum err err = ERR_OK;
	*anchor = (struct audit_row){ .number = 0 };
	while (freed < pruning->size_max) {
		err = audit_rows_step(&directory->writer, statement, &row);
		if (err != ERR_OK)
			break;
		if (freed >= pruning->size_wanted && row.clock_ms > pruning->expired_ms)
			break;

		*anchor = row;
		freed = row.end - start;
	}

	sqlite3_reset(statement);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err table_audit_prune(struct directory *directory, Craton__AuditChain chain,
                           const struct audit_pruning *pruning)
{
	struct audit_row anchor;
	enum err err = find_anchor(directory, chain, pruning, &anchor);
	if (err != ERR_OK || !anchor.number)
		return err;

	for (uint64_t block = audit_block_of(directory->audit.chains[chain].extent.first);
	     err == ERR_OK && block < audit_block_of(anchor.number + 1); block++)
		err = remove_rows(directory, &block_table, audit_block_get_id(chain, block),
		                  audit_block_get_id(chain, block));
	if (err == ERR_OK)
		err = remove_rows(directory, &chain_tables[chain], 0, anchor.number);
	if (err != ERR_OK)
		return err;

	return insert_anchor(directory, chain, &anchor);
}
