#include "common/audit/record.h"
#include "common/base/array.h"
#include "common/base/buf.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "common/cryptoki/cryptoki.h"
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define HASH_PREFIX "craton-audit-1"
#define CUT_MARK "..."
#define CUT_HASH_SIZE ((size_t)8)
#define CUT_END_SIZE (sizeof CUT_MARK + 2 * CUT_HASH_SIZE) /* with the NUL */

const char *audit_chain_name(Craton__AuditChain chain)
{
	if (chain == CRATON__AUDIT_CHAIN__AUDIT_CHANGES)
		return "changes";
	return chain == CRATON__AUDIT_CHAIN__AUDIT_USES ? "uses" : NULL;
}

/* ------------------------------------------------------------------ bounds */

void audit_escape_text(char *out, size_t out_size, const void *data, size_t size)
{
	uint8_t hash[SHA256_SIZE];
	assert(out_size >= AUDIT_WORD_SIZE);
	if (escape_prefix(out, out_size, data, size))
		return;
	escape_prefix(out, out_size - CUT_END_SIZE + 1, data, size);
	sha256(&(struct bytes){ data, size }, 1, hash);
	hex_write(stpcpy(out + strlen(out), CUT_MARK), hash, CUT_HASH_SIZE);
}

size_t audit_bound_key_id(uint8_t out[AUDIT_KEY_ID_SIZE_MAX], const void *data, size_t size)
{
	size_t kept = size < AUDIT_KEY_ID_SIZE_MAX ? size : AUDIT_KEY_ID_SIZE_MAX;
	if (kept)
		memcpy(out, data, kept);
	if (kept < size)
		sha256(&(struct bytes){ data, size }, 1, out + kept - SHA256_SIZE);
	return kept;
}

static char *bound_text(char *out, size_t out_size, const char *text)
{
	audit_escape_text(out, out_size, text, text ? strlen(text) : 0);
	return out;
}

/* A socket that takes both families reports an IPv4 client as [::ffff:192.0.2.7]. */
static char *bound_origin(char out[AUDIT_NAME_SIZE], const char *origin)
{
	static const char prefix[] = "[::ffff:";
	bound_text(out, AUDIT_NAME_SIZE, origin);
	char *address = out + strlen(prefix);
	char *end = strncmp(out, prefix, strlen(prefix)) == 0
	                    ? address + strspn(address, "0123456789.")
	                    : NULL;
	if (end && *end == ']') {
		memmove(end, end + 1, strlen(end));
		memmove(out, address, strlen(address) + 1);
	}
	return out;
}

Craton__AuditRecord audit_bound_record(const Craton__AuditRecord *record,
                                       struct audit_fields *fields)
{
	Craton__AuditRecord out = *record;
	out.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&craton__audit_record__descriptor);
	out.client = bound_text(fields->client, sizeof fields->client, record->client);
	out.origin = bound_origin(fields->origin, record->origin);
	out.program = bound_text(fields->program, sizeof fields->program, record->program);
	out.node = bound_text(fields->node, sizeof fields->node, record->node);
	out.action = bound_text(fields->action, sizeof fields->action, record->action);
	out.label = bound_text(fields->label, sizeof fields->label, record->label);
	out.detail = bound_text(fields->detail, sizeof fields->detail, record->detail);
	out.outcome = bound_text(fields->outcome, sizeof fields->outcome, record->outcome);
	out.key_id = (ProtobufCBinaryData){ audit_bound_key_id(fields->key_id, record->key_id.data,
		                                               record->key_id.len),
		                            fields->key_id };
	if (out.object.len != ID_SIZE)
		out.object = (ProtobufCBinaryData){ 0, NULL };
	return out;
}

/* ------------------------------------------------------------------ details */

void audit_detail_begin(struct audit_detail *detail)
{
	detail->size = 0;
	detail->text[0] = '\0';
}

void audit_detail_add(struct audit_detail *detail, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(detail->text + detail->size, sizeof detail->text - detail->size, format,
	          arguments);
	va_end(arguments);
	detail->size += strlen(detail->text + detail->size);
}

void audit_detail_add_hex(struct audit_detail *detail, const char *prefix, const uint8_t *data,
                          size_t size)
{
	audit_detail_add(detail, "%s", prefix);
	for (size_t i = 0; i < size; i++)
		audit_detail_add(detail, "%02x", data[i]);
}

const char *audit_describe_class(uint64_t class)
{
	static const char *const texts[] = {
		[CKO_DATA] = "class=data",
		[CKO_CERTIFICATE] = "class=certificate",
		[CKO_PUBLIC_KEY] = "class=public-key",
		[CKO_PRIVATE_KEY] = "class=private-key",
		[CKO_SECRET_KEY] = "class=secret-key",
	};
	return class < COUNT(texts) ? texts[class] : "class=other";
}

/* ------------------------------------------------------------------ the hash */

/* the prefix, `previous`, the integers, the sizes and the object's id */
#define CANONICAL_FIXED_SIZE_MAX 256

static void add_text(struct buf *out, const char *text)
{
	buf_add_block(out, text, text ? strlen(text) : 0);
}

bool audit_hash_record(const Craton__AuditRecord *record, uint8_t out[SHA256_SIZE])
{
	uint8_t bytes[CANONICAL_FIXED_SIZE_MAX + sizeof(struct audit_fields)];
	/* it cannot grow, so it never allocates */
	struct buf canonical = { .data = bytes,
		                 .capacity = sizeof bytes,
		                 .size_max = sizeof bytes };
	buf_add(&canonical, HASH_PREFIX, strlen(HASH_PREFIX));
	buf_add(&canonical, record->previous.data, record->previous.len);
	buf_add_u32(&canonical, (uint32_t)record->chain);
	buf_add_u64(&canonical, record->number);
	buf_add_u64(&canonical, record->index);
	buf_add_u64(&canonical, (uint64_t)record->time_ms);
	buf_add_u32(&canonical, record->slot);
	buf_add_u64(&canonical, record->count);
	add_text(&canonical, record->client);
	add_text(&canonical, record->origin);
	add_text(&canonical, record->program);
	add_text(&canonical, record->node);
	add_text(&canonical, record->action);
	buf_add_block(&canonical, record->object.data, record->object.len);
	add_text(&canonical, record->label);
	buf_add_block(&canonical, record->key_id.data, record->key_id.len);
	add_text(&canonical, record->detail);
	add_text(&canonical, record->outcome);
	if (canonical.failed || record->previous.len != SHA256_SIZE)
		return false;
	sha256(&(struct bytes){ canonical.data, canonical.size }, 1, out);
	return true;
}
