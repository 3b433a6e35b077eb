/* Connects an administrator's command to the nodes that a craton.conf lists. It uses their Unix
 * sockets (as root or as the daemon's user), or TLS with a certificate.
 *
 * Before its first request, a command connects to all members in parallel. This step is the
 * "census". It decides which cluster the command talks to, and finds out each member's state and
 * applied log index. A member is "in contact" if it holds a lease from a leader that has a
 * majority.
 *
 * A reply is "current" if its member is in contact, and has applied every log index that the
 * command has seen. Any other reply is "stale". An index that only one member claims does not count
 * against a majority (tools/admin/claims.h).
 *
 * A call returns ERR_OK if the reply has no fault, has CKR_OK, and has the body that belongs to the
 * request. The caller frees that reply with reply_free. After an error, the reply is NULL.
 * ERR_REFUSED means that the node has refused the request, and ERR_NOT_FOUND that the node does not
 * know the object. retry_is_transient tells which errors are worth a retry.
 *
 * Only one thread at a time may use a struct admin. */
#pragma once
#include "common/base/file_stamp.h"
#include "common/base/secret.h"
#include "tools/admin/claims.h"
#include "tools/admin/request.h"
#include "tools/admin/retry.h"
#include "common/wire/client_config.h"

/* The state of a member, as a command found it when connecting. The values are ordered from worst
 * to best, and calls try the best members first. */
enum standing {
	/* The command has not yet tried to connect to the member. */
	STANDING_UNKNOWN,

	/* The member cannot be reached, refuses the connection, or does not belong to the
	 * cluster. */
	STANDING_LOST,

	/* The member had not replied when the command stopped waiting for slow members. */
	STANDING_SUSPECT,

	/* The member replies, but is not connected to a majority of the voters, or is suspended
	 * after a failed disk write. */
	STANDING_CUT_OFF,

	/* The member is connected to a majority, but has no lease from a leader, as during an
	 * election. */
	STANDING_ELECTING,

	/* The member holds a lease from a leader that has a majority. */
	STANDING_IN_CONTACT,
};

/* The result for one member of the last census, in which the command connected to all members. */
struct member_standing {
	enum standing standing;

	/* The member's claims, or zeros if it is lost or suspect. */
	struct member_claim claim;

	/* True if the member is lost because its host name cannot be resolved. */
	bool is_unresolved;

	/* True once the member was found to belong to another cluster. The flag keeps the warning
	 * about it from being printed twice. */
	bool is_foreign;

	/* The reason why the member is STANDING_LOST or STANDING_SUSPECT. `complaint` has its
	 * message. */
	enum err err;

	struct complaint complaint;
};

/* The status fields of a reply. They let a caller tell different refusals apart, although the reply
 * itself is freed after an error. */
struct reply_codes {
	Craton__Fault fault;

	/* `rv` is the request's PKCS#11 result, and `index` is the log index that the reply
	 * reports. */
	uint64_t rv, index;

	/* True if the member was out of contact with the majority, and replied from its own
	 * state. */
	bool may_be_stale;

	/* True if the node does not know the request, because it runs an earlier release. */
	bool is_unknown_request;

	/* If the request must first be approved by administrators, this is the id of the pending
	 * change ("act"). Otherwise it is 0. */
	uint32_t waiting_act;
};

/* The name of one member, or an empty name. Unlike an index, it stays valid when the list of
 * members changes. */
struct member_mark {
	char name[IDENTITY_NAME_MAX + 1];
};

/* The state of one command's calls to the cluster. admin_open fills it. A caller may instead zero
 * it and set only `config` and `tls`. */
struct admin {
	/* The settings from craton.conf. In config.members, the members that this file lists come
	 * first, followed by those learned from the cluster's own member list. Any call to the
	 * cluster may append further members. */
	struct client_config config;

	/* The command's TLS credentials. It may be NULL if every member is on a Unix socket. */
	struct tls *tls;

	/* The stamps of the authority's file and of the certificate's, from before they were read.
	 */
	struct file_stamp authority_stamp, certificate_stamp;

	/* ---- options, which the command sets */

	/* If true, a call never returns a reply that may be out of date. It retries for the time in
	 * the setting `[timeouts] command`, and then fails with ERR_BUSY. */
	bool needs_current;

	/* If true, a read prefers a quick reply. It does not wait for a leader, or for a member
	 * that already failed to reply when the command last connected to all members. */
	bool is_hasty;

	/* The one member to which all calls must go, or NULL if any member will do. */
	const struct client_member *only;

	/* If true, member_status_fetch also fetches each node's latest log lines. */
	bool wants_events;

	/* If true, member_status_fetch makes each node check that its stored PIN still logs in to
	 * its token. Commands that poll must not set it. */
	bool checks_pin;

	/* If true, member_status_fetch also returns the partial status of a node that cannot read
	 * its directory. */
	bool accepts_partial;

	/* A log index that the command knows from its own files. No majority can lower it. */
	uint64_t index_min;

	/* ---- results, which the calls set and the command may change */

	/* True once a call has returned a reply that may be out of date, because no member had a
	 * current one. */
	bool is_stale;

	/* The index in config.members of the member that replied last. The next call tries this
	 * member first, as long as it is in contact with the majority. */
	size_t member;

	/* The highest Raft log index that the command has seen in any reply. */
	uint64_t index;

	/* The status fields of the last reply. They are valid after ERR_OK and ERR_REFUSED. */
	struct reply_codes codes;

	/* True if the last reply came over TLS without a post-quantum key exchange (ML-KEM). */
	bool is_classical;

	/* ---- results of the census, which connects to all members */

	bool has_census;

	/* The id of the cluster that the command talks to. It is zero until a cluster is chosen. */
	struct id cluster;

	/* The highest era that a member of the cluster has reported. Each restore or recovery of a
	 * cluster begins a new era. */
	uint64_t era;

	/* The member that has reported `era` first. */
	struct member_mark era_source;

	/* The state of each member, indexed like config.members. */
	struct member_standing standings[MEMBERS_MAX];

	/* ---- members that the command doubts */

	/* The member that the command revokes or removes (admin_avoid_member). */
	struct member_mark avoided;

	/* A member that is left out because of a false claim, and the subject of that claim. */
	struct member_mark overruled;
	const char *false_claim;

	/* A member that is tried after the others in contact, because it has not replied in time,
	 * or has refused a request that another member has served. */
	struct member_mark demoted;

	/* The last member that was demoted for a refusal. */
	struct member_mark refuser;

	/* ---- members that are learned from the cluster (tools/admin/learned_members.h) */

	/* True if members that craton.conf does not list may be appended. config.members is then
	 * allocated for MEMBERS_MAX items. */
	bool can_learn;

	/* The number of members at the end of config.members that craton.conf does not list. */
	size_t learned_count;

	/* The id of the cluster whose member list is saved beside craton.conf, or zero if no list
	 * is saved. */
	struct id saved_id;

	/* The version of the saved member list. */
	uint64_t saved_version;
};

/* Reads the settings file and its TLS files into `admin`, without connecting to a node. If `file`
 * is NULL, craton.conf is searched for as the PKCS#11 library does. The certificate must be an
 * administrator's, or have the role `other_role`. After success, the caller calls admin_close. */
enum err admin_open(const char *file, enum identity_kind other_role, struct admin *admin,
                    struct complaint *complaint);

void admin_close(struct admin *admin);

/* Loads the TLS files again if they have changed, for a command that outlives its certificate.
 * Returns true if it has loaded them; the caller should then replace its open connections. Files
 * that cannot be used yet are tried again by the next call. */
bool admin_reload_tls(struct admin *admin);

/* Returns the member called `name`. If there is none, returns NULL, and `complaint` lists the names
 * of all members. */
const struct client_member *admin_member(const struct admin *admin, const char *name,
                                         struct complaint *complaint);

/* Returns the number of members that craton.conf lists, without those learned from the cluster. */
size_t admin_count_listed(const struct admin *admin);

/* Returns true if `member` was learned from the cluster, and is not listed in craton.conf. `member`
 * must point into admin->config.members. */
bool admin_is_learned(const struct admin *admin, const struct client_member *member);

/* Fetches the cluster's member list. In admin->config, the members that craton.conf does not list
 * are replaced with those of the fetched list, so pointers to them become invalid. If `out` is not
 * NULL, it receives the reply with the list, which the caller frees. After an error, admin->config
 * still has the members that earlier commands have saved beside craton.conf. */
enum err admin_learn_members(struct admin *admin, Craton__Reply **out, struct complaint *complaint);

/* Connects to all members in parallel, and records their states in admin->standings. Only a command
 * that chooses members itself needs to call this. If fewer than a majority of the known members
 * hold a lease from a leader, the function also fetches the cluster's member list, and tries the
 * new members too. */
void admin_take_census(struct admin *admin);

/* Keeps the member `name` out of its own revocation or removal. While another member with a token
 * is connected to a majority, the claims of `name` do not count, and admin_read and admin_mutate do
 * not use it. */
void admin_avoid_member(struct admin *admin, const char *name);

/* Copies the option `is_hasty` (prefer a quick reply) from another struct admin of the same
 * command. If the option is set, the members that did not reply to `from` in time become
 * STANDING_SUSPECT in `admin` too, so the command does not wait for them a second time. */
void admin_inherit_haste(struct admin *admin, const struct admin *from);

/* Prints a warning on stderr if a call has returned a reply that may be out of date. */
void admin_warn_if_stale(const struct admin *admin);

/* Adds to the message of a failure that a member's host name cannot be resolved, if the last census
 * has found such a member, and none in contact. */
void admin_explain_unresolved(const struct admin *admin, struct complaint *complaint);

/* ---- calls to any member
 *
 * These functions try one member after another, until one succeeds or gives a refusal that the
 * others would repeat. Members that are in contact with the majority come first. A request without
 * a timeout gets the time in the setting `[timeouts] command`. */

/* Sends a request that changes nothing to the best available member, and to the others if that
 * fails. If only an out-of-date reply is available, returns it and sets admin->is_stale, unless
 * admin->needs_current is set. The caller frees *out with reply_free. */
enum err admin_read(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                    struct complaint *complaint);

/* Sends a request that changes the cluster's state to the best available member, and to the others
 * if that fails. A request without a request id gets one, so that the cluster applies it only once.
 * `out` may be NULL if the caller does not need the reply. */
enum err admin_mutate(struct admin *admin, const Craton__Request *request, Craton__Reply **out,
                      struct complaint *complaint);

/* Works like admin_read, but retries after transient errors until the time in the setting
 * `[timeouts] command` has passed. */
enum err admin_read_retrying(struct admin *admin, const Craton__Request *request,
                             Craton__Reply **out, struct complaint *complaint);

/* Works like admin_mutate, but retries after transient errors until the time in the setting
 * `[timeouts] command` has passed. */
enum err admin_mutate_retrying(struct admin *admin, const Craton__Request *request,
                               Craton__Reply **out, struct complaint *complaint);

/* ---- calls to one chosen member, whether it is in contact with the majority or not */

/* A command's connection to one member. */
struct admin_connection {
	const struct client_member *member;

	/* The open channel, or NULL if the member is not connected. */
	struct channel *channel;

	/* The member's reply to the Hello request that begins a connection. It is NULL while the
	 * member is not connected. */
	Craton__Reply *hello;

	/* True if the member has answered the Hello request with a refusal. */
	bool has_refused;

	/* True if the connection was closed because the member runs an unsupported release. */
	bool is_too_old;

	/* The cluster id that the member has reported, or zero if it has reported none. */
	struct id cluster;

	/* The member's state at the time of connecting. */
	enum standing standing;

	/* The claims in the member's reply to Hello. */
	struct member_claim claim;

	/* True if no other member could take over a slow request. Heartbeats then extend the wait
	 * far beyond the request's timeout. */
	bool is_patient;

	/* True if the wait for a reply ends after a few seconds, whatever the request's timeout. */
	bool is_brief;

	/* The status fields of the last reply on this connection. */
	struct reply_codes codes;
};

/* Connects to `member`, and exchanges the Hello messages. The caller calls admin_disconnect after
 * success, but need not after an error.
 *
 * A member counts as unreachable, and gives ERR_CLOSED, if it belongs to another cluster, if its
 * certificate is revoked, or if its release is too old. ERR_REFUSED means only that the command's
 * own certificate is revoked, so no other member would accept it either. */
enum err admin_connect(struct admin *admin, const struct client_member *member,
                       struct admin_connection *out, struct complaint *complaint);

/* Works like admin_connect, but does not check the member's cluster or whether its certificate is
 * revoked. `member` need not be in admin->config. Connecting and the Hello exchange may each take
 * `connect_ms`. */
enum err admin_connect_unchecked(const struct admin *admin, const struct client_member *member,
                                 int64_t connect_ms, struct admin_connection *out,
                                 struct complaint *complaint);

/* Closes the connection, and frees its Hello reply. Does nothing if it is already closed. */
void admin_disconnect(struct admin_connection *connection);

/* Sends a request on an open connection, and waits for the reply. A request without a timeout gets
 * `patience_ms`. The caller frees *out with reply_free, or passes NULL for `out`. After ERR_CLOSED,
 * ERR_TIMEOUT or ERR_MALFORMED, the connection is unusable, and the caller must call
 * admin_disconnect. */
enum err admin_exchange(struct admin_connection *connection, const Craton__Request *request,
                        int64_t patience_ms, Craton__Reply **out, struct complaint *complaint);

/* Connects to `member`, sends one request as admin_exchange does, and disconnects. */
enum err admin_call_member(struct admin *admin, const struct client_member *member,
                           const Craton__Request *request, int64_t patience_ms, Craton__Reply **out,
                           struct complaint *complaint);

/* Reads one page of a long listing. The caller zeroes `connection` before the first page, and
 * disconnects it after the last. `has_replied` says whether an earlier page has arrived.
 *
 * The first page is read with admin_read, so that a wrong address fails at once. Later pages reuse
 * `connection` while its member replies and stays in contact with the majority. Otherwise they are
 * read with admin_read_retrying, so that a listing survives the restart of a node. */
enum err admin_read_page(struct admin *admin, struct admin_connection *connection, bool has_replied,
                         Craton__Request *request, Craton__Reply **out,
                         struct complaint *complaint);

/* ---- calls to all members in parallel */

/* The result of admin_call_all for one member. */
struct member_reply {
	/* The connection that was used. It is already closed, but still tells the member, its
	 * cluster and the reply's codes. */
	struct admin_connection connection;

	/* The name that the node has reported, or else its name in the settings. The two can differ
	 * for a Unix socket. */
	char node[IDENTITY_NAME_MAX + 1];

	/* True if other members report that this member's certificate is revoked. */
	bool is_revoked;

	enum err err;

	/* The member's reply, which the caller frees with reply_free. It is NULL after an error. */
	Craton__Reply *reply;

	struct complaint complaint;
};

/* Sends the request to all members in parallel, and waits for all results. `out` must have one item
 * for each member of admin->config. If `is_checked` is true, a member that belongs to another
 * cluster or has a revoked certificate gets the error ERR_CLOSED, and its reply is dropped. */
void admin_call_all(struct admin *admin, const Craton__Request *request, int64_t patience_ms,
                    bool is_checked, struct member_reply *out);

/* Calls `work` on each item of the array in a separate thread, and waits for all of them. If each
 * item calls one member, the timeouts of members that do not reply therefore overlap. `count` must
 * be at most 2 * MEMBERS_MAX. */
void admin_run_parallel(void *(*work)(void *item), void *items, size_t count, size_t item_size);
