#include "tools/cli/key/import/from_token.h"
#include "tools/cli/slot/slot_uri.h"
#include "common/messages/bytes.h"
#include "tools/cli/key/transfer/other_token.h"
#include <openssl/x509.h>
#include <string.h>

/* Returns true for the key, its public keys and its own certificates. */
static bool is_part_of_key(const struct move_object *object)
{
	return !object->is_authority &&
	       (object->outcome == MOVE_PENDING || move_object_has_arrived(object));
}

static bool is_own_certificate(const struct move_object *object)
{
	return is_part_of_key(object) && move_object_get_class(object) == CKO_CERTIFICATE;
}

/* ---- Selecting */

/* A key that is named by its id may share its label, unless --label has given it a new one. */
static enum move_sharing choose_sharing(const struct move_object *key, const struct import *import)
{
	struct bytes label = attribute_list_bytes(&key->attributes, CKA_LABEL);

	if (import->name.is_label_given && !bytes_equal(import->name.label, label))
		return SHARING_NEVER;
	return move_choose_sharing(import->source, attribute_list_bytes(&key->attributes, CKA_ID));
}

static enum err protect_key(struct attribute_list *key, struct import *import)
{
	if (!attribute_list_bool(key, CKA_PRIVATE, true))
		import_say(import->notes, "the key needs the PIN in the slot, unlike in its token");

	enum err err = attribute_list_set_bool(key, CKA_PRIVATE, true);
	if (err == ERR_OK)
		err = attribute_list_set_bool(key, CKA_SENSITIVE, true);
	if (err == ERR_OK)
		err = attribute_list_set_bool(key, CKA_EXTRACTABLE, import->is_extractable);
	return err;
}

static enum err rename_object(struct attribute_list *object, const struct placement_request *name)
{
	enum err err = ERR_OK;

	if (name->is_label_given)
		err = attribute_list_set(object, CKA_LABEL, name->label.data, name->label.size);
	if (err == ERR_OK && name->is_id_given)
		err = attribute_list_set(object, CKA_ID, name->id.data, name->id.size);
	return err;
}

static void take_public_key(const struct move_object *object, struct import *import)
{
	if (!import->public_key.count && move_object_get_class(object) != CKO_SECRET_KEY &&
	    key_parts_describe_object(&object->attributes, "", &import->public_key, NULL) != ERR_OK)
		attribute_list_finish(&import->public_key);
}

static enum err prepare_object(struct token_import *token, struct move_object *object,
                               struct import *import, struct complaint *complaint)
{
	if (is_part_of_key(object)) {
		take_public_key(object, import);
		if (rename_object(&object->attributes, &import->name) != ERR_OK)
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}

	X509 *certificate = move_object_parse_certificate(object);
	if (!certificate)
		return ERR_OK;
	return key_file_add_certificate(&token->certificates, certificate, complaint);
}

static unsigned compare_source(const struct uri *uri, const struct key_session *source,
                               const struct key_session *slot, const char *module)
{
	unsigned mismatched = uri_compare_slot(uri, source->p11, module, source->slot);

	/* The library renumbers its second slot, whose own id is meant. */
	if (slot->settings.other && uri->slot_id == slot->settings.other->slot)
		mismatched &= ~URI_BIT(URI_SLOT_ID);
	return mismatched;
}

/* The options choose the token and its PIN. The key's URI must agree with them. */
static enum err check_uri(const struct move *move, const char *module, const char *text,
                          struct complaint *complaint)
{
	struct uri uri;
	struct complaint why;
	if (uri_parse(text, URI_SYNTAX_KEY, &uri, NULL) != ERR_OK)
		return ERR_OK;

	unsigned mismatched = compare_source(&uri, move->source, move->target, module);
	if (uri_check_skipped(&uri, mismatched, 0, &why) != ERR_OK)
		return complain(
			complaint, ERR_CONFIG,
			"%s. It may name a key of another token than \"%s\", so nothing was "
			"imported; correct the URI, --from-token or --from-module",
			why.text, move->source->slot_label);

	slot_uri_warn(&uri, 0, URI_UNCOMPARED & ~URI_OF_OBJECT);
	return ERR_OK;
}

enum err token_import_select(struct token_import *token, const struct options *options,
                             const struct key_session *slot, struct import *import,
                             struct complaint *complaint)
{
	struct move *move = &token->move;
	*move = (struct move){ .source = &token->source,
		               .target = slot,
		               .is_dry_run = options->dry_run };
	token->certificates.path = options->from_module;

	enum err err = other_token_open(options, slot, &token->source, complaint);
	if (err == ERR_OK)
		err = check_uri(move, options->from_module, import->source, complaint);
	if (err == ERR_OK)
		err = move_select_key(move, import->source, complaint);
	if (err != ERR_OK)
		return err;

	move->sharing = choose_sharing(move->key, import);
	if (protect_key(&move->key->attributes, import) != ERR_OK ||
	    rename_object(&move->key->attributes, &import->name) != ERR_OK)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	err = move_select_companions(move, complaint);
	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++)
		if (move->objects.list[i].outcome == MOVE_PENDING)
			err = prepare_object(token, &move->objects.list[i], import, complaint);
	import->mark = key_parts_mark(&import->public_key);
	return err;
}

/* ---- The id and the public key that every single key gets, as it does from a file */

/* A key that is in the slot already keeps the id that it has there. */
static enum err supply_id(struct move *move, const struct import *import,
                          struct complaint *complaint)
{
	uint8_t hash[KEY_DEFAULT_ID_SIZE];
	struct bytes id = { hash, sizeof hash };
	if (attribute_list_bytes(&move->key->attributes, CKA_ID).size || !import->public_key.count)
		return ERR_OK;

	/* The public key of an untried key may be another key's. */
	if (move->key->outcome == MOVE_CONFLICT &&
	    !neighbours_mark_key(&move->key->attributes).is_known)
		return ERR_OK;

	key_parts_choose_id(&import->public_key, hash);
	for (size_t i = 0; i < move->existing.count; i++) {
		const struct move_object *stored = &move->existing.list[i];
		if (stored->is_matched && portable_is_wrapped(&stored->attributes))
			id = attribute_list_bytes(&stored->attributes, CKA_ID);
	}

	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		if (!is_part_of_key(object) ||
		    attribute_list_bytes(&object->attributes, CKA_ID).size)
			continue;

		object->outcome = MOVE_PENDING;
		object->remarks &= REMARK_LOST_DATES | REMARKS_OF_EXPOSURE;
		if (attribute_list_set(&object->attributes, CKA_ID, id.data, id.size) != ERR_OK)
			return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	return move_plan(move, complaint);
}

static enum err supply_public_key(const struct move *move, struct import *import,
                                  struct complaint *complaint)
{
	struct import named = *import;
	struct bytes label = attribute_list_bytes(&move->key->attributes, CKA_LABEL);
	CK_OBJECT_HANDLE created = 0;

	named.key = move->key->attributes;
	if (label.size)
		named.label = label;

	CK_RV rv = import_create_public_key(&named, move->target, &created);
	import_add_step(import, "public key", created != 0, NULL);
	return key_explain(
		rv, complaint,
		"%s: the public key is not stored yet, and the same command will complete it",
		import->source);
}

/* ---- Certificates */

/* Returns the source's certificate that equals `wanted`, or NULL. */
static X509 *find_certificate(const struct token_import *token, const X509 *wanted)
{
	for (size_t i = 0; wanted && i < token->certificates.certificate_count; i++)
		if (X509_cmp(token->certificates.certificates[i], wanted) == 0)
			return token->certificates.certificates[i];
	return NULL;
}

/* Returns true if the key's certificate in the slot or in a file is not one of the source. */
static bool is_renewal(const struct token_import *token, const struct import *import)
{
	const struct move_objects *existing = &token->move.existing;
	if (!import->chain.count)
		return false;

	for (size_t i = 0; token->move.key->outcome == MOVE_PRESENT && i < existing->count; i++) {
		const struct move_object *stored = &existing->list[i];
		if (!stored->is_matched && move_object_get_class(stored) == CKO_CERTIFICATE &&
		    bytes_equal(attribute_list_bytes(&stored->attributes, CKA_ID), import->id) &&
		    neighbours_compare(&stored->attributes, &import->mark) == LIKENESS_SAME)
			return true;
	}
	return !find_certificate(token, import->chain.certificates[0]);
}

/* Returns the label of the key's certificate, or else that of the key. */
static struct bytes find_alias(const struct move *move)
{
	for (size_t i = 0; i < move->objects.count; i++) {
		struct bytes label = attribute_list_bytes(&move->objects.list[i].attributes,
		                                          CKA_LABEL);
		if (is_own_certificate(&move->objects.list[i]) && label.size)
			return label;
	}
	return attribute_list_bytes(&move->key->attributes, CKA_LABEL);
}

/* ---- The result */

static bool is_stored_under_other_name(const struct move *move, const struct import *import)
{
	for (size_t i = 0; i < move->existing.count; i++) {
		const struct attribute_list *stored = &move->existing.list[i].attributes;
		if (portable_is_wrapped(stored) &&
		    neighbours_compare(stored, &import->mark) == LIKENESS_SAME)
			return true;
	}
	return false;
}

static enum err explain_object(const struct move *move, const struct move_object *object,
                               const struct import *import, struct complaint *complaint)
{
	const char *reason = object->reason, *name = import->source;
	if (object->outcome == MOVE_CONFLICT && is_stored_under_other_name(move, import))
		return complain(
			complaint, ERR_REFUSED,
			"%s: the key is in the slot with another label or id, which `craton key "
			"list` shows; a second copy needs both another --label and another --id",
			name);
	if (object->outcome == MOVE_CONFLICT)
		return complain(complaint, ERR_REFUSED, "%s: %s; give another --label or --id",
		                name, reason);
	if (object->outcome != MOVE_STAYS)
		return complain(complaint, ERR_REFUSED, "%s: the %s has not moved: %s", name,
		                move_object_name_class(object), reason);

	bool has_pronoun = strncmp(reason, "it ", strlen("it ")) == 0;
	bool is_sealed = move->source->craton && !object->is_resident;
	return complain(
		complaint, ERR_REFUSED, "%s%s%s; %s, import its original file, or create a new key",
		name, has_pronoun ? "" : ": ", has_pronoun ? reason + strlen("it") : reason,
		is_sealed ? "use it in its slot"
			  : "use it there as a resident key (`cratond offer`, see resident.md)");
}

static enum err check_outcomes(const struct move *move, const struct import *import,
                               struct complaint *complaint)
{
	if (move->key->reason)
		return explain_object(move, move->key, import, complaint);

	for (size_t i = 0; i < move->objects.count; i++)
		if (move->objects.list[i].reason)
			return explain_object(move, &move->objects.list[i], import, complaint);
	return ERR_OK;
}

static void add_steps(const struct token_import *token, const char *kind, struct import *import)
{
	for (size_t i = 0; i < token->move.objects.count; i++) {
		const struct move_object *object = &token->move.objects.list[i];
		if (!move_object_has_arrived(object) ||
		    strcmp(move_object_name_class(object), kind) != 0 ||
		    import->step_count >= IMPORT_STEPS_MAX - CHAIN_LENGTH_MAX)
			continue;

		X509 *certificate = move_object_parse_certificate(object);
		import_add_step(import, kind, object->outcome == MOVE_CREATED,
		                find_certificate(token, certificate));
		X509_free(certificate);
	}
}

enum err token_import_store(struct token_import *token, struct import *import,
                            struct complaint *complaint)
{
	struct move *move = &token->move;
	struct bytes key_label = attribute_list_bytes(&move->key->attributes, CKA_LABEL);
	import->label = find_alias(move);

	enum err err = move_plan(move, complaint);
	if (err == ERR_OK)
		err = supply_id(move, import, complaint);
	import->id = attribute_list_bytes(&move->key->attributes, CKA_ID);

	bool renews = err == ERR_OK && is_renewal(token, import);
	for (size_t i = 0; renews && i < move->objects.count; i++)
		if (is_own_certificate(&move->objects.list[i]))
			move->objects.list[i].outcome = MOVE_UNSELECTED;

	if (err == ERR_OK)
		err = move_run(move, complaint);
	move_report_add_remarks(move, ~(unsigned)REMARK_EXTRACTABLE, import->notes);
	if (err == ERR_OK)
		err = check_outcomes(move, import, complaint);
	if (err == ERR_OK)
		err = import_check_extractable(import, move->key->remarks & REMARK_EXTRACTABLE,
		                               complaint);
	if (err != ERR_OK)
		return err;

	add_steps(token, move_object_name_class(move->key), import);
	add_steps(token, "public key", import);
	if (import->step_count == 1 && import->public_key.count)
		err = supply_public_key(move, import, complaint);
	if (err != ERR_OK)
		return err;

	add_steps(token, "certificate", import);
	add_steps(token, "authority", import);
	if (renews)
		err = import_store_certificates(import, move->target, import->label, complaint);
	else if (import->chain.count)
		err = import_store_authorities(import, move->target, complaint);

	if (key_label.size)
		import->label = key_label;
	return err;
}

void token_import_finish(struct token_import *token)
{
	move_finish(&token->move);
	other_token_close(&token->source);
	key_file_finish(&token->certificates);
}
