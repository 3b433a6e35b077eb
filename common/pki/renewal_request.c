#include "common/pki/renewal_request.h"
#include "common/pki/csr.h"
#include "common/pki/pki_private.h"
#include "common/messages/bytes.h"
#include <openssl/err.h>
#include <string.h>

#define CONTEXT "craton renewal request 1"
#define SOURCE "the request for renewal"

bool renewal_has_role(enum identity_kind kind)
{
	return kind == IDENTITY_CLIENT || kind == IDENTITY_AUDITOR || kind == IDENTITY_BACKUP;
}

int64_t renewal_find_due_s(const struct pki_description *certificate)
{
	return certificate->not_after_s -
	       (certificate->not_after_s - certificate->not_before_s) / 3;
}

struct authority_change renewal_describe_answer(const char *identity,
                                                const Craton__RenewalAnswer *answer)
{
	return (struct authority_change){ identity,
		                          { answer->chain, strlen(answer->chain) },
		                          { answer->authorities, strlen(answer->authorities) },
		                          { "", 0 } };
}

static void encode_request(const Craton__RenewalRequest *request, struct buf *out)
{
	buf_init(out, (size_t)2 * RENEWAL_REQUEST_SIZE_MAX);
	buf_add(out, CONTEXT, sizeof CONTEXT);
	buf_add_block(out, request->chain, strlen(request->chain));
	buf_add_block(out, request->signing_request, strlen(request->signing_request));
}

static bool add_signature(const Craton__RenewalRequest *request, EVP_PKEY *key,
                          ProtobufCBinaryData *out)
{
	struct buf message, signature;
	encode_request(request, &message);
	buf_init(&signature, AUTHORITY_SIGNATURE_SIZE_MAX);
	bool is_signed = !message.failed &&
	                 pki_key_sign(key, pki_name_digest(key),
	                              (struct bytes){ message.data, message.size }, &signature) &&
	                 wire_set_bytes(out, signature.data, signature.size);
	buf_finish(&signature);
	buf_finish(&message);
	return is_signed;
}

enum err renewal_request_create(const struct tls_credentials *present,
                                const struct identity *identity, EVP_PKEY *next_key,
                                Craton__RenewalRequest **out, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, PKI_CSR_SIZE_MAX);
	Craton__RenewalRequest *request = *out = craton__renewal_request__unpack(NULL, 0, NULL);
	bool is_made = request && pki_csr_create(next_key, identity, &text, NULL) == ERR_OK &&
	               (request->signing_request = strndup((const char *)text.data, text.size)) &&
	               (request->chain = pki_certificates_format(present->chain)) &&
	               add_signature(request, present->key, &request->signature) &&
	               add_signature(request, next_key, &request->next_signature);
	buf_finish(&text);
	return is_made ? ERR_OK : pki_report_openssl(complaint, "making " SOURCE);
}

static bool has_signed(const Craton__RenewalRequest *request, EVP_PKEY *key,
                       ProtobufCBinaryData signature)
{
	struct buf message;
	encode_request(request, &message);
	bool is_signed = !message.failed && signature.len &&
	                 pki_key_has_signed(key, pki_name_digest(key),
	                                    (struct bytes){ message.data, message.size },
	                                    (struct bytes){ signature.data, signature.len });
	buf_finish(&message);
	ERR_clear_error();
	return is_signed;
}

static enum err check_claim(const Craton__RenewalRequest *request,
                            const struct renewal_claim *claim, struct complaint *complaint)
{
	bool keeps_key = key_forms_match(&claim->holder.key, &claim->next_forms);
	bool may_be_approver = keeps_key && claim->holder.identity.kind == IDENTITY_ADMIN;
	if (!renewal_has_role(claim->holder.identity.kind) && !may_be_approver)
		return complain(complaint, ERR_CONFIG,
		                SOURCE " is not from a client, an auditor or a backup, nor for an "
		                       "approver's present key");
	if (!has_signed(request, X509_get0_pubkey(sk_X509_value(claim->chain, 0)),
	                request->signature))
		return complain(complaint, ERR_CONFIG,
		                SOURCE " is not signed with the key of its certificate");
	if (!has_signed(request, claim->next_key, request->next_signature) ||
	    (keeps_key && !may_be_approver))
		return complain(complaint, ERR_CONFIG, SOURCE " is not signed with a new key");
	if (!claim->signing_request)
		return complain(complaint, ERR_CONFIG, SOURCE " asks for more than its own name");
	return ERR_OK;
}

enum err renewal_request_verify(const Craton__RenewalRequest *request, struct renewal_claim *out,
                                struct complaint *complaint)
{
	*out = (struct renewal_claim){ .chain = NULL };
	if (craton__renewal_request__get_packed_size(request) > RENEWAL_REQUEST_SIZE_MAX)
		return complain(complaint, ERR_CONFIG,
		                SOURCE
		                " has more than %d bytes; its chain of certificates is too long",
		                RENEWAL_REQUEST_SIZE_MAX);
	enum err err = pki_certificates_parse(request->chain, strlen(request->chain), SOURCE,
	                                      &out->chain, complaint);
	if (err == ERR_OK)
		err = pki_chain_describe(out->chain, SOURCE, &out->holder, complaint);
	if (err == ERR_OK)
		err = pki_csr_parse(request->signing_request, strlen(request->signing_request),
		                    SOURCE, &out->next_key, complaint);
	if (err == ERR_OK && !pki_key_get_forms(out->next_key, &out->next_forms))
		err = pki_report_openssl(complaint, "reading " SOURCE);
	if (err != ERR_OK)
		return err;

	out->signing_request = pki_csr_rebuild(
		request->signing_request, strlen(request->signing_request), &out->holder.identity);
	return check_claim(request, out, complaint);
}

void renewal_claim_finish(struct renewal_claim *claim)
{
	pki_certificates_free(claim->chain);
	EVP_PKEY_free(claim->next_key);
	free(claim->signing_request);
}

size_t renewal_select_contested(const Craton__CertificateListReply *list)
{
	size_t selected = 0, next = 0;
	while (next < list->n_renewals) {
		Craton__Renewal *renewal = list->renewals[next++];
		if (!renewal->is_contested)
			continue;

		/* The selection moves other renewals too, so the search begins again behind it. */
		size_t count = certificate_select_renewals(list->renewals + selected,
		                                           list->n_renewals - selected,
		                                           &renewal->holder, 1);
		selected += count;
		if (count)
			next = selected;
	}
	return selected;
}
