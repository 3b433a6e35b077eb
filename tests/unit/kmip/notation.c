#include "tests/unit/kmip/notation.h"
#include "common/base/array.h"
#include "tools/kmip/service/message/attribute.h"
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define FIELD_ROW(name, number, type) { #name, TAG_BASE + (number), TTLV_##type },

static const struct field {
	const char *name;
	uint32_t tag;
	enum ttlv_type type;
} fields[] = { KMIP_FIELDS(FIELD_ROW) };

static const struct field *find_field(const char *name, size_t size, uint32_t tag)
{
	for (size_t i = 0; i < COUNT(fields); i++)
		if (fields[i].tag == tag ||
		    (strlen(fields[i].name) == size && memcmp(fields[i].name, name, size) == 0))
			return &fields[i];
	abort();
}

static enum ttlv_type find_attribute_type(struct ttlv name)
{
	const struct kmip_attribute_rule *rule = attribute_find_rule(name);
	return rule && rule->type ? rule->type : TTLV_TEXT;
}

static bool is_string(enum ttlv_type type)
{
	return type == TTLV_TEXT || type == TTLV_BYTES || type == TTLV_BIG_INTEGER;
}

static void encode_string(const char *text, size_t size, struct buf *out)
{
	for (size_t i = 0; i < size; i++) {
		if (text[i] == '#') {
			buf_add_format(out, "%032ld", strtol(text + 1, NULL, 10));
			return;
		}
		uint8_t byte = text[i] == '_' ? ' ' : (uint8_t)text[i];
		if (text[i] == '%') {
			byte = (uint8_t)strtol((char[]){ text[i + 1], text[i + 2], '\0' }, NULL,
			                       16);
			i += 2;
		}
		buf_add_u8(out, byte);
	}
}

static const char *encode_items(const char *text, struct buf *out);

static const char *encode_value(const char *text, uint32_t tag, enum ttlv_type type,
                                struct buf *out)
{
	char *end = NULL;
	if (*text == ':') {
		type = (enum ttlv_type)strtol(text + 1, &end, 10);
		text = end;
	}
	if (*text++ == '{') {
		size_t start = ttlv_begin(out, tag);
		text = encode_items(text, out);
		ttlv_end(out, start);
		return text + 1;
	}
	size_t size = strcspn(text, " }");
	struct buf string;
	buf_init(&string, SIZE_MAX);
	encode_string(text, size, &string);
	if (is_string(type))
		ttlv_add_bytes(out, tag, type, (struct bytes){ string.data, string.size });
	else
		ttlv_add_number(out, tag, type,
		                strtoll(text, NULL, 0) + (type == TTLV_DATE && strchr("+-", *text)
		                                                  ? time(NULL)
		                                                  : 0));
	buf_finish(&string);
	return text + size;
}

static const char *encode_attribute(const char *text, struct buf *out)
{
	struct ttlv name = { TAG_ATTRIBUTE_NAME, TTLV_TEXT, { text, strcspn(text, "/]") } };
	size_t start = ttlv_begin(out, TAG_ATTRIBUTE);
	ttlv_add_item(out, name);
	if (text[name.value.size] == '/')
		ttlv_add_number(out, TAG_ATTRIBUTE_INDEX, TTLV_INTEGER,
		                strtol(text + name.value.size + 1, NULL, 10));
	text = encode_value(strchr(text, ']') + 1, TAG_ATTRIBUTE_VALUE, find_attribute_type(name),
	                    out);
	ttlv_end(out, start);
	return text;
}

static const char *encode_items(const char *text, struct buf *out)
{
	for (text += strspn(text, " "); *text && *text != '}'; text += strspn(text, " ")) {
		size_t size = strcspn(text, ":={");
		if (*text == '0') {
			text = encode_value(text + size, (uint32_t)strtoul(text, NULL, 16),
			                    TTLV_TEXT, out);
			continue;
		}

		const struct field *field = *text == '[' ? NULL : find_field(text, size, 0);
		text = field ? encode_value(text + size, field->tag,
		                            field->type ? field->type : TTLV_BYTES, out)
		             : encode_attribute(text + 1, out);
	}
	return text;
}

void notation_encode(const char *text, struct buf *out)
{
	encode_items(text, out);
}

static void print_string(struct bytes string, struct buf *out)
{
	const uint8_t *bytes = string.data;
	if (string.size == 32 && memcmp(bytes, "00000000", 8) == 0) {
		buf_add_format(out, "#%d", 10 * (bytes[30] - '0') + bytes[31] - '0');
		return;
	}
	for (size_t i = 0; i < string.size; i++) {
		bool is_escaped = bytes[i] < ' ' || bytes[i] > '~' || strchr("#%_}", bytes[i]);
		buf_add_format(out, is_escaped ? "%%%02x" : "%c", bytes[i] == ' ' ? '_' : bytes[i]);
	}
}

static void print_value(struct ttlv item, enum ttlv_type usual, struct buf *out)
{
	long long number = ttlv_get_number(item, 0);
	if (item.type != usual && item.type != TTLV_STRUCTURE)
		buf_add_format(out, ":%d", item.type);
	buf_add_format(out, item.type == TTLV_STRUCTURE ? "{" : "=");
	if (item.type == TTLV_STRUCTURE) {
		notation_print(item, out);
		buf_add_format(out, "}");
	} else if (is_string(item.type)) {
		print_string(item.value, out);
	} else if (item.type == TTLV_DATE && llabs(number - time(NULL)) < 60) {
		buf_add_format(out, "+0");
	} else {
		buf_add_format(out, "%lld", number);
	}
}

void notation_print(struct ttlv parent, struct buf *out)
{
	const char *blank = "";
	TTLV_FOR_EACH (item, parent) {
		const struct field *field = find_field("", 0, item.tag);
		struct ttlv name = ttlv_find(item, TAG_ATTRIBUTE_NAME),
			    index = ttlv_find(item, TAG_ATTRIBUTE_INDEX);
		buf_add_format(out, "%s%s", blank, item.tag == TAG_ATTRIBUTE ? "[" : field->name);
		blank = " ";
		if (item.tag != TAG_ATTRIBUTE) {
			print_value(item, field->type ? field->type : TTLV_BYTES, out);
			continue;
		}
		buf_add(out, name.value.data, name.value.size);
		if (index.type)
			buf_add_format(out, "/%d", (int)ttlv_get_number(index, 0));
		buf_add_format(out, "]");
		print_value(ttlv_find(item, TAG_ATTRIBUTE_VALUE), find_attribute_type(name), out);
	}
}
