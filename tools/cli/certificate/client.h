/*
 * Collects what the cluster knows about its clients, for the `craton client` commands.
 */
#pragma once
#include "tools/cli/slot/slots.h"

/* The prefix of a client's identity in access lists and in certificate records. */
#define CLIENT_PREFIX "client:"

/* The replies from which the list of clients is built. */
struct client_facts {
	/* The cluster's lists of members, of slots and of recorded certificates. */
	Craton__Reply *members, *slots, *records;

	/*
	 * Each admitted member's table of the clients that have connected to it. An entry is NULL
	 * if the member did not send its table.
	 */
	Craton__Reply *tables[MEMBERS_MAX];

	/* The name of the member for each entry of `tables`. */
	const char *names[MEMBERS_MAX];

	size_t table_count;
};

/*
 * Fetches the facts, and adds the cluster's current members to `admin`. A member that does not send
 * its table of clients is reported on stderr, which is not an error. The caller calls
 * client_facts_release also after an error.
 */
enum err client_facts_fetch(struct admin *admin, struct client_facts *facts,
                            struct complaint *complaint);

void client_facts_release(struct client_facts *facts);

/* All that is known about one client. The pointers point into a struct client_facts. */
struct client_row {
	const char *name;

	/* The client's latest connection to any member, or NULL if none is known. */
	const Craton__ClientInfo *last;

	/* The client's latest connection that came from the PKCS#11 library, or NULL. */
	const Craton__ClientInfo *library;

	/* The index in client_facts.tables of the member that reported `last`. */
	size_t last_table;

	/* The number of the client's open connections, summed over all members. */
	uint32_t connections;

	/*
	 * The expiry of the client's newest certificate that is not revoked, in milliseconds since
	 * 1970. It is 0 if no such certificate is known.
	 */
	int64_t expires_ms;

	/*
	 * The time of the client's newest certificate record that is not revoked, or 0 if there is
	 * none.
	 */
	int64_t recorded_ms;

	/* True if the access list of a slot names the client. */
	bool is_listed;

	/*
	 * These flags say, in order, that the client's name is revoked, that any of its keys is
	 * revoked, that the certificate of its latest connection is revoked, and that the nodes do
	 * not trust the authority of its newest certificate.
	 */
	bool is_identity_revoked, has_revoked_key, is_last_revoked, is_untrusted;
};

/*
 * Merges `facts` into one row for each client, sorted by name and including removed clients. It
 * does no I/O. The caller frees `*out`. Returns false if memory runs out.
 */
bool client_rows_merge(const struct client_facts *facts, struct client_row **out, size_t *count);
