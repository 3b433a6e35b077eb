/*
 * The parts of the `craton member` commands. They read the cluster's list of members, admit a new
 * node, and wait until a change has taken effect.
 *
 * A new node's token receives the domain keys from the token of a running node, its sponsor. The
 * operator authenticates the new host with the join code that `cratond join` shows there, or with
 * the fingerprint of its transport key.
 */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/print.h"
#include "common/pki/certificate.h"

/* The change to a member that a command has requested and waits for. */
enum member_wish {
	/* The member is to be part of the cluster, and to vote unless it stays a learner. */
	MEMBER_JOINS,

	/* The cluster is to reach the member at the new address in its record. */
	MEMBER_MOVES,

	/* The member is to be permanently out of the Raft configuration. */
	MEMBER_LEAVES,
};
enum member_progress {
	/* The requested change is complete. */
	MEMBER_IS_READY,

	/* The cluster is still carrying out the change. */
	MEMBER_IS_CHANGING,

	/* The member's token must first receive the domain keys (member_admit). */
	MEMBER_NEEDS_KEYS,

	/* The member has been removed, so the change can never complete. */
	MEMBER_IS_GONE,
};

/*
 * Returns how far the change `wish` has come for `member`, which is NULL if the cluster does not
 * list it. The function does no I/O.
 */
enum member_progress member_progress(enum member_wish wish, const Craton__Member *member);

/* The state of one running `craton member` command. */
struct member_task {
	struct admin *admin;

	const struct options *options;

	/* The time from which member_task_show prints progress. */
	deadline_ms show_after;

	/* The end of --timeout, or 0 if there is none. */
	deadline_ms give_up_at;

	/* The last line of progress that was printed. */
	char shown[768];

	/* True if the operator has confirmed the fingerprint in `confirmed`. */
	bool has_confirmed;

	/* The SHA-256 hash of the new token's transport key, as the operator has confirmed it. */
	uint8_t confirmed[32];

	/* True if the new node's token already held the domain keys before member_admit. */
	bool was_enrolled;

	/* The latest reply that member_list_fetch has received, or NULL. */
	Craton__Reply *list;

	/*
	 * The join code that `cratond join` shows on the new host, or NULL until it has been read.
	 */
	struct secret *code;

	/* The certificate for the joining host, or NULL until it has been issued or read. */
	pki_certificates *chain;

	/* The lifetime of a certificate that the authority issues, or 0 for its default. */
	int64_t lifetime_s;

	/* The lower protection level that the operator has accepted already, or an empty string. */
	char accepted_level[16];

	/* The member whose token gets the PIN, once the command is bound to one. */
	struct member_mark sponsor;

	/* The sponsor's PIN if member_replace has read it already, and otherwise NULL. */
	struct secret *sponsor_pin;

	/* True while member_replace runs. Its event records the host's certificate. */
	bool is_replacing;
};

/* Returns the time at which the command stops waiting, which may be DEADLINE_NEVER. */
deadline_ms member_task_get_deadline(const struct member_task *task);

/*
 * Prints "name: text" on stderr as a line of progress. It prints nothing before task->show_after,
 * or if `text` is the same as last time.
 */
void member_task_show(struct member_task *task, const char *name, const char *text);

/*
 * Fetches the cluster's list of members into task->list. It frees the previous list, so pointers
 * into that become invalid.
 */
enum err member_list_fetch(struct member_task *task, struct complaint *complaint);

/*
 * Returns the current member with this name, or else the removed one that had the name last.
 * Returns NULL if there is neither.
 */
const Craton__Member *member_find(const Craton__MemberListReply *list, const char *name);

const Craton__Member *member_find_id(const Craton__MemberListReply *list, uint64_t id);

/*
 * Waits, up to the task's deadline, until the change `wish` is complete for the member with this
 * `id`. If the member's token needs the domain keys, it calls member_admit. Returns ERR_REFUSED if
 * a joining or moving member is removed during the wait.
 */
enum err member_await(struct member_task *task, enum member_wish wish, const char *name,
                      uint64_t id, struct complaint *complaint);

/* ---- member_replace.c */

/*
 * Has the cluster remove `old`, revoke its name, and invite the host that waits to join in its
 * place. It waits for that host up to the task's deadline. `*id` is then the new member's id, also
 * if an earlier run has invited it. The caller goes on with member_await.
 */
enum err member_replace(struct member_task *task, const Craton__Member *old, uint64_t *id,
                        struct complaint *complaint);

/* ---- act_wait.c */

/*
 * Says that the act `id` needs votes, and waits until it has them. If the act ends before that, the
 * result is ERR_REFUSED, with a complaint that ends in `consequence`. After `deadline` it is
 * ERR_TIMEOUT.
 */
enum err act_await(struct admin *admin, uint32_t id, const char *consequence, deadline_ms deadline,
                   struct complaint *complaint);

/* ---- member_admission.c */

/*
 * Has the operator confirm the transport key with the hash `key`, once for each key. Refuses if the
 * command was given a code, because the host then should have asked for it.
 */
enum err member_confirm_fingerprint(struct member_task *task, const char *name,
                                    const ProtobufCBinaryData *key, struct complaint *complaint);

/*
 * Asks the cluster once whether the host of the new member `name` is waiting with a join code, and
 * sets `*needs_code`.
 */
enum err member_probe(struct member_task *task, const char *name, bool *needs_code,
                      struct complaint *complaint);

/*
 * Gives the domain keys to the token of the new member `name`. It waits until the member's host
 * answers, and has the operator enter its join code or confirm its fingerprint. Then it asks a
 * running node to hand over the keys.
 */
enum err member_admit(struct member_task *task, const char *name, struct complaint *complaint);

/*
 * The sponsor is the running node whose token hands the domain keys to a new token. This struct
 * describes the sponsor's token and the transfer.
 */
struct sponsor_token {
	/* The name of the sponsoring node, and the label of its token. */
	const char *node, *label;

	/* The protection level of the sponsor's token. An empty string means "trusted". */
	const char *level;

	/* The name of the node or spare token that receives the keys. */
	const char *applicant;

	/*
	 * The protection level of the receiving token if it is lower than the sponsor's, and
	 * otherwise an empty string.
	 */
	const char *lower_level;

	/*
	 * The name of the receiving host if the keys travel to it over TLS without ML-KEM, and
	 * otherwise NULL.
	 */
	const char *classical_peer;

	/* The folder of the sponsor's settings, or an empty string if it is not known. */
	const char *folder;
};

/* Describes the token of the node `sponsor`, which has met the host of `applicant`. */
struct sponsor_token sponsor_token_describe(const char *sponsor, const char *applicant,
                                            const Craton__MemberMeetReply *met);

/* Has the operator accept a lower protection level, and warns of a connection without ML-KEM. */
[[nodiscard]] enum err sponsor_token_confirm(const struct options *options,
                                             const struct sponsor_token *token,
                                             struct complaint *complaint);

/* ---- sponsor_pin.c */

/* Returns true if an option or a variable gives the PIN of the sponsor's token. */
bool sponsor_pin_is_given(const struct options *options);

/*
 * Returns the first serving member with a token, other than `applicant`, for which the command has
 * a PIN without asking. Returns NULL if there is none.
 */
const struct client_member *sponsor_choose(struct admin *admin, const struct options *options,
                                           const char *applicant);

/*
 * Obtains the PIN that the sponsor's token needs to hand over the domain keys. That is the SO PIN,
 * or the user PIN if the token's level is not "trusted". The caller destroys `*pin`.
 *
 * The sources are, in this order: a file that an option names, $CRATON_TOKEN_SO_PIN,
 * /etc/craton/NODE/token.so-pin if the sponsor runs on this host, and the terminal. Without
 * --through, the first two are refused unless the sponsor is the first member of the settings,
 * apart from the applicant.
 */
[[nodiscard]] enum err sponsor_pin_read(const struct admin *admin, const struct options *options,
                                        const struct sponsor_token *token, struct secret **pin,
                                        struct complaint *complaint);

/* If `complaint` says that `pin` is wrong, adds where it came from and where it went. */
void sponsor_pin_explain(const struct admin *admin, const struct sponsor_token *token,
                         const struct secret *pin, struct complaint *complaint);

/* ---- move_check.c */

/*
 * Checks `address` before the member `name` is moved to it, and warns if it cannot be checked yet.
 * Without a majority, any address passes.
 *
 * Returns ERR_REFUSED if the node runs and the address may be that of its clone. Unless `is_forced`
 * is true, it also refuses if another node answers there, or if the running node does not answer
 * there and standard input is a terminal.
 */
enum err move_check(struct admin *admin, const char *name, const char *address, bool is_forced,
                    struct complaint *complaint);

/*
 * Tests the connections between the member `name` and the other running nodes in both directions,
 * and the member's address for clients. Prints a warning for each that fails.
 */
void links_check(struct admin *admin, const char *name);

/* ---- member_code.c */

/*
 * Reads the join code from --code-file if that cannot block, as a pipe could. A typing error is
 * then reported before the cluster is changed.
 */
enum err member_code_read_early(struct member_task *task, struct complaint *complaint);

/*
 * Reads the join code of the new member `name` into task->code, from --code-file or the terminal.
 * Does nothing if the code has been read already.
 */
enum err member_code_read(struct member_task *task, const char *name, struct complaint *complaint);

/*
 * Provides the certificate for a joining host. It first verifies the host's keys in `met` against
 * the join code, because the node that reported them is not trusted.
 *
 * It then records a certificate in the cluster: the one from --certificate, else the host's own,
 * else a new one from the authority. Unless it is the host's own, the certificate is appended to
 * `out` in PEM. Nothing is recorded while task->is_replacing is set.
 */
enum err member_code_certify(struct member_task *task, const char *name,
                             const Craton__MemberMeetReply *met, struct buf *out,
                             struct complaint *complaint);

/*
 * member_settings.c keeps the members in admin.conf in step with the cluster, if the command uses
 * the admin.conf in the certificate authority's folder. A failure only gives a warning.
 */

/*
 * Adds the member `name` to admin.conf, with the address that it advertises for clients. A witness
 * is not added.
 */
void member_settings_add(struct member_task *task, const char *name);

/*
 * Updates the address of the member `name` in admin.conf after a move. The entry gets the host of
 * `peer_address`, the member's new address for other nodes, and keeps its port. Nothing changes if
 * the member still answers at the address in the file.
 */
void member_settings_move(struct member_task *task, const char *name, const char *peer_address);

/* Gives the member `name` in admin.conf the address of the host that has replaced it. Warns
 * if the command uses another file, which still has the old address. */
void member_settings_replace(struct member_task *task, const char *name);

/* Removes the member `name` from admin.conf, unless it is the only member there. */
void member_settings_remove(struct member_task *task, const char *name);

enum member_loss { MEMBER_IS_DRAINED, MEMBER_IS_EXCLUDED };

/*
 * Warns on stderr, and returns true, if the member `name` holds resident keys that no other working
 * member holds. `status` is the reply of any member.
 */
bool member_warn_of_sole_keys(const Craton__Status *status, const char *name,
                              enum member_loss loss);

/*
 * Warns on stderr, and returns true, if keys may become unusable without the member `name`. These
 * are resident keys that no other member holds, and kinds of key that no other token opens.
 */
bool member_removal_check(struct member_task *task, const char *name);

/*
 * Returns the member's current role: "voter", "witness", "learner", "invited" or "removed". A
 * member that does not vote yet is a "learner". An unknown stage gives "unknown".
 */
const char *member_role(const Craton__Member *member);

json_t *member_to_json(const Craton__Member *member);
json_t *member_list_to_json(const Craton__MemberListReply *list);
