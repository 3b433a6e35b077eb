#include "tools/cli/key/master_name.h"
#include "tools/cli/slot/slot_uri.h"
#include "common/base/text/shell_word.h"
#include <stdlib.h>
#include <string.h>

#define RESTORE_HINT "A restore removes the keys that are newer than its backup"
#define NO_MASTER \
	"is a KMIP key, not a master key; manage it with `craton-kmip`, or make a master key of " \
	"another label with `craton key create`"

/* ---- versions */

enum err master_name_search(const struct key_session *session, const char *name,
                            enum version_scope scope, struct key_versions *out,
                            struct complaint *complaint)
{
	return key_explain(version_search(KEY_SLOT(session), name, scope, out), complaint,
	                   "the keys with the label \"%s\" cannot be read", name);
}

enum err master_name_explain_missing(const struct key_session *session, const char *name,
                                     struct complaint *complaint)
{
	struct key_versions masters = { .list = NULL }, all = { .list = NULL };
	struct shell_word word = shell_word_quote(name);
	enum err err = master_name_search(session, name, VERSIONS_OF_MASTER, &masters, complaint);
	if (err == ERR_OK)
		err = master_name_search(session, name, VERSIONS_OF_ANY_TYPE, &all, complaint);
	size_t rivals = version_count_rivals(&masters, true);
	bool is_reverted = err == ERR_OK &&
	                   version_find_labelled(&masters) != version_find_current(&masters);
	free(masters.list);
	free(all.list);
	if (err != ERR_OK)
		return err;
	if (rivals > 1)
		return complain(complaint, ERR_CONFIG,
		                "%zu keys from other programs encrypt under the label \"%s\", and "
		                "a master key needs a label of its own; "
		                "`craton key create` makes one, or retire all but one by their ids "
		                "(`craton key list`)",
		                rivals, name);
	if (is_reverted)
		return complain(complaint, ERR_NOT_FOUND,
		                "no version of \"%s\" encrypts files: the label leads to an "
		                "imported key or another program's. If a program needs that key, "
		                "leave it, and create a separate key for your files with `craton "
		                "key create LABEL`. Otherwise run `craton key rotate %s`",
		                name, shell_word_quote(name).text);
	if (masters.count)
		return complain(complaint, ERR_NOT_FOUND,
		                "no version of \"%s\" encrypts: it is retired or unfinished; "
		                "`craton key rotate %s` gives it one",
		                name, word.text);
	if (all.has_kmip_namesake)
		return complain(complaint, ERR_NOT_FOUND, "\"%s\" " NO_MASTER, name);
	if (all.count)
		return complain(complaint, ERR_NOT_FOUND,
		                "\"%s\" is not a master key, which is a private AES key; `craton "
		                "key create` makes one under another label",
		                name);
	return complain(complaint, ERR_NOT_FOUND,
	                "slot %lu \"%s\" has no key \"%s\"; `craton key list` shows its keys, and "
	                "`craton key create %s` makes this one. " RESTORE_HINT,
	                session->slot, session->slot_label, name, word.text);
}

/* ---- names */

/* A name that is too long becomes empty. */
static void set_name(struct uri_value *name, const char *text)
{
	*name = (struct uri_value){ .is_set = true,
		                    .size = strlen(text) <= KEY_NAME_SIZE_MAX ? strlen(text) : 0 };
	memcpy(name->data, text, name->size);
}

/* *label stays unset if nothing matches. */
static enum err collect_label(const struct key_session *session, const struct key_name *name,
                              size_t filter, struct uri_value *label, struct complaint *complaint)
{
	struct key_template template;
	struct key_handles found;
	struct version_label next;
	bool is_ambiguous = false, has_kmip = false;
	key_name_fill_template(name, filter, &template);
	template.attributes[template.count++] = (CK_ATTRIBUTE)KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true);
	CK_RV rv = key_slot_find(KEY_SLOT(session), template.attributes, template.count, &found);
	for (size_t i = 0; rv == CKR_OK && !is_ambiguous && i < found.count; i++) {
		bool is_kmip;
		rv = key_slot_detect_kmip(KEY_SLOT(session), found.list[i], &is_kmip);
		has_kmip |= is_kmip;
		if (is_kmip)
			continue;
		if (rv == CKR_OK)
			rv = version_read_name(KEY_SLOT(session), found.list[i], &next);
		is_ambiguous = rv == CKR_OK && label->is_set && strcmp(label->data, next.text) != 0;
		if (rv == CKR_OK && !is_ambiguous)
			set_name(label, next.text);
		if (rv == CKR_OBJECT_HANDLE_INVALID)
			rv = CKR_OK;
	}
	free(found.list);
	if (is_ambiguous)
		return complain(
			complaint, ERR_CONFIG,
			"the name fits the keys \"%s\" and \"%s\"; give one of these labels",
			label->data, next.text);
	if (rv == CKR_OK && has_kmip && !label->is_set)
		return complain(complaint, ERR_NOT_FOUND, "this " NO_MASTER);
	return key_explain(rv, complaint, "the key cannot be looked up");
}

/* The first filter that matches decides, so a word that is a label keeps its meaning when another
 * key gets it as its id. */
static enum err resolve_label(const struct key_session *session, const struct key_name *name,
                              struct uri_value *label, struct complaint *complaint)
{
	const struct key_filter *first = &name->filters[0];
	bool is_label = first->label.is_set && !first->id.is_set && id_is_zero(&first->object);
	enum err err = ERR_OK;
	*label = (struct uri_value){ .is_set = false };
	for (size_t i = 0; err == ERR_OK && !label->is_set && i < name->filter_count &&
	                   !(is_label && name->filter_count == 1);
	     i++)
		err = collect_label(session, name, i, label, complaint);
	if (err == ERR_OK && !label->is_set && is_label)
		*label = first->label;
	if (err == ERR_OK && !label->is_set)
		return complain(complaint, ERR_NOT_FOUND,
		                "slot %lu \"%s\" has no master key of this name; `craton key list` "
		                "shows its keys. " RESTORE_HINT,
		                session->slot, session->slot_label);
	if (err == ERR_OK && (!label->size || strlen(label->data) != label->size))
		return complain(complaint, ERR_CONFIG,
		                "this key has no label that is a text; the versions of a master "
		                "key are known by their label");
	return err;
}

/* A label alone is not searched, so it names the master key whatever the type. */
static unsigned find_unused(const struct key_name *name)
{
	return name->class == CKO_SECRET_KEY || name->filters[0].id.is_set ? 0 : URI_BIT(URI_TYPE);
}

enum err master_name_open(const struct options *options, const char *text, bool needs_current,
                          struct key_session *session, struct uri_value *name,
                          struct complaint *complaint)
{
	struct key_name parsed;
	*session = (struct key_session){ .p11 = NULL };
	enum err err = key_name_parse(text, &parsed, complaint);
	if (err == ERR_OK && !needs_current)
		slot_uri_warn_of_mismatch(&parsed.uri, options, find_unused(&parsed));
	else if (err == ERR_OK)
		err = slot_uri_check(&parsed.uri, options, find_unused(&parsed), complaint);
	if (err == ERR_OK)
		err = key_session_open(options, &parsed, session, complaint);
	if (err == ERR_OK && needs_current)
		err = key_session_require_current(session, complaint);
	if (err != ERR_OK)
		return err;
	err = resolve_label(session, &parsed, name, complaint);
	if (err != ERR_NOT_FOUND || needs_current)
		return err;
	/* only a current view proves that a key is missing */
	err = key_session_require_current(session, complaint);
	return err == ERR_OK ? resolve_label(session, &parsed, name, complaint) : err;
}
