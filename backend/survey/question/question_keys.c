#include "backend/survey/question/question_keys.h"
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/key/physical.h"
#include "backend/key/wrap.h"
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include <stdlib.h>

/* The most test keys that are loaded at once. Some tokens have space for only a few objects. */
#define LOADED_KEYS_MAX 6

#define FIXED_RSA_BITS 2048

/* The most restarts of the token during the tests with one key type, size or curve. */
#define RESTARTS_MAX 64

/* This bit in survey_step.question marks a step that creates a test key. No step that tests a
 * mechanism has it. */
#define STEP_OF_KEY (UINT64_C(1) << 63)

/* ---- objects */

/* Adds the attributes in `shared` and `own` to `object`, and removes its CKA_MODULUS_BITS. `own`
 * may be NULL. */
static bool add_parts(Craton__Object *object, const struct attribute_list *shared,
                      const struct attribute_list *own)
{
	struct attribute_list list = object_list(object);
	attribute_list_remove(&list, CKA_MODULUS_BITS);
	enum err err = attribute_list_set_all(&list, shared);
	if (err == ERR_OK && own)
		err = attribute_list_set_all(&list, own);
	object_take_list(object, &list);
	return err == ERR_OK;
}

static const struct trial_key *find_kind(CK_KEY_TYPE type, uint8_t curve)
{
	size_t count;
	const struct trial_key *kinds = trial_keys(&count);
	const struct key_example *example = question_find_key(type, curve);
	for (size_t i = 0; example && i < count; i++)
		if (kinds[i].key_type == type && kinds[i].name == example->name)
			return &kinds[i];
	return NULL;
}

static void drop_objects(struct question_key *key)
{
	craton__object__free_unpacked(key->object, NULL);
	craton__object__free_unpacked(key->public_object, NULL);
	key->object = key->public_object = NULL;
}

/* Creates the objects that describe a test key. If key->uses is 0, the key only serves to be
 * wrapped. It is then made extractable, and gets no public key. It still gets the usual usage
 * attributes of its type, such as CKA_SIGN, because some tokens demand at least one. */
static bool create_objects(struct question_key *key, const struct trial_key *kind, size_t size)
{
	drop_objects(key);
	if (trial_objects(kind, size,
	                  key->uses ? key->uses : key_type_find(kind->key_type)->main_uses,
	                  &key->object, &key->public_object) != ERR_OK)
		return false;

	if (key->uses)
		return true;

	craton__object__free_unpacked(key->public_object, NULL);
	key->public_object = NULL;
	return trial_make_extractable(key->object, object_class(key->object) != CKO_SECRET_KEY);
}

Craton__Object *question_create_template(CK_KEY_TYPE type, size_t size)
{
	const struct key_type *row = key_type_find(type);
	struct question_key key = { .uses = 0 };
	if (!create_objects(&key, find_kind(type, question_curve_of(row->examples)), size))
		drop_objects(&key);
	return key.object;
}

Craton__Object *question_create_public_key(const struct question *question, struct fixed_key *fixed)
{
	const struct trial_key *kind = find_kind(question->key_type, question->curve);
	const struct key_example *example = question_find_key(question->key_type, question->curve);
	if (!kind || !fixed_key_init(fixed, key_type_find(question->key_type), example,
	                             FIXED_RSA_BITS, "key", NULL))
		return NULL;

	struct question_key key = { .uses = CKF_SIGN | CKF_VERIFY };
	if (question->use == CKF_ENCRYPT)
		key.uses = CKF_ENCRYPT | CKF_DECRYPT;
	if (!create_objects(&key, kind, 0) ||
	    !add_parts(key.public_object, &fixed->shared_parts, &fixed->public_parts))
		drop_objects(&key);

	craton__object__free_unpacked(key.object, NULL);
	return key.public_object;
}

/* ---- loading */

/* Borrows the key of `object` from the cache, and unseals it first if it is not loaded. A newly
 * created key may still have a copy in the token (new_keys.h). That copy is destroyed and not used.
 * Other members get only the sealed key, so the tests must show that the key works after
 * unsealing. */
CK_RV question_keys_borrow(struct question_keys *keys, const Craton__Object *object,
                           struct loaded_key **out)
{
	struct id id;
	id_from_bytes(&id, object->id.data, object->id.len);
	if ((*out = key_cache_borrow(keys->cache, &id)))
		return CKR_OK;

	key_cache_remove(keys->cache, &id);
	key_cache_clean(keys->cache);

	Craton__Object *copy = object_copy(object);
	if (!copy)
		return CKR_HOST_MEMORY;

	/* The self-test does not verify the object's MAC, so that a token that computes wrong MACs
	 * is still tested in its other algorithms. */
	if (keys->survey->is_self_test)
		return key_cache_load_checked(keys->cache, key_cache_epoch(keys->cache), copy, out);
	return key_cache_load(keys->cache, key_cache_epoch(keys->cache), copy, out);
}

void question_keys_unload(struct key_cache *cache, const Craton__Object *object)
{
	struct id id;
	if (object && id_from_bytes(&id, object->id.data, object->id.len))
		key_cache_remove(cache, &id);
	key_cache_clean(cache);
}

void question_keys_discard(struct question_keys *keys, Craton__Object *object)
{
	question_keys_unload(keys->cache, object);
	craton__object__free_unpacked(object, NULL);
}

static CK_RV load_both(struct question_keys *keys, const struct question_key *key)
{
	struct loaded_key *loaded = NULL, *public = NULL;
	CK_RV rv = question_keys_borrow(keys, key->object, &loaded);
	if (rv == CKR_OK && key->public_object)
		rv = question_keys_borrow(keys, key->public_object, &public);
	key_cache_return(keys->cache, loaded);
	key_cache_return(keys->cache, public);
	return rv;
}

/* ---- keys that the token generates */

/* Fills in key->fixed for a key that the token generates, so that its secret value is unknown. In
 * key agreements, the key's own public value serves as that of the other party. */
static void describe_own_key(struct question_key *key)
{
	struct attribute_list list = object_list(key->public_object ? key->public_object
	                                                            : key->object);
	const Craton__Attribute *point = attribute_list_get(&list, CKA_EC_POINT),
				*value = point ? point : attribute_list_get(&list, CKA_VALUE);

	/* The size of the DER header (an OCTET STRING) in front of an EC point. */
	size_t header = !point || point->value.len < 3 ? 0 : point->value.data[1] == 0x81 ? 3 : 2;

	fixed_key_finish(&key->fixed);
	key->fixed = (struct fixed_key){ .type = key->request.type,
		                         .value.size = key->public_object ? 0 : key->request.size };
	key->is_fixed = false;

	for (size_t i = 0; value && i < 2; i++)
		blob_add(&key->fixed.peers[i].value, value->value.data + header,
		         value->value.len - header);
}

static CK_RV generate_secret(struct question_keys *keys, struct question_key *key,
                             const struct trial_key *kind)
{
	const CK_MECHANISM mechanism = { kind->generation, NULL, 0 };
	if (!create_objects(key, kind, key->request.size ? key->request.size : kind->size))
		return CKR_HOST_MEMORY;

	describe_own_key(key);
	CK_RV rv = generate_key(keys->survey->domain, &mechanism, key->object);
	return rv == CKR_OK ? load_both(keys, key) : rv;
}

/* ---- fixed keys */

/* Imports the fixed value of `key`, and loads the key into the token. If the token cannot wrap keys
 * of this type, the node may have generated the survey's sample key itself and sealed its plain
 * value (backend/key/held.h). The imported key is then sealed in the same way. */
static CK_RV import_fixed(struct question_keys *keys, struct question_key *key,
                          const struct trial_key *kind)
{
	struct domain *domain = keys->survey->domain;
	if (!create_objects(key, kind, kind->size ? key->fixed.value.size : 0) ||
	    !add_parts(key->object, &key->fixed.shared_parts, NULL) ||
	    (key->public_object &&
	     !add_parts(key->public_object, &key->fixed.shared_parts, &key->fixed.public_parts)))
		return CKR_HOST_MEMORY;

	bool is_held = held_kind(key->object) && keys->sample->object->sealed->kind == SEAL_VALUE;
	CK_RV rv = is_held ? held_import(domain, &key->fixed.secret_parts, key->object)
	                   : seal_import(domain, &key->fixed.secret_parts, key->object);
	return rv == CKR_OK ? load_both(keys, key) : rv;
}

/* Builds the fixed value of `key`, and imports it. The import is tried a second time if its failure
 * may be transient, or may come from a wrong result of the token. */
static CK_RV make_fixed(struct question_keys *keys, struct question_key *key,
                        const struct trial_key *kind)
{
	const struct key_type *type = key_type_find(kind->key_type);
	const Craton__Object *public_sample = keys->sample->public_object;
	struct attribute_list group = public_sample ? object_list(public_sample)
	                                            : (struct attribute_list){ 0 };
	size_t size = key->request.size ? key->request.size
	              : kind->size      ? kind->size
	                                : type->sizes[0];
	if (!fixed_key_init(&key->fixed, type,
	                    question_find_key(kind->key_type, key->request.curve), size,
	                    key->uses ? "key" : "target", &group))
		return CKR_FUNCTION_NOT_SUPPORTED;

	CK_RV rv = import_fixed(keys, key, kind);
	question_restore_token(keys, rv);
	if (answer_classify(rv) != ANSWER_CALL || rv == CKR_ENCRYPTED_DATA_INVALID ||
	    rv == CKR_WRAPPED_KEY_INVALID)
		rv = import_fixed(keys, key, kind);
	question_restore_token(keys, rv);

	key->is_fixed = rv == CKR_OK;
	return rv;
}

static bool begin_key_step(struct question_keys *keys, const struct question_key *key,
                           const struct trial_key *kind, bool generates)
{
	uint64_t number = STEP_OF_KEY | key->request.size << 2 | (uint64_t)generates << 1 |
	                  !key->uses;
	return survey_begin_step(
		keys->survey,
		&(struct survey_step){ kind->generation, 0, survey_key_place(kind), number },
		TOKEN_WORK_LONG);
}

static CK_RV make_key(struct question_keys *keys, struct question_key *key)
{
	const struct trial_key *kind = find_kind(key->request.type, key->request.curve);

	/* The self-test skips the import if keys->sample, a key that the token has generated, is
	 * usable. The self-test generates such a key only if the token refused the import in the
	 * survey, so the import would fail again. */
	bool imports = !keys->survey->is_self_test || keys->sample->rv != CKR_OK;
	CK_RV rv = imports && begin_key_step(keys, key, kind, false) ? make_fixed(keys, key, kind)
	                                                             : CKR_FUNCTION_NOT_SUPPORTED;
	if (rv == CKR_OK || rv == CKR_WRONG_RESULT)
		return rv;

	log_debug("backend", "fixed key not imported key=\"%s\" size=%zu reason=\"%s\"", kind->name,
	          key->request.size, answer_describe(rv).text);
	if (!key->request.size)
		survey_note_repeated_failure(keys->survey, rv);

	return !kind->is_pair && begin_key_step(keys, key, kind, true)
	               ? generate_secret(keys, key, kind)
	               : rv;
}

static struct question_key *add_key(struct question_keys *keys, struct key_request request,
                                    CK_FLAGS uses)
{
	struct question_key *key = calloc(1, sizeof *key);
	if (!key)
		return NULL;

	key->request = request;
	key->uses = uses;
	key->next = keys->list;
	return keys->list = key;
}

static bool is_key_for(const struct question_key *key, struct key_request request, CK_FLAGS uses)
{
	return key->request.type == request.type && key->request.curve == request.curve &&
	       key->request.size == request.size && key->uses == uses;
}

const struct question_key *question_keys_find(struct question_keys *keys,
                                              struct key_request request, CK_FLAGS uses)
{
	struct question_key *key = keys->list;
	while (key && (key == keys->sample || key->is_retired || !is_key_for(key, request, uses)))
		key = key->next;

	if (!key && (key = add_key(keys, request, uses)))
		key->rv = make_key(keys, key);

	bool has_sample = keys->sample->rv == CKR_OK && is_key_for(keys->sample, request, uses);
	return key && key->rv != CKR_OK && has_sample ? keys->sample : key;
}

void question_keys_retire(struct question_keys *keys, const struct question_key *used)
{
	for (struct question_key *key = keys->list; key; key = key->next) {
		if (key != used || !key->is_fixed)
			continue;

		key->is_retired = true;
		question_keys_unload(keys->cache, key->object);
		question_keys_unload(keys->cache, key->public_object);
	}
}

bool question_restore_token(struct question_keys *keys, CK_RV rv)
{
	struct domain *domain = keys->survey->domain;
	struct token *token = domain_token(domain);
	struct complaint why;
	if (answer_classify(rv) == ANSWER_CALL || keys->restarts == RESTARTS_MAX ||
	    keys->survey->is_self_test || seal_check(domain, keys->sample->object) == CKR_OK)
		return false;

	token_shut(token);
	enum err err = token_reopen(token, true, &why);
	token_admit(token);

	keys->restarts = err == ERR_OK && seal_check(domain, keys->sample->object) == CKR_OK
	                         ? keys->restarts + 1
	                         : RESTARTS_MAX;
	keys->survey->out->is_doubtful = keys->survey->out->is_doubtful ||
	                                 keys->restarts == RESTARTS_MAX;
	return keys->restarts < RESTARTS_MAX;
}

CK_RV question_keys_init(struct question_keys *keys, struct survey *survey,
                         const struct trial_key *kind, CK_FLAGS uses, const Craton__Object *object,
                         const Craton__Object *public_object)
{
	struct key_request request = { kind->key_type,
		                       kind->curve_size ? kind->curve[kind->curve_size - 1]
		                                        : (uint8_t)kind->parameter_set,
		                       0 };

	*keys = (struct question_keys){ .survey = survey,
		                        .cache = key_cache_create(survey->domain, LOADED_KEYS_MAX),
		                        .kind = kind };
	buf_init(&keys->plain_signature, PARAMETER_SET_SIGNATURE_SIZE_MAX);
	buf_init(&keys->other_signature, PARAMETER_SET_SIGNATURE_SIZE_MAX);

	struct question_key *sample = keys->sample = add_key(keys, request, uses);
	if (!keys->cache || !sample || !(sample->object = object_copy(object)) ||
	    (public_object && !(sample->public_object = object_copy(public_object))))
		return CKR_HOST_MEMORY;

	describe_own_key(sample);
	return survey->is_self_test ? CKR_OK : load_both(keys, sample);
}

void question_keys_finish(struct question_keys *keys)
{
	key_cache_destroy(keys->cache);
	buf_finish(&keys->plain_signature);
	buf_finish(&keys->other_signature);

	while (keys->list) {
		struct question_key *key = keys->list;
		keys->list = key->next;
		drop_objects(key);
		fixed_key_finish(&key->fixed);
		free(key);
	}
}
