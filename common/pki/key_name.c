#include "common/pki/key_name.h"
#include "common/base/text/format.h"
#include <string.h>
#include <strings.h>

/* The byte of two hex digits, or -1. */
static int read_hex_byte(const char *text)
{
	uint8_t byte;
	return hex_parse(&byte, 1, text) ? byte : -1;
}

static bool append_byte(struct uri_value *part, int byte)
{
	if (byte < 0 || part->size == KEY_NAME_SIZE_MAX)
		return false;
	part->data[part->size++] = (char)byte;
	return true;
}

/* ---- a label or an id */

/* Other tools print ids as 0a1b, 0x0a1b or 0a:1b. */
static bool parse_hex_id(const char *text, struct uri_value *id)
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

static enum err parse_uri(const char *text, struct key_name *name, struct complaint *complaint)
{
	enum err err = uri_parse(text, URI_SYNTAX_KEY, &name->uri, complaint);
	if (err != ERR_OK)
		return err;

	struct key_filter *filter = &name->filters[name->filter_count++];
	filter->label = name->uri.values[URI_OBJECT];
	filter->id = name->uri.values[URI_ID];
	name->class = name->uri.class;
	if (!filter->label.is_set && !filter->id.is_set)
		return complain(complaint, ERR_CONFIG,
		                "the URI names no key: add object=LABEL or id=ID, and put the URI "
		                "in quotes, since ; ends a shell command");
	return ERR_OK;
}

enum err key_name_parse(const char *text, struct key_name *out, struct complaint *complaint)
{
	*out = (struct key_name){ .text = text, .class = KEY_CLASS_ANY };
	if (uri_has_scheme(text))
		return parse_uri(text, out, complaint);
	return parse_word(text, out, complaint);
}

/* ---- using a name */

bool key_name_has_slot(const struct key_name *name)
{
	return name->uri.present & URI_KEY_SELECTORS;
}

bool key_name_fits_slot(const struct key_name *name, CK_SLOT_ID slot_id, const char *label,
                        const char *serial)
{
	const struct uri *uri = &name->uri;
	return !uri_compare(uri, &(struct uri_target){ .slot_id = &slot_id }) &&
	       uri_matches_text(uri, URI_TOKEN, label) && uri_matches_text(uri, URI_SERIAL, serial);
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
