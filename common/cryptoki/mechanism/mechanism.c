#include "common/cryptoki/mechanism/mechanism.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/mechanism/mechanism_form.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <stdlib.h>
#include <string.h>

/* The message inside `mechanism` that a layout's fields stand in. */
static void *layout_message(const struct layout *layout, const Craton__Mechanism *mechanism)
{
	void *message;
	if (!layout->message)
		return (void *)(uintptr_t)mechanism;
	memcpy(&message, &mechanism->pss, sizeof message); /* whichever of the union it is */
	return message;
}

/* "hashAlg: ... if the signature mechanism includes message hashing, then this value must match the hash algorithm specified by the
 * signature mechanism." */
static bool hashes_agree(const struct mechanism_facts *facts, const Craton__Mechanism *m)
{
	return !facts || !facts->hash || facts->hash == m->pss->hash;
}

/* The wire's half is judged the same, whichever way it goes. */
static bool is_sane(const struct mechanism_facts *facts, const struct form *form, const Craton__Mechanism *m)
{
	const struct layout *layout = layout_of(form->kind);
	if (m->parameter_case == CRATON__MECHANISM__PARAMETER__NOT_SET)
		return form->kind == FORM_NOTHING || form->kind == FORM_KEY || (!form->min && form->kind != FORM_NUMBER);
	if (m->parameter_case != layout->parameter)
		return false;
	switch (form->kind) {
	case FORM_GCM:
		return m->gcm && layout_judge(layout, m->gcm);
	case FORM_BYTES:
		return m->raw.len >= form->min && m->raw.len <= form->max;
	case FORM_NUMBER:
		return m->number <= form->max;
	default:
		return layout_message(layout, m) && layout_judge(layout, layout_message(layout, m)) && (form->kind != FORM_PSS || hashes_agree(facts, m));
	}
}

/* To the wire */

static CK_RV put_bytes(const struct form *form, const CK_MECHANISM *from, Craton__Mechanism *to)
{
	if (from->ulParameterLen > form->max)
		return CKR_MECHANISM_PARAM_INVALID;
	if (!from->ulParameterLen)
		return CKR_OK;
	to->parameter_case = CRATON__MECHANISM__PARAMETER_RAW;
	return wire_set_bytes(&to->raw, from->pParameter, from->ulParameterLen) ? CKR_OK : CKR_HOST_MEMORY;
}

static CK_RV put_number(const CK_MECHANISM *from, Craton__Mechanism *to)
{
	CK_ULONG number;
	if (from->ulParameterLen != sizeof number)
		return CKR_MECHANISM_PARAM_INVALID;
	memcpy(&number, from->pParameter, sizeof number);
	to->parameter_case = CRATON__MECHANISM__PARAMETER_NUMBER;
	to->number = number;
	return CKR_OK;
}

static CK_RV make_message(const struct layout *layout, Craton__Mechanism *to)
{
	void *message = malloc(layout->message->sizeof_message);
	if (!message)
		return CKR_HOST_MEMORY;
	protobuf_c_message_init(layout->message, message);
	memcpy(&to->pss, &message, sizeof message);
	return CKR_OK;
}

static CK_RV put_structure(const struct form *form, const CK_MECHANISM *from, Craton__Mechanism *to)
{
	const struct layout *layout = layout_of(form->kind);
	union structure copy;
	if (!from->ulParameterLen)
		return CKR_OK; /* is_sane knows whether it may */
	CK_RV rv = layout_read(layout, from->pParameter, from->ulParameterLen, &copy);
	if (rv == CKR_OK && layout->message)
		rv = make_message(layout, to);
	if (rv != CKR_OK)
		return rv;
	to->parameter_case = layout->parameter;
	return layout_to_wire(layout, &copy, layout_message(layout, to));
}

static CK_RV put_parameter(const struct form *form, const CK_MECHANISM *from, Craton__Mechanism *to)
{
	switch (form->kind) {
	case FORM_NOTHING:
		return CKR_OK;
	case FORM_BYTES:
		return put_bytes(form, from, to);
	case FORM_NUMBER:
		return put_number(from, to);
	case FORM_KEY: /* travels as one of the mechanism's keys */
		return from->ulParameterLen == sizeof(CK_OBJECT_HANDLE) ? CKR_OK : CKR_MECHANISM_PARAM_INVALID;
	default:
		return put_structure(form, from, to);
	}
}

CK_RV mechanism_to_wire(const CK_MECHANISM *mechanism, bool takes_bytes, Craton__Mechanism **out)
{
	struct mechanism_row row = mechanism_find(mechanism->mechanism);
	const struct form *form = mechanism_form(row, takes_bytes);
	bool takes_none = form && form->kind == FORM_NOTHING;
	if (!takes_none && mechanism->ulParameterLen && !mechanism->pParameter)
		return CKR_MECHANISM_PARAM_INVALID;
	if (!form && mechanism->ulParameterLen)
		return CKR_MECHANISM_INVALID;
	Craton__Mechanism *made = malloc(sizeof *made);
	if (!made)
		return CKR_HOST_MEMORY;
	craton__mechanism__init(made);
	made->type = mechanism->mechanism;
	CK_RV rv = form ? put_parameter(form, mechanism, made) : CKR_OK;
	if (rv == CKR_OK && form && !is_sane(row.facts, form, made))
		rv = CKR_MECHANISM_PARAM_INVALID;
	if (rv == CKR_OK)
		*out = made;
	else
		craton__mechanism__free_unpacked(made, NULL);
	return rv;
}

CK_RV mechanism_check_use(const Craton__Mechanism *mechanism, CK_FLAGS use)
{
	bool lacks_iv = mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_GCM && mechanism->gcm && !mechanism->gcm->iv.len;
	return lacks_iv && (use == CKF_ENCRYPT || use == CKF_WRAP) ? CKR_MECHANISM_PARAM_INVALID : CKR_OK;
}

/* The objects that it names */

size_t mechanism_keys(const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE handles[MECHANISM_KEYS_MAX])
{
	const struct form *form = mechanism_find(mechanism->mechanism).form;
	CK_HKDF_PARAMS hkdf;
	if (!form || (form->kind != FORM_KEY && form->kind != FORM_HKDF))
		return 0;
	if (form->kind == FORM_KEY) {
		memcpy(&handles[0], mechanism->pParameter, sizeof handles[0]);
		return 1;
	}
	memcpy(&hkdf, mechanism->pParameter, sizeof hkdf);
	handles[0] = hkdf.hSaltKey;
	return hkdf.ulSaltType == CKF_HKDF_SALT_KEY ? 1 : 0;
}

/* How many a message must bring for it. */
static size_t keys_wanted(const struct form *form, const Craton__Mechanism *m)
{
	if (form && form->kind == FORM_HKDF)
		return m->hkdf->salt_type == CKF_HKDF_SALT_KEY ? 1 : 0;
	return form && form->kind == FORM_KEY ? 1 : 0;
}

/* From the wire */

struct native {
	CK_MECHANISM mechanism; /* first: what the caller frees */
	CK_ULONG number;
	const struct form *form; /* NULL: unknown */
	struct bytes given_iv;   /* a copy: the token may write over the parameter's */
};

static void *lay_parameter(const struct layout *layout, const Craton__Mechanism *m, const CK_OBJECT_HANDLE *keys, struct native *native,
                           struct block *block)
{
	if (layout->size)
		return layout_to_native(layout, layout_message(layout, m), keys, block);
	if (layout->parameter == CRATON__MECHANISM__PARAMETER_RAW)
		return block_copy(block, &m->raw);
	if (native)
		native->number = (CK_ULONG)m->number;
	return native ? &native->number : NULL;
}

static CK_ULONG parameter_size(const struct layout *layout, const Craton__Mechanism *m)
{
	if (layout->size)
		return layout->size;
	return layout->parameter == CRATON__MECHANISM__PARAMETER_RAW ? m->raw.len : sizeof(CK_ULONG);
}

/* A vendor's parameter, declared to be a byte string. */
static bool is_vendors(const struct form *form)
{
	return form->kind == FORM_BYTES && form->type == CKM_VENDOR_DEFINED;
}

/* What a token may replace; NULL if there is none. */
static const ProtobufCBinaryData *given_iv(const struct form *form, const struct layout *layout, const Craton__Mechanism *m)
{
	if (is_vendors(form))
		return &m->raw;
	return layout_iv(layout) ? layout_iv_wire(layout_iv(layout), layout_message(layout, m)) : NULL;
}

static struct native *lay_out(const struct form *form, const Craton__Mechanism *m, const CK_OBJECT_HANDLE *keys, struct block *block)
{
	struct native *native = block_take(block, sizeof *native);
	bool has_parameter = m->parameter_case != CRATON__MECHANISM__PARAMETER__NOT_SET || (form && form->kind == FORM_KEY);
	const struct layout *layout = has_parameter ? layout_of(form->kind) : NULL;
	void *parameter = layout ? lay_parameter(layout, m, keys, native, block) : NULL;
	if (native) {
		native->mechanism = (CK_MECHANISM){ (CK_MECHANISM_TYPE)m->type, parameter, layout ? parameter_size(layout, m) : 0 };
		native->form = form;
	}
	const ProtobufCBinaryData *iv = layout ? given_iv(form, layout, m) : NULL;
	void *copy = iv ? block_copy(block, iv) : NULL;
	if (native && iv)
		native->given_iv = (struct bytes){ copy, iv->len };
	return native;
}

/* A token that goes by the bits, which many applications leave to chance, would else read beyond the IV. */
static void limit_iv_bits(const Craton__Mechanism *asked, const CK_MECHANISM *mechanism)
{
	CK_GCM_PARAMS *gcm = mechanism->pParameter;
	if (asked->parameter_case == CRATON__MECHANISM__PARAMETER_GCM && gcm->ulIvBits > gcm->ulIvLen * 8)
		gcm->ulIvBits = gcm->ulIvLen * 8;
}

CK_RV mechanism_from_wire(struct mechanism_row row, const Craton__Mechanism *mechanism, bool takes_bytes, const CK_OBJECT_HANDLE *keys,
                          CK_MECHANISM **out)
{
	const struct form *form = mechanism_form(row, takes_bytes);
	struct block counting = { 0 };
	if (mechanism->type > (CK_MECHANISM_TYPE)-1 || (!form && mechanism->parameter_case != CRATON__MECHANISM__PARAMETER__NOT_SET))
		return CKR_MECHANISM_INVALID;
	if (form && !is_sane(row.facts, form, mechanism))
		return CKR_MECHANISM_PARAM_INVALID;
	size_t wanted = keys_wanted(form, mechanism);
	if (mechanism->n_keys != wanted || (wanted && !keys))
		return CKR_MECHANISM_PARAM_INVALID;
	lay_out(form, mechanism, wanted ? keys : NULL, &counting);
	struct block block = { .data = calloc(1, counting.size) };
	if (!block.data)
		return CKR_HOST_MEMORY;
	struct native *native = lay_out(form, mechanism, wanted ? keys : NULL, &block);
	limit_iv_bits(mechanism, &native->mechanism);
	*out = &native->mechanism;
	return CKR_OK;
}

/* IVs that a token replaces */

static struct iv_place find_iv(const struct form *form, const CK_MECHANISM *mechanism)
{
	const struct layout *layout = form ? layout_of(form->kind) : NULL;
	union structure copy;
	if (form && is_vendors(form) && mechanism->pParameter)
		return (struct iv_place){ mechanism->pParameter, mechanism->ulParameterLen };
	if (!layout || !layout_iv(layout) || !mechanism->pParameter ||
	    layout_read(layout, mechanism->pParameter, mechanism->ulParameterLen, &copy) != CKR_OK)
		return (struct iv_place){ NULL, 0 };
	return layout_iv_native(layout_iv(layout), &copy);
}

struct iv_place mechanism_iv(const CK_MECHANISM *mechanism)
{
	bool takes_bytes = mechanism->mechanism >= CKM_VENDOR_DEFINED;
	return find_iv(mechanism_form(mechanism_find(mechanism->mechanism), takes_bytes), mechanism);
}

bool mechanism_new_iv(const CK_MECHANISM *used, struct bytes *iv)
{
	const struct bytes *given = &((const struct native *)used)->given_iv;
	*iv = (struct bytes){ NULL, 0 };
	if (!given->size)
		return false;
	struct iv_place now = find_iv(((const struct native *)used)->form, used);
	*iv = (struct bytes){ now.at, now.size < given->size ? now.size : given->size };
	return iv->size && (iv->size != given->size || memcmp(iv->data, given->data, iv->size) != 0);
}

CK_RV iv_place_fill(const struct iv_place *place, const ProtobufCBinaryData *iv)
{
	if (iv->len && iv->len != place->size)
		return CKR_DEVICE_ERROR;
	if (iv->len)
		memcpy(place->at, iv->data, iv->len);
	return CKR_OK;
}
