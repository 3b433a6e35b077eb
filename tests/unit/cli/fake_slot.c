#include "tests/unit/cli/fake_slot.h"
#include <assert.h>
#include <dlfcn.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>

#define GCM_IV_SIZE 12

struct fake_slot *fake_slot;
CK_FUNCTION_LIST fake_slot_functions;
static CK_OBJECT_HANDLE found[FAKE_OBJECTS_MAX], cipher_key;
static size_t found_count;
static CK_MECHANISM cipher;

/* ---- objects */

void fake_slot_reset(void)
{
	Dl_info self;
	if (fake_slot)
		munmap(fake_slot, sizeof *fake_slot);
	fake_slot = mmap(NULL, sizeof *fake_slot, PROT_READ | PROT_WRITE,
	                 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (fake_slot == MAP_FAILED || !dladdr(&found_count, &self))
		abort();
	fake_slot->manufacturer = "Craton";
	fake_slot->change_refusal = CKR_DEVICE_ERROR;
	fake_slot_functions = fake_slot_defaults;
	setenv("CRATON_MODULE", self.dli_fname, 1);
}

const struct fake_attribute *fake_slot_get(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < fake_slot->objects[object].count; i++)
		if (fake_slot->objects[object].attributes[i].type == type)
			return &fake_slot->objects[object].attributes[i];
	return NULL;
}

int fake_slot_flag(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type)
{
	const struct fake_attribute *attribute = fake_slot_get(object, type);
	return attribute ? attribute->value[0] : -1;
}

void fake_slot_set(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, const void *value, size_t size)
{
	struct fake_object *stored = &fake_slot->objects[object];
	size_t i = 0;
	while (i < stored->count && stored->attributes[i].type != type)
		i++;
	assert(i < FAKE_ATTRIBUTES_MAX && size <= FAKE_VALUE_SIZE_MAX);
	stored->count += i == stored->count;
	stored->attributes[i] = (struct fake_attribute){ .type = type, .size = size };
	if (size)
		memcpy(stored->attributes[i].value, value, size);
}

static void apply_template(CK_OBJECT_HANDLE object, const CK_ATTRIBUTE *template, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const CK_ATTRIBUTE *inner = template[i].pValue;
		CK_ATTRIBUTE_TYPE type = template[i].type;
		if (type != CKA_WRAP_TEMPLATE && type != CKA_UNWRAP_TEMPLATE) {
			fake_slot_set(object, type, template[i].pValue, template[i].ulValueLen);
			continue;
		}

		for (size_t k = 0; k < template[i].ulValueLen / sizeof *inner; k++)
			fake_slot_set(object,
			              type == CKA_WRAP_TEMPLATE ? FAKE_WRAPS_ONLY(inner[k].type)
			                                        : FAKE_UNWRAPS_WITH(inner[k].type),
			              inner[k].pValue, inner[k].ulValueLen);
	}
}

CK_OBJECT_HANDLE fake_slot_add(CK_SESSION_HANDLE session, const CK_ATTRIBUTE *template,
                               size_t count)
{
	char unique_id[33];
	CK_OBJECT_HANDLE object = ++fake_slot->count;
	assert(object <= FAKE_OBJECTS_MAX);
	fake_slot->objects[object].session = session;
	fake_slot->objects[object].backup_state = fake_slot->new_backup_state;
	apply_template(object, template, count);
	fake_slot_set(object, CKA_UNIQUE_ID, unique_id,
	              (size_t)snprintf(unique_id, sizeof unique_id, "%032lx", object));
	return object;
}

void fake_slot_back_up(void)
{
	for (CK_OBJECT_HANDLE handle = 1; handle <= fake_slot->count; handle++) {
		struct fake_object *object = &fake_slot->objects[handle];
		object->second_backup_state = (CK_BYTE)object->backup_state;
		object->backup_state = CK_CRATON_BACKUP_HAS;
	}
	fake_slot->new_backup_state = CK_CRATON_BACKUP_LACKS;
}

size_t fake_slot_count_stored(void)
{
	size_t count = 0;
	for (CK_OBJECT_HANDLE object = 1; object <= fake_slot->count; object++)
		count += !fake_slot->objects[object].is_destroyed &&
		         fake_slot_flag(object, CKA_TOKEN) == CK_TRUE;
	return count;
}

static bool admit_change(void)
{
	if (fake_slot->changes_until_failure == 1)
		return false;
	fake_slot->changes_until_failure -= fake_slot->changes_until_failure > 0;
	return true;
}

static bool has_flag(const CK_ATTRIBUTE *template, size_t count, CK_ATTRIBUTE_TYPE type)
{
	for (size_t i = 0; i < count; i++)
		if (template[i].type == type)
			return *(const CK_BBOOL *)template[i].pValue;
	return false;
}

static CK_RV create_object(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count,
                           CK_OBJECT_HANDLE *out)
{
	if (!admit_change())
		return fake_slot->change_refusal;
	if (fake_slot->storing_refusal && has_flag(template, count, CKA_TOKEN) &&
	    has_flag(template, count, CKA_SENSITIVE))
		return fake_slot->storing_refusal;

	*out = fake_slot_add(session, template, count);
	const struct fake_attribute *value = fake_slot_get(*out, CKA_VALUE);
	if (value && fake_slot_flag(*out, CKA_CLASS) == CKO_SECRET_KEY)
		fake_slot_set(*out, CKA_CHECK_VALUE, value->value, 3);
	return CKR_OK;
}

static CK_RV copy_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *template,
                         CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	if (fake_slot->storing_refusal)
		return fake_slot->storing_refusal;

	CK_RV rv = create_object(session, NULL, 0, out);
	if (rv != CKR_OK)
		return rv;
	fake_slot->objects[*out] = fake_slot->objects[object];
	fake_slot->objects[*out].backup_state = fake_slot->new_backup_state;
	apply_template(*out, template, count);
	return CKR_OK;
}

static CK_RV destroy_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	if (session != fake_slot->objects[object].session || !admit_change())
		return fake_slot->change_refusal;
	fake_slot->objects[object].is_destroyed = true;
	return CKR_OK;
}

static CK_RV set_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                            CK_ATTRIBUTE *template, CK_ULONG count)
{
	if (fake_slot_flag(object, CKA_MODIFIABLE) == CK_FALSE)
		return CKR_ACTION_PROHIBITED;
	for (size_t i = 0; i < count; i++)
		if (template[i].type == CKA_WRAP_WITH_TRUSTED &&
		    fake_slot_flag(object, CKA_WRAP_WITH_TRUSTED) == CK_TRUE)
			return CKR_ATTRIBUTE_READ_ONLY;
	if (session != fake_slot->objects[object].session || !admit_change())
		return fake_slot->change_refusal;
	if (fake_slot->objects[object].backup_state == CK_CRATON_BACKUP_HAS)
		fake_slot->objects[object].backup_state = CK_CRATON_BACKUP_OLDER;
	if (fake_slot->objects[object].second_backup_state == CK_CRATON_BACKUP_HAS)
		fake_slot->objects[object].second_backup_state = CK_CRATON_BACKUP_OLDER;
	apply_template(object, template, count);
	return CKR_OK;
}

/* Returns false unless `wanted` is an attribute that is not stored as it is read. */
static bool read_computed(CK_OBJECT_HANDLE object, CK_ATTRIBUTE *wanted)
{
	if (wanted->type == CKA_CRATON_SECOND_BACKUP) {
		*(CK_BYTE *)wanted->pValue = fake_slot->objects[object].second_backup_state;
		return true;
	}

	const struct fake_attribute *id = fake_slot_get(object, FAKE_UNWRAPS_WITH(CKA_ID));
	CK_ATTRIBUTE *inner = wanted->pValue;
	if (wanted->type != CKA_UNWRAP_TEMPLATE || !inner || !id || id->size != inner->ulValueLen)
		return false;

	memcpy(inner->pValue, id->value, id->size);
	return true;
}

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                            CK_ATTRIBUTE *template, CK_ULONG count)
{
	CK_RV rv = CKR_OK;
	(void)session;
	for (CK_ATTRIBUTE *wanted = template; wanted < template + count; wanted++) {
		if (read_computed(object, wanted))
			continue;

		const struct fake_attribute *stored = fake_slot_get(object, wanted->type);
		bool fits = stored && (!wanted->pValue || stored->size <= wanted->ulValueLen);
		if (fits && wanted->pValue)
			memcpy(wanted->pValue, stored->value, stored->size);
		wanted->ulValueLen = fits ? stored->size : CK_UNAVAILABLE_INFORMATION;
		rv = fits ? rv : stored ? CKR_BUFFER_TOO_SMALL : CKR_ATTRIBUTE_TYPE_INVALID;
	}
	if (fake_slot->next_label && count && !template->pValue) {
		fake_slot_set(object, CKA_LABEL, fake_slot->next_label,
		              strlen(fake_slot->next_label));
		fake_slot->next_label = NULL;
	}
	return rv;
}

static bool has_attributes(CK_OBJECT_HANDLE object, const CK_ATTRIBUTE *template, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct fake_attribute *stored = fake_slot_get(object, template[i].type);
		if (!stored || stored->size != template[i].ulValueLen ||
		    (stored->size && memcmp(stored->value, template[i].pValue, stored->size) != 0))
			return false;
	}
	return true;
}

static CK_RV begin_search(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count)
{
	found_count = 0;
	for (CK_OBJECT_HANDLE object = 1; object <= fake_slot->count; object++)
		if (fake_slot->objects[object].session == session &&
		    !fake_slot->objects[object].is_destroyed &&
		    has_attributes(object, template, count))
			found[found_count++] = object;
	return CKR_OK;
}

static CK_RV continue_search(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *out, CK_ULONG count_max,
                             CK_ULONG *count)
{
	(void)session;
	assert(found_count <= count_max);
	memcpy(out, found, found_count * sizeof *found);
	*count = found_count;
	found_count = 0;
	return CKR_OK;
}

static CK_RV end_search(CK_SESSION_HANDLE session)
{
	return session ? CKR_OK : CKR_SESSION_HANDLE_INVALID;
}

/* ---- keys */

static void set_random(CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type, size_t size)
{
	uint8_t value[FAKE_KEY_SIZE];
	if (getrandom(value, size, 0) != (ssize_t)size)
		abort();
	fake_slot_set(key, type, value, size);
}

static void mark_generated(CK_OBJECT_HANDLE key, CK_OBJECT_CLASS class, CK_KEY_TYPE type)
{
	fake_slot_set(key, CKA_CLASS, &class, sizeof class);
	fake_slot_set(key, CKA_KEY_TYPE, &type, sizeof type);
	fake_slot_set(key, CKA_LOCAL, &(CK_BBOOL){ CK_TRUE }, 1);
	fake_slot_set(key, CKA_ALWAYS_SENSITIVE,
	              &(CK_BBOOL){ fake_slot_flag(key, CKA_SENSITIVE) == CK_TRUE }, 1);
	fake_slot_set(key, CKA_NEVER_EXTRACTABLE,
	              &(CK_BBOOL){ fake_slot_flag(key, CKA_EXTRACTABLE) == CK_FALSE }, 1);
}

static CK_RV generate_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                          CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	CK_RV rv = create_object(session, template, count, out);
	if (rv != CKR_OK)
		return rv;
	mark_generated(*out, CKO_SECRET_KEY,
	               mechanism->mechanism == CKM_AES_KEY_GEN ? CKK_AES : CKK_GENERIC_SECRET);
	set_random(*out, CKA_VALUE, FAKE_KEY_SIZE);
	return CKR_OK;
}

/* Always of the type RSA, with a made-up modulus. */
static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                           CK_ATTRIBUTE *public_template, CK_ULONG public_count,
                           CK_ATTRIBUTE *private_template, CK_ULONG private_count,
                           CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	if (mechanism->mechanism != CKM_RSA_PKCS_KEY_PAIR_GEN ||
	    create_object(session, public_template, public_count, public_key) != CKR_OK)
		return CKR_DEVICE_ERROR;
	*private_key = fake_slot_add(session, private_template, private_count);
	mark_generated(*public_key, CKO_PUBLIC_KEY, CKK_RSA);
	mark_generated(*private_key, CKO_PRIVATE_KEY, CKK_RSA);
	for (CK_OBJECT_HANDLE key = *public_key; key <= *private_key; key++) {
		fake_slot_set(key, CKA_MODULUS, private_key, sizeof *private_key);
		fake_slot_set(key, CKA_PUBLIC_EXPONENT, "\1\0\1", 3);
	}
	return CKR_OK;
}

#define KEY_WRAP_OVERHEAD 8

/* The key's value, and zeros up to the size of the wrapping key's modulus. */
static CK_RV wrap_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                      CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE *out,
                      CK_ULONG *size)
{
	const struct fake_attribute *modulus = fake_slot_get(wrapping_key, CKA_MODULUS);
	(void)session;
	if (fake_slot_flag(key, CKA_EXTRACTABLE) != CK_TRUE ||
	    (modulus && mechanism->mechanism != CKM_RSA_PKCS_OAEP))
		return CKR_KEY_UNEXTRACTABLE;
	size_t least = modulus ? FAKE_KEY_SIZE : FAKE_KEY_SIZE + KEY_WRAP_OVERHEAD;
	*size = (modulus && modulus->size > least ? modulus->size : least) -
	        fake_slot->shortens_wrapped_keys;
	memcpy(out, fake_slot_get(key, CKA_VALUE)->value, *size);
	return CKR_OK;
}

static CK_RV unwrap_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                        CK_OBJECT_HANDLE unwrapping_key, CK_BYTE *wrapped, CK_ULONG size,
                        CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *out)
{
	if (mechanism->mechanism != CKM_RSA_PKCS_OAEP)
		size -= KEY_WRAP_OVERHEAD;
	CK_RV rv = fake_slot_flag(unwrapping_key, CKA_UNWRAP) == CK_TRUE
	                   ? create_object(session, template, count, out)
	                   : CKR_KEY_FUNCTION_NOT_PERMITTED;
	if (rv == CKR_OK)
		fake_slot_set(*out, CKA_VALUE, wrapped, size);
	return rv;
}

/* ---- AES-256 */

static CK_RV begin_decryption(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                              CK_OBJECT_HANDLE key)
{
	(void)session;
	cipher = *mechanism;
	cipher_key = key;
	return fake_slot_flag(key, CKA_DECRYPT) == CK_TRUE ? CKR_OK
	                                                   : CKR_KEY_FUNCTION_NOT_PERMITTED;
}

static CK_RV begin_encryption(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                              CK_OBJECT_HANDLE key)
{
	static const uint8_t zeros[GCM_IV_SIZE];
	CK_GCM_PARAMS *gcm = mechanism->pParameter;
	begin_decryption(session, mechanism, key);
	if (fake_slot->iv != FAKE_IV_GIVEN && memcmp(gcm->pIv, zeros, sizeof zeros) != 0)
		return CKR_MECHANISM_PARAM_INVALID;
	if (fake_slot->iv == FAKE_IV_OWN)
		memset(gcm->pIv, 0x5a, GCM_IV_SIZE);
	return fake_slot_flag(key, CKA_ENCRYPT) == CK_TRUE ? CKR_OK
	                                                   : CKR_KEY_FUNCTION_NOT_PERMITTED;
}

static CK_RV run_cipher(bool encrypts, CK_BYTE *in, CK_ULONG in_size, CK_BYTE *out,
                        CK_ULONG *out_size)
{
	const CK_GCM_PARAMS *gcm = cipher.mechanism == CKM_AES_GCM ? cipher.pParameter : NULL;
	int tag_size = gcm ? (int)gcm->ulTagBits / 8 : 0,
	    text_size = (int)in_size - (encrypts ? 0 : tag_size), size = 0, last = 0;
	EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
	bool is_done =
		EVP_CipherInit(context, gcm ? EVP_aes_256_gcm() : EVP_aes_256_cbc(),
	                       fake_slot_get(cipher_key, CKA_VALUE)->value,
	                       gcm ? gcm->pIv : cipher.pParameter, encrypts) &&
		(!gcm || !gcm->ulAADLen ||
	         EVP_CipherUpdate(context, NULL, &size, gcm->pAAD, (int)gcm->ulAADLen)) &&
		(!gcm || encrypts ||
	         EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, tag_size, in + text_size)) &&
		EVP_CipherUpdate(context, out, &size, in, text_size) &&
		EVP_CipherFinal(context, out + size, &last) &&
		(!encrypts ||
	         EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, tag_size, out + size));
	EVP_CIPHER_CTX_free(context);
	*out_size = (CK_ULONG)size + (CK_ULONG)last + (CK_ULONG)(encrypts ? tag_size : 0);
	return is_done ? CKR_OK : CKR_ENCRYPTED_DATA_INVALID;
}

static CK_RV encrypt_data(CK_SESSION_HANDLE session, CK_BYTE *in, CK_ULONG in_size, CK_BYTE *out,
                          CK_ULONG *out_size)
{
	(void)session;
	return run_cipher(true, in, in_size, out, out_size);
}

static CK_RV decrypt_data(CK_SESSION_HANDLE session, CK_BYTE *in, CK_ULONG in_size, CK_BYTE *out,
                          CK_ULONG *out_size)
{
	(void)session;
	CK_RV rv = run_cipher(false, in, in_size, out, out_size);
	out[0] ^= fake_slot->garbles_plaintext;
	return rv;
}

/* ---- the module */

static CK_RV initialise_module(void *arguments)
{
	(void)arguments;
	return CKR_OK;
}

static CK_RV finalise_module(void *reserved)
{
	(void)reserved;
	for (CK_OBJECT_HANDLE object = 1; object <= fake_slot->count; object++)
		fake_slot->objects[object].is_destroyed |= fake_slot_flag(object, CKA_TOKEN) !=
		                                           CK_TRUE;
	return CKR_OK;
}

static bool has_told_manufacturer;

static CK_RV get_info(CK_INFO *info)
{
	has_told_manufacturer = true;
	memset(info, ' ', sizeof *info);
	memcpy(info->manufacturerID, fake_slot->manufacturer, strlen(fake_slot->manufacturer));
	return CKR_OK;
}

static CK_RV get_slot_info(CK_SLOT_ID slot, CK_SLOT_INFO *info)
{
	(void)slot;
	*info = (CK_SLOT_INFO){ .flags = CKF_TOKEN_PRESENT };
	return CKR_OK;
}

static CK_RV list_slots(CK_BBOOL has_token, CK_SLOT_ID *slots, CK_ULONG *count)
{
	(void)has_token;
	*count = fake_slot->has_two_sources ? 2 : 1;
	for (CK_ULONG i = 0; slots && i < *count; i++)
		slots[i] = i + 1;
	return CKR_OK;
}

static CK_RV get_token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
	memset(info, ' ', sizeof *info);
	info->label[0] = info->serialNumber[0] = (unsigned char)('0' + slot);

	/* A command opens another token after its login to the slot. */
	if (fake_slot->has_source && fake_slot->logins[FAKE_SLOT])
		info->serialNumber[0] = 'S';
	info->flags = CKF_TOKEN_INITIALIZED;
	return CKR_OK;
}

static CK_RV close_session(CK_SESSION_HANDLE)
{
	return CKR_OK;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *application, CK_NOTIFY notify,
                          CK_SESSION_HANDLE *out)
{
	(void)slot, (void)application, (void)notify;
	*out = flags & CKF_RW_SESSION ? FAKE_SLOT : FAKE_SOURCE;
	return CKR_OK;
}

static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_BYTE *pin, CK_ULONG size)
{
	fake_slot->logins[session]++;
	return user == CKU_USER && size == strlen("1234") && memcmp(pin, "1234", size) == 0
	               ? CKR_OK
	               : CKR_PIN_INCORRECT;
}

const CK_FUNCTION_LIST fake_slot_defaults = {
	.C_Initialize = initialise_module,
	.C_Finalize = finalise_module,
	.C_GetInfo = get_info,
	.C_GetSlotList = list_slots,
	.C_GetSlotInfo = get_slot_info,
	.C_GetTokenInfo = get_token_info,
	.C_OpenSession = open_session,
	.C_CloseSession = close_session,
	.C_Login = log_in,
	.C_CreateObject = create_object,
	.C_CopyObject = copy_object,
	.C_DestroyObject = destroy_object,
	.C_GetAttributeValue = get_attributes,
	.C_SetAttributeValue = set_attributes,
	.C_FindObjectsInit = begin_search,
	.C_FindObjects = continue_search,
	.C_FindObjectsFinal = end_search,
	.C_GenerateKey = generate_key,
	.C_GenerateKeyPair = generate_pair,
	.C_WrapKey = wrap_key,
	.C_UnwrapKey = unwrap_key,
	.C_EncryptInit = begin_encryption,
	.C_Encrypt = encrypt_data,
	.C_DecryptInit = begin_decryption,
	.C_Decrypt = decrypt_data,
};

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **out)
{
	*out = &fake_slot_functions;
	return CKR_OK;
}

/* ---- the vendor interface */

static CK_RV synchronize_view(CK_SESSION_HANDLE session, CK_BBOOL waits)
{
	(void)session;
	fake_slot->barriers[waits != CK_FALSE]++;
	return fake_slot->is_stale ? CKR_CRATON_NOT_CURRENT : CKR_OK;
}

static CK_RV get_backup_state(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ULONG *state)
{
	if (fake_slot->hides_backup_state)
		return CKR_DEVICE_ERROR;
	if (!object || object > fake_slot->count || session != fake_slot->objects[object].session ||
	    fake_slot->objects[object].is_destroyed)
		return CKR_OBJECT_HANDLE_INVALID;
	*state = fake_slot->objects[object].backup_state;
	return CKR_OK;
}

static CK_RV get_pin_generation(CK_SESSION_HANDLE session, CK_ULONG *generation)
{
	(void)session;
	*generation = 0;
	return CKR_OK;
}

static CK_RV destroy_revision(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ULONG revision)
{
	if (revision && revision != fake_slot->kmip_revision)
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return destroy_object(session, object);
}

static CK_RV record_export(CK_SESSION_HANDLE, CK_OBJECT_HANDLE, const char *)
{
	return CKR_CRATON_NOT_RECORDED;
}

static CK_RV get_exposure(CK_SESSION_HANDLE, CK_ULONG *exposure)
{
	*exposure = CK_CRATON_EXPOSURE_UNKNOWN;
	return CKR_OK;
}

static CK_RV list_destroyed(CK_SESSION_HANDLE, void (*)(void *, const CK_BYTE *), void *)
{
	return CKR_OK;
}

CK_RV C_GetInterface(CK_UTF8CHAR_PTR name, CK_VERSION_PTR version, CK_INTERFACE_PTR_PTR out,
                     CK_FLAGS flags)
{
	static char vendor_name[] = CRATON_INTERFACE_NAME;
	static struct craton_functions functions = { .synchronize = synchronize_view,
		                                     .get_backup_state = get_backup_state,
		                                     .get_pin_generation = get_pin_generation,
		                                     .destroy_kmip_object = destroy_revision,
		                                     .record_export = record_export,
		                                     .get_exposure = get_exposure,
		                                     .list_destroyed = list_destroyed };
	static CK_INTERFACE interface = { vendor_name, &functions, 0 };
	bool is_other_maker = fake_slot->has_source && !has_told_manufacturer;
	has_told_manufacturer = false;
	functions.version = (CK_VERSION){ 1, fake_slot->has_earlier_interface ? 1 : 3 };

	if (fake_slot->lacks_interface || is_other_maker || !name ||
	    strcmp((const char *)name, vendor_name) != 0 || flags ||
	    (version && version->major != 1))
		return CKR_FUNCTION_FAILED;
	*out = &interface;
	return CKR_OK;
}
