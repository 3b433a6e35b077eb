#include "common/audit/claim.h"
#include "common/base/escape.h"
#include <stdio.h>
#include <string.h>

#define CLASS_KEY "class="

struct audit_claim audit_claim_format(const char *name)
{
	struct audit_claim claim = { "" };
	char kept[AUDIT_CLAIM_NAME_MAX + 1] = "";
	if (!*name)
		return claim;

	memcpy(kept, name, strnlen(name, AUDIT_CLAIM_NAME_MAX));
	const char *quote = strchr(kept, ' ') ? "\"" : "";
	char *end = stpcpy(stpcpy(claim.text, AUDIT_CLAIM_KEY), quote);

	for (const char *at = kept; *at;) {
		struct text_character character = escape_read_character(at);
		if (character.is_plain && *at != '"' && *at != '\\') {
			end = mempcpy(end, at, character.size);
			at += character.size;
		} else {
			end += snprintf(end, sizeof "\\xNN", "\\x%02x", (uint8_t)*at);
			at++;
		}
	}

	memcpy(end, quote, strlen(quote) + 1);
	return claim;
}

/* Returns the length of the pair class=CLASS at the start of `detail`, or 0. */
static size_t measure_class(const char *detail)
{
	if (strncmp(detail, CLASS_KEY, strlen(CLASS_KEY)) != 0)
		return 0;
	return strcspn(detail, " ");
}

void audit_claim_insert(struct audit_detail *out, const char *detail, const char *name)
{
	struct audit_claim claim = audit_claim_format(name);
	size_t class_size = measure_class(detail);

	audit_detail_begin(out);
	if (!*name || !*detail)
		audit_detail_add(out, "%s%s", claim.text, detail);
	else if (class_size)
		audit_detail_add(out, "%.*s %s%s", (int)class_size, detail, claim.text,
		                 detail + class_size);
	else
		audit_detail_add(out, "%s %s", claim.text, detail);
}

struct audit_claim audit_claim_find(const char *detail)
{
	struct audit_claim claim = { "" };
	const char *pair = detail + measure_class(detail);
	pair += strspn(pair, " ");
	if (strncmp(pair, AUDIT_CLAIM_KEY, strlen(AUDIT_CLAIM_KEY)) != 0)
		return claim;

	const char *name = pair + strlen(AUDIT_CLAIM_KEY);
	const char *closing = *name == '"' ? strchr(name + 1, '"') : NULL;
	const char *end = closing ? closing + 1 : strchrnul(name, ' ');

	snprintf(claim.text, sizeof claim.text, "%.*s", (int)(end - pair), pair);
	return claim;
}

void audit_detail_add_word(struct audit_detail *detail, const char *key, struct bytes value)
{
	char text[AUDIT_NAME_SIZE];
	audit_escape_text(text, sizeof text, value.data, value.size);

	audit_detail_add(detail, "%s%s=", detail->size ? " " : "", key);
	for (const char *at = text; *at; at++) {
		if (*at == ' ')
			audit_detail_add(detail, "\\x20");
		else
			audit_detail_add(detail, "%c", *at);
	}
}

void audit_detail_add_kmip_id(struct audit_detail *detail, const char *action, struct bytes id)
{
	if (id.size && strcmp(action, "object.change") != 0)
		audit_detail_add_word(detail, "kmip-id", id);
}

const char *audit_record_find_kmip_id(const Craton__AuditRecord *record)
{
	const char *blank = strrchr(record->detail, ' ');
	const char *last = blank ? blank + 1 : record->detail;
	return strncmp(last, "kmip-id=", strlen("kmip-id=")) == 0 ? last : NULL;
}

bool audit_record_has_kmip_id(const Craton__AuditRecord *record, const char *id)
{
	const char *last = audit_record_find_kmip_id(record);
	if (!last)
		return false;

	struct audit_detail wanted;
	audit_detail_begin(&wanted);
	audit_detail_add_kmip_id(&wanted, record->action, (struct bytes){ id, strlen(id) });
	return strcmp(last, wanted.text) == 0;
}
