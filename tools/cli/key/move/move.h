/*
 * Copies objects from one token to another, each with its own attributes. The source is only read.
 *
 * A move first finds the objects that the target has already, so it can be repeated at any time.
 * Each missing key is proved as a session object of the target before it is stored, and each stored
 * object is read back. If two moves run at once, each removes its own surplus copies at the end.
 *
 * No key is sent to a slot that refuses keys. Names and the quota are checked first too, as far as
 * that is possible without the key. A key that leaves a slot is first recorded in its audit trail.
 *
 * The caller zeroes a struct move and sets its first fields. It then calls move_select_all, or
 * move_select_key and move_select_companions. It may change the attributes of the selected objects
 * after each of these, and calls move_run.
 */
#pragma once
#include "common/base/terminal/progress.h"
#include "common/cryptoki/attribute/portable.h"
#include "tools/cli/key/transfer/export_record.h"
#include "tools/cli/key/transfer/transport.h"
#include <openssl/types.h>

/* The most objects that a move reads from one token. */
#define MOVE_OBJECTS_MAX 200000

enum move_outcome {
	/* The object is no part of the move. */
	MOVE_UNSELECTED,

	/* The object is selected, and the move has not reached it. */
	MOVE_PENDING,

	/* The object was stored, or in a dry run could be. */
	MOVE_CREATED,

	MOVE_PRESENT,

	/* The key cannot leave the source, or the target cannot store it. */
	MOVE_STAYS,

	/* Another object of the target has this object's label or id. A certificate or public key
	   is also in conflict if its private key is. */
	MOVE_CONFLICT,

	/* Objects of this kind cannot move. */
	MOVE_UNSUPPORTED,

	MOVE_FAILED,

	/* The object was left out, because one of its name was destroyed in the
	   target. */
	MOVE_SKIPPED,

	MOVE_OUTCOME_COUNT,
};

/* Facts about an object that has arrived, which the command reports. */
enum move_remark {
	REMARK_UNPROVED = 1 << 0,
	REMARK_BY_VALUE = 1 << 1,
	REMARK_DIFFERS = 1 << 2,
	REMARK_SHARES_NAME = 1 << 3,
	REMARK_DUPLICATE = 1 << 4,
	REMARK_LOST_TRUST = 1 << 5,
	REMARK_LOST_DATES = 1 << 6,
	REMARK_LOST_ORIGIN = 1 << 7,
	REMARK_VERSION = 1 << 8,
	REMARK_RESIDENT = 1 << 9,
	REMARK_NOT_PRIVATE = 1 << 10,
	REMARK_EXTRACTABLE = 1 << 11,
	REMARK_NODE_MEMORY = 1 << 12,
	REMARK_MAYBE_NODE_MEMORY = 1 << 13,
	REMARK_SOFTWARE_TOKEN = 1 << 14,
	REMARK_WAS_DESTROYED = 1 << 15,
};

/* The remarks that say where a key's value has been. They hold even if the key has not arrived. */
#define REMARKS_OF_EXPOSURE \
	(REMARK_BY_VALUE | REMARK_NODE_MEMORY | REMARK_MAYBE_NODE_MEMORY | REMARK_SOFTWARE_TOKEN)

/* Hashes by which objects are sorted. Those of the label and the id include the class. */
struct move_hashes {
	uint8_t label[SHA256_SIZE], id[SHA256_SIZE];

	/* The hash of the value, the public key or the check value. It is zero if unknown. */
	uint8_t content[SHA256_SIZE];
};

struct move_object {
	CK_OBJECT_HANDLE handle;
	struct attribute_list attributes;

	enum move_outcome outcome;

	/* The reason why the object has not moved, or NULL. */
	char *reason;

	/* Flags of enum move_remark, and the first attribute that REMARK_DIFFERS refers to. */
	unsigned remarks;
	CK_ATTRIBUTE_TYPE difference;

	/* True for a certificate that move_select_companions has selected as an issuer. */
	bool is_authority;

	/* The remaining fields are written only in this folder. */
	struct move_hashes hashes;
	size_t place;
	bool is_read, is_extractable, is_identified, is_kmip, is_resident;

	/* True if the source wraps the key only under a key that its SO trusts, and never reveals
	 * it. */
	bool needs_trusted_key;

	/* True if the source's audit trail has been told that this key leaves. */
	bool is_recorded;

	/* True for a public key or certificate whose id allows that it belongs to the move's key,
	 * and for one that has the id or label by which programs link it to that key. */
	bool may_be_companion, is_linked;

	/* True if the other token is known to have this object. */
	bool is_matched;

	/* True for an object of the target if the source has one with the same label and id. */
	bool is_namesake;

	/* True for a key of the target that no test tells from a selected key of its name. */
	bool is_undecided;

	/* The copy that this move has stored, or 0. */
	CK_OBJECT_HANDLE copy;
};

/* Objects of one token, in the order in which its searches have returned them. */
struct move_objects {
	struct move_object *list;
	size_t count;
};

/* The rule for a key or data object whose label or id is already taken in the target. */
enum move_sharing {
	/* The object moves if both objects are in the source too, or if it is one of several
	 * private keys that have one label and differ in their ids. */
	SHARING_AS_BEFORE,

	/* Any private key with an id of its own moves too. */
	SHARING_LABELS,

	SHARING_NEVER,
	SHARING_ALWAYS,
};

/* The limits of a target that is a slot. All fields are zero for another token. */
struct move_limits {
	bool is_read_only, refuses_keys;

	/* The quota, or 0 if there is none, and the part of it that is in use. */
	uint64_t objects_max, bytes_max, objects, bytes;
};

struct move {
	const struct key_session *source, *target;
	bool is_dry_run;
	enum move_sharing sharing;

	/* The functions set the remaining fields. */
	struct move_objects objects;

	/* The key that move_select_key has found. No other object moves without it. */
	struct move_object *key;

	/* The target's objects that have the label or the id of a selected object. */
	struct move_objects existing;

	struct move_limits limits;

	/* The code with which the target would stop the move. No key is sent once it is set. */
	CK_RV refusal;

	enum record_state record;
	bool leaves_hardware;

	struct transport transport;
	bool has_tried_transport, is_planned;
	struct complaint transport_failure;

	/* The caller's buffer for an error message. Each public function sets this pointer. */
	struct complaint *complaint;

	struct progress progress;
	struct progress_lines lines;
};

/* Returns the rule for a single key with this CKA_ID. It may share its label if `name`, by which
 * the operator has chosen it, gives that id. */
enum move_sharing move_choose_sharing(const char *name, struct bytes id);

/*
 * Makes the moves of one client take turns, by a lock on the settings of `slot`. Two moves at once
 * store objects twice until they end, and cannot remove an object that is not destroyable. Returns
 * the lock's descriptor, which the caller closes, or -1.
 */
int move_lock_settings(const struct key_session *slot);

/* Selects all token objects, except those of a node and those that describe the token itself. */
enum err move_select_all(struct move *move, struct complaint *complaint);

/*
 * Selects one private or secret key.
 * `name` (common/pki/key_name.h) names the key, or else its certificate or public key. Returns
 * ERR_NOT_FOUND unless that is exactly one key.
 */
enum err move_select_key(struct move *move, const char *name, struct complaint *complaint);

/* Works like move_select_key, for a key that the caller has found. */
enum err move_select_handle(struct move *move, CK_OBJECT_HANDLE key, struct complaint *complaint);

/*
 * Selects the public keys and certificates of move->key, and their issuers. The key may be tried in
 * the target for this, so it must have its final attributes, and move->sharing must be set.
 */
enum err move_select_companions(struct move *move, struct complaint *complaint);

/* Finds the selected objects that are present or in conflict. It stores nothing. */
enum err move_plan(struct move *move, struct complaint *complaint);

/*
 * Calls move_plan unless the caller has, and copies the pending objects. The failure of one object
 * only sets its outcome. An error means that the move has stopped, with objects still pending.
 */
enum err move_run(struct move *move, struct complaint *complaint);

void move_finish(struct move *move);

CK_OBJECT_CLASS move_object_get_class(const struct move_object *object);

/* Returns "private key", "certificate", "authority", "data" and so on. */
const char *move_object_name_class(const struct move_object *object);

/* Returns true if the outcome is MOVE_CREATED or MOVE_PRESENT. */
bool move_object_has_arrived(const struct move_object *object);

/* Returns the object's X.509 certificate, which the caller frees, or NULL if it has none. */
X509 *move_object_parse_certificate(const struct move_object *object);

/* Returns true if a node uses the object's label for a domain key or a record in its token. */
bool move_object_has_reserved_label(const struct move_object *object);
