/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "tools/keys/version_store.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* PKCS#11 3.2, which the headers of p11-kit may lack. */
#define ATTRIBUTE_DECAPSULATE 0x634UL
#define KEY_TYPE_ML_KEM 0x49UL

#define ON(type) KEY_ATTRIBUTE_BOOL(type, true)
#define OFF(type) KEY_ATTRIBUTE_BOOL(type, false)
#define MASTER_KEYS \
	ON(CKA_TOKEN), ON(CKA_PRIVATE), KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY), \
		KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES)

static CK_ULONG find_length(const CK_ATTRIBUTE *attribute)
{
	return attribute->ulValueLen == CK_UNAVAILABLE_INFORMATION ? 0 : attribute->ulValueLen;
}

/* ---- reading */

struct version_flags {
	CK_BBOOL is_private, is_modifiable, is_destroyable, is_local, is_sensitive,
		was_always_sensitive, is_extractable, was_never_extractable, is_marked;
	CK_BBOOL encrypts, decrypts, signs, decapsulates, derives, wraps, unwraps;
};

/* The dates keep a key that a user has stripped of all its uses from passing for a pending one,
 * which could be destroyed. A pair that a node has generated in software lacks CKA_LOCAL. */
static void judge_version(const struct version_flags *flags, struct key_version *version)
{
	bool is_master = version->class == CKO_SECRET_KEY && version->type == CKK_AES;
	version->number = version_id_number(&version->id);
	version->is_fixed = !flags->is_modifiable;
	version->is_extractable = flags->is_extractable;
	version->is_permanent = !flags->is_destroyable;
	version->is_generated = version->number && flags->is_local && flags->is_sensitive &&
	                        !flags->is_extractable;
	version->is_escrowed = version->is_generated && !flags->was_never_extractable;
	version->is_proven = version->is_generated && flags->was_never_extractable &&
	                     flags->was_always_sensitive && flags->is_destroyable &&
	                     !flags->derives && !flags->wraps && !flags->unwraps;
	version->marks_renaming = is_master && flags->is_private && flags->is_marked;
	if (!flags->is_private ||
	    (version->class != CKO_SECRET_KEY && version->class != CKO_PRIVATE_KEY))
		version->state = VERSION_FOREIGN;
	else if (is_master ? flags->encrypts : flags->signs || flags->decapsulates)
		version->state = VERSION_ON;
	else if (!version->number || version->is_retired || flags->encrypts || flags->decrypts ||
	         flags->signs)
		version->state = VERSION_OFF;
	else
		version->state = (version->is_generated || !is_master) && !version->is_fixed &&
		                                 !version->is_started
		                         ? VERSION_PENDING
		                         : VERSION_UNUSED;
}

static CK_RV read_version(const struct key_slot *slot, CK_OBJECT_HANDLE handle,
                          struct key_version *out)
{
	struct version_flags flags = { .is_modifiable = true, .is_destroyable = true };
	CK_DATE start, end;
	*out = (struct key_version){ .handle = handle };
	CK_ATTRIBUTE wanted[] = {
		KEY_ATTRIBUTE(CKA_ID, out->id.bytes),
		KEY_ATTRIBUTE(CKA_START_DATE, start),
		KEY_ATTRIBUTE(CKA_END_DATE, end),
		KEY_ATTRIBUTE(CKA_ALLOWED_MECHANISMS, out->mechanisms.list),
		KEY_ATTRIBUTE(CKA_CLASS, out->class),
		KEY_ATTRIBUTE(CKA_KEY_TYPE, out->type),
		KEY_ATTRIBUTE(CKA_VALUE_LEN, out->size),
		KEY_ATTRIBUTE(CKA_PRIVATE, flags.is_private),
		KEY_ATTRIBUTE(CKA_MODIFIABLE, flags.is_modifiable),
		KEY_ATTRIBUTE(CKA_DESTROYABLE, flags.is_destroyable),
		KEY_ATTRIBUTE(CKA_LOCAL, flags.is_local),
		KEY_ATTRIBUTE(CKA_SENSITIVE, flags.is_sensitive),
		KEY_ATTRIBUTE(CKA_ALWAYS_SENSITIVE, flags.was_always_sensitive),
		KEY_ATTRIBUTE(CKA_EXTRACTABLE, flags.is_extractable),
		KEY_ATTRIBUTE(CKA_NEVER_EXTRACTABLE, flags.was_never_extractable),
		KEY_ATTRIBUTE(CKA_WRAP_WITH_TRUSTED, flags.is_marked),
		KEY_ATTRIBUTE(CKA_ENCRYPT, flags.encrypts),
		KEY_ATTRIBUTE(CKA_DECRYPT, flags.decrypts),
		KEY_ATTRIBUTE(CKA_SIGN, flags.signs),
		KEY_ATTRIBUTE(ATTRIBUTE_DECAPSULATE, flags.decapsulates),
		KEY_ATTRIBUTE(CKA_DERIVE, flags.derives),
		KEY_ATTRIBUTE(CKA_WRAP, flags.wraps),
		KEY_ATTRIBUTE(CKA_UNWRAP, flags.unwraps),
		KEY_ATTRIBUTE_KMIP_SIZE,
	};
	CK_RV rv = key_slot_read(slot, handle, KEY_TEMPLATE(wanted));
	if (rv != CKR_OK)
		return rv;
	out->id.size = find_length(&wanted[0]);
	out->is_started = find_length(&wanted[1]) > 0;
	out->is_retired = find_length(&wanted[2]) > 0;
	out->mechanisms.count = find_length(&wanted[3]) / sizeof *out->mechanisms.list;
	out->is_kmip = flags.is_private && find_length(&wanted[sizeof wanted / sizeof *wanted - 1]);
	judge_version(&flags, out);
	return CKR_OK;
}

CK_RV version_read_name(const struct key_slot *slot, CK_OBJECT_HANDLE key,
                        struct version_label *out)
{
	struct key_id id;
	CK_ATTRIBUTE wanted[] = { { CKA_LABEL, out->text, VERSION_LABEL_SIZE_MAX },
		                  KEY_ATTRIBUTE(CKA_ID, id.bytes) };
	CK_RV rv = key_slot_read(slot, key, KEY_TEMPLATE(wanted));
	size_t size = rv == CKR_OK && !memchr(out->text, '\0', find_length(&wanted[0]))
	                      ? find_length(&wanted[0])
	                      : 0;
	id.size = size ? find_length(&wanted[1]) : 0;
	out->text[version_label_measure_name(out->text, size, &id)] = '\0';
	return rv;
}

/* ---- searching */

static bool is_listed(const struct key_versions *versions, CK_OBJECT_HANDLE handle)
{
	for (size_t i = 0; i < versions->count; i++)
		if (versions->list[i].handle == handle)
			return true;
	return false;
}

static CK_RV add_version(const struct key_slot *slot, CK_OBJECT_HANDLE handle, bool is_renamed,
                         struct key_versions *versions)
{
	struct key_version *version = &versions->list[versions->count];
	CK_RV rv = read_version(slot, handle, version);
	versions->has_kmip_namesake |= version->is_kmip && !is_renamed;
	if (rv != CKR_OK || version->is_kmip)
		return rv;
	version->is_renamed = is_renamed;
	/* not one that was brought back */
	versions->renames |= version->marks_renaming && version->number &&
	                     (version->is_generated || !is_renamed);
	versions->count += version->class != CKO_DATA && version->class != CKO_DOMAIN_PARAMETERS;
	return CKR_OK;
}

/* Adds the key if it has this name and is not listed yet. */
static CK_RV add_namesake(const struct key_slot *slot, CK_OBJECT_HANDLE handle, const char *name,
                          struct key_versions *versions)
{
	struct version_label own;
	CK_RV rv = version_read_name(slot, handle, &own);
	if (rv != CKR_OK)
		return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
	if (strcmp(own.text, name) != 0 || is_listed(versions, handle))
		return CKR_OK;
	return add_version(slot, handle, true, versions);
}

/* `renamed_from` is NULL if the objects have the key's name as their label. */
static CK_RV add_handles(const struct key_slot *slot, const struct key_handles *found,
                         const char *renamed_from, struct key_versions *versions)
{
	struct key_version *list = reallocarray(versions->list, versions->count + found->count + 1,
	                                        sizeof *list);
	if (!list)
		return CKR_HOST_MEMORY;
	versions->list = list;

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < found->count; i++) {
		if (renamed_from)
			rv = add_namesake(slot, found->list[i], renamed_from, versions);
		else
			rv = add_version(slot, found->list[i], false, versions);
	}
	return rv;
}

static CK_RV add_matches(const struct key_slot *slot, CK_ATTRIBUTE *template, size_t count,
                         const char *renamed_from, struct key_versions *versions)
{
	struct key_handles found;
	CK_RV rv = key_slot_find(slot, template, count, &found);
	if (rv == CKR_OK)
		rv = add_handles(slot, &found, renamed_from, versions);
	free(found.list);
	return rv;
}

/* PKCS#11 cannot search for the start of a label, so renamed versions are picked from all marked
 * keys that no longer encrypt. */
CK_RV version_find_renamed(const struct key_slot *slot, struct key_handles *out)
{
	CK_ATTRIBUTE marked[] = { MASTER_KEYS, ON(CKA_WRAP_WITH_TRUSTED), OFF(CKA_ENCRYPT) };
	return key_slot_find(slot, KEY_TEMPLATE(marked), out);
}

static CK_RV add_renamed(const struct key_slot *slot, const char *name,
                         const struct key_handles *candidates, struct key_versions *versions)
{
	CK_RV rv = CKR_OK;
	struct key_handles found = { .list = NULL };
	if (!candidates) {
		rv = version_find_renamed(slot, &found);
		candidates = &found;
	}
	if (rv == CKR_OK)
		rv = add_handles(slot, candidates, name, versions);
	free(found.list);

	struct version_label label = version_label_format(name, 0, NULL);
	CK_ATTRIBUTE unnumbered[] = { MASTER_KEYS, KEY_ATTRIBUTE_TEXT(CKA_LABEL, label.text) };
	return rv == CKR_OK ? add_matches(slot, KEY_TEMPLATE(unnumbered), name, versions) : rv;
}

/* The real half is older than any object that has copied its id. */
static void link_public_half(const struct key_versions *versions, struct key_version *version)
{
	for (size_t i = 0; i < versions->count && !version->public_handle; i++)
		if (versions->list[i].class == CKO_PUBLIC_KEY &&
		    key_id_equal(&versions->list[i].id, &version->id))
			version->public_handle = versions->list[i].handle;
}

CK_RV version_search(const struct key_slot *slot, const char *name, enum version_scope scope,
                     struct key_versions *out)
{
	return version_search_among(slot, name, scope, NULL, out);
}

CK_RV version_search_among(const struct key_slot *slot, const char *name, enum version_scope scope,
                           const struct key_handles *candidates, struct key_versions *out)
{
	static const size_t attribute_counts[] = {
		[VERSIONS_OF_ANY_TYPE] = 2,
		[VERSIONS_OF_MASTER] = 5,
		[VERSIONS_THAT_WRAP] = 6,
	};
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_TEXT(CKA_LABEL, name), MASTER_KEYS,
		                    ON(CKA_ENCRYPT) };
	CK_RV rv = CKR_OBJECT_HANDLE_INVALID;
	*out = (struct key_versions){ .list = NULL };
	/* another run has destroyed a version since the search */
	while (rv == CKR_OBJECT_HANDLE_INVALID) {
		*out = (struct key_versions){ .list = out->list };
		rv = add_matches(slot, template, attribute_counts[scope], NULL, out);
		if (rv == CKR_OK && scope != VERSIONS_THAT_WRAP)
			rv = add_renamed(slot, name, candidates, out);
	}
	for (size_t i = 0; i < out->count; i++) {
		if (scope == VERSIONS_THAT_WRAP)
			out->list[i].state = VERSION_ON;
		if (out->list[i].class == CKO_PRIVATE_KEY && out->list[i].state == VERSION_PENDING)
			link_public_half(out, &out->list[i]);
	}
	return rv;
}

/* ---- changing */

CK_DATE version_format_today(void)
{
	char text[sizeof(CK_DATE) + 1] = "00000000";
	time_t now = time(NULL);
	struct tm parts;
	CK_DATE date;
	if (gmtime_r(&now, &parts))
		strftime(text, sizeof text, "%Y%m%d", &parts);
	memcpy(&date, text, sizeof date);
	return date;
}

CK_RV version_switch_on(const struct key_slot *slot, const struct key_version *version,
                        const struct key_id *id)
{
	CK_DATE today = version_format_today();
	bool is_master = version->type == CKK_AES;
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE(CKA_START_DATE, today),
		ON(is_master                          ? CKA_ENCRYPT
		   : version->type == KEY_TYPE_ML_KEM ? ATTRIBUTE_DECAPSULATE
		                                      : CKA_SIGN),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, is_master || version->type == CKK_RSA),
		ON(CKA_VERIFY),
		{ CKA_ID, NULL, 0 },
	};
	CK_ULONG count = version->type == CKK_GENERIC_SECRET ? 4 : 3;
	if (id)
		template[count++] = (CK_ATTRIBUTE){ CKA_ID, (void *)id->bytes, id->size };
	return slot->p11->C_SetAttributeValue(slot->session, version->handle, template, count);
}

CK_RV version_abandon(const struct key_slot *slot, const struct key_version *version)
{
	CK_DATE today = version_format_today();
	return slot->p11->C_SetAttributeValue(slot->session, version->handle,
	                                      &(CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_START_DATE, today),
	                                      1);
}

static bool has_renamed_twin(const struct key_versions *versions, const struct key_version *version)
{
	for (const struct key_version *other = versions->list;
	     other < versions->list + versions->count; other++)
		if (other != version && other->is_renamed && other->number == version->number)
			return true;
	return false;
}

/* Version 0 is another program's key and may be extractable, so it gets the mark only if its label
 * alone would not find it. A mark cannot be set twice. */
CK_RV version_switch_off(const struct key_slot *slot, const char *name,
                         const struct key_versions *versions, const struct key_version *version)
{
	bool has_twin = has_renamed_twin(versions, version);
	struct version_label label = version_label_format(name, version->number,
	                                                  has_twin ? &version->id : NULL);
	CK_DATE today = version_format_today();
	CK_BBOOL yes = CK_TRUE;
	CK_ATTRIBUTE template[6] = { OFF(CKA_ENCRYPT), OFF(CKA_WRAP), OFF(CKA_SIGN) };
	CK_ULONG count = 3;
	/* it must not pass for pending afterwards */
	if (version->is_generated && !version->is_started)
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_START_DATE, today);
	if (versions->renames)
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_TEXT(CKA_LABEL, label.text);
	if (versions->renames && (version->number || has_twin) && !version->marks_renaming)
		template[count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE(CKA_WRAP_WITH_TRUSTED, yes);
	return slot->p11->C_SetAttributeValue(slot->session, version->handle, template, count);
}

CK_RV version_bring_back(const struct key_slot *slot, const char *name,
                         const struct key_version *version)
{
	CK_BBOOL unwraps = CK_FALSE, verifies = CK_FALSE;
	CK_ATTRIBUTE uses[] = { KEY_ATTRIBUTE(CKA_UNWRAP, unwraps),
		                KEY_ATTRIBUTE(CKA_VERIFY, verifies) };
	CK_RV rv = key_slot_read(slot, version->handle, KEY_TEMPLATE(uses));
	if (rv != CKR_OK)
		return rv;

	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_TEXT(CKA_LABEL, name), ON(CKA_ENCRYPT),
		KEY_ATTRIBUTE(CKA_WRAP, unwraps),    KEY_ATTRIBUTE(CKA_SIGN, verifies),
		{ CKA_END_DATE, NULL, 0 },
	};
	return slot->p11->C_SetAttributeValue(slot->session, version->handle,
	                                      KEY_TEMPLATE(template));
}

CK_RV version_mark_renaming(const struct key_slot *slot, const struct key_version *version)
{
	return slot->p11->C_SetAttributeValue(slot->session, version->handle,
	                                      &(CK_ATTRIBUTE)ON(CKA_WRAP_WITH_TRUSTED), 1);
}

/* The public half goes first: without its private half, no later run would know that it is
 * unused. */
CK_RV version_destroy(const struct key_slot *slot, const struct key_version *version)
{
	CK_RV rv = version->public_handle
	                   ? slot->p11->C_DestroyObject(slot->session, version->public_handle)
	                   : CKR_OK;
	return rv == CKR_OK || rv == CKR_ACTION_PROHIBITED
	               ? slot->p11->C_DestroyObject(slot->session, version->handle)
	               : rv;
}

/* ---- the last number, which is the CKA_APPLICATION of its record in decimal digits */

#define NUMBER_TEXT_SIZE sizeof "4294967295"
#define RECORD(label) \
	KEY_ATTRIBUTE_TEXT(CKA_LABEL, (label).text), KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_DATA), \
		ON(CKA_TOKEN), ON(CKA_PRIVATE)

static struct version_label label_record(const char *name)
{
	struct version_label label;
	snprintf(label.text, sizeof label.text, "%.1024s (last version)", name);
	return label;
}

/* A KMIP client may give its data any name. */
static CK_RV drop_kmip_objects(const struct key_slot *slot, struct key_handles *found)
{
	size_t count = found->count;
	found->count = 0;
	for (size_t i = 0; i < count; i++) {
		bool is_kmip;
		CK_RV rv = key_slot_detect_kmip(slot, found->list[i], &is_kmip);
		if (rv != CKR_OK && rv != CKR_OBJECT_HANDLE_INVALID)
			return rv;
		if (!is_kmip)
			found->list[found->count++] = found->list[i];
	}
	return CKR_OK;
}

static CK_RV read_records(const struct key_slot *slot, const char *name,
                          struct key_handles *records, uint32_t *highest)
{
	struct version_label label = label_record(name);
	CK_ATTRIBUTE template[] = { RECORD(label) };
	CK_RV rv = key_slot_find(slot, KEY_TEMPLATE(template), records);
	if (rv == CKR_OK)
		rv = drop_kmip_objects(slot, records);
	*highest = 0;
	for (size_t i = 0; rv == CKR_OK && i < records->count; i++) {
		char text[NUMBER_TEXT_SIZE] = "";
		rv = key_slot_read(slot, records->list[i],
		                   &(CK_ATTRIBUTE){ CKA_APPLICATION, text, sizeof text - 1 }, 1);
		unsigned long long number = strtoull(text, NULL, 10);
		*highest = number > *highest && number <= UINT32_MAX ? (uint32_t)number : *highest;
		rv = rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
	}
	return rv;
}

CK_RV version_read_last_number(const struct key_slot *slot, const char *name, uint32_t *out)
{
	struct key_handles records;
	CK_RV rv = read_records(slot, name, &records, out);
	free(records.list);
	return rv;
}

static CK_RV create_record(const struct key_slot *slot, const char *name, uint32_t number)
{
	char text[NUMBER_TEXT_SIZE];
	snprintf(text, sizeof text, "%" PRIu32, number);
	struct version_label label = label_record(name);
	CK_ATTRIBUTE template[] = { RECORD(label), KEY_ATTRIBUTE_TEXT(CKA_APPLICATION, text) };
	return slot->p11->C_CreateObject(slot->session, KEY_TEMPLATE(template),
	                                 &(CK_OBJECT_HANDLE){ 0 });
}

/* An old record that cannot be destroyed does no harm. */
CK_RV version_write_last_number(const struct key_slot *slot, const char *name, uint32_t number)
{
	struct key_handles records;
	uint32_t highest;
	CK_RV rv = read_records(slot, name, &records, &highest);
	if (rv == CKR_OK && number > highest)
		rv = create_record(slot, name, number);
	for (size_t i = 0; rv == CKR_OK && (number > highest || !number) && i < records.count; i++)
		slot->p11->C_DestroyObject(slot->session, records.list[i]);
	free(records.list);
	return rv;
}
