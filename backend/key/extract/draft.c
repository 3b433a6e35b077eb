#include "backend/key/extract/placement_private.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"
#include "common/base/array.h"
#include "common/cryptoki/key/key_types.h"
#include <stdlib.h>

/* The locks: the flags that forbid copying, destroying or modifying an object when they are false.
 * The least important comes first, and is the first to be given up if the token refuses to set them
 * all. */
static const CK_ATTRIBUTE_TYPE locks[] = { CKA_COPYABLE, CKA_DESTROYABLE, CKA_MODIFIABLE };

bool draft_omits(CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < COUNT(locks); i++)
		if (locks[i] == type)
			return true;
	return type == CKA_ID;
}

static bool is_sealed_key(const struct object_draft *draft)
{
	struct attribute_list list = object_list(draft->object);
	return portable_is_wrapped(&list);
}

static void discard_object(struct object_draft *draft)
{
	const struct placement *placement = draft->placement;
	if (draft->handle)
		placement->module->p11->C_DestroyObject(placement->session, draft->handle);
	draft->handle = 0;
}

/* ---- Templates */

static void set_attribute(struct physical *template_, const CK_ATTRIBUTE *attribute)
{
	for (CK_ULONG i = 0; i < template_->count; i++)
		if (template_->list[i].type == attribute->type) {
			template_->list[i] = *attribute;
			return;
		}

	physical_bytes(template_, attribute->type, attribute->pValue, attribute->ulValueLen);
}

enum attribute_need { NEED_NONE, NEED_OPTIONAL, NEED_REQUIRED };

/* Says whether the attribute `type` is required, optional or left out in the template of the draft,
 * the session object that is created before the token object. An optional attribute is dropped if
 * the token refuses it. */
static enum attribute_need find_need(const struct object_draft *draft, CK_ATTRIBUTE_TYPE type)
{
	struct attribute_list list = object_list(draft->object);
	CK_OBJECT_CLASS class = object_class(draft->object);
	bool is_key = is_sealed_key(draft) || class == CKO_PUBLIC_KEY;
	bool is_part = key_type_find_part(key_type_of(&list), class, type);

	/* A key's parts, such as its modulus, stay out of the template, because the functions that
	 * load the key supply them. */
	if (draft_omits(type) || (is_key && is_part))
		return NEED_NONE;

	switch (type) {
	case CKA_CLASS:
	case CKA_KEY_TYPE:
	case CKA_CERTIFICATE_TYPE:
	case CKA_LABEL:
	case CKA_VALUE:
	case CKA_SENSITIVE:
	case CKA_EXTRACTABLE:
		return NEED_REQUIRED;
	case CKA_PRIVATE:
		return object_flag(draft->object, type, false) ? NEED_REQUIRED : NEED_OPTIONAL;
	case CKA_SUBJECT:
	case CKA_ISSUER:
	case CKA_SERIAL_NUMBER:
	case CKA_OWNER:
		return is_key ? NEED_OPTIONAL : NEED_REQUIRED;
	default:
		return is_part ? NEED_REQUIRED : NEED_OPTIONAL;
	}
}

static void add_wanted(const struct object_draft *draft, enum attribute_need need,
                       struct physical *template_)
{
	for (CK_ULONG i = 0; i < draft->wanted_count; i++)
		if (find_need(draft, draft->wanted[i].type) == need)
			set_attribute(template_, &draft->wanted[i]);
}

static CK_RV list_wanted(struct object_draft *draft)
{
	struct attribute_list list = object_list(draft->object), wanted;
	CK_RV rv = portable_make_template(&list, &wanted);
	if (rv == CKR_OK)
		rv = attributes_to_template(&wanted, &draft->wanted, &draft->wanted_count);

	attribute_list_finish(&wanted);
	return rv;
}

static CK_RV plan_required(struct object_draft *draft)
{
	const struct placement *placement = draft->placement;
	const Craton__Object *object = draft->object;
	struct plan_token token = seal_token(placement->domain);
	struct physical *template_ = &draft->accepted;
	CK_RV rv = CKR_OK;

	if (is_sealed_key(draft))
		rv = plan_opened_key(template_, &token, object);
	else if (object_class(object) == CKO_PUBLIC_KEY)
		plan_identity(template_, &token, object);
	else if (object_class(object) == CKO_DATA && object->sealed)
		rv = unseal_data_confirmed(placement->domain, placement->session, object,
		                           &draft->value);

	physical_set_flag(template_, CKA_TOKEN, false);
	add_wanted(draft, NEED_REQUIRED, template_);
	if (draft->value)
		set_attribute(template_,
		              &(CK_ATTRIBUTE){ CKA_VALUE, draft->value->data, draft->value->size });
	return rv;
}

/* ---- The session object */

/* Creates an object in the token from draft->object, with this template. The template is passed by
 * value, because the functions that load a key append attributes to it. */
static CK_RV create_object(struct object_draft *draft, struct physical template_,
                           CK_OBJECT_HANDLE *out)
{
	const struct placement *placement = draft->placement;
	CK_RV rv;

	if (is_sealed_key(draft))
		rv = seal_open_exact(placement->domain, placement->session, draft->object,
		                     &template_, out, &draft->is_padded);
	else if (object_class(draft->object) == CKO_PUBLIC_KEY)
		rv = load_public_key_as(placement->module, placement->session, draft->object,
		                        &template_, out);
	else
		rv = module_create_object(placement->module, placement->session, template_.list,
		                          template_.count, out);

	if (rv != CKR_OK)
		*out = 0;
	return rv;
}

/* Makes sure that the session key draft->handle is as sensitive and as unextractable as
 * draft->object demands. If necessary it clears CKA_EXTRACTABLE. Returns CKR_KEY_UNEXTRACTABLE if
 * the key still lacks its protection. This must happen before the key is copied to a token object.
 * Setting the flags in C_CopyObject would be too late, because SoftHSM writes the copy to disk
 * before it applies the template. */
static CK_RV guard_key(struct object_draft *draft)
{
	const struct placement *placement = draft->placement;
	CK_BBOOL no = CK_FALSE;
	CK_ATTRIBUTE unextractable = { CKA_EXTRACTABLE, &no, sizeof no };

	draft->is_guarded_late = !placement->module->traits.unwraps_sensitive;
	if (inspection_is_guarded(placement, draft->object, draft->handle))
		return CKR_OK;

	draft->is_guarded_late = true;
	CK_RV rv = placement->module->p11->C_SetAttributeValue(placement->session, draft->handle,
	                                                       &unextractable, 1);
	if (answer_is_transient(rv))
		return rv;
	if (!inspection_is_guarded(placement, draft->object, draft->handle))
		return CKR_KEY_UNEXTRACTABLE;
	return CKR_OK;
}

/* Clears CKA_DERIVE on the key in the token if draft->object, from which it was unwrapped, does not
 * have that flag. NSS sets it on every EC key that it unwraps, whatever the template says. */
static void correct_derivation(const struct object_draft *draft)
{
	CK_FUNCTION_LIST *p11 = draft->placement->module->p11;
	CK_BBOOL derives = CK_FALSE;
	CK_ATTRIBUTE flag = { CKA_DERIVE, &derives, sizeof derives };

	p11->C_GetAttributeValue(draft->placement->session, draft->handle, &flag, 1);
	if (derives && !object_flag(draft->object, CKA_DERIVE, false)) {
		derives = CK_FALSE;
		p11->C_SetAttributeValue(draft->placement->session, draft->handle, &flag, 1);
	}
}

/* Reads back each date of the template, and returns the token's code. SoftHSM accepts dates on a
 * private object, but then fails every call that reads them. Such a template must count as refused.
 */
static CK_RV check_dates(const struct object_draft *draft, const struct physical *template_)
{
	const struct placement *placement = draft->placement;
	CK_RV rv = CKR_OK;

	for (CK_ULONG i = 0; rv == CKR_OK && i < template_->count; i++) {
		CK_DATE date;
		CK_ATTRIBUTE attribute = { template_->list[i].type, &date, sizeof date };
		if (attribute_shape(attribute.type) == SHAPE_DATE)
			rv = placement->module->p11->C_GetAttributeValue(
				placement->session, draft->handle, &attribute, 1);
	}
	return rv;
}

/* Destroys the session object draft->handle, if there is one, and creates it again with this
 * template. Returns an error if the token refuses the template, or does not protect the key. */
static CK_RV try_template(struct object_draft *draft, struct physical template_)
{
	discard_object(draft);
	CK_RV rv = create_object(draft, template_, &draft->handle);

	/* The unwrap template of a trusted domain key demands CKA_EXTRACTABLE true. So retry with
	 * that value; guard_key clears it again below. */
	if (answer_is_refusal(rv) && is_sealed_key(draft) &&
	    draft->object->sealed->kind == SEAL_CLOSED) {
		physical_set_flag(&template_, CKA_EXTRACTABLE, true);
		rv = create_object(draft, template_, &draft->handle);
	}
	if (rv == CKR_OK)
		rv = check_dates(draft, &template_);
	if (rv != CKR_OK || !is_sealed_key(draft))
		return rv;

	correct_derivation(draft);
	return guard_key(draft);
}

/* Finds out which optional attributes the token accepts, by adding them to the template one at a
 * time. The resulting template is left in draft->accepted. */
static CK_RV try_each_attribute(struct object_draft *draft)
{
	CK_RV rv = try_template(draft, draft->accepted);

	for (CK_ULONG i = 0; rv == CKR_OK && i < draft->wanted_count; i++) {
		if (find_need(draft, draft->wanted[i].type) != NEED_OPTIONAL)
			continue;

		struct physical longer = draft->accepted;
		set_attribute(&longer, &draft->wanted[i]);
		rv = try_template(draft, longer);
		if (rv == CKR_OK)
			draft->accepted = longer;
		rv = answer_ignore_refusal(rv);
	}

	return rv == CKR_OK ? try_template(draft, draft->accepted) : rv;
}

CK_RV draft_make(const struct placement *placement, const Craton__Object *object,
                 struct object_draft *out)
{
	*out = (struct object_draft){ .placement = placement, .object = object };
	CK_RV rv = list_wanted(out);
	if (rv == CKR_OK)
		rv = plan_required(out);
	if (rv != CKR_OK)
		return rv;

	struct physical whole = out->accepted;
	add_wanted(out, NEED_OPTIONAL, &whole);
	rv = try_template(out, whole);
	if (answer_is_refusal(rv)) {
		rv = try_each_attribute(out);
		out->is_untried = answer_is_refusal(rv) && object_class(object) == CKO_CERTIFICATE;
		if (!out->is_untried)
			return rv;
		rv = CKR_OK;
	}

	out->accepted = whole;
	return rv;
}

/* ---- The token object */

/* Adds the attributes that only the stored object gets: CKA_ID, CKA_TOKEN and the locks. Bit i of
 * `mask` sets the flag locks[i] to false. */
static void plan_storage(const struct object_draft *draft, unsigned mask,
                         struct physical *template_)
{
	if (attribute_bytes(object_get(draft->object, CKA_ID)).size)
		physical_from(template_, draft->object, CKA_ID);

	physical_set_flag(template_, CKA_TOKEN, true);
	for (size_t i = 0; i < COUNT(locks); i++)
		if (mask & 1u << i)
			physical_flag(template_, locks[i], false);
}

static CK_RV store_by_copying(struct object_draft *draft, unsigned mask, CK_OBJECT_HANDLE *out)
{
	const struct placement *placement = draft->placement;
	struct physical changes = { .count = 0 };

	plan_storage(draft, mask, &changes);
	return module_copy_object(placement->module, placement->session,
	                          object_class(draft->object), draft->handle, changes.list,
	                          changes.count, out);
}

/* Creates the token object. Bit i of `mask` sets the flag locks[i], such as CKA_MODIFIABLE, to
 * false. A private or secret key is copied from the session object draft->handle. If the token
 * refuses that, the key is unwrapped again as a token object, unless it would then be unprotected
 * for a moment. Other objects are created from the template. */
static CK_RV store_with_locks(struct object_draft *draft, unsigned mask, CK_OBJECT_HANDLE *out)
{
	if (is_sealed_key(draft)) {
		CK_RV rv = store_by_copying(draft, mask, out);
		if (!answer_is_refusal(rv) || draft->is_guarded_late)
			return rv;
	}

	struct physical template_ = draft->accepted;
	plan_storage(draft, mask, &template_);
	return create_object(draft, template_, out);
}

static CK_RV store_with_most_locks(struct object_draft *draft, CK_OBJECT_HANDLE *out)
{
	unsigned wanted = 0;
	for (size_t i = 0; i < COUNT(locks); i++)
		if (!object_flag(draft->object, locks[i], true))
			wanted |= 1u << i;

	/* `wanted` has a bit for each of CKA_COPYABLE, CKA_DESTROYABLE and CKA_MODIFIABLE that
	 * should be false. Try all of them first. While the token refuses, go through the subsets
	 * in descending order, which gives up the least important flag first. */
	for (unsigned mask = wanted;; mask = (mask - 1) & wanted) {
		CK_RV rv = store_with_locks(draft, mask, out);
		if (!answer_is_refusal(rv) || !mask)
			return rv;
	}
}

/* Returns the template `whole` without the attribute at `index`, if that one is optional. An
 * `index` equal to whole->count removes all optional attributes. Boolean attributes always stay,
 * because the token's default could permit a use. */
static struct physical shorten_template(const struct object_draft *draft,
                                        const struct physical *whole, CK_ULONG index)
{
	struct physical shorter = *whole;
	shorter.count = 0;

	for (CK_ULONG i = 0; i < whole->count; i++) {
		CK_ATTRIBUTE_TYPE type = whole->list[i].type;
		bool is_optional = find_need(draft, type) == NEED_OPTIONAL &&
		                   attribute_shape(type) != SHAPE_BOOL &&
		                   object_get(draft->object, type);
		if (!is_optional || (index != i && index != whole->count))
			shorter.list[shorter.count++] = whole->list[i];
	}
	return shorter;
}

/* Creates the token object, with as many attributes as the token accepts. NSS accepts some
 * attributes on a session object that its database cannot store. So after a refusal, each optional
 * attribute is left out in turn, and finally all of them. */
CK_RV draft_store(struct object_draft *draft, CK_OBJECT_HANDLE *out)
{
	const struct physical whole = draft->accepted;
	CK_RV rv = store_with_most_locks(draft, out);

	for (CK_ULONG i = 0; answer_is_refusal(rv) && i <= whole.count; i++) {
		draft->accepted = shorten_template(draft, &whole, i);
		if (draft->accepted.count < whole.count &&
		    (draft->is_untried || try_template(draft, draft->accepted) == CKR_OK))
			rv = store_with_most_locks(draft, out);
	}
	return rv;
}

void draft_finish(struct object_draft *draft)
{
	discard_object(draft);
	secret_destroy(draft->value);
	free(draft->wanted);
}
