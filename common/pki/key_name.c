#include "common/pki/key_name.h"
#include "common/base/array.h"
#include "common/base/text/format.h"
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define URI_SCHEME "pkcs11:"
#define ATTRIBUTE_NAME_SIZE 32

static const struct {
	const char *word;
	CK_OBJECT_CLASS class;
} uri_types[] = {
	{ "private", CKO_PRIVATE_KEY },
	{ "public", CKO_PUBLIC_KEY },
	{ "secret-key", CKO_SECRET_KEY },
	{ "cert", CKO_CERTIFICATE },
	{ "data", CKO_DATA },
};

static const char *const ignored_attributes[] = {
	"library-description", "library-manufacturer", "library-version",   "manufacturer", "model",
	"module-name",         "slot-description",     "slot-manufacturer",
};

/* The byte of two hex digits, or -1. */
static int read_hex_byte(const char *text)
{
	uint8_t byte;
	return hex_parse(&byte, 1, text) ? byte : -1;
}

static bool append_byte(struct name_part *part, int byte)
{
	if (byte < 0 || part->size == KEY_NAME_SIZE_MAX)
		return false;
	part->data[part->size++] = (char)byte;
	return true;
}

/* ---- a label or an id */

/* Other tools print ids as 0a1b, 0x0a1b or 0a:1b. */
static bool parse_hex_id(const char *text, struct name_part *id)
{
	if (strncasecmp(text, "0x", 2) == 0)
		text += 2;
	while (append_byte(id, read_hex_byte(text))) {
		text += 2;
		if (*text == '\0')
			return id->is_set = true;
		text += *text == ':';
	}
	return false;
}

static enum err parse_word(const char *text, struct key_name *name, struct complaint *complaint)
{
	struct key_filter by_label = { .label = { .is_set = true, .size = strlen(text) } },
			  by_id = { 0 }, by_object = { 0 };
	if (by_label.label.size == 0)
		return complain(complaint, ERR_CONFIG,
		                "the key's name is empty: give its label, its id or a PKCS#11 URI");
	if (by_label.label.size <= KEY_NAME_SIZE_MAX) {
		memcpy(by_label.label.data, text, by_label.label.size);
		name->filters[name->filter_count++] = by_label;
	}
	if (parse_hex_id(text, &by_id.id)) {
		name->filters[name->filter_count++] = by_id;
		if (id_from_bytes(&by_object.object, by_id.id.data, by_id.id.size) &&
		    !id_is_zero(&by_object.object))
			name->filters[name->filter_count++] = by_object;
	}
	if (name->filter_count == 0)
		return complain(complaint, ERR_CONFIG,
		                "the key's name has more than %d bytes: give the key's id",
		                KEY_NAME_SIZE_MAX);
	return ERR_OK;
}

/* ---- a URI */

struct uri_parser {
	struct key_name *name;
	struct name_part type, slot_id;
	struct complaint *complaint;
};

static bool decode_value(const char *text, const char *end, struct name_part *out)
{
	for (; text < end; text += *text == '%' ? 3 : 1)
		if (!append_byte(out,
		                 *text == '%' ? read_hex_byte(text + 1) : (unsigned char)*text))
			return false;
	return out->is_set = true;
}

static struct name_part *find_part(struct uri_parser *parser, const char *attribute)
{
	struct key_name *name = parser->name;
	const struct {
		const char *attribute;
		struct name_part *part;
	} parts[] = {
		{ "object", &name->filters[0].label },
		{ "id", &name->filters[0].id },
		{ "type", &parser->type },
		{ "token", &name->token },
		{ "serial", &name->serial },
		{ "slot-id", &parser->slot_id },
		{ "pin-source", &name->pin_file },
		{ "module-path", &name->module },
	};
	for (size_t i = 0; i < COUNT(parts); i++)
		if (strcasecmp(attribute, parts[i].attribute) == 0)
			return parts[i].part;
	return NULL;
}

static bool is_ignored(const char *attribute)
{
	for (size_t i = 0; i < COUNT(ignored_attributes); i++)
		if (strcasecmp(attribute, ignored_attributes[i]) == 0)
			return true;
	return false;
}

static enum err parse_attribute(struct uri_parser *parser, const char *text, const char *end)
{
	char attribute[ATTRIBUTE_NAME_SIZE];
	const char *equals = memchr(text, '=', (size_t)(end - text));
	if (!equals || equals - text >= ATTRIBUTE_NAME_SIZE)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI has a part that is not NAME=VALUE: in a value, write ; as "
		                "%%3B and ? as %%3F");
	snprintf(attribute, sizeof attribute, "%.*s", (int)(equals - text), text);
	if (strcasecmp(attribute, "pin-value") == 0)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI has a pin-value, which other users can read on a command "
		                "line: use --pin-file");
	if (is_ignored(attribute))
		return ERR_OK;
	struct name_part *part = find_part(parser, attribute);
	if (!part)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI has the unknown attribute %s: name a key by token, "
		                "object, id and type",
		                attribute);
	if (part->is_set)
		return complain(parser->complaint, ERR_CONFIG, "the URI has the attribute %s twice",
		                attribute);
	if (!decode_value(equals + 1, end, part))
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI's %s has more than %d bytes, or a %% without two hex "
		                "digits: write %% as %%25",
		                attribute, KEY_NAME_SIZE_MAX);
	return ERR_OK;
}

static bool is_text(const struct name_part *part)
{
	return strlen(part->data) == part->size;
}

static enum err take_type(const struct uri_parser *parser)
{
	for (size_t i = 0; i < COUNT(uri_types); i++)
		if (is_text(&parser->type) &&
		    strcasecmp(parser->type.data, uri_types[i].word) == 0) {
			parser->name->class = uri_types[i].class;
			return ERR_OK;
		}
	return complain(parser->complaint, ERR_CONFIG,
	                "the URI's type must be private, public, secret-key, cert or data");
}

static enum err take_slot_id(const struct uri_parser *parser)
{
	const struct name_part *digits = &parser->slot_id;
	errno = 0;
	parser->name->slot_id = strtoul(digits->data, NULL, 10);
	parser->name->has_slot_id = true;
	if (errno || digits->size == 0 || strspn(digits->data, "0123456789") != digits->size)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI's slot-id must be a decimal number");
	return ERR_OK;
}

/* RFC 7512 leaves the form open. A path and a file: URI are in use; a program ("|PATH") is never
 * run. */
static enum err take_pin_file(const struct uri_parser *parser)
{
	struct name_part *file = &parser->name->pin_file;
	size_t prefix = strncmp(file->data, "file:///", 8) == 0 ? 7
	                : strncmp(file->data, "file:", 5) == 0  ? 5
	                                                        : 0;
	if (!is_text(file) || file->size == prefix || file->data[0] == '|')
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI's pin-source must name a file");
	file->size -= prefix;
	memmove(file->data, file->data + prefix, file->size + 1);
	return ERR_OK;
}

/* Tools of before the RFC put the query's attributes into the path, so each is accepted in both. */
static enum err parse_uri(const char *text, struct key_name *name, struct complaint *complaint)
{
	struct uri_parser parser = { .name = name, .complaint = complaint };
	const char *separators = ";?";
	enum err err = ERR_OK;
	while (err == ERR_OK && *text) {
		const char *end = text + strcspn(text, separators);
		if (end > text)
			err = parse_attribute(&parser, text, end);
		if (*end == '?')
			separators = "&;";
		text = *end ? end + 1 : end;
	}
	if (err == ERR_OK && parser.type.is_set)
		err = take_type(&parser);
	if (err == ERR_OK && parser.slot_id.is_set)
		err = take_slot_id(&parser);
	if (err == ERR_OK && name->pin_file.is_set)
		err = take_pin_file(&parser);
	if (err == ERR_OK && !name->filters[0].label.is_set && !name->filters[0].id.is_set)
		return complain(complaint, ERR_CONFIG,
		                "the URI names no key: add object=LABEL or id=ID, and put the URI "
		                "in quotes, since ; ends a shell command");
	name->filter_count = 1;
	return err;
}

enum err key_name_parse(const char *text, struct key_name *out, struct complaint *complaint)
{
	*out = (struct key_name){ .text = text, .class = KEY_CLASS_ANY };
	if (strncasecmp(text, URI_SCHEME, strlen(URI_SCHEME)) == 0)
		return parse_uri(text + strlen(URI_SCHEME), out, complaint);
	return parse_word(text, out, complaint);
}

/* ---- using a name */

bool key_name_has_slot(const struct key_name *name)
{
	return name->has_slot_id || name->token.is_set || name->serial.is_set;
}

static bool fits_text(const struct name_part *part, const char *text)
{
	return !part->is_set || (is_text(part) && strcmp(part->data, text) == 0);
}

bool key_name_fits_slot(const struct key_name *name, CK_SLOT_ID slot_id, const char *label,
                        const char *serial)
{
	return (!name->has_slot_id || name->slot_id == slot_id) && fits_text(&name->token, label) &&
	       fits_text(&name->serial, serial);
}

static void add_attribute(struct key_template *template, CK_ATTRIBUTE_TYPE type, const void *value,
                          size_t size)
{
	template->attributes[template->count++] = (CK_ATTRIBUTE){ type, (void *)(uintptr_t)value,
		                                                  size };
}

void key_name_fill_template(const struct key_name *name, size_t filter_index,
                            struct key_template *out)
{
	const struct key_filter *filter = &name->filters[filter_index];
	*out = (struct key_template){ .class = name->class };
	id_text(&filter->object, out->unique_id);
	if (filter->label.is_set)
		add_attribute(out, CKA_LABEL, filter->label.data, filter->label.size);
	if (filter->id.is_set)
		add_attribute(out, CKA_ID, filter->id.data, filter->id.size);
	if (!id_is_zero(&filter->object))
		add_attribute(out, CKA_UNIQUE_ID, out->unique_id, ID_TEXT_SIZE - 1);
	if (name->class != KEY_CLASS_ANY)
		add_attribute(out, CKA_CLASS, &out->class, sizeof out->class);
}

static void write_value(FILE *out, const char *attribute, const uint8_t *bytes, size_t size,
                        bool is_binary)
{
	fputs(attribute, out);
	for (size_t i = 0; i < size; i++) {
		bool is_plain = !is_binary && bytes[i] && bytes[i] < 0x80 &&
		                (isalnum(bytes[i]) || strchr("-._~", bytes[i]));
		fprintf(out, is_plain ? "%c" : "%%%02X", bytes[i]);
	}
}

char *key_name_format_uri(const char *token, const void *label, size_t label_size, const void *id,
                          size_t id_size, CK_OBJECT_CLASS class)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	if (!out)
		return NULL;
	write_value(out, URI_SCHEME "token=", (const uint8_t *)token, strlen(token), false);
	if (label_size)
		write_value(out, ";object=", label, label_size, false);
	if (id_size)
		write_value(out, ";id=", id, id_size, true);
	for (size_t i = 0; i < COUNT(uri_types); i++)
		if (uri_types[i].class == class)
			fprintf(out, ";type=%s", uri_types[i].word);
	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}
