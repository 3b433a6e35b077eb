/* Long listings, read page by page over one connection. After a failure they go on at another member. */
#pragma once
#include "client/admin.h"

/* Only a cluster that `has_replied` before is waited for, so that a wrong address fails at once and a listing survives a restart. */
enum err ask_page(struct ask_cursor *cursor, struct ask_connection *connection, bool has_replied, Craton__Request *request, Craton__Reply **out,
                  struct complaint *complaint);
/* Asks the cursor's member alone, and leaves it if it fails. */
enum err ask_same_member(struct ask_cursor *cursor, struct ask_connection *connection, const Craton__Request *request, Craton__Reply **out);
/* Moves the cursor to the next member. */
void ask_leave_member(struct ask_cursor *cursor, struct ask_connection *connection);
