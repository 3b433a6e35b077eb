#include "client/ask_pages.h"

#define PAGE_PATIENCE_MS 3000 /* a member that is silent for longer is left */

void ask_leave_member(struct ask_cursor *cursor, struct ask_connection *connection)
{
	ask_disconnect(connection);
	cursor->first = (cursor->first + 1) % cursor->admin->config.member_count;
}

enum err ask_same_member(struct ask_cursor *cursor, struct ask_connection *connection, const Craton__Request *request, Craton__Reply **out)
{
	struct admin *admin = cursor->admin;
	struct complaint ignored;
	enum err err = connection->channel ? ERR_OK : ask_connect(admin, &admin->config.members[cursor->first], connection, &ignored);
	if (err == ERR_OK)
		err = ask_through(connection, request, PAGE_PATIENCE_MS, out, &ignored);
	if (err != ERR_OK)
		ask_leave_member(cursor, connection);
	else if ((*out)->index > cursor->index)
		cursor->index = (*out)->index;
	return err;
}

enum err ask_page(struct ask_cursor *cursor, struct ask_connection *connection, bool has_replied, Craton__Request *request, Craton__Reply **out,
                  struct complaint *complaint)
{
	request->timeout_ms = PAGE_PATIENCE_MS;
	request->index_min = cursor->index;
	if (!has_replied)
		return ask_next(cursor, request, out, complaint);
	return ask_same_member(cursor, connection, request, out) == ERR_OK ? ERR_OK : ask_until_answered(cursor, request, out, complaint);
}
