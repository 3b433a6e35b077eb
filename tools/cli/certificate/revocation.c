#include "tools/cli/certificate/revocation.h"
#include "common/pki/certificate.h"
#include "common/wire/transport/identity.h"
#include <openssl/crypto.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* ---- the target */

/* "client:web" or "craton:client:web", perhaps followed by a slash and a whole key hash. */
static bool parse_identity(const char *text, struct revocation_target *out)
{
	char name[IDENTITY_TEXT_SIZE];
	struct identity identity;
	size_t size = strcspn(text, "/"), key_size = 0;
	if (size >= sizeof name)
		return false;
	memcpy(name, text, size);
	name[size] = '\0';
	if (!identity_parse_short(&identity, name) && !identity_parse(&identity, name, size))
		return false;
	identity_format_short(&identity, out->certificate.identity);
	out->has_key = text[size] == '/';
	if (out->has_key &&
	    OPENSSL_hexstr2buf_ex(out->certificate.key, SHA256_SIZE, &key_size, text + size + 1,
	                          ':') &&
	    key_size == SHA256_SIZE)
		key_forms_add(&out->certificate.forms, out->certificate.key);
	return !out->has_key || out->certificate.forms.count;
}

static enum err read_file(const char *path, const char *passphrase_file,
                          struct revocation_target *out, struct complaint *complaint)
{
	pki_certificates *chain = NULL;
	struct pki_description description;
	enum err err = pki_certificates_load(path, passphrase_file, &chain, complaint);
	if (err == ERR_OK)
		err = pki_chain_describe(chain, path, &description, complaint);
	if (err == ERR_OK && !certificate_summarise(sk_X509_value(chain, 0), &out->certificate))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	pki_certificates_free(chain);
	return err;
}

static void copy_row(const Craton__CertificateInfo *from, struct certificate_summary *out)
{
	*out = (struct certificate_summary){
		.expires_ms = from->expires_ms,
		.serial_size = from->serial.len <= CERTIFICATE_SERIAL_MAX ? from->serial.len : 0
	};
	snprintf(out->identity, sizeof out->identity, "%s", from->identity);
	memcpy(out->key, from->key.data, SHA256_SIZE);
	out->forms = certificate_get_forms(from);
	if (out->serial_size)
		memcpy(out->serial, from->serial.data, out->serial_size);
}

enum err revocation_find_target(const struct certificate_inventory *inventory, const char *text,
                                const char *passphrase_file, struct revocation_target *out,
                                struct complaint *complaint)
{
	const struct inventory_row *row;
	*out = (struct revocation_target){ .has_key = false };
	if (parse_identity(text, out))
		return ERR_OK;
	out->has_key = true;
	if (strcmp(text, "-") == 0 || access(text, F_OK) == 0)
		return read_file(text, passphrase_file, out, complaint);
	enum err err = inventory_find_digits(inventory, text, &row, complaint);
	if (err == ERR_OK)
		copy_row(row->certificate, &out->certificate);
	return err;
}

/* ---- the risk */

static bool is_admin(const char *identity)
{
	struct identity parsed;
	return identity_parse_short(&parsed, identity) && parsed.kind == IDENTITY_ADMIN;
}

static bool hits_certificate(const struct revocation_target *target, const char *identity,
                             const struct key_forms *key)
{
	return target->has_key ? key_forms_match(&target->certificate.forms, key)
	                       : strcmp(target->certificate.identity, identity) == 0;
}

static bool leaves_admin(const struct certificate_inventory *inventory,
                         const struct revocation_target *target, int64_t now_ms)
{
	for (size_t i = 0; i < inventory->count; i++) {
		const Craton__CertificateInfo *certificate = inventory->rows[i].certificate;
		bool is_valid = certificate->key.len == SHA256_SIZE &&
		                !inventory->rows[i].revoked_ms &&
		                !inventory->rows[i].is_untrusted &&
		                certificate->expires_ms > now_ms;
		struct key_forms key = certificate_get_forms(certificate);
		if (is_valid && is_admin(certificate->identity) &&
		    !hits_certificate(target, certificate->identity, &key))
			return true;
	}
	return false;
}

/* A node's key is an earlier one if the node shows another. So is a key that was revoked before the
 * node came back. */
static bool is_earlier_key(const struct certificate_inventory *inventory,
                           const struct revocation_target *target)
{
	const struct certificate_summary *certificate = &target->certificate;
	const struct inventory_row *shown = inventory_find_shown(inventory, certificate->identity);
	if (shown)
		return !inventory_row_has_key(shown, &certificate->forms);
	return certificate_find_revocation(inventory->list->entries, inventory->list->n_entries,
	                                   certificate->identity,
	                                   &certificate->forms) != CRATON__REVOCATION__NOT_REVOKED;
}

enum revocation_risk revocation_assess(const struct certificate_inventory *inventory,
                                       const struct revocation_target *target,
                                       const struct certificate_summary *own, bool is_member,
                                       int64_t now_ms)
{
	bool hits_own = own && hits_certificate(target, own->identity, &own->forms);
	if (is_member && !(target->has_key && is_earlier_key(inventory, target)))
		return REVOCATION_OF_MEMBER;
	if (is_admin(target->certificate.identity) && (!own || hits_own) &&
	    !leaves_admin(inventory, target, now_ms))
		return REVOCATION_OF_LAST_ADMIN;
	return hits_own ? REVOCATION_OF_SELF : REVOCATION_ROUTINE;
}
