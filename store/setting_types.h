/* The directory's table `settings` stores named values. Besides the cluster's configuration, it
 * holds all small records that have no table of their own. This header lists their names and the
 * formats of their values.
 *
 * A name that ends in a dot is a prefix, and a key follows it. Integers are big endian, and "‖"
 * means concatenation. The protobuf messages are defined in common/messages/craton.proto and
 * store/events.proto. The settings of `craton cluster set` are not listed here. They are text, and
 * are named in store/cluster/cluster_setting.c.
 *
 * To add a record, define its name here. Also add a row to store/setting_types.c if the value is a
 * protobuf message, or if a change of it needs its own kind of audit record. */
#pragma once
#include "common/base/crypto/digest.h"
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdint.h>

/* The maximum length of a setting's name, in bytes. */
#define SETTING_NAME_MAX 64

/* The maximum size of a setting's value, in bytes. */
#define SETTING_SIZE_MAX (64u << 10)

/* ---- Records about the whole cluster */

/* The cluster's id, which is 16 random bytes. */
#define SETTING_CLUSTER "cluster"

/* Marks a cluster that was restored as a copy of another cluster, to rehearse a recovery. The value
 * is the copy's own cluster id. The mark keeps a node of the copy from making a node of the real
 * cluster stop. */
#define SETTING_COPY "copy"

/* The 32-byte id of the domain, which identifies the domain keys. All tokens of the cluster hold
 * these keys, and wrap the applications' keys under them. */
#define SETTING_DOMAIN "domain"

/* A prefix, followed by the era that a replacement of the domain began, in 20 decimal digits. The
 * value is a struct former_domain (store/cluster/former_domains.h): the id, and then five u64. */
#define SETTING_FORMER_DOMAIN "former-domain."

/* The cluster's era in decimal. Each restore or recovery begins a new era
 * (store/transfer/refounding.h). Without this setting the era is 0. */
#define SETTING_ERA "era"

/* The later era in which this cluster was restored or recovered elsewhere, as a u64. While the
 * setting exists, the cluster accepts no changes (store/cluster/superseded.h). */
#define SETTING_SUPERSEDED "superseded"

/* The time at which the last saved or restored backup was taken, as wall clock milliseconds in
 * decimal. */
#define SETTING_BACKUP "backup"

/* The record of how far the latest backup goes in the log. The value is the four fields of struct
 * backup_mark (store/cluster/backup_mark.h), each as a u64. */
#define SETTING_BACKUP_MARK "backup-mark"

/* The log index of the backup before the latest one, as a u64 (store/cluster/backup_mark.h). */
#define SETTING_SECOND_BACKUP "backup-second"

/* A prefix, followed by a hash that identifies a backup job (node/admin/backup_failures.h), in
 * decimal. The value is a BackupFailure message, or empty after the job has saved a backup. */
#define SETTING_BACKUP_FAILURE "backup-failure."

/* The clients that recently ran `craton backup follow` (node/admin/followers.h), newest first. Each
 * entry is a u64 hash of the client and its host, followed by the u64 time of the last audit record
 * about that client's use of the command. */
#define SETTING_FOLLOWERS "followers"

/* The last results of `craton cluster verify`, as three u64: the era, the wall clock time of the
 * last pass in that era, and that of a later failure. A time is 0 if there was no such run. */
#define SETTING_VERIFIED "verified"

/* The cluster's level, the version of its formats (store/level.h), in decimal. Without this setting
 * the level is LEVEL_FIRST. */
#define SETTING_LEVEL "level"

/* The level (format version) of the program that founded the cluster. A cluster that release 0.1.0
 * founded lacks this setting, which means LEVEL_FIRST. */
#define SETTING_FOUNDED "founded"

/* Releases 0.3.0 to 0.6.0 wrote this setting. It has no effect, except that its log entry counts
 * as a change that needs a backup. */
#define SETTING_OLD_TICKETS "old-tickets"

/* The logins that changes of a slot's access list have ended (store/slot/ended_logins.h). The key
 * is the slot's id. The value holds cut-offs: a login from before its cut-off, a u64 log index, is
 * refused. The first is the default. Then follow u64 hash of the name ‖ cut-off for each name on
 * the list. */
#define SETTING_SLOT_LOGINS "slot-logins."

/* Each node tests its token with a fixed set of PKCS#11 calls, and different tokens may give
 * different results. The value is a Meanings message with the results that the cluster has agreed
 * to give. This setting and SETTING_ANSWERS can exist before the cluster reaches the format version
 * AGREEMENT_LEVEL, if a program that knows this version founded the cluster. */
#define SETTING_MEANINGS "meanings"

/* A prefix, followed by the name of a spare token (a token that holds the cluster's wrapping keys,
 * but belongs to no node). The value is a SpareToken message, or empty after the spare token was
 * removed. */
#define SETTING_SPARE "spare."

/* ---- Records about each member */

/* A prefix, followed by a member's id in decimal. The value is its MemberRecord
 * (store/cluster/members.h). */
#define SETTING_MEMBER "member."

/* A prefix, followed by a member's id in decimal. The value says whether libraries use the member
 * first ("active"), in reserve ("standby") or last ("draining"). */
#define SETTING_DUTY "duty."

/* A prefix, followed by a member's id in decimal. The value is a TokenRecord that describes its
 * token, or empty after the member was removed. */
#define SETTING_TOKEN "token."

/* A prefix, followed by a member's id in decimal. The value is a MemberAnswers message with the
 * results of testing its token (the survey), or empty after the member was removed. */
#define SETTING_ANSWERS "answers."

/* A prefix, followed by a member's id in decimal. The value is a Holdings message with the resident
 * keys that the member serves, or empty if it has neither offers nor a second token. */
#define SETTING_HOLDINGS "holdings."

/* A prefix, followed by a removed member's id in decimal. The value is its last SETTING_HOLDINGS.
 * It only serves to tell which keys the member's successor lacks. */
#define SETTING_FORMER_HOLDINGS "former-holdings."

/* A prefix, followed by a member's id in decimal. The value is a MemberKeys message with the hashes
 * of its present and next TLS key (store/approval/member_keys.h). */
#define SETTING_MEMBER_KEYS "tls-keys."

/* A prefix, followed by a member's id in decimal. The value identifies the member's last applied
 * UsageCounted event, so that no use of a key is counted twice. It consists of two u64: the random
 * id of the event's series, and the event's number in that series. */
#define SETTING_USAGE "usage."

/* A prefix, followed by a member's id in decimal. The value is a log index in decimal. The member
 * has applied all destructions up to it, and reported its earlier uses of keys
 * (store/object/partition.h). */
#define SETTING_CONFIRMED "confirmed."

/* A prefix, followed by a member's id in decimal. The value describes the program that the member
 * runs, as "LEVEL VERSION TIME". LEVEL is the highest format level that the program knows, in
 * decimal. VERSION is its release, without blanks. TIME is the node's wall clock in milliseconds
 * when it announced this. A member without this setting has yet to announce its program. */
#define SETTING_PROGRAM "program."

/* ---- Records about certificates and PINs */

/* The prefix of "certificate.KEY.IDENTITY", whose value is a CertificateInfo
 * (store/cluster/certificates.h). KEY is the first 24 hex digits of the public key's SHA-256.
 * IDENTITY is made in the same way from the holder's role and name, such as "client:web". KEY is
 * empty in the entry that revokes a whole identity. */
#define SETTING_CERTIFICATE "certificate."

/* The totals of the list of certificates: u64 number of SETTING_CERTIFICATE entries ‖ u64 number of
 * revocations so far. */
#define SETTING_CERTIFICATES "certificates"

/* A prefix, followed by the hashes IDENTITY and KEY (see SETTING_CERTIFICATE) of a certificate that
 * is being renewed, with no dot between them. The value is a Renewal (store/cluster/renewals.h). */
#define SETTING_RENEWAL "renewal."

/* A prefix, followed by the first 24 hex digits of an administrator's key hash. The value is a u64
 * that counts the entries which this key has added while the list of certificates was full. */
#define SETTING_RESERVE_USED "reserve-used."

/* The key hashes of the last 256 revoked node certificates, concatenated. Clients receive them in
 * this form in Reply.revoked_keys. */
#define SETTING_REVOKED_NODE_KEYS "revoked-node-keys"

/* A prefix, followed by "SLOT.ROLE", where ROLE is "user" or "so". The value is a Guesses message,
 * which counts the wrong PINs of each client (store/slot/guesses.h). */
#define SETTING_GUESSES "guesses."

/* A prefix, followed by the decimal id of a slot to which keys are offered. The value is a u64, the
 * log's time at which an administrator last ended the slot's lockouts. */
#define SETTING_UNLOCKED "unlocked."

/* ---- Records about approvals (store/approvals.h) */

/* A prefix, followed by the name of an administrator who may vote on changes. The value is an
 * Approver message. */
#define SETTING_APPROVER "approver."

/* A prefix, followed by the decimal id of an act (a change that waits for votes). The value is an
 * Act message. */
#define SETTING_ACT "act."

/* ---- Records about expiry. Times are in milliseconds on the retention clock
 * (store/object/retention.h). */

/* The time on the retention clock (by which destroyed objects and audit records expire) minus the
 * leader's wall clock time in the last log entry. The value is a u64 modulo 2^64. */
#define SETTING_RETENTION_OFFSET "retention-offset"

/* The state that delays the expiry of destroyed objects (struct grace), as three u64. They are the
 * period that applied before keep-destroyed was shortened, the time until which it still applies,
 * and the earliest time at which anything may expire after a restore. */
#define SETTING_GRACE "grace"

/* The earlier limits of the audit trail, which still apply for a while after one of them was
 * lowered: u64 audit-size ‖ u64 audit-retention ‖ u64 time until which they apply. */
#define SETTING_AUDIT_HELD "audit-held"

/* Selects the label of the audit record that is written when a setting changes. */
enum setting_label {
	/* The audit record's label is the whole name of the setting. */
	SETTING_LABEL_NAME,

	/* The audit record's label is the part of the setting's name after the prefix. */
	SETTING_LABEL_KEY,

	/* The audit record's label is the name of the member whose id follows the prefix. */
	SETTING_LABEL_MEMBER,

	/* The audit record has no label. */
	SETTING_LABEL_NONE
};

/* Describes the audit record that is written when a client changes a setting. The record is part of
 * a hash chain that all releases must compute alike, so the description for an existing setting
 * must never change. */
struct setting_audit {
	/* The action of the audit record, such as "cluster.set". */
	const char *action;

	/* The action to record when the new value is empty, or NULL to use `action` then too. */
	const char *removal;

	/* The name under which the record's detail shows the new value, as NAME=VALUE. NULL if the
	 * record has no detail. */
	const char *value_name;

	/* Selects what the audit record uses as its label. */
	enum setting_label label;
};

/* Describes one setting, or all settings that share a prefix. */
struct setting_type {
	/* The setting's name, or the prefix, which ends in a dot. */
	const char *name;

	/* The protobuf type of the value, or NULL if the value is not a protobuf message. */
	const ProtobufCMessageDescriptor *message;

	/* The audit record to write when a client changes the setting. Never NULL. */
	const struct setting_audit *audit;
};

/* Returns the type of the setting `name`, and never NULL. A name that the table in
 * store/setting_types.c lacks, such as one of a later release, gets a default type with an empty
 * name. */
const struct setting_type *setting_type_find(const char *name);

/* Returns true if `name` equals `type_name`, or if `type_name` is a prefix (it ends in a dot) with
 * which `name` begins. */
bool setting_is_of_type(const char *name, const char *type_name);

/* Parses `text` as a decimal number into *out. Returns false if `text` is empty, contains anything
 * but digits, or does not fit 64 bits. */
bool setting_parse_decimal(const struct bytes *text, uint64_t *out);

/* The name of a setting, in a struct so that it can be returned by value. */
struct setting_name {
	char text[SETTING_NAME_MAX + 1];
};

/* Returns the setting name that consists of `prefix` and the decimal `id`, such as "member.3". */
struct setting_name setting_name_member(const char *prefix, uint64_t id);
