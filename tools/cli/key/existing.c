#include "tools/cli/key/existing.h"
#include "common/audit/destroyed_names.h"
#include "common/base/text/shell_word.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/key/master_name.h"
#include "tools/cli/key/period/period.h"
#include <stdlib.h>
#include <string.h>

/* The properties of the existing key that struct key_version lacks. */
struct existing_key {
	const struct key_version *version;

	/* True if the size, curve or parameter set is that of the order. */
	bool has_size;

	bool is_sensitive;

	/* The stored period, 0, or KEY_PERIOD_REFUSED. */
	uint64_t period_s;

	enum escrow_match recipient;
};

/* ---- reading */

static bool has_size(const struct attribute_list *key, const struct key_kind *kind)
{
	if (key_kind_is_post_quantum(kind))
		return attribute_list_ulong(key, CKA_PARAMETER_SET, 0) == kind->size;
	if (kind->type == CKK_RSA)
		return 8 * key_modulus_size(key) == kind->size;
	if (!key_kind_is_pair(kind))
		return attribute_list_ulong(key, CKA_VALUE_LEN, 0) == kind->size;

	struct bytes curve = attribute_list_bytes(key, CKA_EC_PARAMS);
	return strcmp(key_describe_bare_type(kind->type, 0, curve).text, kind->name) == 0;
}

static enum err read_key(const struct key_create_task *creation, struct existing_key *key,
                         struct complaint *complaint)
{
	static const CK_ATTRIBUTE_TYPE types[] = {
		CKA_KEY_TYPE,      CKA_VALUE_LEN, CKA_MODULUS,
		CKA_PARAMETER_SET, CKA_EC_PARAMS, CKA_SENSITIVE
	};
	const struct key_session *session = &creation->session;
	const char *label = creation->order.label;

	struct attribute_list attributes;
	CK_RV rv = key_session_read(session, key->version->handle, KEY_TEMPLATE(types),
	                            &attributes);
	key->has_size = has_size(&attributes, &creation->order.kind);
	key->is_sensitive = attribute_list_bool(&attributes, CKA_SENSITIVE, false);
	attribute_list_finish(&attributes);

	if (rv == CKR_OK)
		rv = period_read(session, key->version->handle, &key->period_s);
	if (rv == CKR_OK && creation->run.escrow == ESCROW_WANTED)
		rv = escrow_compare_recipient(&creation->escrow, session, label, key->version,
		                              &key->recipient);
	return key_explain(rv, complaint, "the existing key \"%s\" cannot be read", label);
}

/* ---- comparing. Each function returns the difference as the end of a sentence, or nullptr. */

static const char *compare_label(const struct key_versions *versions, CK_KEY_TYPE type,
                                 const struct key_version *labelled)
{
	bool has_twin = false;
	for (size_t i = 0; i < versions->count; i++) {
		const struct key_version *version = &versions->list[i];
		if (version->state == VERSION_FOREIGN)
			has_twin |= version->class == CKO_SECRET_KEY ||
			            version->class == CKO_PRIVATE_KEY;
		if (version->state == VERSION_FOREIGN || version->is_renamed)
			continue;
		if (version->type != type)
			return "has another type";
		has_twin |= version != labelled && version->state == VERSION_ON;
	}

	if (has_twin)
		return "shares its label with another key";
	if (!labelled || labelled->state != VERSION_ON)
		return "is retired, or may not encrypt or sign";
	return nullptr;
}

static const char *compare_protection(const struct key_create_task *creation,
                                      const struct existing_key *key)
{
	const struct key_version *version = key->version;
	const struct key_mechanisms *asked = &creation->asked;

	if (!key->has_size)
		return "has another type";
	if (version->is_extractable != creation->order.is_extractable)
		return version->is_extractable ? "is extractable" : "is not extractable";
	if (version->is_extractable && !key->is_sensitive)
		return "is not sensitive";
	if (asked->count && !(key_mechanisms_within(&version->mechanisms, asked) &&
	                      key_mechanisms_within(asked, &version->mechanisms)))
		return "allows other mechanisms";
	return nullptr;
}

/* An extractable key shows its escrow only by its file. */
static const char *compare_escrow(const struct key_create_task *creation,
                                  const struct existing_key *key)
{
	bool is_escrowed = key->version->is_escrowed;
	if (creation->run.escrow == ESCROW_DROPPED && is_escrowed)
		return "is in escrow";
	if (creation->run.escrow != ESCROW_WANTED || key->recipient == ESCROW_SAME_RECIPIENT)
		return nullptr;
	if (key->recipient == ESCROW_OTHER_RECIPIENT)
		return "is in escrow for another recipient";
	return is_escrowed ? "has no escrow file for this recipient in the folder"
	                   : "is not in escrow";
}

static const char *compare_rotation(const struct key_create_task *creation,
                                    const struct existing_key *key)
{
	const struct options *options = creation->options;
	bool is_marked = key->period_s == KEY_PERIOD_REFUSED;
	bool wants_mark = creation->order.period_s == KEY_PERIOD_REFUSED;

	if (options->rotation && is_marked != wants_mark)
		return is_marked ? "is marked as never to be rotated (`craton key set --help` "
		                   "tells how to change that)"
		                 : "may be rotated (`craton key set --help` tells how to change "
		                   "that)";

	uint64_t period_s = is_marked ? 0 : key->period_s;
	if (options->rotate_after && !wants_mark && period_s != creation->order.period_s)
		return "has another period (`craton key set --help` tells how to change that)";
	return nullptr;
}

enum err key_existing_check(const struct key_create_task *creation,
                            const struct key_versions *versions, const struct key_version **out,
                            struct complaint *complaint)
{
	const struct key_order *order = &creation->order;
	struct existing_key key = { .version = version_find_labelled(versions) };

	const char *difference = compare_label(versions, order->kind.type, key.version);
	if (!difference) {
		enum err err = read_key(creation, &key, complaint);
		if (err != ERR_OK)
			return err;
		difference = compare_protection(creation, &key);
	}
	if (!difference)
		difference = compare_escrow(creation, &key);
	if (!difference)
		difference = compare_rotation(creation, &key);

	*out = key.version;
	if (!difference)
		return ERR_OK;

	return complain(
		complaint, ERR_REFUSED,
		"slot %lu already has a key \"%s\", which is not the %s key that this "
		"command asks for: it %s; choose another label, or see `craton key show %s`",
		creation->session.slot, order->label, order->kind.name, difference,
		shell_word_quote(order->label).text);
}

/* ---- destroyed keys */

enum err key_existing_check_destroyed(const struct key_create_task *creation, bool *has_appeared,
                                      struct complaint *complaint)
{
	const struct key_session *session = &creation->session;
	const char *label = creation->order.label;

	struct destroyed_names names = {};
	CK_RV rv = key_slot_list_destroyed(KEY_SLOT(session), destroyed_names_add, &names);
	if (rv == CKR_OK && names.is_incomplete)
		rv = CKR_HOST_MEMORY;

	bool is_kept = destroyed_names_have_kept_key(&names, label);
	free(names.list);
	*has_appeared = false;
	if (rv != CKR_OK || !is_kept)
		return key_explain(rv, complaint, "the slot's destroyed keys cannot be listed");

	struct key_versions versions;
	enum err err = master_name_search(session, label, VERSIONS_OF_ANY_TYPE, &versions,
	                                  complaint);
	*has_appeared = versions.count > 0;
	free(versions.list);
	if (err != ERR_OK || *has_appeared)
		return err;

	return complain(
		complaint, ERR_REFUSED,
		"the key \"%s\" of slot %lu was destroyed, and a new one would not open its "
		"data; an administrator can bring it back with `craton key undelete %s`. For a "
		"new key, leave out --if-missing",
		label, session->slot, shell_word_quote(label).text);
}
