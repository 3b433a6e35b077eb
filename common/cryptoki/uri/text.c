/* Reads and writes the text of a URI. */
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "common/cryptoki/uri/uri.h"
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define PIN_VALUE "pin-value"
#define URI_NAME_SIZE 32
#define DIGITS "0123456789"

#define OF_QUERY URI_RANGE(URI_MODULE_NAME, URI_PIN_SOURCE)

/* A key's URI is invalid if one of these is repeated or malformed. */
#define STRICT_IN_KEY (URI_KEY_SELECTORS | URI_UNCOMPARED | URI_BIT(URI_MODULE_PATH))

static const struct {
	const char *name;

	/* The size of the padded field in PKCS#11's structure, or 0 if there is none. */
	size_t field_size;
} attributes[URI_ATTRIBUTE_COUNT] = {
	[URI_TOKEN] = { "token", 32 },
	[URI_SERIAL] = { "serial", 16 },
	[URI_MANUFACTURER] = { "manufacturer", 32 },
	[URI_MODEL] = { "model", 16 },
	[URI_SLOT_ID] = { "slot-id", 0 },
	[URI_SLOT_DESCRIPTION] = { "slot-description", 64 },
	[URI_SLOT_MANUFACTURER] = { "slot-manufacturer", 32 },
	[URI_LIBRARY_DESCRIPTION] = { "library-description", 32 },
	[URI_LIBRARY_MANUFACTURER] = { "library-manufacturer", 32 },
	[URI_LIBRARY_VERSION] = { "library-version", 0 },
	[URI_OBJECT] = { "object", 0 },
	[URI_ID] = { "id", 0 },
	[URI_TYPE] = { "type", 0 },
	[URI_MODULE_NAME] = { "module-name", 0 },
	[URI_MODULE_PATH] = { "module-path", 0 },
	[URI_INIT_ARGUMENTS] = { "x-init-arguments", 0 },
	[URI_ENTRY_POINT] = { "x-entry-point", 0 },
	[URI_PIN_SOURCE] = { "pin-source", 0 },
};

static const struct {
	const char *word;
	CK_OBJECT_CLASS class;
} types[] = {
	{ "private", CKO_PRIVATE_KEY },
	{ "public", CKO_PUBLIC_KEY },
	{ "secret-key", CKO_SECRET_KEY },
	{ "cert", CKO_CERTIFICATE },
	{ "data", CKO_DATA },
};

/* The words of the RFC's drafts, which a setting may use. */
static const struct {
	const char *draft, *word;
} draft_words[] = {
	{ "objecttype", "type" },
	{ "object-type", "type" },
	{ "pinfile", "pin-source" },
	{ "secretkey", "secret-key" },
};

struct uri_parser {
	struct uri *uri;
	bool is_setting, is_in_query;
	struct complaint *complaint;
};

static bool is_word(const struct uri_parser *parser, const char *text, const char *word)
{
	if (!parser->is_setting)
		return strcasecmp(text, word) == 0;

	for (size_t i = 0; i < COUNT(draft_words); i++)
		if (strcmp(text, draft_words[i].draft) == 0)
			text = draft_words[i].word;
	return strcmp(text, word) == 0;
}

/* ---- values */

static bool decode_value(const char *text, struct uri_value *out)
{
	*out = (struct uri_value){ .is_set = true };

	while (*text && out->size < URI_VALUE_SIZE_MAX) {
		char *byte = &out->data[out->size++];
		*byte = *text++;
		if (*byte != '%')
			continue;
		if (!hex_parse(byte, 1, text))
			return false;
		text += 2;
	}
	return !*text;
}

static bool read_type(const struct uri_parser *parser, const char *text)
{
	for (size_t i = 0; i < COUNT(types); i++)
		if (is_word(parser, text, types[i].word)) {
			parser->uri->class = types[i].class;
			return true;
		}
	return false;
}

static bool read_slot_id(const struct uri_parser *parser, const char *text)
{
	errno = 0;
	parser->uri->slot_id = strtoul(text, NULL, 10);
	return !errno && !text[strspn(text, DIGITS)] && (*text || parser->is_setting);
}

static bool read_version(const char *text, CK_VERSION *out)
{
	char *end;
	unsigned long major = strtoul(text, &end, 10), minor = 0;
	if (*end == '.' && strspn(end + 1, DIGITS))
		minor = strtoul(end + 1, &end, 10);

	*out = (CK_VERSION){ (CK_BYTE)major, (CK_BYTE)minor };
	return strspn(text, DIGITS) && !*end && major < UINT8_MAX && minor < UINT8_MAX;
}

/* RFC 7512 leaves the form open. A path and a file: URI are in use; a program ("|PATH") is never
 * run. */
static bool read_pin_file(struct uri_value *file)
{
	size_t prefix = 0;
	if (strncmp(file->data, "file:///", 8) == 0)
		prefix = 7;
	else if (strncmp(file->data, "file:", 5) == 0)
		prefix = 5;
	if (file->size == prefix || file->data[0] == '|')
		return false;

	file->size -= prefix;
	memmove(file->data, file->data + prefix, file->size + 1);
	return true;
}

/* Returns NULL, or the mistake in the value. */
static const char *read_value(const struct uri_parser *parser, enum uri_attribute attribute,
                              const char *text, struct uri_value *out)
{
	if (!decode_value(text, out))
		return "has more than 1024 bytes, or a % without two hex digits: write % as %25";

	bool is_text = strlen(out->data) == out->size;
	size_t field_size = attributes[attribute].field_size;

	if (attribute == URI_TYPE && !(is_text && read_type(parser, out->data)))
		return "must be private, public, secret-key, cert or data";
	if (attribute == URI_SLOT_ID && !(is_text && read_slot_id(parser, out->data)))
		return "must be a decimal number";
	if (attribute == URI_LIBRARY_VERSION &&
	    !(is_text && read_version(out->data, &parser->uri->library_version)))
		return "must be MAJOR or MAJOR.MINOR";
	if (attribute == URI_PIN_SOURCE && !parser->is_setting && !(is_text && read_pin_file(out)))
		return "must name a file";
	if (parser->is_setting && field_size && out->size > field_size)
		return "is longer than PKCS#11 allows";
	return NULL;
}

/* ---- attributes */

static void list_attribute(char *list, size_t size, const char *name, const char *reason)
{
	char plain[URI_NAME_SIZE];
	size_t used = strlen(list);

	escape_controls(plain, sizeof plain, name);
	snprintf(list + used, size - used, "%s%s (%s)", used ? ", " : "", plain, reason);
}

static enum err drop_attribute(struct uri *uri, const char *name, const char *reason)
{
	list_attribute(uri->dropped, sizeof uri->dropped, name, reason);
	return ERR_OK;
}

static enum err set_attribute(const struct uri_parser *parser, enum uri_attribute attribute,
                              const char *text)
{
	struct uri *uri = parser->uri;
	struct uri_value value, *kept = &uri->values[attribute];
	const char *name = attributes[attribute].name;
	bool is_strict = !parser->is_setting && (URI_BIT(attribute) & STRICT_IN_KEY);

	if (kept->is_set)
		uri->repeated |= URI_BIT(attribute);
	if (kept->is_set && is_strict)
		return complain(parser->complaint, ERR_CONFIG, "the URI has the attribute %s twice",
		                name);

	const char *mistake = read_value(parser, attribute, text, &value);
	if (mistake && (is_strict || parser->is_setting))
		return complain(parser->complaint, ERR_CONFIG, "the URI's %s %s", name, mistake);
	if (mistake)
		return drop_attribute(uri, name, "malformed");

	if (!uri_value_matches(kept, value.data, value.size))
		/* The URI notes it, and the last value counts. */
		(void)drop_attribute(uri, name, "repeated");
	*kept = value;

	/* p11-kit takes a field that begins with a NUL for absent. */
	if (parser->is_setting && attributes[attribute].field_size && value.size && !*value.data) {
		*kept = (struct uri_value){ .is_set = false };
		return drop_attribute(uri, name, "malformed");
	}
	return ERR_OK;
}

static enum err parse_attribute(const struct uri_parser *parser, char *text)
{
	const char *name = strsep(&text, "=");
	if (!text || !*name)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI has a part that is not NAME=VALUE: in a value, write ; as "
		                "%%3B and ? as %%3F");

	/* After a wrong separator the PIN is part of a value, which messages about a key show. */
	bool is_in_value = !parser->is_setting && strcasestr(text, PIN_VALUE "=");
	parser->uri->has_pin_value = is_in_value || strcasestr(name, PIN_VALUE) == name;
	if (parser->uri->has_pin_value)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI has a pin-value, which other users can read%s",
		                parser->is_setting ? ": it must not contain a PIN, use pin_file"
		                                   : " on a command line: use --pin-file");

	enum uri_attribute attribute = 0;
	while (attribute < URI_ATTRIBUTE_COUNT &&
	       !is_word(parser, name, attributes[attribute].name))
		attribute++;

	bool is_known = attribute < URI_ATTRIBUTE_COUNT;
	if (parser->is_setting && parser->is_in_query && !(URI_BIT(attribute) & OF_QUERY))
		return drop_attribute(parser->uri, name, is_known ? "after the path" : "unknown");
	if (!is_known)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI has the unknown attribute %.*s: the usual ones are token, "
		                "object, id and type",
		                URI_NAME_SIZE, uri_redact(name).text);
	if (parser->is_setting && !parser->is_in_query && (URI_BIT(attribute) & OF_QUERY) &&
	    attribute != URI_PIN_SOURCE)
		return complain(parser->complaint, ERR_CONFIG,
		                "the URI's %s belongs after a question mark", name);
	return set_attribute(parser, attribute, text);
}

static enum err parse_attributes(struct uri_parser *parser, char *text)
{
	const char *query_separators = parser->is_setting ? "&" : "&;";
	enum err err = ERR_OK;

	while (err == ERR_OK && *text) {
		size_t size = strcspn(text, parser->is_in_query ? query_separators : ";?");
		char separator = text[size];

		text[size] = '\0';
		if (size)
			err = parse_attribute(parser, text);
		if (separator == '?' || (!size && parser->is_setting))
			parser->is_in_query = true;
		text += size + (separator != '\0');
	}
	return err;
}

bool uri_has_scheme(const char *text)
{
	return strncasecmp(text, URI_SCHEME, strlen(URI_SCHEME)) == 0;
}

enum err uri_parse(const char *text, enum uri_syntax syntax, struct uri *out,
                   struct complaint *complaint)
{
	struct uri_parser parser = { out, syntax == URI_SYNTAX_SETTING, false, complaint };
	*out = (struct uri){ .class = URI_CLASS_ANY };

	size_t size = 0;
	char *copy = calloc(strlen(text) + 1, 1);
	if (!copy)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	for (; *text; text++)
		if (!parser.is_setting || !strchr(" \n\r\v", *text))
			copy[size++] = *text;

	enum err err;
	if (uri_has_scheme(copy))
		err = parse_attributes(&parser, copy + strlen(URI_SCHEME));
	else
		err = complain(complaint, ERR_CONFIG,
		               "the URI lacks the scheme \"" URI_SCHEME "\"");
	explicit_bzero(copy, size);
	free(copy);

	for (unsigned i = 0; i < URI_ATTRIBUTE_COUNT; i++)
		if (out->values[i].is_set)
			out->present |= URI_BIT(i);
	return err;
}

/* ---- writing */

enum err uri_check_skipped(const struct uri *uri, unsigned mismatched, unsigned unused,
                           struct complaint *complaint)
{
	char list[sizeof complaint->text];
	snprintf(list, sizeof list, "%s", uri->dropped);

	for (unsigned i = 0; i < URI_ATTRIBUTE_COUNT; i++)
		if (uri->present & (mismatched | unused) & URI_BIT(i))
			list_attribute(list, sizeof list, attributes[i].name,
			               mismatched & URI_BIT(i) ? "does not match"
			                                       : "not used here");

	if (!*list)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "the URI has attributes that do not apply: %s",
	                list);
}

struct path uri_redact(const char *text)
{
	const char *pin = strcasestr(text, PIN_VALUE);
	if (!pin)
		return path_format("%s", text);
	return path_format("%.*s" PIN_VALUE "=...", (int)(pin - text), text);
}

static void write_attribute(FILE *out, enum uri_attribute attribute, const void *value, size_t size)
{
	const uint8_t *bytes = value;
	bool is_first = ftell(out) == (long)strlen(URI_SCHEME);

	fprintf(out, "%s%s=", is_first ? "" : ";", attributes[attribute].name);
	for (size_t i = 0; i < size; i++) {
		bool is_plain = attribute != URI_ID && bytes[i] && bytes[i] < 0x80 &&
		                (isalnum(bytes[i]) || strchr("-._~", bytes[i]));
		fprintf(out, is_plain ? "%c" : "%%%02X", bytes[i]);
	}
}

char *uri_format(const char *token, const void *label, size_t label_size, const void *id,
                 size_t id_size, CK_OBJECT_CLASS class)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);
	if (!out)
		return NULL;

	fputs(URI_SCHEME, out);
	if (token)
		write_attribute(out, URI_TOKEN, token, strlen(token));
	if (label_size)
		write_attribute(out, URI_OBJECT, label, label_size);
	if (id_size)
		write_attribute(out, URI_ID, id, id_size);
	for (size_t i = 0; i < COUNT(types); i++)
		if (types[i].class == class)
			write_attribute(out, URI_TYPE, types[i].word, strlen(types[i].word));

	if (fclose(out) == 0)
		return text;
	free(text);
	return NULL;
}
