/* Nodes of a cluster, for `craton member`: what the cluster knows of them, and waiting until one is as a command wants it. */
#pragma once
#include "cli/ask.h"
#include "cli/print.h"

/* What a command wants of a member. */
enum member_wish {
	MEMBER_JOINS,  /* it belongs, and votes unless it is to stay a learner */
	MEMBER_MOVES,  /* it has the address of its record */
	MEMBER_LEAVES, /* it is out of the cluster's configuration for good */
};
enum member_progress {
	MEMBER_IS_READY,      /* as wanted */
	MEMBER_IS_CHANGING,   /* the cluster is at it */
	MEMBER_NEEDS_KEYS,    /* its token has to be admitted to the domain first */
	MEMBER_IS_GONE,       /* it was removed, so it can't become what is wanted */
};
/* Pure. `member` NULL: the cluster knows none. */
enum member_progress member_progress(enum member_wish wish, const Craton__Member *member);

/* One command at work. */
struct member_task {
	struct asker asker;
	struct ask_cursor cursor;
	const struct options *options;
	deadline_ms show_after;       /* progress is shown from then on */
	char shown[768];              /* the last line of progress */
	bool has_confirmed;           /* the operator, this transport key (SHA-256) */
	uint8_t confirmed[32];
};
enum err member_task_begin(struct member_task *task, const struct options *options, struct complaint *complaint);
void member_task_end(struct member_task *task);
/* A line on stderr, if the task has taken longer than a second and the line is a new one. */
void member_task_show(struct member_task *task, const char *name, const char *text);

/* The reply is the caller's. */
enum err member_list_ask(struct member_task *task, Craton__Reply **out, struct complaint *complaint);
/* By name the present one, otherwise the last one that was removed. NULL: there is none. */
const Craton__Member *member_find(const Craton__MemberListReply *list, const char *name);

/* Waits until the member with this id is as wanted. A member that needs keys is given them (member_admit). */
enum err member_await(struct member_task *task, enum member_wish wish, const char *name, uint64_t id, struct complaint *complaint);

/* Waits until the node can be reached where it waits for the cluster, has the operator confirm the fingerprint of its token's transport key, and
 * has the domain's keys brought into the token. ERR_OK if it holds them already, which *was_enrolled tells. */
enum err member_admit(struct member_task *task, const char *name, bool *was_enrolled, struct complaint *complaint);

/* What the token that gives the keys needs: the operator's word if the other one protects them less (`lower_level`, else empty), and its PIN. */
struct giving_token {
	const char *node, *label, *level; /* level empty: trusted */
	const char *asker, *lower_level;
};
/* Asks for both. The PIN is the SO's, or the user's where the token's level is not trusted. It may also come from a file or CRATON_TOKEN_SO_PIN. It is that of one
 * token, so the question names it. */
enum err giving_token_prepare(const struct options *options, const struct giving_token *token, struct secret **pin, struct complaint *complaint);
/* "voter", "learner", "invited", "removed", or what it is about to be. */
const char *member_role(const Craton__Member *member);
json_t *member_to_json(const Craton__Member *member);
json_t *member_list_to_json(const Craton__MemberListReply *list);
