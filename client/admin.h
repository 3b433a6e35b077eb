/* Asking the nodes of a craton.conf as an administrator: over their Unix socket (as root or the
 * daemon's user) or over TLS with an admin certificate. */
#pragma once
#include "base/id.h"
#include "base/secret.h"
#include "client/retry.h"
#include "wire/transport/call.h"
#include "wire/client_config.h"

/* The cluster that the command is about (client/cluster_choice.h). */
struct admin_cluster {
	struct id id;                 /* zero: not chosen yet */
	bool is_foreign[MEMBERS_MAX]; /* the member was found to be of another one, and reported */
	struct id saved_id;           /* the cluster of the saved list of members (client/learned_members.h); zero: there is none */
	uint64_t saved_version;
};

/* An administrator's settings and TLS context, for one command. */
struct admin {
	struct client_config config; /* its members are those of the file, then the learned ones */
	size_t learned_count;
	size_t first_member;     /* in config.members: it has answered admin_learn_members, so ask_any begins there */
	struct tls *tls;         /* NULL if every member is on a Unix socket */
	struct admin_cluster *cluster;
	bool is_auditor;         /* the certificate is of the role `auditor` */
	bool wants_events;       /* member_status_fetch also fetches each node's latest log lines */
	bool checks_pin;         /* member_status_fetch has each node check its token's PIN; not for commands that poll */
};

/* `file` NULL: as the library finds its own. The certificate is an administrator's, or of `other_role`. */
enum err admin_open(const char *file, enum identity_kind other_role, struct admin *admin, struct complaint *complaint);
void admin_close(struct admin *admin);
/* NULL with a complaint that lists the names there are. */
const struct client_member *admin_member(const struct admin *admin, const char *name, struct complaint *complaint);
/* Whether the member, one of admin->config, is not in the file. */
bool admin_is_learned(const struct admin *admin, const struct client_member *member);
/* Fetches the cluster's list of members, and adds to admin->config those that the file does not name and that have an address for clients. Call it before
 * anything keeps a member or their count. `out` (may be NULL) gets the reply with the list. After an error the members saved by earlier commands stay. */
enum err admin_learn_members(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

/* The codes of a reply, for a caller that has to tell refusals apart. */
struct ask_codes {
	Craton__Fault fault;
	uint64_t rv;
	bool is_unknown_request; /* the node is of an earlier release */
};

/* A connection to one member, for several requests. */
struct ask_connection {
	struct admin *admin;
	const struct client_member *member;
	struct channel *channel; /* NULL: there is none */
	struct id cluster;       /* that the member says it belongs to; zero: to none yet */
	struct ask_codes codes;  /* the codes of the last reply */
};
/* After an error there is nothing to disconnect. A member of another cluster than most counts as unreachable: ERR_CLOSED. */
enum err ask_connect(struct admin *admin, const struct client_member *member, struct ask_connection *out, struct complaint *complaint);
/* The same, whichever cluster the member belongs to. Safe from several threads. */
enum err ask_connect_unchecked(struct admin *admin, const struct client_member *member, struct ask_connection *out, struct complaint *complaint);
void ask_disconnect(struct ask_connection *connection);
/* As ask_member. After ERR_CLOSED, ERR_TIMEOUT or ERR_MALFORMED only ask_disconnect is left. ERR_NOT_FOUND: the member does not know the object. */
enum err ask_through(struct ask_connection *connection, const Craton__Request *request, int64_t patience_ms, Craton__Reply **out,
                     struct complaint *complaint);

/* One request to one member. ERR_OK means a reply without fault and with CKR_OK; a fault or
 * return value becomes an error and a line. The reply is the caller's
 * (craton__reply__free_unpacked), and NULL on error. */
enum err ask_member(struct admin *admin, const struct client_member *member, const Craton__Request *request,
                    int64_t patience_ms, Craton__Reply **out, struct complaint *complaint);
/* One round of the retry loop (client/retry.h): each member in turn, until one replies or refuses for good. All attempts have the same request id. A request
 * without a timeout gets [timeouts] command. */
enum err ask_any(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                 struct complaint *complaint);

/* ERR_MALFORMED if the reply is to another kind of request: then it is freed and NULL. */
enum err reply_check(Craton__Reply **reply, Craton__Reply__BodyCase expected, struct complaint *complaint);

/* ask_any for a mutation whose reply has no content. Gives the request an id, so that it is applied once. */
enum err ask_mutation(struct admin *admin, Craton__Request *request, struct complaint *complaint);

/* For commands that go on while members fail. */
struct ask_cursor {
	struct admin *admin;
	const struct client_member *only; /* NULL: every member is asked */
	size_t first;      /* the member that is asked first: the one that answered last */
	uint64_t index;    /* highest log index seen; a reply must not be older */
	struct ask_codes codes; /* the codes of the last reply, after ERR_OK or ERR_REFUSED */
	bool is_classical;      /* the last reply came over TLS without ML-KEM */
};
/* As ask_any, but from the cursor's member and index on. */
enum err ask_next(struct ask_cursor *cursor, Craton__Request *request, Craton__Reply **out, struct complaint *complaint);
/* Repeats it until [timeouts] command has passed. Gives the request an id, so that it is applied once. */
enum err ask_until_answered(struct ask_cursor *cursor, Craton__Request *request, Craton__Reply **out, struct complaint *complaint);

/* Every member's status, asked all at once. */
struct member_status {
	const char *name;
	bool is_learned;            /* the file does not list it */
	struct id cluster;          /* what it said it belongs to; zero: not said (yet) */
	bool is_excluded;            /* of another cluster than the others, or of an earlier era: nothing that it says is of the cluster */
	bool is_left_behind;        /* the second of these: the cluster was restored or recovered without it */
	bool is_revoked;            /* it refused the certificate of this command as revoked */
	Craton__Reply *reply;       /* NULL if it did not answer */
	struct complaint complaint; /* why not */
};
/* `out` has room for config.member_count. Asks again if a member has just lost contact, so that what is shown lasts. */
void member_status_fetch(struct admin *admin, struct member_status *out);
void member_status_release(struct member_status *statuses, size_t count);
/* NULL if it did not answer. */
const Craton__Status *member_status(const struct member_status *status);
/* It runs, but is out of contact with a majority. */
bool member_is_isolated(const struct member_status *status);
bool member_is_serving(const struct member_status *status);
/* It has said that it will not serve by waiting alone: its token hangs, or is not (any more) the cluster's. */
bool member_is_stuck(const struct member_status *status);
/* Says which of them are strange. */
void member_status_mark_excluded(struct member_status *statuses, size_t count);
