/* craton key show --public and --ssh. Most private keys tell their public half themselves. An
 * imported Edwards key does not, and any client can store a public key with its id, so the private
 * key signs a challenge that the public key must verify. */
#include "tools/cli/key/describe.h"
#include "tools/cli/key/public.h"
#include "common/messages/bytes.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct half_search {
	const struct key_object *owner;
	const struct key_session *session;
	CK_MECHANISM mechanism;
	struct id challenge;
	uint8_t signature[PARAMETER_SET_SIGNATURE_SIZE_MAX];
	CK_ULONG signature_size; /* 0: the key has not signed */
	struct key_object half;  /* the best so far; slot 0: none */
	bool is_proven, is_ambiguous;
};

/* ---- the search */

static enum err sign_challenge(void *context, struct key_object *owner, struct complaint *complaint)
{
	struct half_search *search = context;
	const struct key_session *session = search->session;
	CK_KEY_TYPE type = attribute_list_ulong(&owner->attributes, CKA_KEY_TYPE, CKK_EC);
	CK_ULONG size = sizeof search->signature;
	(void)complaint;
	search->mechanism.mechanism = type == CKK_ML_DSA    ? CKM_ML_DSA
	                              : type == CKK_SLH_DSA ? CKM_SLH_DSA
	                              : type == CKK_EC      ? CKM_ECDSA
	                                                    : CKM_EDDSA;
	if (session->p11->C_SignInit(session->handle, &search->mechanism, owner->handle) ==
	            CKR_OK &&
	    session->p11->C_Sign(session->handle, search->challenge.bytes, ID_SIZE,
	                         search->signature, &size) == CKR_OK)
		search->signature_size = size;
	return ERR_OK;
}

/* A node computes the CKA_PUBLIC_KEY_INFO of a public key, or checks it. */
static enum err weigh_half(void *context, struct key_object *half, struct complaint *complaint)
{
	struct half_search *search = context;
	const struct key_session *session = search->session;
	struct bytes info = key_object_bytes(half, CKA_PUBLIC_KEY_INFO);
	(void)complaint;
	if (search->is_proven || !key_object_owns(search->owner, half) ||
	    (!info.size && !key_object_is_key(half)))
		return ERR_OK;
	CK_RV rv = search->signature_size
	                   ? session->p11->C_VerifyInit(session->handle, &search->mechanism,
	                                                half->handle)
	                   : CKR_FUNCTION_NOT_SUPPORTED;
	if (rv == CKR_OK)
		rv = session->p11->C_Verify(session->handle, search->challenge.bytes, ID_SIZE,
		                            search->signature, search->signature_size);
	if (rv == CKR_SIGNATURE_INVALID || rv == CKR_SIGNATURE_LEN_RANGE)
		return ERR_OK;
	search->is_proven = rv == CKR_OK;
	search->is_ambiguous |=
		search->half.slot &&
		(!info.size ||
	         !bytes_equal(info, key_object_bytes(&search->half, CKA_PUBLIC_KEY_INFO)));
	key_object_finish(&search->half);
	search->half = key_object_move(half);
	return ERR_OK;
}

/* An administrator who has given a PIN gets the proof too. */
static enum err find_half(struct catalog *catalog, const struct options *options,
                          const struct key_name *name, struct half_search *search,
                          struct complaint *complaint)
{
	struct options in_slot = *options;
	struct catalog module = { .is_inventory = false };
	char slot[16];
	snprintf(slot, sizeof slot, "%u", search->owner->slot);
	in_slot.slot = slot;
	bool has_pin = options->pin_file || name->uri.values[URI_PIN_SOURCE].is_set ||
	               getenv("CRATON_PIN");
	if (catalog->is_inventory && has_pin &&
	    catalog_open(&in_slot, CATALOG_MODULE, name, &module, &(struct complaint){ "" }) ==
	            ERR_OK) {
		catalog = &module;
		key_session_warn_if_stale(&module.session);
	}
	search->session = &catalog->session;
	enum err err = catalog->is_inventory
	                       ? ERR_OK
	                       : catalog_visit_object(catalog, search->owner, sign_challenge,
	                                              search, complaint);
	if (err == ERR_OK)
		err = key_lookup_relatives(catalog, search->owner, 0, weigh_half, search,
		                           complaint);
	catalog_close(&module);
	if (err == ERR_OK && search->is_ambiguous && !search->is_proven)
		return complain(complaint, ERR_CONFIG,
		                "different public keys have the id of this key, and no signature "
		                "tells which is its own. A signature needs "
		                "--pin-file and a key that signs; or destroy the wrong ones with "
		                "pkcs11-tool");
	return err;
}

/* ---- the result */

static enum err print_text(const struct options *options, const struct buf *text,
                           struct complaint *complaint)
{
	if (options->json) {
		json_t *document = json_object();
		json_put_text(document, options->ssh ? "ssh" : "pem", (const char *)text->data);
		json_print(document);
	} else {
		fwrite(text->data, 1, text->size - 1, stdout);
	}
	return fflush(stdout) == 0 && !ferror(stdout)
	               ? ERR_OK
	               : complain(complaint, ERR_IO, "the public key cannot be written: %s",
	                          strerror(errno));
}

static enum err print_half(const struct options *options, const struct key_object *half,
                           struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, PUBLIC_KEY_TEXT_SIZE_MAX);
	enum err err = (options->ssh ? public_key_write_ssh
	                             : public_key_write_pem)(&half->attributes, &text, complaint);
	buf_add_u8(&text, 0);
	if (err == ERR_OK)
		err = text.failed ? complain(complaint, ERR_NO_MEMORY, "out of memory")
		                  : print_text(options, &text, complaint);
	buf_finish(&text);
	return err;
}

enum err show_public(struct catalog *catalog, const struct options *options,
                     const struct key_name *name, const struct found_key *key,
                     struct complaint *complaint)
{
	const struct key_object *owner = &key->parts[0].object;
	uint32_t kmip_type = kmip_record_get_type(key_object_bytes(owner, CKA_CRATON_KMIP));
	if (kmip_type == KMIP_DATA_CERTIFICATE || kmip_type == KMIP_DATA_OPAQUE)
		return complain(complaint, ERR_CONFIG,
		                "%s is a KMIP %s, not a key; fetch it with a KMIP client",
		                key_describe_label(owner).text, key_describe_class(owner));
	if (!key_object_is_half(owner))
		return complain(complaint, ERR_CONFIG, "%s is %s, which has no public part",
		                key_describe_label(owner).text,
		                key_object_class(owner) == CKO_DATA ? "secret data"
		                                                    : "a secret key");
	if (!attribute_list_bool(&owner->attributes, CKA_PRIVATE, false) ||
	    (key->is_named_by_part && !key_object_is_kmip(owner)))
		fprintf(stderr, "craton: warning: no private key that needs the PIN has this name, "
		                "so any client of the slot may have chosen this key\n");
	enum err err = print_half(options, owner, complaint);
	if (err != ERR_NOT_FOUND)
		return err;
	struct half_search search = { .owner = owner, .challenge = id_random() };
	struct bytes label = key_object_bytes(owner, CKA_LABEL);
	err = find_half(catalog, options, name, &search, complaint);
	if (err == ERR_OK && search.half.slot && !search.is_proven)
		fprintf(stderr, "craton: warning: only its id links this public key to the private "
		                "key, and any client of the slot may have stored it. A proof "
		                "needs --pin-file and a key that signs\n");
	/* OpenSSH's comment */
	if (err == ERR_OK && attribute_list_set(&search.half.attributes, CKA_LABEL, label.data,
	                                        label.size) != ERR_OK)
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = print_half(options, &search.half, complaint);
	key_object_finish(&search.half);
	return err;
}
