/* craton client list. */
#include "tools/cli/certificate/client.h"
#include "tools/cli/print.h"
#include "common/status/render.h"
#include <stdlib.h>
#include <string.h>

static bool is_removed(const struct client_row *row)
{
	return row->is_identity_revoked && !row->expires_ms && !row->is_listed;
}

static const char *name_state(const struct client_row *row)
{
	if (row->expires_ms)
		return row->expires_ms <= clock_wall_ms() ? "expired"
		       : row->is_untrusted                ? "untrusted"
		                                          : "valid";
	return row->is_identity_revoked || row->has_revoked_key ? "revoked" : "unknown";
}

/* NULL if no library has connected. */
static const char *name_library(const struct client_row *row)
{
	if (!row->library)
		return NULL;
	return view_name_version(row->library->version);
}

static enum rights get_rights(const struct client_row *row, const Craton__SlotInfo *slot)
{
	char identity[IDENTITY_TEXT_SIZE];
	snprintf(identity, sizeof identity, CLIENT_PREFIX "%s", row->name);
	return slot_get_rights(slot, identity);
}

/* Text */

static void format_slots(const struct client_row *row, const Craton__SlotListReply *slots,
                         char text[TABLE_CELL_SIZE])
{
	size_t used = 0;
	snprintf(text, TABLE_CELL_SIZE, "-");
	for (size_t i = 0; i < slots->n_list && used < TABLE_CELL_SIZE; i++) {
		enum rights rights = get_rights(row, slots->list[i]);
		if (rights != RIGHTS_NONE)
			used += (size_t)snprintf(text + used, TABLE_CELL_SIZE - used, "%s%s%s%s",
			                         used ? "," : "", slots->list[i]->label,
			                         rights == RIGHTS_ALL ? "" : "=",
			                         rights == RIGHTS_ALL ? "" : rights_name(rights));
	}
	if (used >= TABLE_CELL_SIZE)
		memcpy(text + TABLE_CELL_SIZE - sizeof "...", "...", sizeof "...");
}

static void add_table_row(struct table *table, const struct client_row *row,
                          const Craton__SlotListReply *slots)
{
	char cell[TABLE_CELL_SIZE];
	const char *library = name_library(row);
	table_add(table, "%s", row->name);
	format_slots(row, slots, cell);
	table_add(table, "%s", cell);
	if (row->expires_ms)
		table_add(table, "%s%s", status_format_date(row->expires_ms).text,
		          row->expires_ms <= clock_wall_ms() ? " (expired)"
		          : row->is_untrusted                ? " (untrusted)"
		                                             : "");
	else
		table_add(table, "%s", name_state(row));
	table_add(table, "%s", library ? library : "-");
	table_add(table, "%s",
	          row->connections ? "now"
	          : row->last      ? status_format_time(row->last->last_ms).text
	                           : "never");
	table_add(table, "%s", row->last ? row->last->origin : "-");
}

static void print_renewal_note(const struct client_row *row)
{
	if (!row->last || !row->expires_ms || row->last->expires_ms >= row->expires_ms ||
	    row->is_last_revoked)
		return;
	printf("%s last connected with an earlier certificate, valid until %s; install the new one "
	       "on its host.\n",
	       row->name, status_format_date(row->last->expires_ms).text);
}

static void print_text(const struct client_row *rows, size_t count,
                       const Craton__SlotListReply *slots)
{
	struct table table;
	table_init(&table, "CLIENT SLOTS EXPIRES LIBRARY CONNECTED FROM");
	for (size_t i = 0; i < count; i++)
		add_table_row(&table, &rows[i], slots);
	table_print(&table, stdout);
	for (size_t i = 0; i < count; i++)
		print_renewal_note(&rows[i]);
}

/* JSON */

static void put_slots(json_t *client, const struct client_row *row,
                      const Craton__SlotListReply *slots)
{
	json_t *list = json_put(client, "slots", json_array());
	for (size_t i = 0; i < slots->n_list; i++) {
		enum rights rights = get_rights(row, slots->list[i]);
		if (rights == RIGHTS_NONE)
			continue;
		json_t *slot = json_append(list, json_object());
		json_put_unsigned(slot, "slot", slots->list[i]->slot);
		json_put_text(slot, "label", slots->list[i]->label);
		json_put_bool(slot, "open", !slots->list[i]->n_allowed);
		json_put_text(slot, "rights", rights_name(rights));
	}
}

static json_t *describe_connection(const struct client_row *row, const struct client_facts *facts)
{
	if (!row->last)
		return json_null();
	json_t *connection = json_object();
	json_put_signed(connection, "time_ms", row->last->last_ms);
	json_put_text(connection, "member", facts->names[row->last_table]);
	json_put_text(connection, "origin", row->last->origin);
	json_put_signed(connection, "certificate_expires_ms", row->last->expires_ms);
	return connection;
}

static void print_json(const struct client_row *rows, size_t count,
                       const struct client_facts *facts)
{
	json_t *document = json_object();
	json_t *clients = json_put(document, "clients", json_array()),
	       *missing = json_put(document, "members_missing", json_array());
	for (size_t i = 0; i < count; i++) {
		const struct client_row *row = &rows[i];
		json_t *client = json_append(clients, json_object());
		json_put_text(client, "name", row->name);
		put_slots(client, row, facts->slots->slot_list);
		json_put_text(client, "certificate", name_state(row));
		json_put(client, "expires_ms",
		         row->expires_ms ? json_integer(row->expires_ms) : json_null());
		json_put(client, "library",
		         row->library ? json_from_text(name_library(row)) : json_null());
		json_put(client, "program",
		         row->library ? json_from_text(row->library->program) : json_null());
		json_put_unsigned(client, "connections", row->connections);
		json_put(client, "last_connection", describe_connection(row, facts));
	}
	for (size_t i = 0; i < facts->table_count; i++)
		if (!facts->tables[i])
			json_append(missing, json_from_text(facts->names[i]));
	json_print(document);
}

static enum err print_clients(const struct client_facts *facts, bool is_json,
                              struct complaint *complaint)
{
	struct client_row *rows = NULL;
	size_t count = 0, kept = 0;
	bool is_merged = client_rows_merge(facts, &rows, &count);
	for (size_t i = 0; i < count; i++)
		if (!is_removed(&rows[i]))
			rows[kept++] = rows[i];
	if (is_merged && is_json)
		print_json(rows, kept, facts);
	else if (is_merged)
		print_text(rows, kept, facts->slots->slot_list);
	free(rows);
	return is_merged ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

ADMIN_COMMAND(client_list_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	struct client_facts facts;
	enum err err = client_facts_fetch(admin, &facts, complaint);
	if (err == ERR_OK)
		err = print_clients(&facts, options->json, complaint);
	client_facts_release(&facts);
	return err;
}
