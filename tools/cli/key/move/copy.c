/* Copies one object. A key is first tried and proved as a session object of the target. */
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/key/move/move_private.h"
#include "tools/cli/key/transfer/exposure.h"
#include "tools/cli/key/transfer/key_proof.h"
#include "tools/cli/key/transfer/other_token.h"
#include "common/naming/naming.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum copy_kind {
	COPY_STORED,
	COPY_TRIAL,

	/* A trial that can be compared in wrapped form, for a key that permits no other proof. */
	COPY_WRAPPABLE_TRIAL,
};

struct object_copy {
	struct move *move;
	struct move_thread *thread;
	struct move_object *object;
	struct packed_key packed;

	/* The move's transport, with the thread's session as its target. */
	struct transport transport;

	/* True if the target has refused a trial with the uses that the key's type lacks. */
	bool omits_foreign_uses;

	/* The latest copy in the target, or 0, and the attributes that were read back from it. */
	CK_OBJECT_HANDLE handle;
	struct attribute_list arrived;
};

static bool is_under_way(const struct object_copy *copy, enum err err)
{
	return err == ERR_OK && copy->object->outcome == MOVE_PENDING;
}

/* Adds `remarks`, a subset of REMARKS_OF_EXPOSURE. With --all, it also names the key on stderr,
 * because an interrupted move prints no report, and its next run skips the keys that arrived. */
static void add_exposure(struct object_copy *copy, unsigned remarks)
{
	struct move_object *key = copy->object;
	if (remarks && !(key->remarks & REMARKS_OF_EXPOSURE) && !copy->move->key) {
		const struct key_object named = { .attributes = key->attributes };
		struct bytes id = attribute_list_bytes(&key->attributes, CKA_ID);
		fprintf(stderr, "%scraton: the key %s%s%s %s been in a host's memory\n",
		        copy->move->progress.is_terminal ? "\r\033[K" : "",
		        key_describe_label(&named).text, id.size ? " with id " : "",
		        hex_format(id.data, id.size).text,
		        remarks == REMARK_MAYBE_NODE_MEMORY ? "may have" : "has");
	}

	key->remarks |= remarks;
	if (key->remarks & REMARK_NODE_MEMORY)
		key->remarks &= ~(unsigned)REMARK_MAYBE_NODE_MEMORY;
}

/* Remarks on the key that the latest call of `side` has wrapped or unwrapped. */
static void note_exposure(struct object_copy *copy, const struct key_session *side)
{
	const struct attribute_list *key = &copy->object->attributes;
	if (copy->packed.value)
		return;

	unsigned remarks = 0;
	enum node_exposure exposure = exposure_judge_call(side, key);
	if (exposure == NODE_EXPOSURE_CERTAIN)
		remarks = REMARK_NODE_MEMORY;
	else if (exposure == NODE_EXPOSURE_POSSIBLE)
		remarks = REMARK_MAYBE_NODE_MEMORY;

	bool is_sensitive = attribute_list_bool(key, CKA_SENSITIVE, true);
	if (is_sensitive && side != copy->move->source && copy->move->leaves_hardware)
		remarks |= REMARK_SOFTWARE_TOKEN;
	add_exposure(copy, remarks);
}

/* ---- The source */

/* Without a transport key, keys can still be proved, and readable ones can still travel. */
static enum err open_transport(struct move *move)
{
	if (move->has_tried_transport)
		return ERR_OK;

	move->has_tried_transport = true;
	move->leaves_hardware = exposure_leaves_hardware(move->source, move->target);
	enum err err = transport_open(move->source, move->target, &move->transport,
	                              &move->transport_failure);
	if (err != ERR_CLOSED)
		return ERR_OK;
	return complain(move->complaint, err, "%s", move->transport_failure.text);
}

/* A trial gives the key to the target as a stored copy does, so a dry run is recorded too. */
static enum err record_export(struct move *move, struct move_object *key)
{
	if (key->is_recorded || !key_session_is_slot(move->source))
		return ERR_OK;

	struct path recipient = path_format("token %s (serial %s)%s", move->target->slot_label,
	                                    move->target->serial,
	                                    move->is_dry_run ? ", dry run" : "");
	CK_RV rv = export_record_write(move->source, key->handle, recipient.text, &move->record);
	key->is_recorded = rv == CKR_OK;
	return move_check_code(move, key, move->source, rv, "refuses the export");
}

static enum err pack_key(struct object_copy *copy)
{
	struct move *move = copy->move;
	struct move_object *key = copy->object;
	enum err err = open_transport(move);
	if (err != ERR_OK)
		return err;

	CK_RV rv = transport_pack_key(&move->transport, key->handle, &copy->packed);
	if (copy->packed.value)
		add_exposure(copy, REMARK_BY_VALUE);
	if (rv == CKR_OK) {
		note_exposure(copy, move->source);
		return record_export(move, key);
	}
	if (rv != CKR_KEY_UNEXTRACTABLE && rv != CKR_KEY_NOT_WRAPPABLE)
		return move_check_code(move, key, move->source, rv, "cannot wrap the key");

	const char *reason = "its token does not let this key out";
	if (!move->transport.target_key)
		reason = move->transport_failure.text;
	return move_leave_object(move, key, MOVE_STAYS, reason);
}

enum err move_prove_key(struct move *move, const struct move_object *key, CK_OBJECT_HANDLE copy,
                        enum key_proof *out)
{
	move->transport.source = move->source;
	move->transport.target = move->target;

	CK_RV rv = key_proof_compare(&move->transport, key->handle, copy, out);
	return key_explain(rv, move->complaint,
	                   "the slot or the other token has failed during the proof of a key");
}

/* ---- The target */

static CK_RV make_template(const struct move_object *object, enum copy_kind kind,
                           struct attribute_list *out)
{
	CK_RV rv = portable_make_template(&object->attributes, out);
	if (rv == CKR_OK)
		rv = attribute_list_rv(
			attribute_list_set_bool(out, CKA_TOKEN, kind == COPY_STORED));

	if (kind != COPY_STORED)
		attribute_list_remove(out, CKA_DESTROYABLE);
	if (rv == CKR_OK && kind == COPY_WRAPPABLE_TRIAL)
		rv = attribute_list_rv(attribute_list_set_bool(out, CKA_EXTRACTABLE, true));
	return rv;
}

static CK_RV create_object(struct object_copy *copy, const struct attribute_list *attributes)
{
	const struct key_session *target = copy->thread->session;
	CK_ATTRIBUTE *template = NULL;
	CK_ULONG count = 0;

	CK_RV rv = attributes_to_template(attributes, &template, &count);
	if (rv != CKR_OK)
		return rv;

	if (portable_is_wrapped(attributes)) {
		rv = transport_unpack_key(&copy->transport, &copy->packed, template, count,
		                          &copy->handle);
		note_exposure(copy, target);
	} else {
		rv = target->p11->C_CreateObject(target->handle, template, count, &copy->handle);
	}
	if (rv != CKR_OK)
		copy->handle = 0;

	for (size_t i = 0; i < count; i++)
		if (template[i].type == CKA_VALUE)
			explicit_bzero(template[i].pValue, template[i].ulValueLen);
	free(template);
	return rv;
}

static bool is_unsupported_key(CK_RV rv)
{
	return rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_KEY_NOT_WRAPPABLE ||
	       rv == CKR_CURVE_NOT_SUPPORTED || rv == CKR_DOMAIN_PARAMS_INVALID ||
	       rv == CKR_PARAMETER_SET_NOT_SUPPORTED || rv == CKR_KEY_SIZE_RANGE ||
	       rv == CKR_KEY_FUNCTION_NOT_PERMITTED;
}

/* It runs unlocked. After an error, copy->handle is set if only the reading has failed. */
static CK_RV create_and_read(struct object_copy *copy, enum copy_kind kind)
{
	const struct key_session *target = copy->thread->session;
	struct attribute_list template;

	CK_RV rv = make_template(copy->object, kind, &template);
	if (copy->omits_foreign_uses)
		portable_remove_foreign_uses(&template);
	if (rv == CKR_OK)
		rv = create_object(copy, &template);

	if (rv != CKR_OK && kind == COPY_TRIAL && !target->craton && !other_token_is_failure(rv)) {
		copy->omits_foreign_uses = true;
		portable_remove_foreign_uses(&template);
		rv = create_object(copy, &template);
	}
	attribute_list_finish(&template);
	if (rv != CKR_OK)
		return rv;

	if (kind == COPY_STORED)
		move_thread_pass_turn(copy->thread);
	const struct portable_source created = { target->p11, target->handle, copy->handle };
	return portable_read(&created, &copy->arrived, NULL);
}

static enum err create_copy(struct object_copy *copy, enum copy_kind kind)
{
	struct move *move = copy->move;
	const struct key_session *target = move->target;
	CK_RV rv = CKR_OK;

	copy->transport = move->transport;
	copy->transport.target = copy->thread->session;

	move_thread_unlock(copy->thread);
	enum err err = kind == COPY_STORED ? move_thread_await_turn(copy->thread) : ERR_OK;
	if (err == ERR_OK)
		rv = create_and_read(copy, kind);
	move_thread_lock(copy->thread);

	if (err != ERR_OK)
		return err;
	if (copy->handle)
		return move_check_code(move, copy->object, target, rv, "does not show the copy");
	if (target->craton && portable_is_wrapped(&copy->object->attributes) &&
	    is_unsupported_key(rv))
		return move_leave_object(
			move, copy->object, MOVE_STAYS,
			"the cluster's tokens cannot store a key of this type, size "
			"or curve (see `craton status`; Edwards keys on SoftHSM "
			"need node_generated)");
	return move_check_code(move, copy->object, target, rv, "cannot store the object");
}

static CK_RV destroy_copy(struct object_copy *copy)
{
	const struct key_session *target = copy->thread->session;
	CK_RV rv = CKR_OK;

	if (copy->handle)
		rv = target->p11->C_DestroyObject(target->handle, copy->handle);
	copy->handle = 0;
	attribute_list_finish(&copy->arrived);
	return rv;
}

/* ---- Trials */

enum err move_adopt_identity(struct move *move, struct move_object *key,
                             const struct attribute_list *copy)
{
	move_hash_content(copy, key->hashes.content);
	key->is_identified = true;

	struct bytes info = attribute_list_bytes(copy, CKA_PUBLIC_KEY_INFO);
	if (info.size && attribute_list_set(&key->attributes, CKA_PUBLIC_KEY_INFO, info.data,
	                                    info.size) != ERR_OK)
		return move_report_memory(move);
	return ERR_OK;
}

/* A key that does not travel may still be present, so a failed trial leaves its outcome alone. */
static enum err identify_key(struct move *move, struct move_object *key)
{
	struct move_object scratch = *key;
	struct move_thread thread = { .session = move->target };
	struct object_copy copy = { .move = move, .thread = &thread, .object = &scratch };
	scratch.outcome = MOVE_PENDING;
	scratch.reason = NULL;

	enum err err = pack_key(&copy);
	if (is_under_way(&copy, err))
		err = create_copy(&copy, COPY_TRIAL);
	key->remarks = scratch.remarks;
	key->is_recorded = scratch.is_recorded;

	if (is_under_way(&copy, err))
		err = move_adopt_identity(move, key, &copy.arrived);

	destroy_copy(&copy);
	packed_key_finish(&copy.packed);
	free(scratch.reason);
	return err;
}

enum err move_identify_object(struct move *move, struct move_object *object)
{
	if (object->is_identified)
		return ERR_OK;

	object->is_identified = true;
	bool is_key = portable_is_wrapped(&object->attributes);
	bool can_leave = is_key && !move_explain_staying(object);
	bool is_withheld = can_leave && !move_may_send_keys(move);

	/* Tokens compute check values differently, so the source's is only a last resort. */
	if (is_withheld || move_object_get_class(object) != CKO_SECRET_KEY)
		move_hash_content(&object->attributes, object->hashes.content);
	if (!can_leave || is_withheld)
		return ERR_OK;
	return identify_key(move, object);
}

static enum err prove_copy(struct object_copy *copy, enum key_proof *proof)
{
	enum err err = move_prove_key(copy->move, copy->object, copy->handle, proof);
	if (err != ERR_OK || *proof != KEY_PROVED_DIFFERENT)
		return err;
	return move_leave_object(copy->move, copy->object, MOVE_FAILED,
	                         "the copy has failed its proof, so one of the tokens has changed "
	                         "the key on its way");
}

static enum err run_trial(struct object_copy *copy, enum copy_kind kind, enum key_proof *proof)
{
	enum err err = create_copy(copy, kind);
	if (is_under_way(copy, err)) {
		move_hash_content(&copy->arrived, copy->object->hashes.content);
		copy->object->is_identified = true;
		err = prove_copy(copy, proof);
	}

	destroy_copy(copy);
	return err;
}

static enum err try_key(struct object_copy *copy)
{
	struct move_object *key = copy->object;
	enum key_proof proof = KEY_UNPROVED;

	enum err err = pack_key(copy);
	if (is_under_way(copy, err))
		err = run_trial(copy, COPY_TRIAL, &proof);

	/* A node may have to read an extractable secret whose length is no multiple of 8 bytes. */
	bool has_whole_blocks = copy->packed.length % 8 == 0;
	if (is_under_way(copy, err) && proof == KEY_UNPROVED && has_whole_blocks &&
	    !attribute_list_bool(&key->attributes, CKA_EXTRACTABLE, true))
		err = run_trial(copy, COPY_WRAPPABLE_TRIAL, &proof);

	if (proof != KEY_PROVED_SAME)
		key->remarks |= REMARK_UNPROVED;
	return err;
}

/* ---- The stored copy */

static bool has_lost_flag(const struct move_object *object, const struct attribute_list *copy,
                          CK_ATTRIBUTE_TYPE flag)
{
	return attribute_list_bool(&object->attributes, flag, false) &&
	       !attribute_list_bool(copy, flag, false);
}

static bool is_master_version(const struct move_object *key)
{
	struct bytes value = move_object_get_id(key);
	struct key_id id = { .size = VERSION_ID_SIZE };
	if (value.size != id.size ||
	    attribute_list_ulong(&key->attributes, CKA_KEY_TYPE, 0) != CKK_AES)
		return false;

	memcpy(id.bytes, value.data, id.size);
	return version_id_number(&id) != 0;
}

void move_remark_on_copy(struct move_object *object, const struct attribute_list *copy)
{
	if (has_lost_flag(object, copy, CKA_TRUSTED))
		object->remarks |= REMARK_LOST_TRUST;
	if (!portable_is_wrapped(copy))
		return;

	if (has_lost_flag(object, copy, CKA_LOCAL) ||
	    has_lost_flag(object, copy, CKA_ALWAYS_SENSITIVE))
		object->remarks |= REMARK_LOST_ORIGIN;
	if (is_master_version(object))
		object->remarks |= REMARK_VERSION;
	if (!attribute_list_bool(copy, CKA_PRIVATE, true))
		object->remarks |= REMARK_NOT_PRIVATE;
	if (attribute_list_bool(copy, CKA_EXTRACTABLE, true))
		object->remarks |= REMARK_EXTRACTABLE;
}

/* The trial's proof holds for a stored key with the same public key or check value. */
static enum err check_stored_key(struct object_copy *copy)
{
	uint8_t content[SHA256_SIZE];
	enum key_proof proof = KEY_UNPROVED;

	move_hash_content(&copy->arrived, content);
	if (move_hash_is_known(content) &&
	    memcmp(content, copy->object->hashes.content, sizeof content) == 0)
		return ERR_OK;

	enum err err = prove_copy(copy, &proof);
	if (proof != KEY_PROVED_SAME)
		copy->object->remarks |= REMARK_UNPROVED;
	return err;
}

/* Another maker's token may impose attributes of its own, but a slot must keep them all. */
static enum err check_attributes(struct object_copy *copy)
{
	struct move_object *object = copy->object;
	if (!portable_find_difference(&object->attributes, &copy->arrived, &object->difference))
		return ERR_OK;

	object->remarks |= REMARK_DIFFERS;
	if (!copy->move->target->craton && object->difference != CKA_VALUE)
		return ERR_OK;

	const char *name = portable_name_attribute(object->difference);
	return move_leave_object(copy->move, object, MOVE_FAILED,
	                         path_format("the copy differs in %s", name).text);
}

static enum err store_object(struct object_copy *copy)
{
	struct move_object *object = copy->object;

	enum err err = create_copy(copy, COPY_STORED);
	if (is_under_way(copy, err) && portable_is_wrapped(&object->attributes))
		err = check_stored_key(copy);
	if (is_under_way(copy, err))
		err = check_attributes(copy);

	if (err == ERR_OK && object->outcome != MOVE_PENDING && destroy_copy(copy) != CKR_OK) {
		struct path reason = path_format(
			"%s; do not use the copy, which could not be destroyed", object->reason);
		return move_leave_object(copy->move, object, MOVE_FAILED, reason.text);
	}
	object->copy = copy->handle;
	return err;
}

/* Returns true if the target refuses even a session certificate with only the attributes that
 * PKCS#11 requires. CloudHSM keeps certificates only as token objects. */
static bool lacks_session_certificates(struct object_copy *copy)
{
	const struct key_session *target = copy->thread->session;
	const struct attribute_list *original = &copy->object->attributes;
	struct bytes subject = attribute_list_bytes(original, CKA_SUBJECT);
	struct bytes value = attribute_list_bytes(original, CKA_VALUE);
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_CERTIFICATE),
		KEY_ATTRIBUTE_NUMBER(CKA_CERTIFICATE_TYPE, CKC_X_509),
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, false),
		{ CKA_SUBJECT, (void *)subject.data, subject.size },
		{ CKA_VALUE, (void *)value.data, value.size },
	};

	CK_OBJECT_HANDLE handle = 0;
	CK_RV rv = target->p11->C_CreateObject(target->handle, KEY_TEMPLATE(template), &handle);
	if (rv == CKR_OK)
		target->p11->C_DestroyObject(target->handle, handle);
	return rv != CKR_OK && !other_token_is_failure(rv);
}

/* SoftHSM keeps a broken object after it has refused a template, so a trial comes first. */
static enum err try_object(struct object_copy *copy)
{
	if (portable_is_wrapped(&copy->object->attributes))
		return try_key(copy);
	if (copy->move->target->craton && !copy->move->is_dry_run)
		return ERR_OK;
	if (!copy->move->target->craton && move_object_get_class(copy->object) == CKO_CERTIFICATE &&
	    lacks_session_certificates(copy))
		return ERR_OK;

	enum err err = create_copy(copy, COPY_TRIAL);
	destroy_copy(copy);
	return err;
}

/* In a dry run, the template stands for the attributes that the copy would have. */
static enum err predict_copy(struct object_copy *copy)
{
	if (make_template(copy->object, COPY_STORED, &copy->arrived) != CKR_OK)
		return move_report_memory(copy->move);
	return ERR_OK;
}

enum err move_copy_object(struct move *move, struct move_thread *thread, struct move_object *object)
{
	struct object_copy copy = { .move = move, .thread = thread, .object = object };

	enum err err = try_object(&copy);
	if (is_under_way(&copy, err))
		err = move->is_dry_run ? predict_copy(&copy) : store_object(&copy);

	if (is_under_way(&copy, err)) {
		object->outcome = MOVE_CREATED;
		move_remark_on_copy(object, &copy.arrived);
	}

	attribute_list_finish(&copy.arrived);
	packed_key_finish(&copy.packed);
	return err;
}
