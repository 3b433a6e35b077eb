/* A slot's access list, as nodes and `craton` both read it. An empty list admits every client, with
 * all rights.
 *
 * An entry is a name, or from RIGHTS_LEVEL on a name with its rights: "client:web=sign". Nodes of
 * 0.3.0 and earlier refuse such an entry as malformed, so none of them can admit a client and
 * ignore its rights. In a request or event, a name alone keeps its present rights, and gets all if
 * it is new. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* The only name in a list that admits no client. Every release accepts it in a list, and no
 * certificate can have it. */
#define ACCESS_LIST_NONE "client:@none"

/* Each includes those before it (docs/security.md). SlotInfo.rights has these numbers. */
enum rights { RIGHTS_NONE, RIGHTS_SIGN, RIGHTS_USE, RIGHTS_ALL };

/* "none", "sign", "use" or "all"; "unknown" for a number of a later release. */
const char *rights_name(enum rights rights);
/* RIGHTS_NONE unless the text is "sign", "use" or "all". */
enum rights rights_parse(const char *text);

size_t access_entry_get_name_size(const char *entry);
/* RIGHTS_NONE if the entry names no rights, or unknown ones. */
enum rights access_entry_get_rights(const char *entry);
bool access_list_names_rights(char *const *entries, size_t count);
