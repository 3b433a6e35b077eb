#include "tools/cli/key/import/import.h"
#include "common/messages/bytes.h"
#include <openssl/x509.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define ROUNDS_MAX 4 /* another run can be first once with each of two keys */

/* One look at the slot, and what follows from it. */
struct import_round {
	struct import *import;
	const struct key_session *session;
	struct placement placement;
	bool is_beaten; /* another run has created an object first */
};

void import_finish(struct import *import)
{
	attribute_list_finish(&import->key);
	attribute_list_finish(&import->public_key);
	secret_destroy(import->secrets.memory);
	neighbours_finish(&import->keys);
	neighbours_finish(&import->certificates);
	json_decref(import->changes);
	json_decref(import->notes);
}

void import_say(json_t *sentences, const char *format, ...)
{
	char text[2048];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	json_append(sentences, json_from_text(text));
}

void import_print_sentences(FILE *out, const char *prefix, const json_t *sentences)
{
	fflush(stdout);
	for (size_t i = 0; i < json_array_size(sentences); i++)
		fprintf(out, "%s%s\n", prefix, json_string_value(json_array_get(sentences, i)));
}

/* ---- looking */

/* A client needs no PIN to create an object that is not private. */
static CK_RV search_by(struct import_round *round, CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		                    KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		                    { type, (void *)value.data, value.size } };
	return value.size ? neighbours_search(&round->import->keys, round->session,
	                                      KEY_TEMPLATE(template), &round->import->mark)
	                  : CKR_OK;
}

/* Most private keys cannot be searched by their public value, so the ids of the public keys with
 * that value lead to them. */
static CK_RV search_by_public_key(struct import_round *round, const Craton__Attribute *part)
{
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		                    { part->type, part->value.data, part->value.len } };
	struct key_handles found;
	CK_RV rv = key_slot_find(KEY_SLOT(round->session), KEY_TEMPLATE(template), &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++) {
		struct attribute_list key;
		rv = key_session_read(round->session, found.list[i], &(CK_ATTRIBUTE_TYPE){ CKA_ID },
		                      1, &key);
		rv = rv == CKR_OK ? search_by(round, CKA_ID, attribute_list_bytes(&key, CKA_ID))
		     : rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK
		                                       : rv;
		attribute_list_finish(&key);
	}
	free(found.list);
	return rv == CKR_OK && part->type == CKA_MODULUS
	               ? search_by(round, CKA_MODULUS, attribute_bytes(part))
	               : rv;
}

/* Java keeps no public key. The slot has no index for this search, so it is the last resort. */
static CK_RV search_by_key_info(struct import_round *round)
{
	unsigned char *info = NULL;
	const X509 *certificate = round->import->chain.certificates[0];
	const EVP_PKEY *key = X509_get0_pubkey(certificate);
	int size = key ? i2d_PUBKEY(key, &info)
	               : i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &info);
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		                    KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PRIVATE_KEY),
		                    { CKA_PUBLIC_KEY_INFO, info, (CK_ULONG)size } };
	CK_RV rv = size > 0 ? neighbours_search(&round->import->keys, round->session,
	                                        KEY_TEMPLATE(template), &round->import->mark)
	                    : CKR_HOST_MEMORY;
	OPENSSL_free(info);
	return rv;
}

/* A certificate may be that of a peer, whose public key alone is in the slot. */
static CK_RV search_lone_public_key(struct import_round *round, const Craton__Attribute *part)
{
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		{ part->type, part->value.data, part->value.len },
	};
	return neighbours_search(&round->import->keys, round->session, KEY_TEMPLATE(template),
	                         &round->import->mark);
}

/* A key that is not private never passes for the imported one, but Java opens no slot in which two
 * secret keys have one label. */
static CK_RV search_unprotected(struct import_round *round)
{
	const struct import *import = round->import;
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS,
		                     attribute_list_ulong(&import->key, CKA_CLASS, CKO_DATA)),
		{ CKA_LABEL, (void *)import->name.label.data, import->name.label.size },
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, false),
	};
	return neighbours_search(&round->import->keys, round->session, KEY_TEMPLATE(template),
	                         &(struct key_mark){ .is_known = false });
}

/* For private keys that do not tell their public key. The default id is a hash of it; with another
 * id, only the key's public objects can tell. */
static CK_RV identify_keys(const struct import_round *round)
{
	const struct import *import = round->import;
	uint8_t id[KEY_DEFAULT_ID_SIZE];
	CK_RV rv = CKR_OK;
	key_parts_choose_id(&import->public_key, id);
	for (size_t i = 0; rv == CKR_OK && i < round->import->keys.count; i++) {
		struct neighbour *key = &round->import->keys.list[i];
		struct attribute_list partner = { 0 };
		bool has_id = bytes_equal(key->id, (struct bytes){ id, sizeof id });
		if (key->likeness == LIKENESS_UNKNOWN && !has_id)
			rv = neighbours_find_partner(round->session, &key->attributes, &partner);
		if (key->likeness == LIKENESS_UNKNOWN &&
		    (has_id || key_mark_equal(key_parts_mark(&partner), import->mark)))
			key->likeness = LIKENESS_SAME;
		attribute_list_finish(&partner);
	}
	return rv;
}

static enum placement_verdict decide_place(struct import_round *round)
{
	round->placement = placement_decide(&round->import->name, round->import->keys.list,
	                                    round->import->keys.count);
	return round->placement.verdict;
}

static CK_RV place_key(struct import_round *round)
{
	const struct import *import = round->import;
	const Craton__Attribute *part = key_parts_find_distinct(&import->public_key);
	CK_RV rv = search_by(round, CKA_LABEL, import->name.label);
	if (rv == CKR_OK)
		rv = search_by(round, CKA_ID, import->name.id);
	if (rv == CKR_OK && part && (rv = search_by_public_key(round, part)) == CKR_OK)
		rv = identify_keys(round);
	if (rv == CKR_OK && decide_place(round) == PLACEMENT_NO_KEY)
		rv = search_by_key_info(round);
	if (rv == CKR_OK && part && decide_place(round) == PLACEMENT_NO_KEY)
		rv = search_lone_public_key(round, part);
	if (rv == CKR_OK && decide_place(round) == PLACEMENT_NEW)
		rv = search_unprotected(round);
	decide_place(round);
	return rv;
}

static enum err judge_placement(const struct import_round *round, struct complaint *complaint)
{
	const struct import *import = round->import;
	const struct neighbour *obstacle = round->placement.key;
	struct bytes label = obstacle && obstacle->label.size ? obstacle->label
	                                                      : (struct bytes){ "", 0 };
	const char *text = label.data;
	bool is_same = obstacle && obstacle->likeness == LIKENESS_SAME;
	switch (round->placement.verdict) {
	case PLACEMENT_NO_KEY:
		return complain(complaint, ERR_NOT_FOUND,
		                "%s: the certificate of %s fits no key in the slot%s; import it "
		                "with its key: "
		                "craton key import KEY-FILE --certificate FILE",
		                import->source,
		                import_format_subject(import->chain.certificates[0]).text,
		                import->name.is_label_given || import->name.is_id_given
		                        ? " that has this label or id"
		                        : "");
	case PLACEMENT_AMBIGUOUS:
		return complain(complaint, ERR_REFUSED,
		                "%s: the key is in the slot several times, once as \"%.*s\"; "
		                "choose one with --label or --id",
		                import->source, (int)label.size, text);
	case PLACEMENT_LABEL_TAKEN:
		return complain(complaint, ERR_REFUSED,
		                is_same ? "%s: the key is in the slot as \"%.*s\", with another "
		                          "id; leave out --id, or give another --label"
		                        : "%s: another key or certificate has the label \"%.*s\"; "
		                          "give another --label",
		                import->source, (int)label.size, text);
	case PLACEMENT_ID_TAKEN:
		return complain(complaint, ERR_REFUSED,
		                is_same ? "%s: the key is in the slot as \"%.*s\"; a second copy "
		                          "needs another --id"
		                        : "%s: \"%.*s\" has the same id; give another with --id",
		                import->source, (int)label.size, text);
	default:
		return ERR_OK;
	}
}

/* ---- a key that is present */

static enum err refuse_difference(const struct import *import, const char *difference,
                                  struct complaint *complaint)
{
	return complain(complaint, ERR_REFUSED,
	                "%s: the slot has this key already, but not as this command asks: it %s, "
	                "and an import does not change that; give the options of its first import, "
	                "or destroy that key first",
	                import->source, difference);
}

enum err import_check_extractable(const struct import *import, bool is_extractable,
                                  struct complaint *complaint)
{
	if (is_extractable == import->is_extractable)
		return ERR_OK;
	return refuse_difference(import, is_extractable ? "is extractable" : "is not extractable",
	                         complaint);
}

/* A list that is too long for the result counts as no limit. */
static struct key_mechanisms read_mechanisms(const struct attribute_list *key)
{
	struct key_mechanisms mechanisms = { .count = 0 };
	struct bytes value = attribute_list_bytes(key, CKA_ALLOWED_MECHANISMS);
	if (value.size && value.size <= sizeof mechanisms.list) {
		memcpy(mechanisms.list, value.data, value.size);
		mechanisms.count = value.size / sizeof *mechanisms.list;
	}
	return mechanisms;
}

static enum err compare_protection(const struct import *import, const struct attribute_list *key,
                                   struct complaint *complaint)
{
	bool is_extractable = attribute_list_bool(key, CKA_EXTRACTABLE, false);
	if (import_check_extractable(import, is_extractable, complaint) != ERR_OK)
		return ERR_REFUSED;
	if (is_extractable && !attribute_list_bool(key, CKA_SENSITIVE, false))
		return refuse_difference(import, "is not sensitive", complaint);

	struct key_mechanisms asked = read_mechanisms(&import->key), allowed = read_mechanisms(key);
	if (asked.count &&
	    !(key_mechanisms_within(&allowed, &asked) && key_mechanisms_within(&asked, &allowed)))
		return refuse_difference(import, "allows other mechanisms", complaint);
	return ERR_OK;
}

/* A script goes on with the present key, so it must have the protection that was asked for. */
static enum err check_present_key(const struct import_round *round, struct complaint *complaint)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_EXTRACTABLE, CKA_SENSITIVE,
		                                   CKA_ALLOWED_MECHANISMS };
	struct attribute_list key = { 0 };
	CK_RV rv = key_session_read_each(round->session, round->placement.key->handle,
	                                 KEY_TEMPLATE(types), &key);

	enum err err = key_explain(rv, complaint, "%s: the key in the slot cannot be read",
	                           round->import->source);
	if (err == ERR_OK)
		err = compare_protection(round->import, &key, complaint);
	attribute_list_finish(&key);
	return err;
}

/* ---- creating */

void import_add_step(struct import *import, const char *object, bool is_created, X509 *certificate)
{
	import->steps[import->step_count++] =
		(struct import_step){ object, is_created ? "created" : "present", certificate };
}

static enum err store_keys(struct import_round *round, struct complaint *complaint)
{
	struct import *import = round->import;
	const struct neighbour *present = round->placement.key;
	bool needs_public = import->public_key.count && !import->own_public;
	CK_RV rv = needs_public && !present
	                   ? import_try_key(import, round->session, &(CK_OBJECT_HANDLE){ 0 })
	                   : CKR_OK;
	if (rv != CKR_OK)
		return import_explain_key(import, rv, complaint);
	if (needs_public)
		rv = import_create_public_key(import, round->session, &import->own_public);
	if (rv == CKR_OK && !present)
		rv = import_create_key(import, round->session, &round->is_beaten);
	if (rv == CKR_TOKEN_WRITE_PROTECTED) {
		if (import->own_public)
			round->session->p11->C_DestroyObject(round->session->handle,
			                                     import->own_public);
		return key_explain(rv, complaint, "%s: the key cannot be stored", import->source);
	}

	if (present && key_session_is_resident(round->session, present->handle))
		import_say(import->notes,
		           "the slot has this key as a resident key, and has stored no "
		           "copy, so no backup has it");
	import_add_step(import,
	                attribute_list_ulong(&import->key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY
	                        ? "secret key"
	                        : "private key",
	                !present, NULL);
	if (import->public_key.count)
		import_add_step(import, "public key", import->own_public != 0, NULL);
	return key_explain(rv, complaint,
	                   "%s: the key is not stored yet, and the same command will complete it",
	                   import->source);
}

static enum err run_round(struct import_round *round, struct complaint *complaint)
{
	struct import *import = round->import;
	CK_RV rv = place_key(round);
	if (rv == CKR_BUFFER_TOO_SMALL)
		return complain(complaint, ERR_REFUSED,
		                "%s: more than %d objects have this label or id; give another",
		                import->source, NEIGHBOURS_MAX);
	enum err err = rv == CKR_OK ? judge_placement(round, complaint)
	                            : key_explain(rv, complaint, "the slot cannot be searched");
	if (err != ERR_OK && rv == CKR_OK && import->own_public) /* another key has won the label */
		round->session->p11->C_DestroyObject(round->session->handle, import->own_public);
	if (err != ERR_OK)
		return err;
	import->label = round->placement.label;
	import->id = round->placement.id;
	struct bytes key_label = round->placement.key ? round->placement.key->label
	                                              : round->placement.label;
	if (round->placement.key && round->placement.key->class == CKO_PUBLIC_KEY)
		import_say(import->notes,
		           "the slot has the certificate's public key, but no private key for it");
	import->has_resident_key = import->chain.count && round->placement.key &&
	                           key_session_is_resident(round->session,
	                                                   round->placement.key->handle);
	import->step_count = 0;
	if (import->name.has_key && round->placement.key)
		err = check_present_key(round, complaint);
	if (import->name.has_key && err == ERR_OK)
		err = store_keys(round, complaint);
	return err == ERR_OK && !round->is_beaten && import->chain.count
	               ? import_store_certificates(import, round->session, key_label, complaint)
	               : err;
}

enum err import_store(struct import *import, const struct key_session *session,
                      struct complaint *complaint)
{
	for (unsigned i = 0; i < ROUNDS_MAX; i++) {
		struct import_round round = { .import = import, .session = session };
		neighbours_finish(&import->keys);
		enum err err = run_round(&round, complaint);
		if (err != ERR_OK || !round.is_beaten)
			return err;
	}
	return complain(
		complaint, ERR_BUSY,
		"%s: other programs keep creating keys with this label; give another --label",
		import->source);
}
