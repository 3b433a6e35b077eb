/* An administrator's connections to the nodes of a craton.conf: over their Unix sockets (as root or
 * the daemon's user), or over TLS with a certificate.
 *
 * Before its first request a command connects to all members side by side. This census chooses the
 * cluster, and shows which members are in contact with a majority and how far each has applied the
 * log. A reply is current if its member is in contact, and has applied every index that the command
 * has seen. Any other reply is stale.
 *
 * A call returns ERR_OK for a reply without a fault, with CKR_OK, and with the body that belongs to
 * the request. That reply is the caller's (reply_free); after an error it is NULL. ERR_REFUSED: the
 * node has refused. ERR_NOT_FOUND: it does not know the object. retry_is_transient names the errors
 * that may pass. All functions are for one thread. */
#pragma once
#include "common/base/secret.h"
#include "tools/admin/request.h"
#include "tools/admin/retry.h"
#include "common/wire/client_config.h"

/* From worst to best. */
enum standing {
	STANDING_UNKNOWN,
	/* it cannot be reached, refuses the connection, or does not belong to the cluster */
	STANDING_LOST,
	STANDING_SUSPECT,  /* it had not replied when the census ended */
	STANDING_CUT_OFF,  /* it is not connected to a majority */
	STANDING_ELECTING, /* it is, but has no lease */
	STANDING_IN_CONTACT,
};

/* A member in the last census. */
struct member_standing {
	enum standing standing;
	uint64_t index;  /* its applied log index */
	bool is_foreign; /* it was found to be of another cluster, and reported */
	enum err err;    /* why it is lost or suspect */
	struct complaint complaint;
};

/* The codes of a reply, for a caller that has to tell refusals apart. */
struct reply_codes {
	Craton__Fault fault;
	uint64_t rv, index;
	bool may_be_stale;
	bool is_unknown_request; /* the node is of an earlier release */
	uint32_t waiting_act;    /* not 0: the request waits for the approval of this act */
};

/* The state of one command. All zero but `config` and `tls` is a valid start. */
struct admin {
	/* its members are those of the file, then the learned ones; a call may append more */
	struct client_config config;
	struct tls *tls; /* NULL if every member is on a Unix socket */

	/* set by the command */
	/* a stale reply is ERR_BUSY, once [timeouts] command has passed without a current one */
	bool needs_current;
	/* a read waits only for the census: neither for a leader, nor again for a member that was
	 * silent in it */
	bool is_hasty;
	const struct client_member *only; /* NULL: a call may go to any member */
	bool wants_events; /* member_status_fetch also fetches each node's latest log lines */
	/* member_status_fetch has each node check its token's PIN; not for commands that poll */
	bool checks_pin;

	/* set by the calls; the command may change them */
	bool is_stale; /* a stale reply was returned, because there was no current one */
	/* in config.members: it replied last, and is the first choice while it is in contact */
	size_t member;
	uint64_t index;           /* the highest log index seen */
	struct reply_codes codes; /* those of the last reply, after ERR_OK or ERR_REFUSED */
	bool is_classical;        /* the last reply came over TLS without ML-KEM */

	/* set by the census */
	bool has_census;
	struct id cluster; /* zero: not chosen yet */
	uint64_t era;      /* the latest that a member of the cluster has named */
	struct member_standing standings[MEMBERS_MAX];

	/* tools/admin/learned_members.h */
	bool can_learn; /* config.members has room for MEMBERS_MAX */
	size_t learned_count;
	struct id saved_id; /* the cluster of the saved list; zero: there is none */
	uint64_t saved_version;
};

/* `file` NULL: as the library finds its own. The certificate is an administrator's, or of
 * `other_role`. Connects to no node. */
enum err admin_open(const char *file, enum identity_kind other_role, struct admin *admin,
                    struct complaint *complaint);
void admin_close(struct admin *admin);
/* NULL with a complaint that lists the names there are. */
const struct client_member *admin_member(const struct admin *admin, const char *name,
                                         struct complaint *complaint);
/* The number of members in the file. */
size_t admin_count_listed(const struct admin *admin);
/* Whether the member, one of admin->config, is not in the file. */
bool admin_is_learned(const struct admin *admin, const struct client_member *member);
/* Fetches the cluster's list of members, and replaces the learned ones by it. Pointers to these are
 * invalid afterwards. `out` (may be NULL) gets the reply with the list. After an error the members
 * saved by earlier commands stay. */
enum err admin_learn_members(struct admin *admin, Craton__Reply **out, struct complaint *complaint);
/* Takes the census, for a command that chooses members itself. If the known members are no majority
 * in contact, it appends those that they name. */
void admin_take_census(struct admin *admin);
/* Takes over `is_hasty` from another state of the same command, and which members it has found
 * silent. */
void admin_inherit_haste(struct admin *admin, const struct admin *from);
/* Says on stderr if a stale reply was returned. */
void admin_warn_if_stale(const struct admin *admin);

/* ---- any member: those in contact first, until one replies or refuses for good. A request without
 * a timeout gets [timeouts] command. */

enum err admin_read(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                    struct complaint *complaint);
/* A request without an id gets one, so that it is applied once. Members out of contact get it last.
 * `out` may be NULL. */
enum err admin_mutate(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                      struct complaint *complaint);
/* The same, repeated after a transient error until [timeouts] command has passed. */
enum err admin_read_retrying(struct admin *admin, const Craton__Request *request,
                             Craton__Reply **out, struct complaint *complaint);
enum err admin_mutate_retrying(struct admin *admin, const Craton__Request *request,
                               Craton__Reply **out, struct complaint *complaint);

/* ---- one member, whether it is in contact or not. A request without a timeout gets
 * `patience_ms`. */

struct admin_connection {
	const struct client_member *member;
	struct channel *channel; /* NULL: there is none */
	Craton__Reply *hello;    /* the member's reply to Hello, while there is a channel */
	bool has_refused;        /* that reply was a refusal */
	struct id cluster;       /* the one that the member has named; zero: none yet */
	/* when it was connected; a node of 0.1.0 needs admin_check_contact */
	enum standing standing;
	struct reply_codes codes; /* those of the last reply */
};
/* After an error there is nothing to disconnect. A member of a foreign cluster, or with a revoked
 * certificate, counts as unreachable: ERR_CLOSED. ERR_REFUSED only if the command's certificate is
 * revoked, which no member accepts. */
enum err admin_connect(struct admin *admin, const struct client_member *member,
                       struct admin_connection *out, struct complaint *complaint);
/* The same without these two checks. `member` need not be one of admin->config. */
enum err admin_connect_unchecked(const struct admin *admin, const struct client_member *member,
                                 int64_t connect_ms, struct admin_connection *out,
                                 struct complaint *complaint);
/* Completes connection->standing. After an error only admin_disconnect is left. */
enum err admin_check_contact(const struct admin *admin, struct admin_connection *connection,
                             struct complaint *complaint);
void admin_disconnect(struct admin_connection *connection);
/* `out` may be NULL. After ERR_CLOSED, ERR_TIMEOUT or ERR_MALFORMED only admin_disconnect is
 * left. */
enum err admin_exchange(struct admin_connection *connection, const Craton__Request *request,
                        int64_t patience_ms, Craton__Reply **out, struct complaint *complaint);
/* The same over a connection of its own. */
enum err admin_call_member(struct admin *admin, const struct client_member *member,
                           const Craton__Request *request, int64_t patience_ms, Craton__Reply **out,
                           struct complaint *complaint);

/* A page of a long listing, over `connection` (zero at first) while its member replies and stays in
 * contact, else as admin_read. Only a cluster that `has_replied` before is waited for, so that a
 * wrong address fails at once and a listing survives a restart. */
enum err admin_read_page(struct admin *admin, struct admin_connection *connection, bool has_replied,
                         Craton__Request *request, Craton__Reply **out,
                         struct complaint *complaint);

/* ---- all members in parallel */

struct member_reply {
	struct admin_connection connection; /* closed */
	enum err err;
	Craton__Reply *reply;
	struct complaint complaint;
};
/* One item of `out` for each member of admin->config. `is_checked`: the reply of a member that
 * admin_connect would leave out becomes its error. */
void admin_call_all(struct admin *admin, const Craton__Request *request, int64_t patience_ms,
                    bool is_checked, struct member_reply *out);
/* Runs `work` on each of at most 2 * MEMBERS_MAX items in a thread of its own, so that silent
 * members cost one timeout together. */
void admin_run_parallel(void *(*work)(void *item), void *items, size_t count, size_t item_size);
