#include "cli/key/version_search.h"
#include "base/text/shell_word.h"
#include <stdlib.h>
#include <string.h>

/* ---- versions */

static CK_ULONG find_length(const CK_ATTRIBUTE *attribute)
{
	return attribute->ulValueLen == CK_UNAVAILABLE_INFORMATION ? 0 : attribute->ulValueLen;
}

/* The dates keep a key that a user has stripped of all its uses from passing for a pending one, which could be destroyed. */
static CK_RV read_version(const struct key_session *session, CK_OBJECT_HANDLE handle, struct key_version *out)
{
	CK_BBOOL is_private = false, is_modifiable = true, is_local = false, was_never_extractable = false, encrypts = false, decrypts = false, signs = false;
	CK_BBOOL decapsulates = false;
	CK_DATE start, end;
	*out = (struct key_version){ .handle = handle };
	CK_ATTRIBUTE wanted[] = {
		KEY_ATTRIBUTE(CKA_ID, out->id.bytes), KEY_ATTRIBUTE(CKA_START_DATE, start), KEY_ATTRIBUTE(CKA_END_DATE, end), KEY_ATTRIBUTE(CKA_CLASS, out->class),
		KEY_ATTRIBUTE(CKA_KEY_TYPE, out->type), KEY_ATTRIBUTE(CKA_VALUE_LEN, out->size), KEY_ATTRIBUTE(CKA_PRIVATE, is_private),
		KEY_ATTRIBUTE(CKA_MODIFIABLE, is_modifiable), KEY_ATTRIBUTE(CKA_LOCAL, is_local), KEY_ATTRIBUTE(CKA_NEVER_EXTRACTABLE, was_never_extractable),
		KEY_ATTRIBUTE(CKA_ENCRYPT, encrypts), KEY_ATTRIBUTE(CKA_DECRYPT, decrypts), KEY_ATTRIBUTE(CKA_SIGN, signs), KEY_ATTRIBUTE(CKA_DECAPSULATE, decapsulates),
	};
	CK_RV rv = key_slot_read(KEY_SLOT(session), handle, KEY_TEMPLATE(wanted));
	bool has_date = find_length(&wanted[1]) || find_length(&wanted[2]), is_master = out->class == CKO_SECRET_KEY && out->type == CKK_AES;
	out->id.size = find_length(&wanted[0]);
	out->number = version_id_number(&out->id);
	out->is_fixed = !is_modifiable;
	out->is_escrowed = out->number && is_local && !was_never_extractable;
	if (!is_private || (out->class != CKO_SECRET_KEY && out->class != CKO_PRIVATE_KEY))
		out->state = VERSION_FOREIGN;
	else if (is_master ? encrypts : signs || decapsulates)
		out->state = VERSION_ON;
	else
		out->state = out->number && !has_date && !encrypts && !decrypts && !signs ? VERSION_PENDING : VERSION_OFF;
	return rv;
}

static void link_public_half(const struct key_versions *versions, struct key_version *version)
{
	for (const struct key_version *other = versions->list; other < versions->list + versions->count; other++)
		if (other->class == CKO_PUBLIC_KEY && key_id_equal(&other->id, &version->id))
			version->public_handle = other->handle;
}

static CK_RV read_versions(const struct key_session *session, const struct key_handles *found, struct key_versions *out)
{
	if (!(out->list = calloc(found->count + 1, sizeof *out->list)))
		return CKR_HOST_MEMORY;
	for (size_t i = 0; i < found->count; i++) {
		struct key_version *version = &out->list[out->count];
		CK_RV rv = read_version(session, found->list[i], version);
		if (rv != CKR_OK)
			return rv;
		out->count += version->class != CKO_DATA && version->class != CKO_DOMAIN_PARAMETERS;
	}
	for (size_t i = 0; i < out->count; i++)
		if (out->list[i].class == CKO_PRIVATE_KEY && out->list[i].state == VERSION_PENDING)
			link_public_half(out, &out->list[i]);
	return CKR_OK;
}

enum err version_search(const struct key_session *session, const char *label, enum version_scope scope, struct key_versions *out,
                        struct complaint *complaint)
{
	static const size_t attribute_counts[] = { [VERSIONS_OF_ANY_TYPE] = 2, [VERSIONS_OF_MASTER] = 5, [VERSIONS_THAT_WRAP] = 6 };
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_TEXT(CKA_LABEL, label), KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true), KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY), KEY_ATTRIBUTE_NUMBER(CKA_KEY_TYPE, CKK_AES),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, true),
	};
	CK_RV rv = CKR_OBJECT_HANDLE_INVALID;
	*out = (struct key_versions){ .list = NULL };
	while (rv == CKR_OBJECT_HANDLE_INVALID) { /* another run has destroyed a version since the search */
		struct key_handles found;
		free(out->list);
		*out = (struct key_versions){ .list = NULL };
		rv = key_slot_find(KEY_SLOT(session), template, attribute_counts[scope], &found);
		if (rv == CKR_OK)
			rv = read_versions(session, &found, out);
		free(found.list);
	}
	for (size_t i = 0; scope == VERSIONS_THAT_WRAP && i < out->count; i++)
		out->list[i].state = VERSION_ON;
	return key_explain(rv, complaint, "the keys with the label \"%s\" cannot be read", label);
}

enum err version_check_origin(const struct key_versions *versions, const char *label, struct complaint *complaint)
{
	size_t count = 0;
	for (size_t i = 0; i < versions->count; i++)
		count += versions->list[i].state == VERSION_ON && !versions->list[i].number;
	if (count < 2)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%zu keys from other programs encrypt under the label \"%s\", and a master key needs a label of its own; "
	                "`craton key create` makes one, or retire all but one by their ids (`craton key list`)", count, label);
}

enum err version_explain_missing(const struct key_session *session, const char *label, struct complaint *complaint)
{
	struct key_versions masters = { .list = NULL }, all = { .list = NULL };
	struct shell_word word = shell_word_quote(label);
	enum err err = version_search(session, label, VERSIONS_OF_MASTER, &masters, complaint);
	if (err == ERR_OK)
		err = version_search(session, label, VERSIONS_OF_ANY_TYPE, &all, complaint);
	free(masters.list);
	free(all.list);
	if (err != ERR_OK)
		return err;
	if (masters.count)
		return complain(complaint, ERR_NOT_FOUND, "no version of \"%s\" encrypts: it is retired or unfinished; `craton key rotate %s` gives it one", label, word.text);
	if (all.count)
		return complain(complaint, ERR_NOT_FOUND, "\"%s\" is not a master key, which is a private AES key; `craton key create` makes one under another label", label);
	return complain(complaint, ERR_NOT_FOUND, "slot %lu \"%s\" has no key \"%s\"; `craton key list` shows its keys, and `craton key create %s` makes this one",
	                session->slot, session->slot_label, label, word.text);
}

/* ---- names */

CK_RV version_read_label(const struct key_session *session, CK_OBJECT_HANDLE object, struct name_part *out)
{
	CK_ATTRIBUTE label = { CKA_LABEL, out->data, KEY_NAME_SIZE_MAX };
	CK_RV rv = key_slot_read(KEY_SLOT(session), object, &label, 1);
	out->is_set = true;
	out->size = rv == CKR_OK ? find_length(&label) : 0;
	out->data[out->size] = '\0';
	return rv;
}

/* *label stays unset if nothing matches. */
static enum err collect_label(const struct key_session *session, const struct key_name *name, size_t filter, struct name_part *label,
                              struct complaint *complaint)
{
	struct key_template template;
	struct key_handles found;
	struct name_part next;
	bool is_ambiguous = false;
	key_name_fill_template(name, filter, &template);
	template.attributes[template.count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true);
	CK_RV rv = key_slot_find(KEY_SLOT(session), template.attributes, template.count, &found);
	for (size_t i = 0; rv == CKR_OK && !is_ambiguous && i < found.count; i++) {
		rv = version_read_label(session, found.list[i], &next);
		is_ambiguous = rv == CKR_OK && label->is_set && strcmp(label->data, next.data) != 0;
		if (rv == CKR_OK && !is_ambiguous)
			*label = next;
		if (rv == CKR_OBJECT_HANDLE_INVALID)
			rv = CKR_OK;
	}
	free(found.list);
	if (is_ambiguous)
		return complain(complaint, ERR_CONFIG, "the name fits the keys \"%s\" and \"%s\"; give one of these labels", label->data, next.data);
	return key_explain(rv, complaint, "the key cannot be looked up");
}

/* The first filter that matches decides, so a word that is a label keeps its meaning when another key gets it as its id. */
static enum err resolve_label(const struct key_session *session, const struct key_name *name, struct name_part *label, struct complaint *complaint)
{
	const struct key_filter *first = &name->filters[0];
	bool is_label = first->label.is_set && !first->id.is_set && id_is_zero(&first->object);
	enum err err = ERR_OK;
	*label = (struct name_part){ .is_set = false };
	for (size_t i = 0; err == ERR_OK && !label->is_set && i < name->filter_count && !(is_label && name->filter_count == 1); i++)
		err = collect_label(session, name, i, label, complaint);
	if (err == ERR_OK && !label->is_set && is_label)
		*label = first->label;
	if (err == ERR_OK && !label->is_set)
		return complain(complaint, ERR_NOT_FOUND, "slot %lu \"%s\" has no master key of this name; `craton key list` shows its keys", session->slot, session->slot_label);
	if (err == ERR_OK && (!label->size || strlen(label->data) != label->size))
		return complain(complaint, ERR_CONFIG, "this key has no label that is a text; the versions of a master key are known by their label");
	return err;
}

enum err version_open_named(const struct options *options, const char *text, struct key_session *session, struct name_part *label,
                            struct complaint *complaint)
{
	struct key_name name;
	*session = (struct key_session){ .p11 = NULL };
	enum err err = key_name_parse(text, &name, complaint);
	if (err == ERR_OK)
		err = key_session_open_named(options, &name, session, complaint);
	return err == ERR_OK ? resolve_label(session, &name, label, complaint) : err;
}
