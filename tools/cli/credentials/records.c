#include "tools/cli/credentials/records.h"
#include "common/base/text/format.h"
#include "common/messages/bytes.h"
#include <openssl/x509.h>

enum err records_add(struct admin *admin, const pki_certificates *chain,
                     struct complaint *complaint)
{
	const X509 *certificate = sk_X509_value(chain, 0);
	struct issuer_marks issuers = issuers_mark_chain(chain);
	struct certificate_summary summary;
	unsigned char *key_info = NULL;
	int size = certificate_summarise(certificate, &summary)
	                   ? i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &key_info)
	                   : 0;
	if (size <= 0)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	Craton__CertificateInfo entry = certificate_summary_message(&summary);
	entry.forms.len = 0;
	entry.issuers = (ProtobufCBinaryData){ issuers.size, issuers.bytes };
	entry.key_info = (ProtobufCBinaryData){ (size_t)size, key_info };
	enum err err = admin_mutate_retrying(admin, REQUEST_FOR(certificate_record, &entry), NULL,
	                                     complaint);
	OPENSSL_free(key_info);
	return err;
}

void records_put_json(json_t *object, const X509 *certificate)
{
	struct certificate_summary summary = { .identity = "" };
	char serial[2 * CERTIFICATE_SERIAL_MAX + 1];
	json_put(object, "identity",
	         certificate_summarise(certificate, &summary) ? json_from_text(summary.identity)
	                                                      : NULL);
	json_put_text(object, "serial",
	              hex_write_upper(serial, summary.serial, summary.serial_size));
	json_put(object, "key_hash", json_from_bytes(summary.key, sizeof summary.key));
	json_put_signed(object, "expires_ms", summary.expires_ms);
}

enum err records_fetch(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	return admin_read_retrying(admin, REQUEST_FOR(certificate_list, NULL), out, complaint);
}

/* An entry from before level 4 names no issuers, but no authority has issued it that is younger
 * than the entry. */
bool records_is_trusted(const Craton__CertificateListReply *list,
                        const Craton__CertificateInfo *entry)
{
	for (size_t i = 0; i < list->n_authorities; i++) {
		const Craton__CertificateInfo *authority = list->authorities[i]->certificate;
		if (!authority || !authority->issuers.len || !entry->recorded_ms)
			return true;
		bool may_be_above = entry->issuers.len
		                            ? issuers_match(entry->issuers, authority->issuers)
		                            : list->authorities[i]->begins_ms <= entry->recorded_ms;
		if (may_be_above && authority->expires_ms > clock_wall_ms())
			return true;
	}
	return !list->n_authorities;
}

enum err records_revoke(struct admin *admin, const Craton__CertificateInfo *target,
                        struct complaint *complaint)
{
	Craton__CertificateInfo body = *target;
	return admin_mutate_retrying(admin, REQUEST_FOR(certificate_revoke, &body), NULL,
	                             complaint);
}
