#include "tests/fault/token/other_key.h"
#include "common/base/array.h"
#include <stdbool.h>
#include <string.h>

#define VALUE_MAX 8192
#define CONSTANT_BYTE 0x5b
#define P256_SIZE 32

static const CK_ATTRIBUTE_TYPE copied[] = {
	CKA_CLASS,
	CKA_KEY_TYPE,
	CKA_TOKEN,
	CKA_PRIVATE,
	CKA_LABEL,
	CKA_ID,
	CKA_MODIFIABLE,
	CKA_COPYABLE,
	CKA_SENSITIVE,
	CKA_EXTRACTABLE,
	CKA_WRAP_WITH_TRUSTED,
	CKA_ENCRYPT,
	CKA_DECRYPT,
	CKA_SIGN,
	CKA_VERIFY,
	CKA_WRAP,
	CKA_UNWRAP,
	CKA_DERIVE,
};

static CK_BYTE p256[] = { 0x06, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7 };

/* The public key for a private value that consists of CONSTANT_BYTE. */
static CK_BYTE constant_point[] = {
	0x04, 0x41, 0x04, 0x1d, 0x44, 0x85, 0xbe, 0xa8, 0x96, 0x59, 0x21, 0xea, 0xf9, 0xee,
	0x80, 0xa3, 0x1b, 0xf6, 0x84, 0x43, 0xae, 0x2c, 0xf3, 0x53, 0xaf, 0x12, 0xc8, 0xcf,
	0x86, 0xfd, 0x78, 0x09, 0x2f, 0xe9, 0xc5, 0x82, 0x3a, 0xe7, 0x5f, 0x47, 0xb0, 0x62,
	0x8b, 0x8b, 0x18, 0xd4, 0x25, 0xc4, 0x24, 0xa4, 0xcb, 0xa8, 0xd7, 0xa4, 0x9d, 0x8a,
	0x96, 0x35, 0xff, 0x1b, 0x02, 0x5f, 0x00, 0x23, 0x5d, 0xa6, 0x06,
};

struct other_template {
	CK_ATTRIBUTE list[COUNT(copied) + 2];
	CK_ULONG values[COUNT(copied)][32];
	CK_ULONG count;
};

/* Returns the value's size, or 0 if it cannot be read. */
static CK_ULONG read_attribute(const struct model_key *model, CK_ATTRIBUTE_TYPE type, void *value,
                               CK_ULONG capacity)
{
	CK_ATTRIBUTE attribute = { type, value, capacity };
	if (model->p11->C_GetAttributeValue(model->session, model->handle, &attribute, 1) != CKR_OK)
		return 0;
	return attribute.ulValueLen;
}

static CK_ULONG read_number(const struct model_key *model, CK_ATTRIBUTE_TYPE type)
{
	CK_ULONG number = 0;
	read_attribute(model, type, &number, sizeof number);
	return number;
}

static void copy_attributes(const struct model_key *model, struct other_template *template)
{
	template->count = 0;
	for (size_t i = 0; i < COUNT(copied); i++) {
		void *value = template->values[i];
		CK_ULONG size = read_attribute(model, copied[i], value, sizeof template->values[i]);
		if (size)
			template->list[template->count++] = (CK_ATTRIBUTE){ copied[i], value,
				                                            size };
	}
}

static CK_OBJECT_HANDLE create_key(const struct model_key *model, CK_ATTRIBUTE value)
{
	struct other_template template;
	copy_attributes(model, &template);
	template.list[template.count++] = value;
	if (read_number(model, CKA_KEY_TYPE) == CKK_EC)
		template.list[template.count++] = (CK_ATTRIBUTE){ CKA_EC_PARAMS, p256,
			                                          sizeof p256 };

	CK_OBJECT_HANDLE key;
	CK_RV rv = model->p11->C_CreateObject(model->session, template.list, template.count, &key);
	return rv == CKR_OK ? key : CK_INVALID_HANDLE;
}

static CK_ULONG find_secret_size(const struct model_key *model)
{
	CK_ULONG size = read_number(model, CKA_VALUE_LEN);
	if (!size)
		size = model->size;
	return size && size <= VALUE_MAX ? size : 32;
}

static CK_OBJECT_HANDLE create_other_secret(const struct model_key *model)
{
	CK_BYTE value[VALUE_MAX];
	CK_ULONG size = read_attribute(model, CKA_VALUE, value, sizeof value);
	if (size) {
		value[size - 1] ^= 4;
	} else {
		size = find_secret_size(model);
		model->p11->C_GenerateRandom(model->session, value, size);
	}
	return create_key(model, (CK_ATTRIBUTE){ CKA_VALUE, value, size });
}

static CK_OBJECT_HANDLE generate_other_private(const struct model_key *model)
{
	CK_BYTE value[VALUE_MAX];
	CK_ULONG bits = 8 * read_attribute(model, CKA_MODULUS, value, sizeof value);
	CK_ATTRIBUTE shape = { CKA_MODULUS_BITS, &bits, sizeof bits };
	CK_MECHANISM mechanism = { .mechanism = CKM_RSA_PKCS_KEY_PAIR_GEN };
	if (!bits) {
		bool is_ec = read_number(model, CKA_KEY_TYPE) == CKK_EC;
		CK_ULONG size = read_attribute(model, CKA_EC_PARAMS, value, sizeof value);
		shape = (CK_ATTRIBUTE){ CKA_EC_PARAMS, value, size };
		mechanism.mechanism = is_ec ? CKM_EC_KEY_PAIR_GEN : CKM_EC_EDWARDS_KEY_PAIR_GEN;
	}

	struct other_template template;
	CK_OBJECT_HANDLE public_key, private_key;
	copy_attributes(model, &template);
	if (model->p11->C_GenerateKeyPair(model->session, &mechanism, &shape, 1, template.list,
	                                  template.count, &public_key, &private_key) != CKR_OK)
		return CK_INVALID_HANDLE;

	model->p11->C_DestroyObject(model->session, public_key);
	return private_key;
}

CK_OBJECT_HANDLE other_key_create(const struct model_key *model)
{
	switch (read_number(model, CKA_CLASS)) {
	case CKO_SECRET_KEY:
		return create_other_secret(model);
	case CKO_PRIVATE_KEY:
		return generate_other_private(model);
	default:
		return CK_INVALID_HANDLE;
	}
}

static bool is_p256(const struct model_key *model)
{
	CK_BYTE curve[sizeof p256];
	return read_attribute(model, CKA_EC_PARAMS, curve, sizeof curve) == sizeof curve &&
	       memcmp(curve, p256, sizeof curve) == 0;
}

CK_OBJECT_HANDLE other_key_create_constant(const struct model_key *model)
{
	CK_BYTE value[VALUE_MAX];
	memset(value, CONSTANT_BYTE, sizeof value);

	CK_OBJECT_CLASS class = read_number(model, CKA_CLASS);
	if (class == CKO_SECRET_KEY)
		return create_key(model,
		                  (CK_ATTRIBUTE){ CKA_VALUE, value, find_secret_size(model) });
	if (!is_p256(model))
		return CK_INVALID_HANDLE;
	if (class == CKO_PRIVATE_KEY)
		return create_key(model, (CK_ATTRIBUTE){ CKA_VALUE, value, P256_SIZE });
	return create_key(model,
	                  (CK_ATTRIBUTE){ CKA_EC_POINT, constant_point, sizeof constant_point });
}
