/* The KMIP client and the KMIP identifier in an audit record. A KMIP server claims the client's
 * name, and no node can check it.
 *
 * The name is the pair kmip-client=NAME in the record's `detail`, so that every release can export
 * and verify the record. The pair comes first, or directly after a leading class=CLASS. Other text
 * in the detail, such as an old label, can therefore not pass for it. */
#pragma once
#include "common/audit/record.h"

/* The number of bytes of a name that a record keeps. */
#define AUDIT_CLAIM_NAME_MAX 64

#define AUDIT_CLAIM_KEY "kmip-client="

/* The pair kmip-client=NAME. Quotes, backslashes and unprintable bytes of the name are written as
 * \xNN, and a name with blanks is in double quotes. */
struct audit_claim {
	char text[sizeof AUDIT_CLAIM_KEY + sizeof "\\xNN" * AUDIT_CLAIM_NAME_MAX];
};

/* Returns the pair for `name`, or an empty text if `name` is empty. */
struct audit_claim audit_claim_format(const char *name);

/* Fills `out` with `detail` and the pair for `name`. Either text may be empty. */
void audit_claim_insert(struct audit_detail *out, const char *detail, const char *name);

/* Returns the pair in a record's `detail`, or an empty text if the record names no KMIP client. */
struct audit_claim audit_claim_find(const char *detail);

/* Appends the pair `key`=`value` to `detail`. Blanks in the value are escaped too, so that it
 * cannot pass for further pairs. */
void audit_detail_add_word(struct audit_detail *detail, const char *key, struct bytes value);

/* Appends the pair kmip-id=`id` to the finished `detail` of a record with this `action`. It appends
 * nothing if `id` is empty, or for object.change, whose detail can end with any old label. */
void audit_detail_add_kmip_id(struct audit_detail *detail, const char *action, struct bytes id);

/* Returns the word "kmip-id=..." that audit_detail_add_kmip_id has written into `record`, or NULL.
 */
const char *audit_record_find_kmip_id(const Craton__AuditRecord *record);

/* Returns true if audit_detail_add_kmip_id has written `id` into `record`. */
bool audit_record_has_kmip_id(const Craton__AuditRecord *record, const char *id);
