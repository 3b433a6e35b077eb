/* The fixed-size head of a KMIP record (docs/disk-format.md). An object that craton-kmip manages
 * keeps its KMIP state in such a record, which is the value of its attribute CKA_CRATON_KMIP. The
 * nodes and `craton key` read only the head, the owner and the Object Type. The object's KMIP
 * attributes follow the head as one structure in KMIP's TTLV encoding, for craton-kmip. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/id.h"
#include "common/cryptoki/attribute/attributes.h"

/* The vendor attribute that holds an object's KMIP record: its KMIP state, dates and attributes. */
#define CKA_CRATON_KMIP (CKA_VENDOR_DEFINED | 0x03720010UL)

/* The vendor attribute that holds the identifier which an imported object had on another KMIP
 * server. Only an object with an extended record can have it, and only from its creation on. It
 * differs from all other such identifiers and from every CKA_UNIQUE_ID in the slot. */
#define CKA_CRATON_KMIP_ID (CKA_VENDOR_DEFINED | 0x03720011UL)

/* The size of the longest CKA_CRATON_KMIP_ID, in bytes. The value is not empty, and has no NUL. */
#define KMIP_ID_SIZE_MAX 255

/* The TTLV tag of an object's owner, which is the name of a group of KMIP clients. If there is an
 * owner, it is the first field of the record's structure, as a Text String. */
#define KMIP_OWNER_TAG 0x540001

/* The size of the longest name of an owner, in bytes. */
#define KMIP_OWNER_SIZE_MAX 64

/* The size in bytes of the fixed header (the head) at the start of an object's CKA_CRATON_KMIP
 * value. The head begins with the format number, 1 or 2, as a u32. The fields of struct kmip_head
 * from `state` to `change` follow in their order, big endian. */
#define KMIP_HEAD_SIZE 48

/* The size of the largest KMIP record, including its head, in bytes. */
#define KMIP_RECORD_SIZE_MAX 32768

/* The value of an activation or deactivation date that is not set. */
#define KMIP_NO_DATE INT64_MAX

/* The states of a KMIP object (KMIP 1.4, 3.22). The destroyed states are missing, because a
 * destroyed object has no record. */
enum kmip_state { KMIP_PRE_ACTIVE = 1, KMIP_ACTIVE, KMIP_DEACTIVATED, KMIP_COMPROMISED };

/* The Object Types that are stored as data objects (KMIP 1.4, 9.1.3.2.12). */
enum kmip_data_type { KMIP_DATA_CERTIFICATE = 1, KMIP_DATA_SECRET = 7, KMIP_DATA_OPAQUE = 8 };

struct kmip_head {
	/* The object's state at its last change, encoded as a u32. kmip_head_find_state returns the
	 * current state. */
	enum kmip_state state;

	/* The revision is 1 for a new object, and each change adds 1. */
	uint64_t revision;

	/* The activation date and the deactivation date in Unix time, or KMIP_NO_DATE for a date
	 * that is not set. */
	int64_t activation_s, deactivation_s;

	/* A random id of the last change. If the reply to a change is lost, the writer reads this
	 * id to learn whether its change was made. */
	struct id change;

	/* An extended record has the format number 2, so craton-kmip 0.4.0 ignores its object. It
	 * is for all objects which that release would mishandle. A record keeps its format. */
	bool is_extended;
};

/* Decodes the head at the start of `record` into `out`. Returns false if `record` does not begin
 * with a valid head. The function does not check KMIP_RECORD_SIZE_MAX. */
bool kmip_head_parse(struct bytes record, struct kmip_head *out);

/* Returns true if `object` is a KMIP object, and decodes the header of its CKA_CRATON_KMIP value
 * into `out` unless that is NULL. A KMIP object is a token object with CKA_PRIVATE true and a valid
 * CKA_CRATON_KMIP. It must be a data object, a secret key or, with an extended record, a private or
 * public RSA or EC key. Key types that only the token knows (KEY_LAYOUT_OPAQUE) are excluded,
 * because earlier releases let such keys store any attribute. */
bool kmip_head_of_object(const struct attribute_list *object, struct kmip_head *out);

/* Returns the owner's name, which points into `record`. The result is empty if the record has no
 * valid owner. `record` includes the head. */
struct bytes kmip_record_get_owner(struct bytes record);

/* Returns the value of the attribute Object Type in `record`, or 0 if it has none. */
uint32_t kmip_record_get_type(struct bytes record);

/* Appends a short form of `record` to `out`. It consists of `head`, and of a structure with only
 * the owner and the Object Type. If the record has neither, the structure is left out. */
void kmip_record_summarize(struct bytes record, const struct kmip_head *head, struct buf *out);

/* Returns true if the nodes destroy `object` only for a request that names its revision. That holds
 * for an AES key with a label and an extended record, because `craton key destroy --version all` of
 * release 0.4.0 takes it for a version of the master key with that label. */
bool kmip_needs_revision_to_destroy(const struct attribute_list *object);

/* Returns the name of the owner of `object`, without copying it. The result is empty if the object
 * has no owner or is not a KMIP object. */
struct bytes kmip_owner_of_object(const struct attribute_list *object);

/* Returns the CKA_CRATON_KMIP_ID of `object`, without copying it. The result is empty if the object
 * has none or is not a KMIP object with an extended record. */
struct bytes kmip_id_of_object(const struct attribute_list *object);

/* The first byte of the CKA_ID of a key that ReKey has made. The CKA_UNIQUE_ID of the replaced
 * key, its predecessor, follows. */
#define KMIP_SUCCESSOR_PREFIX 'r'

/* Returns the identifier of the predecessor of `object`, without copying it, or an empty value. */
struct bytes kmip_predecessor_of_object(const struct attribute_list *object);

/* Appends the KMIP_HEAD_SIZE bytes of the encoded `head` to `out`. */
void kmip_head_encode(const struct kmip_head *head, struct buf *out);

/* Returns the object's state at the Unix time `now_s`. A pre-active object becomes active at its
 * activation date, and an active object becomes deactivated at its deactivation date. */
enum kmip_state kmip_head_find_state(const struct kmip_head *head, int64_t now_s);

/* Returns "pre-active", "active", "deactivated" or "compromised". */
const char *kmip_state_name(enum kmip_state state);
