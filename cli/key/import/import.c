#include "cli/key/import/import.h"
#include <openssl/x509.h>
#include <stdlib.h>

#define ROUNDS_MAX 4 /* another run can be first once with each of two keys */

/* One look at the slot, and what follows from it. */
struct import_round {
	struct import *import;
	const struct key_session *session;
	struct neighbours *neighbours;
	struct placement placement;
	bool is_beaten; /* another run has created an object first */
};

void import_finish(struct import *import)
{
	attribute_list_finish(&import->key);
	attribute_list_finish(&import->public_key);
	secret_destroy(import->secrets.memory);
	buf_finish(&import->wrapped.bytes);
	buf_finish(&import->label);
	buf_finish(&import->id);
}

/* ---- looking */

static CK_RV search_by(struct import_round *round, CK_ATTRIBUTE_TYPE type, struct bytes value, CK_OBJECT_CLASS class)
{
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true), { type, (void *)value.data, value.size }, KEY_ATTRIBUTE(CKA_CLASS, class) };
	return value.size ? neighbours_search(round->neighbours, round->session, template, class == CKO_DATA ? 2 : 3, &round->import->mark) : CKR_OK;
}

/* Java keeps no public key. The slot has no index for this search, so it is the last resort. */
static CK_RV search_by_key_info(struct import_round *round)
{
	unsigned char *info = NULL;
	const X509 *certificate = round->import->chain.certificates[0];
	const EVP_PKEY *key = X509_get0_pubkey(certificate);
	int size = key ? i2d_PUBKEY(key, &info) : i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &info);
	CK_RV rv = size > 0 ? search_by(round, CKA_PUBLIC_KEY_INFO, (struct bytes){ info, (size_t)size }, CKO_PRIVATE_KEY) : CKR_HOST_MEMORY;
	OPENSSL_free(info);
	return rv;
}

static CK_RV search_by_name(struct import_round *round, struct bytes label, struct bytes id)
{
	CK_RV rv = search_by(round, CKA_LABEL, label, CKO_DATA);
	if (rv == CKR_OK)
		rv = search_by(round, CKA_ID, id, CKO_DATA);
	round->placement = placement_decide(&round->import->name, round->neighbours->list, round->neighbours->count);
	return rv;
}

/* The key may be in the slot under another name than the default one, so the search by name is repeated. */
static CK_RV place_key(struct import_round *round)
{
	const struct import *import = round->import;
	const Craton__Attribute *part = key_parts_find_distinct(&import->public_key);
	CK_RV rv = CKR_OK;
	if (part)
		rv = search_by(round, part->type, (struct bytes){ part->value.data, part->value.len }, part->type == CKA_VALUE ? CKO_PUBLIC_KEY : CKO_DATA);
	if (rv == CKR_OK)
		rv = search_by_name(round, import->name.label, import->name.id);
	if (rv == CKR_OK && round->placement.verdict == PLACEMENT_NO_KEY) {
		rv = search_by_key_info(round);
		round->placement = placement_decide(&import->name, round->neighbours->list, round->neighbours->count);
	}
	if (rv == CKR_OK && round->placement.verdict == PLACEMENT_KNOWN)
		rv = search_by_name(round, round->placement.label, round->placement.id);
	return rv;
}

static enum err judge_placement(const struct import_round *round, struct complaint *complaint)
{
	const struct import *import = round->import;
	const struct neighbour *obstacle = round->placement.obstacle;
	struct bytes label = obstacle && obstacle->label.size ? obstacle->label : (struct bytes){ "", 0 };
	const char *text = label.data;
	bool is_same = obstacle && obstacle->likeness == LIKENESS_SAME;
	switch (round->placement.verdict) {
	case PLACEMENT_NO_KEY:
		return complain(complaint, ERR_NOT_FOUND, "%s: the certificate of %s fits no key in the slot%s; import it with its key: "
		                "craton key import KEY-FILE --certificate FILE", import->source, import_format_subject(import->chain.certificates[0]).text,
		                import->name.is_label_given || import->name.is_id_given ? " that has this label or id" : "");
	case PLACEMENT_AMBIGUOUS:
		return complain(complaint, ERR_REFUSED, "%s: the key is in the slot several times, once as \"%.*s\"; choose one with --label or --id",
		                import->source, (int)label.size, text);
	case PLACEMENT_LABEL_TAKEN:
		return complain(complaint, ERR_REFUSED, is_same ? "%s: the key is in the slot as \"%.*s\", with another id; leave out --id, or give another --label"
		                                                : "%s: another key or certificate has the label \"%.*s\"; give another --label",
		                import->source, (int)label.size, text);
	case PLACEMENT_ID_TAKEN:
		return complain(complaint, ERR_REFUSED, is_same ? "%s: the key is in the slot as \"%.*s\"; a second copy needs another --id"
		                                                : "%s: \"%.*s\" has the same id; give another with --id",
		                import->source, (int)label.size, text);
	default:
		return ERR_OK;
	}
}

/* The next of the key's own objects of this class, from *index on. NULL if there is none. */
static const struct attribute_list *find_own(const struct import_round *round, CK_OBJECT_CLASS class, size_t *index)
{
	const struct neighbours *neighbours = round->neighbours;
	for (; *index < neighbours->count; ++*index)
		if (neighbours->list[*index].class == class && placement_includes(&round->placement, &neighbours->list[*index]))
			return &neighbours->attributes[*index];
	return NULL;
}

/* Compares a stored certificate with the imported one. 0: it is the same; otherwise 1 if it is newer, and -1 if not. */
static int compare_certificate(const struct attribute_list *object, const X509 *imported)
{
	struct bytes value = attribute_list_bytes(object, CKA_VALUE);
	X509 *stored = value.size ? d2i_X509(NULL, &(const unsigned char *){ value.data }, (long)value.size) : NULL;
	int order = !stored ? -1 : X509_cmp(stored, imported) == 0 ? 0 : ASN1_TIME_compare(X509_get0_notBefore(stored), X509_get0_notBefore(imported)) > 0 ? 1 : -1;
	X509_free(stored);
	return order;
}

static bool has_certificate(const struct import_round *round, int order)
{
	const struct attribute_list *object;
	for (size_t i = 0; round->import->chain.count && (object = find_own(round, CKO_CERTIFICATE, &i)); i++)
		if (compare_certificate(object, round->import->chain.certificates[0]) == order)
			return true;
	return false;
}

/* ---- creating */

static void add_step(struct import *import, const char *object, const char *outcome, X509 *certificate)
{
	import->steps[import->step_count++] = (struct import_step){ object, outcome, certificate };
}

static enum err store_keys(struct import_round *round, struct complaint *complaint)
{
	struct import *import = round->import;
	CK_OBJECT_CLASS class = attribute_list_ulong(&import->key, CKA_CLASS, CKO_DATA);
	const struct attribute_list *present = find_own(round, class, &(size_t){ 0 });
	bool needs_public = import->public_key.count && !find_own(round, CKO_PUBLIC_KEY, &(size_t){ 0 });
	bool is_new = round->placement.verdict == PLACEMENT_NEW;
	CK_RV rv = needs_public && !present ? import_try_key(import, round->session, &(CK_OBJECT_HANDLE){ 0 }) : CKR_OK;
	if (rv != CKR_OK)
		return import_explain_key(import, rv, complaint);
	if (needs_public)
		rv = import_create_public_key(import, round->session, is_new, &round->is_beaten);
	if (rv == CKR_OK && !present && !round->is_beaten)
		rv = import_create_key(import, round->session, is_new && !needs_public, &round->is_beaten);
	add_step(import, class == CKO_SECRET_KEY ? "secret key" : "private key", present ? "present" : "created", NULL);
	if (import->public_key.count)
		add_step(import, "public key", needs_public ? "created" : "present", NULL);
	import->has_other_protection = present && attribute_list_bool(present, CKA_EXTRACTABLE, false) != import->is_extractable;
	return key_explain(rv, complaint, "%s: the key is not stored yet, and the same command will complete it", import->source);
}

static CK_RV destroy_earlier_certificates(const struct import_round *round, bool *has_destroyed)
{
	const struct attribute_list *object;
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && (object = find_own(round, CKO_CERTIFICATE, &i)); i++) {
		if (compare_certificate(object, round->import->chain.certificates[0]) == 0)
			continue;
		*has_destroyed = true;
		rv = round->session->p11->C_DestroyObject(round->session->handle, round->neighbours->handles[i]);
		rv = rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
	}
	return rv;
}

/* The earlier certificate goes last, so that the key always has a whole chain. */
static enum err store_certificates(const struct import_round *round, struct complaint *complaint)
{
	struct import *import = round->import;
	struct import_step *own = &import->steps[import->step_count];
	bool has_replaced = false;
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < import->chain.count; i++) {
		bool is_created = false;
		if (i > 0 || !has_certificate(round, 0))
			rv = import_create_certificate(import, round->session, i, &is_created);
		add_step(import, i ? "authority" : "certificate", is_created ? "created" : "present", import->chain.certificates[i]);
	}
	if (rv == CKR_OK && import->chain.count)
		rv = destroy_earlier_certificates(round, &has_replaced);
	if (has_replaced)
		own->outcome = "replaced";
	return key_explain(rv, complaint, "%s: the certificates are not all in place yet, and the same command will complete them", import->source);
}

static bool copy_bytes(struct buf *to, struct bytes from)
{
	buf_finish(to);
	buf_init(to, ATTRIBUTE_SIZE_MAX);
	buf_add(to, from.data, from.size);
	return !to->failed;
}

static enum err run_round(struct import_round *round, struct complaint *complaint)
{
	struct import *import = round->import;
	CK_RV rv = place_key(round);
	if (rv == CKR_BUFFER_TOO_SMALL)
		return complain(complaint, ERR_REFUSED, "%s: more than %d objects have this label or id; give another", import->source, NEIGHBOURS_MAX);
	enum err err = rv == CKR_OK ? judge_placement(round, complaint) : key_explain(rv, complaint, "the slot cannot be searched");
	if (err != ERR_OK)
		return err;
	if (!import->may_go_back && has_certificate(round, 1) && !has_certificate(round, 0))
		return complain(complaint, ERR_REFUSED, "%s: the slot has a newer certificate for this key; --force replaces it", import->source);
	if (!copy_bytes(&import->label, round->placement.label) || !copy_bytes(&import->id, round->placement.id))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	import->step_count = 0;
	if (import->name.has_key)
		err = store_keys(round, complaint);
	return err == ERR_OK && !round->is_beaten ? store_certificates(round, complaint) : err;
}

enum err import_store(struct import *import, const struct key_session *session, struct complaint *complaint)
{
	for (unsigned i = 0; i < ROUNDS_MAX; i++) {
		struct import_round round = { .import = import, .session = session, .neighbours = calloc(1, sizeof *round.neighbours) };
		enum err err = round.neighbours ? run_round(&round, complaint) : complain(complaint, ERR_NO_MEMORY, "out of memory");
		neighbours_destroy(round.neighbours);
		if (err != ERR_OK || !round.is_beaten)
			return err;
	}
	return complain(complaint, ERR_BUSY, "%s: other programs keep creating keys with this label; give another --label", import->source);
}
