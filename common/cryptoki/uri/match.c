/* Compares a URI with a module, a slot and a token. */
#include "common/cryptoki/uri/uri.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define COMPARE_FIELD(uri, attribute, field) compare_field(uri, attribute, field, sizeof(field))

static bool equals_unpadded(const struct uri_value *value, const char *field, size_t size)
{
	size_t value_size = value->size;
	while (value_size && value->data[value_size - 1] == ' ')
		value_size--;
	while (size && field[size - 1] == ' ')
		size--;
	return size == value_size && memcmp(value->data, field, size) == 0;
}

/* Some modules end a field with a NUL instead of padding it. */
static unsigned compare_field(const struct uri *uri, enum uri_attribute attribute,
                              const void *field, size_t size)
{
	const struct uri_value *value = &uri->values[attribute];
	if (!value->is_set || equals_unpadded(value, field, size) ||
	    equals_unpadded(value, field, strnlen(field, size)))
		return 0;
	return URI_BIT(attribute);
}

bool uri_value_matches(const struct uri_value *value, const void *data, size_t size)
{
	return !value->is_set ||
	       (value->size == size && (!size || memcmp(value->data, data, size) == 0));
}

bool uri_matches_text(const struct uri *uri, enum uri_attribute attribute, const char *text)
{
	return !compare_field(uri, attribute, text, strlen(text));
}

/* The RFC calls libcraton-pkcs11.so "craton-pkcs11", and p11-kit calls it "craton". */
static struct path shorten_module_name(const char *path)
{
	const char *slash = strrchr(path, '/');
	const char *file = slash ? slash + 1 : path;
	if (strncmp(file, "lib", 3) == 0)
		file += 3;

	struct path name = path_format("%.*s", (int)strcspn(file, "."), file);
	char *suffix = strcasestr(name.text, "-pkcs11");
	if (suffix && !suffix[strlen("-pkcs11")])
		*suffix = '\0';
	return name;
}

static bool matches_module_name(const char *name, const char *module)
{
	return strcasecmp(shorten_module_name(name).text, shorten_module_name(module).text) == 0;
}

/* The path may name the module, a link to it, another installation of it, or its folder. */
static bool matches_module_path(const char *path, const char *module)
{
	struct stat named, loaded;
	struct path resolved;
	const char *slash = strrchr(module, '/');

	if (!realpath(path, resolved.text) || stat(path, &named) != 0)
		return matches_module_name(path, module);
	if (S_ISDIR(named.st_mode))
		return path_exists(path_join(path, slash ? slash + 1 : module));
	if (stat(module, &loaded) == 0 && named.st_dev == loaded.st_dev &&
	    named.st_ino == loaded.st_ino)
		return true;
	return matches_module_name(resolved.text, module);
}

static unsigned compare_module(const struct uri *uri, const char *module)
{
	const struct uri_value *name = &uri->values[URI_MODULE_NAME];
	const struct uri_value *path = &uri->values[URI_MODULE_PATH];
	unsigned set = 0;

	if (name->is_set && !matches_module_name(name->data, module))
		set |= URI_BIT(URI_MODULE_NAME);
	if (path->is_set && !matches_module_path(path->data, module))
		set |= URI_BIT(URI_MODULE_PATH);
	return set;
}

unsigned uri_compare(const struct uri *uri, const struct uri_target *target)
{
	const CK_INFO *library = target->library;
	unsigned set = 0;

	if (target->module_path)
		set |= compare_module(uri, target->module_path);
	if (library) {
		set |= COMPARE_FIELD(uri, URI_LIBRARY_DESCRIPTION, library->libraryDescription);
		set |= COMPARE_FIELD(uri, URI_LIBRARY_MANUFACTURER, library->manufacturerID);
		if (uri->library_version.major != library->libraryVersion.major ||
		    uri->library_version.minor != library->libraryVersion.minor)
			set |= URI_BIT(URI_LIBRARY_VERSION);
	}

	if (target->slot_id && *target->slot_id != uri->slot_id)
		set |= URI_BIT(URI_SLOT_ID);
	if (target->slot) {
		set |= COMPARE_FIELD(uri, URI_SLOT_DESCRIPTION, target->slot->slotDescription);
		set |= COMPARE_FIELD(uri, URI_SLOT_MANUFACTURER, target->slot->manufacturerID);
	}

	if (target->token) {
		set |= COMPARE_FIELD(uri, URI_TOKEN, target->token->label);
		set |= COMPARE_FIELD(uri, URI_SERIAL, target->token->serialNumber);
		set |= COMPARE_FIELD(uri, URI_MANUFACTURER, target->token->manufacturerID);
		set |= COMPARE_FIELD(uri, URI_MODEL, target->token->model);
	}
	return set & uri->present;
}

unsigned uri_compare_slot(const struct uri *uri, const CK_FUNCTION_LIST *p11,
                          const char *module_path, CK_SLOT_ID slot_id)
{
	const unsigned of_slot_info = URI_OF_SLOT & ~URI_BIT(URI_SLOT_ID);
	CK_INFO library = { .flags = 0 };
	CK_SLOT_INFO slot = { .flags = 0 };
	CK_TOKEN_INFO token = { .flags = 0 };
	unsigned unread = 0;

	if ((uri->present & URI_OF_LIBRARY) && p11->C_GetInfo(&library) != CKR_OK)
		unread |= URI_OF_LIBRARY;
	if ((uri->present & of_slot_info) && p11->C_GetSlotInfo(slot_id, &slot) != CKR_OK)
		unread |= of_slot_info;
	if ((uri->present & URI_OF_TOKEN) && p11->C_GetTokenInfo(slot_id, &token) != CKR_OK)
		unread |= URI_OF_TOKEN;

	const struct uri_target target = { module_path, &library, &slot_id, &slot, &token };
	return uri_compare(uri, &target) | (unread & uri->present);
}
