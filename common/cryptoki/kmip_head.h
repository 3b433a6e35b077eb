/* The head of a KMIP object's record (docs/disk-format.md). The record is the value of
 * CKA_CRATON_KMIP. Nodes and `craton key` read only its head; the KMIP attributes follow as TTLV,
 * for craton-kmip. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/id.h"
#include "common/cryptoki/attributes.h"

#define CKA_CRATON_KMIP (CKA_VENDOR_DEFINED | 0x03720010UL)

/* bytes: the u32 format 1, then the fields below in their order, big endian */
#define KMIP_HEAD_SIZE 48
#define KMIP_RECORD_SIZE_MAX 32768 /* bytes, with the head */
#define KMIP_NO_DATE INT64_MAX

/* KMIP 1.4, 3.22. A destroyed object has no record. */
enum kmip_state { KMIP_PRE_ACTIVE = 1, KMIP_ACTIVE, KMIP_DEACTIVATED, KMIP_COMPROMISED };

struct kmip_head {
	enum kmip_state state;                /* u32; as of the last change */
	uint64_t revision;                    /* 1 for a new object; each change adds 1 */
	int64_t activation_s, deactivation_s; /* Unix time, or KMIP_NO_DATE */
	/* random; after a lost reply it tells the writer whether its change was made */
	struct id change;
};

/* False unless `record` begins with a valid head. It does not check KMIP_RECORD_SIZE_MAX. */
bool kmip_head_parse(struct bytes record, struct kmip_head *out);
/* False unless this is a KMIP object: a private token object with a valid record, which is data or
 * a secret key of a type that is not opaque. Earlier releases stored any attribute with a key of an
 * opaque type. `out` may be NULL. */
bool kmip_head_of_object(const struct attribute_list *object, struct kmip_head *out);
void kmip_head_encode(const struct kmip_head *head, struct buf *out);
/* The state at a time, by the dates. */
enum kmip_state kmip_head_find_state(const struct kmip_head *head, int64_t now_s);
/* "pre-active", "active", "deactivated" or "compromised". */
const char *kmip_state_name(enum kmip_state state);
