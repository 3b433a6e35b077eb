/* The SQL text of each prepared statement of the directory's database (`enum statement`). */
#pragma once
#include "store/sql/database.h"

/* The SQL text of each statement, indexed by `enum statement`.
 *
 * The keys of the object rows and of the search rows both end with the object's id. So every index
 * gives its results in the order of ids, and a search can continue where it stopped.
 *
 * An object's "place" is its rowid, which is one more than the highest rowid at the object's
 * creation. Changing the object and VACUUM INTO both keep it. Every node applies the same events,
 * so the places are the same on all nodes, and they give the order of creation. Writing `+rowid`
 * makes SQLite sort the matching rows instead of scanning the table in rowid order. */
static const char *const statement_text[STATEMENT_COUNT] = {
	[BEGIN_READ] = "BEGIN DEFERRED",
	[BEGIN_WRITE] = "BEGIN IMMEDIATE",
	[COMMIT] = "COMMIT",
	[ROLLBACK] = "ROLLBACK",
	[STATE_READ] =
		"SELECT applied, time, objects, requests, digest, seal FROM state WHERE one = 1",
	[STATE_WRITE] =
		"INSERT OR REPLACE INTO state(one, applied, time, objects, requests, digest, seal)"
		" VALUES (1, ?1, ?2, ?3, ?4, ?5, ?6)",
	[AUDIT_TABLES_FIND] = "SELECT 1 FROM sqlite_master WHERE name = 'audit_blocks'",
	[AUDIT_BLOCKS_SELECT] = "SELECT number, body, tag FROM audit_blocks WHERE number BETWEEN "
				"?1 AND ?2 ORDER BY number",
	[AUDIT_BLOCKS_ADD] = "INSERT INTO audit_blocks(number, body, tag) VALUES (?1, ?2, ?3)",
	[AUDIT_BLOCKS_REMOVE] = "DELETE FROM audit_blocks WHERE number BETWEEN ?1 AND ?2",
	[AUDIT_CHANGES_SELECT] = "SELECT number, body, tag FROM audit_changes WHERE number BETWEEN "
				 "?1 AND ?2 ORDER BY number",
	[AUDIT_CHANGES_LAST] =
		"SELECT number, body FROM audit_changes ORDER BY number DESC LIMIT 1",
	[AUDIT_CHANGES_ADD] = "INSERT INTO audit_changes(number, body, tag) VALUES (?1, ?2, ?3)",
	[AUDIT_CHANGES_REMOVE] = "DELETE FROM audit_changes WHERE number BETWEEN ?1 AND ?2",
	[AUDIT_USES_SELECT] = "SELECT number, body, tag FROM audit_uses WHERE number BETWEEN ?1 "
			      "AND ?2 ORDER BY number",
	[AUDIT_USES_LAST] = "SELECT number, body FROM audit_uses ORDER BY number DESC LIMIT 1",
	[AUDIT_USES_ADD] = "INSERT INTO audit_uses(number, body, tag) VALUES (?1, ?2, ?3)",
	[AUDIT_USES_REMOVE] = "DELETE FROM audit_uses WHERE number BETWEEN ?1 AND ?2",
	[OBJECT_READ] = "SELECT version, body FROM objects WHERE slot = ?1 AND id = ?2",
	[OBJECT_ROW] = "SELECT version, body, hash FROM objects WHERE slot = ?1 AND id = ?2",
	[OBJECT_ADD] = "INSERT INTO objects(slot, id, private, version, hash, body) VALUES (?1, "
		       "?2, ?3, ?4, ?5, ?6)",
	[OBJECT_PUT] = "INSERT INTO objects(slot, id, private, version, hash, body, rowid) VALUES "
		       "(?1, ?2, ?3, ?4, ?5, ?6, ?7)",
	[OBJECT_CHANGE] = "UPDATE objects SET private = ?3, version = ?4, hash = ?5, body = ?6 "
			  "WHERE slot = ?1 AND id = ?2",
	[OBJECT_REMOVE] = "DELETE FROM objects WHERE slot = ?1 AND id = ?2",
	[OBJECTS_ALL] = "SELECT rowid, slot, version, body FROM objects NOT INDEXED ORDER BY rowid",
	[OBJECTS_FROM] =
		"SELECT private, body FROM objects WHERE slot = ?1 AND id > ?2 ORDER BY id",
	[OBJECTS_OF_SLOT] = "SELECT id, hash FROM objects WHERE slot = ?1",
	[OBJECTS_COUNT] = "SELECT count(*) FROM (SELECT 1 FROM objects WHERE slot = ?1 LIMIT ?2)",
	[OBJECT_AT] = "SELECT private, body FROM objects WHERE rowid = ?1",
	[PLACES_ALL] = "SELECT rowid FROM objects NOT INDEXED WHERE slot = ?1 AND rowid > ?2 ORDER "
		       "BY rowid",
	[PLACES_OF_SLOT] =
		"SELECT rowid FROM objects WHERE slot = ?1 AND +rowid > ?2 ORDER BY +rowid",
	[PLACE_LAST] = "SELECT max(rowid) FROM objects",
	[OBJECTS_REMOVE_OF_SLOT] = "DELETE FROM objects WHERE slot = ?1",
	[OBJECT_USAGE] =
		"SELECT count(*), sum(length(body)) FROM objects WHERE slot = ?1 AND id = ?2",
	[OBJECTS_USAGE] = "SELECT count(*), sum(length(body)) FROM objects WHERE slot = ?1",
	[PAGES_ALL] = "PRAGMA page_count",
	[PAGES_FREE] = "PRAGMA freelist_count",
	[INVENTORY_FROM] = "SELECT rowid, id, slot, CASE WHEN ?2 IN (0, slot) THEN body END, "
			   "version FROM objects NOT INDEXED"
			   " WHERE rowid > ?1 ORDER BY rowid",
	[INVENTORY_SEARCH] =
		"SELECT o.rowid, o.id, o.slot, o.body, o.version FROM search s CROSS JOIN objects "
		"o ON o.slot = s.slot AND o.id = s.id"
		" WHERE s.slot = ?1 AND s.type = ?2 AND s.value = ?3 AND s.id > ?4 ORDER BY s.id",
	[HISTORY_PLACE] = "SELECT rowid FROM objects WHERE slot = ?1 AND id = ?2",
	[HISTORY_READ] = "SELECT body FROM history WHERE place = ?1",
	[HISTORY_ADD] = "INSERT INTO history(place, body, hash) VALUES (?1, ?2, ?3)",
	[HISTORY_HASH] = "SELECT hash FROM history WHERE place = ?1",
	[HISTORY_REMOVE] = "DELETE FROM history WHERE place = ?1",
	[HISTORY_HASHES_OF_SLOT] = "SELECT hash FROM history WHERE place IN (SELECT rowid FROM "
				   "objects WHERE slot = ?1)",
	[HISTORY_REMOVE_OF_SLOT] =
		"DELETE FROM history WHERE place IN (SELECT rowid FROM objects WHERE slot = ?1)",
	[DESTROYED_READ] = "SELECT body FROM destroyed WHERE number = ?1",
	[DESTROYED_HASH] = "SELECT hash FROM destroyed WHERE number = ?1",
	[DESTROYED_ADD] = "INSERT INTO destroyed(number, slot, is_slot, shelf, expires, objects, "
			  "bytes, hash, body) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
	[DESTROYED_REMOVE] = "DELETE FROM destroyed WHERE number = ?1",
	[DESTROYED_ALL] = "SELECT body FROM destroyed ORDER BY number",
	[DESTROYED_COUNT] = "SELECT count(*) FROM destroyed",
	[DESTROYED_SLOTS_COUNT] = "SELECT count(*), sum(objects) FROM destroyed INDEXED BY "
				  "destroyed_slots WHERE is_slot = 1",
	[DESTROYED_USAGE] = "SELECT sum(objects), sum(bytes) FROM destroyed WHERE slot = ?1 AND "
			    "+expires < 0x3ffffffffffffffe", /* DESTROYED_AWAITS_MEMBER */
	[DESTROYED_OBJECTS_FROM] = "SELECT body FROM destroyed WHERE slot = ?2 AND number > ?1 AND "
				   "+is_slot = 0 ORDER BY number",
	[DESTROYED_SLOTS_FROM] = "SELECT body FROM destroyed INDEXED BY destroyed_slots WHERE "
				 "is_slot = 1 AND number > ?1 ORDER BY number",
	[DESTROYED_OBJECT_SINCE] = "SELECT number FROM destroyed WHERE slot = ?1 AND number > ?2 "
				   "AND +is_slot = 0 LIMIT 1",
	[DESTROYED_ON_SHELF] = "SELECT number, slot FROM destroyed INDEXED BY destroyed_slots "
			       "WHERE is_slot = 1 AND shelf = ?1",
	[DESTROYED_FIRST_DUE] =
		"SELECT number, expires FROM destroyed ORDER BY expires, number LIMIT 1",
	[DESTROYED_FIRST_EXPIRING] =
		"SELECT number FROM destroyed WHERE expires = ?1 ORDER BY number LIMIT 1",
	[DESTROYED_COUNT_EXPIRING] = "SELECT count(*) FROM destroyed WHERE expires = ?1",
	[DESTROYED_BETWEEN] = "SELECT number FROM destroyed WHERE number BETWEEN ?1 AND ?2 ORDER "
			      "BY number LIMIT 1",
	[DESTROYED_BETWEEN_OF_SLOT] = "SELECT number FROM destroyed WHERE slot = ?3 AND number "
				      "BETWEEN ?1 AND ?2 ORDER BY number LIMIT 1",
	[SHELF_VACANT] = "WITH used AS (SELECT shelf FROM destroyed INDEXED BY destroyed_slots "
			 "WHERE is_slot = 1 AND shelf >= ?1)"
			 " SELECT min(n) FROM (SELECT ?1 AS n UNION ALL SELECT shelf + 1 FROM "
			 "used) WHERE n NOT IN used",
	[SHELF_FIRST_OBJECT] =
		"SELECT id, length(body) FROM objects WHERE slot = ?1 ORDER BY id LIMIT 1",
	[SHELF_OBJECT_AT] = "SELECT id, private, version, hash, body FROM objects WHERE rowid = ?1",
	[SHELF_OBJECT_MOVE] = "UPDATE objects SET slot = ?2, hash = ?3 WHERE rowid = ?1",
	[SHELF_SEARCH_COPY] = "INSERT INTO search(slot, type, value, id) SELECT ?2, type, value, "
			      "id FROM search WHERE slot = ?1",
	[SEARCH_DEFER] = "INSERT INTO search_later(slot, type, value, id) VALUES (?1, ?2, ?3, ?4)",
	[SEARCH_ADD] = "INSERT INTO search(slot, type, value, id) VALUES (?1, ?2, ?3, ?4)",
	[SEARCH_REMOVE] =
		"DELETE FROM search WHERE slot = ?1 AND type = ?2 AND value = ?3 AND id = ?4",
	[SEARCH_REMOVE_OF_SLOT] = "DELETE FROM search WHERE slot = ?1",
	[SEARCH_COUNT] = "SELECT count(*) FROM (SELECT 1 FROM search"
			 " WHERE slot = ?1 AND type = ?2 AND value = ?3 LIMIT ?4)",
	[SEARCH_FROM] =
		"SELECT o.private, o.body FROM search s CROSS JOIN objects o ON o.slot = s.slot "
		"AND o.id = s.id"
		" WHERE s.slot = ?1 AND s.type = ?2 AND s.value = ?3 AND s.id > ?4 ORDER BY s.id",
	[SEARCH_PLACES] = "SELECT o.rowid FROM search s CROSS JOIN objects o ON o.slot = s.slot "
			  "AND o.id = s.id"
			  " WHERE s.slot = ?1 AND s.type = ?2 AND s.value = ?3 AND +o.rowid > ?4 "
			  "ORDER BY +o.rowid",
	[SEARCH_HAS] = "SELECT count(*) FROM search WHERE slot = ?1 AND type = ?2 AND value = ?3 "
		       "AND id = ?4",
	[SEARCH_ALL_SLOTS] = "SELECT l.body, l.slot, s.id FROM slots l CROSS JOIN search s"
			     " ON s.slot = l.slot AND s.type = ?1 AND s.value = ?2",
	[SEARCH_PRIVATE] = "SELECT o.rowid, o.body FROM search s CROSS JOIN objects o"
			   " ON o.slot = s.slot AND o.id = s.id"
			   " WHERE s.slot = ?1 AND s.type = ?2 AND s.value = ?3 AND o.private",
	[SLOT_READ] = "SELECT body, hash FROM slots WHERE slot = ?1",
	[SLOT_WRITE] = "INSERT OR REPLACE INTO slots(slot, body, hash) VALUES (?1, ?2, ?3)",
	[SLOT_LAST] = "SELECT max(slot) FROM slots",
	[SLOTS_ALL] = "SELECT body, hash FROM slots ORDER BY slot",
	[SLOTS_COUNT] = "SELECT count(*) FROM slots",
	[SETTING_READ] = "SELECT value, hash FROM settings WHERE name = ?1",
	[SETTING_WRITE] = "INSERT OR REPLACE INTO settings(name, value, hash) VALUES (?1, ?2, ?3)",
	[SETTING_REMOVE] = "DELETE FROM settings WHERE name = ?1",
	[SETTINGS_ALL] = "SELECT name, value FROM settings ORDER BY name",
	[SETTINGS_COUNT] = "SELECT count(*) FROM settings",

	/* Sorting by length first puts the members in the numeric order of the ids in their
	 * names. */
	[MEMBERS_ALL] = "SELECT value FROM settings WHERE name >= 'member.' AND name < 'member/' "
			"ORDER BY length(name), name",

	/* This selects the settings whose names begin with ?1. The names are ASCII, so a tilde
	 * serves as the upper bound. */
	[SETTINGS_FROM] = "SELECT name, value FROM settings WHERE name >= ?1 AND name < ?1 || '~' "
			  "ORDER BY name",

	[REQUEST_FIND] =
		"SELECT applied, id, time, slot, outcome, objects FROM requests WHERE id = ?1",
	[REQUEST_FIND_BOUND] = "SELECT id FROM requests WHERE id BETWEEN ?1 AND ?2",
	[REQUEST_CARRIED] = "SELECT carried FROM requests WHERE id = ?1",
	[REQUEST_ADD] =
		"INSERT INTO requests(applied, id, time, slot, outcome, objects, carried, hash)"
		" VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
	[REQUEST_OLDEST] = "SELECT applied, time, hash FROM requests ORDER BY applied LIMIT 1",
	[REQUEST_TIME_AFTER] =
		"SELECT time FROM requests WHERE applied > ?1 ORDER BY applied LIMIT 1",
	[REQUEST_REMOVE] = "DELETE FROM requests WHERE applied = ?1",
	[REQUEST_CARRYING] = "SELECT applied, id, time, slot, outcome, objects, hash FROM requests "
			     "INDEXED BY carrying"
			     " WHERE carried <> x'' AND applied > ?1 ORDER BY applied LIMIT 1",
	[REQUEST_BLANK] = "UPDATE requests SET carried = x'', hash = ?2 WHERE applied = ?1",
};
