#include "tests/unit/kmip/fake_slot.h"
#include "tests/unit/kmip/fake_pairs.h"
#include "common/cryptoki/cryptoki3.h"
#include "common/cryptoki/attribute/attribute_match.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/kmip_head.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct fake_slot fake;
struct service_settings fake_settings;

static CK_OBJECT_HANDLE found[FAKE_OBJECTS_MAX];
static CK_ULONG found_count;
static size_t tag_size;
static bool uses_private_key;

static void run_once(void (**hook)(void))
{
	void (*function)(void) = *hook;
	*hook = NULL;
	if (function)
		function();
}

/* ---- sessions */

static CK_RV get_slot_list(CK_BBOOL is_present, CK_SLOT_ID *slots, CK_ULONG *count)
{
	(void)is_present;
	*count = 1;
	if (slots)
		*slots = 1;
	return CKR_OK;
}

static CK_RV open_session(CK_SLOT_ID slot, CK_FLAGS flags, void *context, CK_NOTIFY notify,
                          CK_SESSION_HANDLE *session)
{
	(void)flags, (void)context, (void)notify;
	*session = slot;
	return CKR_OK;
}

static CK_RV accept_session(CK_SESSION_HANDLE session)
{
	return session ? CKR_OK : CKR_SESSION_HANDLE_INVALID;
}

static CK_RV get_session_info(CK_SESSION_HANDLE session, CK_SESSION_INFO *info)
{
	info->state = fake.is_logged_in ? CKS_RW_USER_FUNCTIONS : CKS_RW_PUBLIC_SESSION;
	return accept_session(session);
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the type of C_Login */
static CK_RV log_in(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR *pin, CK_ULONG size)
{
	(void)session, (void)user;
	fake.logins++;
	fake.is_logged_in = bytes_equal((struct bytes){ pin, size },
	                                (struct bytes){ FAKE_PIN, strlen(FAKE_PIN) });
	return fake.is_logged_in ? CKR_OK : CKR_PIN_INCORRECT;
}

static CK_RV synchronize_view(CK_SESSION_HANDLE session, CK_BBOOL waits)
{
	(void)session, (void)waits;
	fake.barriers++;
	return fake.lacks_majority ? CKR_CRATON_NOT_CURRENT : CKR_OK;
}

static CK_RV get_pin_generation(CK_SESSION_HANDLE session, CK_ULONG *generation)
{
	*generation = fake.pin_generation;
	return accept_session(session);
}

static CK_RV set_kmip_client(CK_SESSION_HANDLE session, const char *, const char *)
{
	return accept_session(session);
}

static CK_RV report_kmip_result(CK_SESSION_HANDLE session, const char *, CK_OBJECT_HANDLE,
                                const char *, const char *)
{
	return accept_session(session);
}

/* ---- reading */

static bool is_visible(CK_OBJECT_HANDLE handle)
{
	return handle + (fake.lacks_majority ? fake.missed_count : 0) <= fake.count &&
	       fake.objects[handle].count &&
	       (fake.is_logged_in ||
	        !attribute_list_bool(&fake.objects[handle], CKA_PRIVATE, false));
}

static CK_RV begin_search(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count)
{
	struct attribute_list wanted = { NULL, 0 };
	run_once(&fake.before_search);
	CK_RV rv = attributes_from_template(template, count, &wanted);
	found_count = 0;
	for (CK_OBJECT_HANDLE handle = 1; handle <= fake.count; handle++) {
		bool matches = is_visible(handle);
		for (size_t i = 0; i < wanted.count; i++)
			matches = matches &&
			          attribute_matches(&fake.objects[handle], wanted.items[i]);
		if (matches)
			found[found_count++] = handle;
	}
	attribute_list_finish(&wanted);
	return rv == CKR_OK ? accept_session(session) : rv;
}

static CK_RV continue_search(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *out, CK_ULONG count_max,
                             CK_ULONG *count)
{
	(void)count_max;
	memcpy(out, found, found_count * sizeof *out);
	*count = found_count;
	found_count = 0;
	return accept_session(session);
}

static bool is_secret(CK_ATTRIBUTE_TYPE type)
{
	return type == CKA_VALUE || (type >= CKA_PRIVATE_EXPONENT && type <= CKA_COEFFICIENT);
}

static CK_RV get_unique_id(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                           char id[ID_TEXT_SIZE])
{
	snprintf(id, ID_TEXT_SIZE, "%032lu", handle);
	return accept_session(session);
}

/* Unlike a node, the fake has no digest of an RSA private key. */
static void read_digest(const struct attribute_list *object, CK_ATTRIBUTE *out)
{
	fake.value_reads++;
	out->ulValueLen = 0;
	if (attribute_list_bool(object, CKA_SENSITIVE, false) ||
	    attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY)
		return;

	struct bytes value = attribute_list_bytes(object, CKA_VALUE);
	sha256(&value, 1, out->pValue);
	out->ulValueLen = SHA256_SIZE;
}

static CK_RV get_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                            CK_ATTRIBUTE *template, CK_ULONG count)
{
	CK_RV rv = accept_session(session);
	run_once(&fake.before_read);
	if (fake.failed_reads) {
		fake.failed_reads--;
		return CKR_DEVICE_ERROR;
	}
	if (!is_visible(handle))
		return CKR_OBJECT_HANDLE_INVALID;
	for (CK_ATTRIBUTE *each = template; each < template + count; each++) {
		if (each->type == CKA_CRATON_KMIP_DIGEST) {
			read_digest(&fake.objects[handle], each);
			continue;
		}

		const Craton__Attribute *attribute = attribute_list_get(&fake.objects[handle],
		                                                        each->type);
		bool is_hidden = is_secret(each->type) &&
		                 attribute_list_bool(&fake.objects[handle], CKA_SENSITIVE, false);
		fake.value_reads += each->type == CKA_VALUE || each->type == CKA_PRIVATE_EXPONENT;
		if (!attribute || is_hidden ||
		    attribute_to_application(attribute, each) != CKR_OK) {
			each->ulValueLen = CK_UNAVAILABLE_INFORMATION;
			rv = is_hidden ? CKR_ATTRIBUTE_SENSITIVE : CKR_ATTRIBUTE_TYPE_INVALID;
		}
	}
	return rv;
}

/* ---- mutations */

static CK_RV begin_mutation(void)
{
	run_once(&fake.before_change);
	if (fake.lacks_majority)
		return CKR_FUNCTION_FAILED;
	return fake.is_logged_in ? fake.refusal : CKR_USER_NOT_LOGGED_IN;
}

static CK_RV end_mutation(CK_RV rv)
{
	if (rv != CKR_OK || !fake.lost_replies)
		return rv;
	fake.lost_replies--;
	return CKR_DEVICE_ERROR;
}

static uint64_t read_revision(const struct attribute_list *object)
{
	struct kmip_head head;
	return kmip_head_parse(attribute_list_bytes(object, CKA_CRATON_KMIP), &head) ? head.revision
	                                                                             : 0;
}

static bool has_extended_record(const struct attribute_list *object)
{
	struct kmip_head head;

	return kmip_head_parse(attribute_list_bytes(object, CKA_CRATON_KMIP), &head) &&
	       head.is_extended;
}

static bool is_pair(const struct attribute_list *public_key,
                    const struct attribute_list *private_key)
{
	return attribute_list_ulong(public_key, CKA_CLASS, CKO_DATA) == CKO_PUBLIC_KEY &&
	       attribute_list_ulong(private_key, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY;
}

static bool is_successor(const struct attribute_list *key, const struct attribute_list *old)
{
	struct bytes id = kmip_predecessor_of_object(key);

	return id.size && bytes_equal(id, attribute_list_bytes(old, CKA_UNIQUE_ID));
}

static bool may_share_name(const struct attribute_list *a, const struct attribute_list *b)
{
	struct bytes owner_a = kmip_owner_of_object(a), owner_b = kmip_owner_of_object(b);
	if (owner_a.size && owner_b.size && !bytes_equal(owner_a, owner_b))
		return true;

	return is_pair(a, b) || is_pair(b, a) || is_successor(a, b) || is_successor(b, a);
}

/* Applies the nodes' rules to `object`, which is to be stored under `handle`. */
static CK_RV check_rules(CK_OBJECT_HANDLE handle, const struct attribute_list *object)
{
	struct bytes label = attribute_list_bytes(object, CKA_LABEL);
	struct bytes id = attribute_list_bytes(object, CKA_CRATON_KMIP_ID);
	const struct attribute_list *old = &fake.objects[handle];
	bool is_extended = has_extended_record(object);

	if (read_revision(object) != read_revision(old) + 1 || !kmip_head_of_object(object, NULL))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	if ((id.size && !is_extended) || (old->count && is_extended != has_extended_record(old)))
		return CKR_ATTRIBUTE_VALUE_INVALID;
	if (old->count && !bytes_equal(id, attribute_list_bytes(old, CKA_CRATON_KMIP_ID)))
		return CKR_ATTRIBUTE_READ_ONLY;

	CK_RV rv = CKR_OK;
	for (size_t i = 1; i <= fake.count; i++) {
		const struct attribute_list *other = &fake.objects[i];
		if (i == handle)
			continue;

		if (id.size && (bytes_equal(id, kmip_id_of_object(other)) ||
		                bytes_equal(id, attribute_list_bytes(other, CKA_UNIQUE_ID))))
			return CKR_CRATON_ID_TAKEN;
		if (label.size && read_revision(other) && !may_share_name(object, other) &&
		    bytes_equal(label, attribute_list_bytes(other, CKA_LABEL)))
			rv = CKR_CRATON_NAME_TAKEN;
	}

	return rv;
}

static CK_RV merge_template(struct attribute_list *object, const CK_ATTRIBUTE *template,
                            CK_ULONG count)
{
	struct attribute_list changes = { NULL, 0 };
	CK_RV rv = attributes_from_template(template, count, &changes);
	if (rv == CKR_OK)
		rv = attribute_list_rv(attribute_list_set_all(object, &changes));

	attribute_list_finish(&changes);
	return rv;
}

static CK_RV apply_template(CK_OBJECT_HANDLE handle, const CK_ATTRIBUTE *template, CK_ULONG count)
{
	struct attribute_list next = { NULL, 0 };
	CK_RV rv = attribute_list_rv(attribute_list_set_all(&next, &fake.objects[handle]));
	if (rv == CKR_OK)
		rv = merge_template(&next, template, count);
	if (rv == CKR_OK)
		rv = check_rules(handle, &next);
	if (rv == CKR_OK)
		rv = merge_template(&fake.objects[handle], template, count);

	attribute_list_finish(&next);
	return rv;
}

static CK_RV add_object(const CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *handle)
{
	static const char generated[] = "gggggggggggggggggggggggggggggggg";
	if (fake.count == FAKE_OBJECTS_MAX)
		return CKR_DEVICE_MEMORY;

	CK_RV rv = apply_template(fake.count + 1, template, count);
	if (rv != CKR_OK)
		return rv;

	*handle = ++fake.count;
	struct attribute_list *object = &fake.objects[*handle];
	char id[ID_TEXT_SIZE];
	get_unique_id(1, *handle, id);
	(void)attribute_list_set(object, CKA_UNIQUE_ID, id, strlen(id));

	if (attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY &&
	    !attribute_list_get(object, CKA_VALUE))
		(void)attribute_list_set(object, CKA_VALUE, generated,
		                         attribute_list_ulong(object, CKA_VALUE_LEN, 0) == 16 ? 16
		                                                                              : 32);

	return CKR_OK;
}

static CK_RV create_object(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count,
                           CK_OBJECT_HANDLE *handle)
{
	(void)session;
	CK_RV rv = begin_mutation();
	if (rv == CKR_OK)
		rv = add_object(template, count, handle);

	return end_mutation(rv);
}

/* The public key gets the lower handle. A refusal leaves neither half. */
static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                           CK_ATTRIBUTE *public_template, CK_ULONG public_count,
                           CK_ATTRIBUTE *private_template, CK_ULONG private_count,
                           CK_OBJECT_HANDLE *public_key, CK_OBJECT_HANDLE *private_key)
{
	(void)session, (void)mechanism;
	CK_RV rv = begin_mutation();
	if (rv == CKR_OK)
		rv = add_object(public_template, public_count, public_key);
	if (rv != CKR_OK)
		return rv;

	rv = add_object(private_template, private_count, private_key);
	if (rv != CKR_OK) {
		attribute_list_finish(&fake.objects[fake.count--]);
		return rv;
	}

	fake_pairs_generate(&fake.objects[*public_key], &fake.objects[*private_key]);
	return end_mutation(CKR_OK);
}

static CK_RV generate_key(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                          CK_ATTRIBUTE *template, CK_ULONG count, CK_OBJECT_HANDLE *handle)
{
	(void)mechanism;
	return create_object(session, template, count, handle);
}

static CK_RV set_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                            CK_ATTRIBUTE *template, CK_ULONG count)
{
	CK_RV rv = begin_mutation();
	(void)session;
	if (rv == CKR_OK)
		rv = is_visible(handle) ? apply_template(handle, template, count)
		                        : CKR_OBJECT_HANDLE_INVALID;
	return end_mutation(rv);
}

static CK_RV destroy_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, CK_ULONG revision)
{
	CK_RV rv = begin_mutation();
	(void)session;
	if (rv == CKR_OK && !is_visible(handle))
		rv = CKR_OBJECT_HANDLE_INVALID;
	if (rv == CKR_OK && revision && revision != read_revision(&fake.objects[handle]))
		rv = CKR_ATTRIBUTE_VALUE_INVALID;
	if (rv == CKR_OK)
		attribute_list_finish(&fake.objects[handle]);
	return end_mutation(rv);
}

/* ---- the cipher. It checks no use, so that a test sees the service's own checks. */

static CK_RV begin_cipher(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	uses_private_key = attribute_list_ulong(&fake.objects[key], CKA_CLASS, 0) ==
	                   CKO_PRIVATE_KEY;
	if (uses_private_key)
		return fake_pairs_begin(mechanism, &fake.objects[key]);

	tag_size = mechanism->mechanism == CKM_AES_GCM
	                   ? ((const CK_GCM_PARAMS *)mechanism->pParameter)->ulTagBits / 8
	                   : 0;
	return accept_session(session);
}

/* NOLINTBEGIN(readability-non-const-parameter): the types of PKCS#11 */
static CK_RV encrypt_data(CK_SESSION_HANDLE session, CK_BYTE *input, CK_ULONG size, CK_BYTE *output,
                          CK_ULONG *output_size)
{
	*output_size = size + tag_size;
	for (size_t i = 0; i < *output_size; i++)
		output[i] = i < size ? (CK_BYTE)(input[i] + 1) : 'T';
	return accept_session(session);
}

static CK_RV sign_data(CK_SESSION_HANDLE session, CK_BYTE *input, CK_ULONG size, CK_BYTE *output,
                       CK_ULONG *output_size)
{
	(void)session;
	return fake_pairs_sign((struct bytes){ input, size }, output, output_size);
}

static CK_RV decrypt_data(CK_SESSION_HANDLE session, CK_BYTE *input, CK_ULONG size, CK_BYTE *output,
                          CK_ULONG *output_size)
{
	if (uses_private_key)
		return fake_pairs_decrypt((struct bytes){ input, size }, output, output_size);

	if (size < tag_size)
		return CKR_ENCRYPTED_DATA_LEN_RANGE;
	*output_size = size - tag_size;
	for (size_t i = 0; i < size; i++) {
		if (i < *output_size)
			output[i] = (CK_BYTE)(input[i] - 1);
		else if (input[i] != 'T')
			return CKR_ENCRYPTED_DATA_INVALID;
	}
	return accept_session(session);
}
/* NOLINTEND(readability-non-const-parameter) */

void fake_slot_reset(void)
{
	static CK_FUNCTION_LIST functions = {
		.C_GetSlotList = get_slot_list,
		.C_OpenSession = open_session,
		.C_CloseSession = accept_session,
		.C_GetSessionInfo = get_session_info,
		.C_Login = log_in,
		.C_FindObjectsInit = begin_search,
		.C_FindObjects = continue_search,
		.C_FindObjectsFinal = accept_session,
		.C_GetAttributeValue = get_attributes,
		.C_CreateObject = create_object,
		.C_GenerateKey = generate_key,
		.C_GenerateKeyPair = generate_pair,
		.C_SetAttributeValue = set_attributes,
		.C_EncryptInit = begin_cipher,
		.C_DecryptInit = begin_cipher,
		.C_SignInit = begin_cipher,
		.C_Sign = sign_data,
		.C_Encrypt = encrypt_data,
		.C_Decrypt = decrypt_data,
	};
	static const struct craton_functions vendor = {
		.synchronize = synchronize_view,
		.get_pin_generation = get_pin_generation,
		.destroy_kmip_object = destroy_object,
		.set_kmip_client = set_kmip_client,
		.report_kmip_result = report_kmip_result,
		.get_unique_id = get_unique_id,
	};
	for (size_t i = 0; i <= fake.count; i++)
		attribute_list_finish(&fake.objects[i]);
	fake = (struct fake_slot){ .count = 0 };
	fake_settings = (struct service_settings){ .p11 = &functions, .craton = &vendor };
	setenv("CRATON_PIN", FAKE_PIN, 1);
}
