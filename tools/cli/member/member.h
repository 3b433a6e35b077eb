/* Nodes of a cluster, for `craton member`: what the cluster knows of them, and waiting until one is
 * as a command wants it. */
#pragma once
#include "tools/cli/command.h"
#include "tools/cli/print.h"
#include "common/pki/certificate.h"

/* The change of a member that a command asks for. */
enum member_wish {
	MEMBER_JOINS,  /* it belongs, and votes unless it is to stay a learner */
	MEMBER_MOVES,  /* it has the address of its record */
	MEMBER_LEAVES, /* it is out of the cluster's configuration for good */
};
enum member_progress {
	MEMBER_IS_READY,    /* as wanted */
	MEMBER_IS_CHANGING, /* the cluster is at it */
	MEMBER_NEEDS_KEYS,  /* its token has to be admitted to the domain first */
	MEMBER_IS_GONE,     /* it was removed, so it can't become what is wanted */
};
/* Pure. `member` NULL: the cluster knows none. */
enum member_progress member_progress(enum member_wish wish, const Craton__Member *member);

/* One command at work. */
struct member_task {
	struct admin *admin;
	const struct options *options;
	deadline_ms show_after; /* progress is shown from then on */
	char shown[768];        /* the last line of progress */
	bool has_confirmed;     /* the operator, this transport key (SHA-256) */
	uint8_t confirmed[32];
	bool was_enrolled;   /* the token held the domain keys before member_admit */
	Craton__Reply *list; /* the last reply to member_list_fetch, or NULL */
	struct secret *code; /* the join code, once it has been read */
	/* the certificate for the joining host, once it is issued or read */
	pki_certificates *chain;
};
/* A line on stderr, if the task has taken longer than a second and the line is a new one. */
void member_task_show(struct member_task *task, const char *name, const char *text);

/* Replaces task->list. Members of the earlier list are invalid afterwards. */
enum err member_list_fetch(struct member_task *task, struct complaint *complaint);
/* By name the present one, otherwise the last one that was removed. NULL: there is none. */
const Craton__Member *member_find(const Craton__MemberListReply *list, const char *name);
const Craton__Member *member_find_id(const Craton__MemberListReply *list, uint64_t id);

/* Waits until the member with this id is as wanted. A member that needs keys is given them
 * (member_admit). */
enum err member_await(struct member_task *task, enum member_wish wish, const char *name,
                      uint64_t id, struct complaint *complaint);

/* ---- member_admission.c */

/* One round of asking the members whether the member's host waits with a join code. ERR_REFUSED
 * with admin->codes.is_unknown_request from a node of release 0.2.0. */
enum err member_probe(struct member_task *task, const char *name, bool *needs_code,
                      struct complaint *complaint);
/* Waits until the member's host answers, has the operator give its code or confirm its fingerprint,
 * and has a node sponsor it. */
enum err member_admit(struct member_task *task, const char *name, struct complaint *complaint);

/* The token that gives the domain keys. */
struct sponsor_token {
	const char *node, *label;
	const char *level; /* empty: trusted */
	const char *applicant;
	const char *lower_level; /* the applicant's, if it protects the keys less; else empty */
	/* the host to which the node sends the keys, if that is over TLS without ML-KEM; else
	 * NULL */
	const char *classical_peer;
	/* the token's, and that of the node's settings; empty: not known */
	const char *serial, *folder;
	bool is_pin_stored; /* result: the PIN is from a file that the operator did not name */
};
/* Warns of a classical connection. Gets the operator's consent to a lower level, and the token's
 * PIN: the SO's, or the user's if its level is not trusted. The PIN comes from an option's file,
 * CRATON_TOKEN_SO_PIN, token-NODE.so-pin beside the settings unless token-NODE.serial names another
 * token, or the terminal. */
enum err sponsor_token_prepare(struct admin *admin, const struct options *options,
                               struct sponsor_token *token, struct secret **pin,
                               struct complaint *complaint);
/* After a request with `pin` has given *err: adds a wrong PIN's origin to the complaint. A wrong
 * stored PIN is set aside. True: another one was typed. */
bool sponsor_token_replace_pin(struct admin *admin, struct sponsor_token *token,
                               struct secret **pin, enum err *err, struct complaint *complaint);

/* ---- move_check.c */

/* ERR_REFUSED if the node runs, and the address may be that of its clone; or if it does not answer
 * there, unless `is_forced`. Prints a warning where the address cannot be checked yet. Without a
 * majority, and with nodes of an earlier release, any address passes. */
enum err move_check(struct admin *admin, const char *name, const char *address, bool is_forced,
                    struct complaint *complaint);
/* Tries the member's links to the other running nodes, in both directions, and its address for
 * clients. Prints a warning for each that fails. */
void links_check(struct admin *admin, const char *name);

/* ---- member_code.c */

/* Reads --code-file now if that cannot block, so that a typing error is reported before the cluster
 * is changed. */
enum err member_code_read_early(struct member_task *task, struct complaint *complaint);
/* Sets task->code from --code-file or the terminal, unless it is set. */
enum err member_code_read(struct member_task *task, const char *name, struct complaint *complaint);
/* Checks the node's description of the host against the code, without trusting the node. Then
 * records the host's certificate: that of --certificate, the host's own, or a new one from the
 * authority. Appends it to `out` in PEM form, unless it is the host's own. */
enum err member_code_certify(struct member_task *task, const char *name,
                             const Craton__MemberMeetReply *met, struct buf *out,
                             struct complaint *complaint);

/* ---- member_settings.c: the members in the authority folder's admin.conf follow the cluster's, if
 * the command uses that file. A failure is only a warning. */

void member_settings_add(struct member_task *task, const char *name);
/* `peer_address` is the new one for other nodes. The file takes its host, unless the member answers
 * at the address that the file has. */
void member_settings_move(struct member_task *task, const char *name, const char *peer_address);
void member_settings_remove(struct member_task *task, const char *name);

/* "voter", "witness", "learner", "invited", "removed", or what it is about to be. */
const char *member_role(const Craton__Member *member);
json_t *member_to_json(const Craton__Member *member);
json_t *member_list_to_json(const Craton__MemberListReply *list);
