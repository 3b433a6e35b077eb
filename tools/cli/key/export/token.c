/* `craton key export --to-module` copies a key, its public keys and its certificates to a token. */
#include "common/base/array.h"
#include "common/base/text/json_result.h"
#include "tools/cli/key/export/export.h"
#include "tools/cli/key/move/move.h"
#include "tools/cli/key/transfer/other_token.h"
#include <stdlib.h>
#include <unistd.h>

/* The attributes of a key that many tokens lack, and without which it still works. */
static const CK_ATTRIBUTE_TYPE optional_types[] = {
	CKA_START_DATE,    CKA_END_DATE,        CKA_COPYABLE,
	CKA_WRAP_TEMPLATE, CKA_UNWRAP_TEMPLATE, CKA_ALLOWED_MECHANISMS,
};

static struct key_text describe_label(const struct move_object *object)
{
	return key_describe_label(&(struct key_object){ .attributes = object->attributes });
}

/* ---- Before the move */

/* A node would take such an object for a domain key, or for one of its records. */
static enum err check_labels(const struct move *move, struct complaint *complaint)
{
	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *object = &move->objects.list[i];
		if (object->outcome == MOVE_PENDING && move_object_has_reserved_label(object))
			return complain(complaint, ERR_REFUSED,
			                "the %s %s has a label that Craton itself uses in tokens; "
			                "change its CKA_LABEL first, or export the key with --for",
			                move_object_name_class(object),
			                describe_label(object).text);
	}
	return ERR_OK;
}

/* Gives `attribute` to a new session key, unless it is NULL. SoftHSM accepts a private object's
 * date, but then fails each call that reads it. */
static CK_RV try_attribute(const struct key_session *target, const CK_ATTRIBUTE *attribute)
{
	CK_MECHANISM mechanism = { CKM_AES_KEY_GEN, NULL, 0 };
	CK_ATTRIBUTE template[5] = {
		KEY_ATTRIBUTE_NUMBER(CKA_VALUE_LEN, WRAPPING_KEY_SIZE),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
	};
	size_t count = COUNT(template) - 1;
	if (attribute)
		template[count++] = *attribute;

	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = target->p11->C_GenerateKey(target->handle, &mechanism, template, count, &key);
	if (rv != CKR_OK)
		return rv;

	if (attribute && attribute_shape(attribute->type) == SHAPE_DATE)
		rv = key_slot_read(KEY_SLOT(target), key,
		                   &(CK_ATTRIBUTE){ attribute->type, NULL, 0 }, 1);
	target->p11->C_DestroyObject(target->handle, key);
	return rv;
}

static bool is_optional(CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(optional_types); i++)
		if (optional_types[i] == type)
			return true;
	return false;
}

static void omit_if_refused(struct move *move, const CK_ATTRIBUTE *attribute)
{
	CK_RV rv = try_attribute(move->target, attribute);
	if (rv == CKR_OK || other_token_is_failure(rv))
		return;

	const char *name = portable_name_attribute(attribute->type);
	attribute_list_remove(&move->key->attributes, attribute->type);
	json_append(json_result_list("omitted"), json_from_text(name));
	fprintf(stderr,
	        "craton: warning: the other token cannot keep the key's %s, so its copy lacks "
	        "that\n",
	        name);
}

static CK_RV omit_refused_attributes(struct move *move)
{
	/* A token that generates no such key cannot be tested. */
	if (try_attribute(move->target, NULL) != CKR_OK)
		return CKR_OK;

	struct attribute_list attributes;
	CK_ATTRIBUTE *template = NULL;
	CK_ULONG count = 0;
	CK_RV rv = portable_make_template(&move->key->attributes, &attributes);
	if (rv == CKR_OK)
		rv = attributes_to_template(&attributes, &template, &count);

	for (size_t i = 0; rv == CKR_OK && i < count; i++)
		if (is_optional(template[i].type))
			omit_if_refused(move, &template[i]);

	free(template);
	attribute_list_finish(&attributes);
	return rv;
}

static enum err select_objects(struct move *move, const struct exported_key *key,
                               struct complaint *complaint)
{
	json_result_list("omitted");
	enum err err = move_select_handle(move, key->object->handle, complaint);

	/* The search for companions may try the key, so its own label is checked first. */
	if (err == ERR_OK && !move->target->craton)
		err = check_labels(move, complaint);
	if (err == ERR_OK)
		err = move_select_companions(move, complaint);
	if (err != ERR_OK || move->target->craton)
		return err;

	err = check_labels(move, complaint);
	if (err != ERR_OK)
		return err;
	return key_explain(omit_refused_attributes(move), complaint, "the key cannot be described");
}

/* ---- Two exports at once, of which a token cannot tell the first */

static enum err count_namesakes(const struct move *move, size_t *out, struct complaint *complaint)
{
	const struct attribute_list *key = &move->key->attributes;
	CK_ATTRIBUTE_TYPE link = attribute_list_bytes(key, CKA_ID).size ? CKA_ID : CKA_LABEL;
	struct bytes name = attribute_list_bytes(key, link);
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, move_object_get_class(move->key)),
		{ link, name.size ? (void *)name.data : "", name.size },
	};

	struct key_handles found;
	CK_RV rv = key_slot_find(KEY_SLOT(move->target), KEY_TEMPLATE(template), &found);
	*out = found.count;
	free(found.list);
	return other_token_explain(rv, "cannot be searched", complaint);
}

static enum err withdraw_copies(const struct move *move, struct complaint *complaint)
{
	const struct key_session *target = move->target;
	bool are_removed = true;

	for (size_t i = 0; i < move->objects.count; i++) {
		CK_OBJECT_HANDLE copy = move->objects.list[i].copy;
		if (copy && target->p11->C_DestroyObject(target->handle, copy) != CKR_OK)
			are_removed = false;
	}
	return complain(complaint, ERR_BUSY,
	                "another program has stored a key of this name in the token \"%s\" at the "
	                "same time; %s",
	                target->slot_label,
	                are_removed ? "this command has removed its copy, so repeat it"
	                            : "remove one of the two with the token's tools");
}

/* A move into a slot removes its surplus copies by itself. */
static enum err store_once(struct move *move, struct complaint *complaint)
{
	if (move->target->craton)
		return move_run(move, complaint);

	size_t before = 0;
	enum err err = count_namesakes(move, &before, complaint);
	if (err == ERR_OK)
		err = move_run(move, complaint);
	if (err != ERR_OK || move->key->outcome != MOVE_CREATED)
		return err;

	size_t after = 0;
	err = count_namesakes(move, &after, complaint);
	if (err == ERR_OK && after > before + 1)
		return withdraw_copies(move, complaint);
	return err;
}

/* ---- The result */

static enum err check_arrival(const struct move_object *object, struct complaint *complaint)
{
	if (object->outcome == MOVE_UNSELECTED || move_object_has_arrived(object))
		return ERR_OK;

	const char *remedy = "";
	if (object->outcome == MOVE_CONFLICT)
		remedy = "; --force stores it beside that object";
	return complain(complaint, ERR_REFUSED, "the %s %s was not copied: %s%s",
	                move_object_name_class(object), describe_label(object).text, object->reason,
	                remedy);
}

static void report_object(const struct move_object *object)
{
	const char *class = move_object_name_class(object);
	const char *outcome = object->outcome == MOVE_CREATED ? "created" : "present";
	struct bytes id = attribute_list_bytes(&object->attributes, CKA_ID);
	struct bytes label = attribute_list_bytes(&object->attributes, CKA_LABEL);

	json_t *entry = json_append(json_result_list("objects"), json_object());
	json_put_text(entry, "object", class);
	json_put_text(entry, "outcome", outcome);
	json_put(entry, "label",
	         key_describe_label_json(label.size ? label : (struct bytes){ "", 0 }));
	json_put(entry, "id", json_from_bytes(id.data, id.size));

	printf("  %-11s  %s  %s", class, outcome, describe_label(object).text);
	if (object->remarks & REMARK_DIFFERS)
		printf(" (differs in %s)", portable_name_attribute(object->difference));
	if (object->remarks & REMARK_LOST_TRUST)
		printf(" (without CKA_TRUSTED, which only that token's SO can set)");
	printf("\n");
}

static void report_exposure(const struct move_object *key, FILE *out)
{
	enum node_exposure exposure = NODE_EXPOSURE_NONE;
	if (key->remarks & (REMARK_NODE_MEMORY | REMARK_BY_VALUE))
		exposure = NODE_EXPOSURE_CERTAIN;
	else if (key->remarks & REMARK_MAYBE_NODE_MEMORY)
		exposure = NODE_EXPOSURE_POSSIBLE;
	export_report_exposure(exposure, out);

	if (key->remarks & REMARK_BY_VALUE)
		fprintf(out,
		        "The key is not sensitive, and has passed through this host's memory.\n");
	if (key->remarks & REMARK_SOFTWARE_TOKEN)
		fprintf(out, "The key has gone from hardware to a software token, which has it in "
		             "its host's memory.\n");
	json_put_bool(json_result(), "in_host_memory", key->remarks & REMARK_BY_VALUE);
	json_put_bool(json_result(), "left_hardware", key->remarks & REMARK_SOFTWARE_TOKEN);
}

static void report_move(const struct move *move, const struct exported_key *key)
{
	bool is_proved = !(move->key->remarks & REMARK_UNPROVED);

	printf("the %s key %s is in the token \"%s\"\n", key_describe_type(key->found).text,
	       key_describe_label(key->object).text, move->target->slot_label);
	for (size_t i = 0; i < move->objects.count; i++)
		if (move_object_has_arrived(&move->objects.list[i]))
			report_object(&move->objects.list[i]);

	if (is_proved)
		printf("The copy is proved to be the same key.\n");
	else
		printf("The copy could not be proved, because the key permits no test. Try it with "
		       "its application.\n");
	report_exposure(move->key, stdout);
	export_put_key(key, move->record);

	json_put_text(json_result(), "token", move->target->slot_label);
	json_put_bool(json_result(), "proved", is_proved);
}

static enum err run_move(struct move *move, const struct exported_key *key,
                         struct complaint *complaint)
{
	enum err err = select_objects(move, key, complaint);
	if (err == ERR_OK)
		err = store_once(move, complaint);
	if (err == ERR_OK)
		err = check_arrival(move->key, complaint);
	if (err != ERR_OK && move->key)
		report_exposure(move->key, stderr);
	if (err != ERR_OK)
		return err;

	report_move(move, key);
	for (size_t i = 0; err == ERR_OK && i < move->objects.count; i++)
		err = check_arrival(&move->objects.list[i], complaint);

	if (err == ERR_OK)
		export_advise_destruction(key, stdout);
	else
		printf("The copy is incomplete, so keep the key in slot %lu.\n",
		       key->session->slot);
	return err;
}

enum err export_copy_to_token(const struct options *options, struct catalog *catalog,
                              struct key_search *search, struct found_keys *keys,
                              struct complaint *complaint)
{
	struct exported_key key;
	enum err err = export_find_key(options, catalog, search, keys, &key, complaint);
	if (err != ERR_OK)
		return err;

	struct key_session target;
	struct move move = {
		.source = key.session,
		.target = &target,
		.sharing = SHARING_ALWAYS,
	};
	if (!options->force)
		move.sharing = move_choose_sharing(options->operand,
		                                   key_object_bytes(key.object, CKA_ID));

	err = other_token_open(options, key.session, &target, complaint);
	int lock = err == ERR_OK ? move_lock_settings(key.session) : -1;
	if (err == ERR_OK)
		err = run_move(&move, &key, complaint);
	if (lock >= 0)
		close(lock);

	move_finish(&move);
	other_token_close(&target);
	return err;
}
