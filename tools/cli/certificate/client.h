/* The part that the commands of `craton client` share. */
#pragma once
#include "tools/cli/slot/slots.h"

/* the start of a client's identity, in access lists and in certificate records */
#define CLIENT_PREFIX "client:"

/* All that the cluster knows of its clients. */
struct client_facts {
	Craton__Reply *members, *slots, *records;
	/* one for each admitted member; NULL: it did not tell */
	Craton__Reply *tables[MEMBERS_MAX];
	const char *names[MEMBERS_MAX]; /* these members' names */
	size_t table_count;
};
/* Also learns the members. A member that does not tell its clients is reported on stderr, and is no
 * error. client_facts_release follows in any case. */
enum err client_facts_fetch(struct admin *admin, struct client_facts *facts,
                            struct complaint *complaint);
void client_facts_release(struct client_facts *facts);

/* One client. Its pointers are into the facts. */
struct client_row {
	const char *name;
	const Craton__ClientInfo *last; /* the last connection to any member; NULL: none is known */
	const Craton__ClientInfo *library; /* the last one of a library */
	size_t last_table;                 /* the index of its table */
	uint32_t connections;
	/* the end of its newest certificate that is not revoked; 0: none is known */
	int64_t expires_ms;
	int64_t recorded_ms; /* when that certificate was recorded; 0: it is not recorded */
	bool is_listed;      /* an access list names it */
	bool is_identity_revoked, has_revoked_key, is_last_revoked, is_untrusted;
};
/* The clients in the order of their names, including removed ones. The caller frees *rows. Pure.
 * False without memory. */
bool client_rows_merge(const struct client_facts *facts, struct client_row **rows, size_t *count);
