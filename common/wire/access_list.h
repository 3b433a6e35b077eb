/* The entries of a slot's access list, which names the clients that may use the slot. The nodes and
 * the `craton` command both parse entries with these functions. An empty list admits every client,
 * with all rights.
 *
 * An entry is a client's name. It may also give the client's rights, as in
 * "client:web=sign". If a request or an event has a name without rights, a client that is already
 * listed keeps its rights, and a new client gets all rights. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* A placeholder entry for a slot's access list. A list that is to admit no client has only this
 * entry, because an empty list would admit all clients. Every release accepts this name in a list,
 * and no certificate can have it. */
#define ACCESS_LIST_NONE "client:@none"

/* The rights of a client in a slot (docs/permissions.md). With RIGHTS_SIGN it may use stored keys
 * only to sign and verify, with RIGHTS_USE also for other operations such as decryption, and with
 * RIGHTS_ALL it may also change stored objects. Each value includes the rights of the lower values.
 * The protocol field SlotInfo.rights carries these numbers. */
enum rights { RIGHTS_NONE, RIGHTS_SIGN, RIGHTS_USE, RIGHTS_ALL };

/* Returns "none", "sign", "use" or "all". Returns "unknown" for a number that only a later release
 * defines. */
const char *rights_name(enum rights rights);

/* Returns the rights that `text` names: "sign", "use" or "all". Returns RIGHTS_NONE for any other
 * text. */
enum rights rights_parse(const char *text);

/* Returns the length of the client's name in the access list entry `entry`, such as
 * "client:web=sign". The name is the part before any "=". */
size_t access_entry_get_name_size(const char *entry);

/* Returns the rights that follow the "=" in `entry`. Returns RIGHTS_NONE if the entry names no
 * rights, or unknown ones. */
enum rights access_entry_get_rights(const char *entry);

/* The most bytes of NAME in "client:NAME" and "user:NAME". */
#define ACCESS_ENTRY_NAME_MAX 64

/* Returns true if `name` is "client:NAME" or "user:NAME", optionally with known rights. */
bool access_entry_is_valid(const char *name);

/* Returns true if at least one of `entries` names rights, as "client:web=sign" does. */
bool access_list_names_rights(char *const *entries, size_t count);

struct rights_change_text {
	char text[48];
};

/* Returns the words that follow a client's name when its rights change, such as "loses access".
 * They are part of acts, so they change only behind the version gate. */
struct rights_change_text rights_describe_change(enum rights before, enum rights after);
