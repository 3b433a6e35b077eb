/* The records in the directory's table `settings`: their names and values. A name that ends in a
 * dot is a prefix, which a key follows: a member's id in decimal, unless the comment names another.
 * Integers are big endian. The messages are in common/messages/craton.proto and store/events.proto.
 * The settings of `craton cluster set` are text, named in node/admin/settings.c and
 * store/cluster_setting.c.
 *
 * A new record gets a name here. It also gets a row in setting_types.c if it is a message, or has
 * an audit record of its own. */
#pragma once
#include "common/base/crypto/digest.h"
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdint.h>

#define SETTING_NAME_MAX 64
#define SETTING_SIZE_MAX (64u << 10)

/* The cluster */
#define SETTING_CLUSTER "cluster" /* its id: 16 random bytes */
/* the same id, in a copy for a rehearsal: so that no node of it ends one of the real cluster */
#define SETTING_COPY "copy"
#define SETTING_DOMAIN "domain" /* the id of the domain that all its tokens hold: 32 bytes */
#define SETTING_ERA "era"       /* decimal (transfer/refounding.h); not set: 0 */
/* when the last backup that was fetched or restored was taken: wall clock in ms, decimal */
#define SETTING_BACKUP "backup"
/* the fields of struct backup_mark (backup_mark.h), each a u64 */
#define SETTING_BACKUP_MARK "backup-mark"
/* u64 hash of a follower ‖ u64 time of its last audit record, newest first
 * (node/admin/followers.h) */
#define SETTING_FOLLOWERS "followers"
#define SETTING_LEVEL "level" /* decimal (level.h); not set: LEVEL_FIRST */
/* the level of the program that founded it; not set: LEVEL_FIRST */
#define SETTING_FOUNDED "founded"
#define SETTING_OLD_TICKETS "old-tickets" /* set once, to OLD_TICKETS_REFUSED (old_tickets.h) */
/* a Meanings. This and the answers also exist below their level, in a cluster founded at that
 * level */
#define SETTING_MEANINGS "meanings"
#define SETTING_SPARE "spare." /* and its name: a SpareToken; empty after its removal */

/* Each member */
#define SETTING_MEMBER "member."   /* a MemberRecord */
#define SETTING_DUTY "duty."       /* the name of its duty */
#define SETTING_TOKEN "token."     /* a TokenRecord; empty after its removal */
#define SETTING_ANSWERS "answers." /* a MemberAnswers; empty after its removal */
#define SETTING_USAGE "usage."     /* u64 run ‖ u64 number of its last UsageCounted */
/* Its program, as "LEVEL VERSION TIME": decimal, without a blank, the node's wall clock in ms when
 * it announced it. Not set: the first release. */
#define SETTING_PROGRAM "program."

/* Certificates and PINs */
/* "certificate.KEY.IDENTITY": a CertificateInfo. The name has the first 24 hex digits of the
 * SHA-256 of each; KEY is empty for a revoked identity. */
#define SETTING_CERTIFICATE "certificate."
/* u64 number of these entries ‖ u64 number of revocations so far */
#define SETTING_CERTIFICATES "certificates"
/* a Renewal; the name ends with its holder's IDENTITY and KEY, without a dot */
#define SETTING_RENEWAL "renewal."
/* and an administrator's KEY: u64 number of entries that it has added to the full list */
#define SETTING_RESERVE_USED "reserve-used."
/* the key hashes of the last 256 revoked node certificates, as Reply.revoked_keys has them */
#define SETTING_REVOKED_NODE_KEYS "revoked-node-keys"
#define SETTING_GUESSES "guesses." /* and SLOT.ROLE, where ROLE is "user" or "so": a Guesses */

/* Approvals (approvals.h) */
#define SETTING_APPROVER "approver." /* and its name: an Approver */
#define SETTING_ACT "act."           /* and its id in decimal: an Act */

/* Retention; times are in ms, on its clock (retention.h) */
/* u64: that clock minus the log's time, modulo 2^64 */
#define SETTING_RETENTION_OFFSET "retention-offset"
/* u64 period from before a shortening ‖ u64 its end ‖ u64 earliest expiry after a restore */
#define SETTING_GRACE "grace"
/* u64 size ‖ u64 retention ‖ u64 end: the bounds that still apply after one was lowered */
#define SETTING_AUDIT_HELD "audit-held"

enum setting_label {
	SETTING_LABEL_NAME,
	SETTING_LABEL_KEY,
	SETTING_LABEL_MEMBER,
	SETTING_LABEL_NONE
};

/* The audit record of a change that a client has asked for. It is part of a hash chain that all
 * releases compute alike, so a name's record never changes. */
struct setting_audit {
	const char *action;
	const char *removal;    /* the action for an empty value; NULL: the same */
	const char *value_name; /* the detail is VALUE_NAME=VALUE; NULL: there is none */
	/* the setting's name, its key, the name of the member with that id, or none */
	enum setting_label label;
};

struct setting_type {
	const char *name;
	uint32_t level;                            /* the cluster keeps it from this level on */
	const ProtobufCMessageDescriptor *message; /* NULL: the value is none */
	const struct setting_audit *audit;
};

/* Never NULL: a name without a row, such as one of a later release, has a type whose name is
 * empty. */
const struct setting_type *setting_type_find(const char *name);
bool setting_is_of_type(const char *name, const char *type_name);
/* False unless the value is decimal digits only, and fits. */
bool setting_parse_decimal(const struct bytes *text, uint64_t *out);

struct setting_name {
	char text[SETTING_NAME_MAX + 1];
};
struct setting_name setting_name_member(const char *prefix, uint64_t id);
