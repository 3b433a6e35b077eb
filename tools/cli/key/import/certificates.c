/* A key's chain in the slot, as Java reads it: the certificate is any one with the key's CKA_ID,
 * and each authority is the oldest certificate with the issuer's name as CKA_SUBJECT. A client
 * needs no PIN to create a certificate, so one that cannot be destroyed only gives a note. */
#include "common/base/text/format.h"
#include "tools/cli/key/import/import.h"
#include "common/pki/certificate.h"
#include "common/messages/bytes.h"
#include <openssl/x509.h>

#define NOTES_MAX 24 /* with more, further certificates of the key are not named */

struct certificate_replacement {
	struct import *import;
	const struct key_session *session;
	struct neighbours rivals; /* the certificates with an authority's name */
	/* one of import->certificates, or NULL. It may equal the imported certificate */
	const struct neighbour *predecessor;
	struct bytes label; /* of both */
};

/* Only the oldest NEIGHBOURS_MAX. */
static CK_RV search_certificates(struct certificate_replacement *renewal, struct neighbours *out,
                                 CK_ATTRIBUTE_TYPE type, struct bytes value)
{
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		                    KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_CERTIFICATE),
		                    { type, (void *)value.data, value.size } };
	neighbours_finish(out);
	CK_RV rv = neighbours_search(out, renewal->session, KEY_TEMPLATE(template),
	                             &renewal->import->mark);
	return rv == CKR_BUFFER_TOO_SMALL ? CKR_OK : rv;
}

/* A trusted certificate is the security officer's. */
static bool may_destroy(const struct attribute_list *object)
{
	return attribute_list_bool(object, CKA_DESTROYABLE, true) &&
	       !attribute_list_bool(object, CKA_TRUSTED, false);
}

static void report_stored(json_t *sentences, const char *verdict, const struct neighbour *stored)
{
	const X509 *certificate = stored->certificate;
	struct bytes label = stored->label;
	struct tm start = { 0 }, end = { 0 };
	if (!certificate || !ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &start) ||
	    !ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end))
		import_say(sentences, "%s \"%.*s\", which is damaged", verdict, (int)label.size,
		           (const char *)label.data);
	else
		import_say(sentences, "%s \"%.*s\": %s, issued by %s, valid from %s until %s",
		           verdict, (int)label.size, (const char *)label.data,
		           import_format_subject(certificate).text,
		           import_format_name(X509_get_issuer_name(certificate)).text,
		           date_format((int64_t)timegm(&start) * 1000, "%Y-%m-%d", "?").text,
		           date_format((int64_t)timegm(&end) * 1000, "%Y-%m-%d", "?").text);
}

static CK_RV destroy_stored(const struct certificate_replacement *renewal, const char *verdict,
                            const struct neighbour *stored)
{
	CK_RV rv = renewal->session->p11->C_DestroyObject(renewal->session->handle, stored->handle);
	if (rv == CKR_OK)
		report_stored(renewal->import->changes, verdict, stored);
	return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
}

/* The given authority, or its renewal, which the next one in the files has signed. Without a valid
 * one there, any that is valid and has signed the certificate. */
static bool is_meant(const struct certificate_chain *chain, X509 *stored, X509 *certificate)
{
	X509 *given = chain_find_issuer(chain, certificate),
	     *above = given ? chain_find_issuer(chain, given) : NULL;
	if (!stored || !pki_is_valid_now(stored))
		return false;
	bool has_given = given && pki_is_valid_now(given);
	bool may_stand_in = !has_given || (X509_issuer_name_cmp(stored, given) == 0 &&
	                                   ASN1_TIME_compare(X509_get0_notAfter(stored),
	                                                     X509_get0_notAfter(given)) > 0);
	if (has_given && may_stand_in && above && !chain_has_signed(above, stored))
		return false;
	return may_stand_in ? chain_has_signed(stored, certificate) : X509_cmp(stored, given) == 0;
}

/* Other keys may need the certificates ahead of the authority, so each gives way to a copy behind
 * it. NSS and GnuTLS choose among them by their keys. */
static CK_RV place_authority(struct certificate_replacement *renewal, X509 *certificate)
{
	const struct key_session *session = renewal->session;
	struct neighbours *rivals = &renewal->rivals;
	struct bytes name = { NULL, 0 };
	size_t meant = 0;
	bool may_move = true, has_other_key = false;
	X509_NAME_get0_der(X509_get_issuer_name(certificate), (const unsigned char **)&name.data,
	                   &name.size);
	CK_RV rv = search_certificates(renewal, rivals, CKA_SUBJECT, name);
	for (; meant < rivals->count &&
	       !is_meant(&renewal->import->chain, rivals->list[meant].certificate, certificate);
	     meant++) {
		X509 *rival = rivals->list[meant].certificate;
		may_move &= may_destroy(&rivals->list[meant].attributes) &&
		            attribute_list_bool(&rivals->list[meant].attributes, CKA_COPYABLE,
		                                true);
		has_other_key |= rival && pki_is_valid_now(rival) &&
		                 !chain_has_signed(rival, certificate);
	}
	if (meant && (meant == rivals->count || !may_move)) {
		report_stored(renewal->import->notes,
		              may_move ? "the issuer is missing or not valid now; import the whole "
		                         "chain, or Java takes"
		                       : "Java's chain is wrong, because a certificate that cannot "
		                         "be moved has the issuer's name; it takes",
		              &rivals->list[0]);
		return rv;
	}
	for (size_t i = 0; rv == CKR_OK && i < meant; i++) {
		rv = session->p11->C_CopyObject(session->handle, rivals->list[i].handle, NULL, 0,
		                                &(CK_OBJECT_HANDLE){ 0 });
		if (rv == CKR_OK || rv == CKR_OBJECT_HANDLE_INVALID)
			rv = destroy_stored(renewal, "moved behind the new authority",
			                    &rivals->list[i]);
	}
	if (has_other_key)
		import_say(renewal->import->notes,
		           "%s has changed its key, and Java takes one key for a name: if other "
		           "keys in the slot have certificates from "
		           "its earlier key, renew them too, or Java's chains for them are broken",
		           import_format_name(X509_get_issuer_name(certificate)).text);
	return rv;
}

/* The slot lets the locked certificate of a resident key go once it has a successor. */
static bool may_replace(const struct certificate_replacement *renewal, const struct neighbour *own)
{
	if (own->likeness != LIKENESS_SAME || !own->certificate)
		return false;
	if (renewal->import->has_resident_key)
		return !attribute_list_bool(&own->attributes, CKA_TRUSTED, false);
	return may_destroy(&own->attributes);
}

/* It has the same issuer, or else the key's label. One with another issuer and another label is a
 * cross-certificate. Java's keys have no label. */
static void choose_predecessor(struct certificate_replacement *renewal, struct bytes key_label)
{
	const struct neighbours *own = &renewal->import->certificates;
	unsigned best_rate = 0;
	for (size_t i = 0; i < own->count; i++) {
		if (!may_replace(renewal, &own->list[i]))
			continue;
		bool has_issuer = X509_issuer_name_cmp(own->list[i].certificate,
		                                       renewal->import->chain.certificates[0]) == 0;
		unsigned rate = (has_issuer ? 2U : 0U) +
		                (!key_label.size || !own->list[i].label.size ||
		                 bytes_equal(own->list[i].label, key_label));
		if (rate > best_rate) {
			best_rate = rate;
			renewal->predecessor = &own->list[i];
			renewal->label = own->list[i].label.size ? own->list[i].label
			                                         : renewal->label;
		}
	}
}

static bool is_step_back(X509 *predecessor, X509 *certificate)
{
	return pki_is_valid_now(predecessor) &&
	       (!pki_is_valid_now(certificate) ||
	        ASN1_TIME_compare(X509_get0_notBefore(predecessor),
	                          X509_get0_notBefore(certificate)) > 0);
}

static CK_RV remove_predecessor(const struct certificate_replacement *renewal,
                                const struct neighbour *stored, struct import_step *step)
{
	CK_RV rv = destroy_stored(renewal, "removed", stored);
	if (rv != CKR_OK)
		return rv;

	step->outcome = "replaced";
	if (!may_destroy(&stored->attributes))
		import_say(
			renewal->import->notes,
			"the removed certificate was locked, and the new one is not. For a locked "
			"copy, renew it in the key's token, detach and attach the key, and then "
			"destroy the imported certificate");
	return CKR_OK;
}

static CK_RV remove_predecessors(const struct certificate_replacement *renewal,
                                 struct import_step *step)
{
	const struct neighbours *own = &renewal->import->certificates;
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < own->count; i++) {
		bool is_in_place = !own->list[i].label.size ||
		                   bytes_equal(own->list[i].label, renewal->label);
		if (bytes_equal(own->list[i].label, renewal->label) && own->list[i].certificate &&
		    X509_cmp(own->list[i].certificate, step->certificate) == 0)
			continue;

		bool is_staying = !is_in_place || !may_replace(renewal, &own->list[i]);
		if (!is_staying) {
			rv = remove_predecessor(renewal, &own->list[i], step);
			is_staying = rv == CKR_ACTION_PROHIBITED &&
			             !may_destroy(&own->list[i].attributes);
		}
		if (!is_staying)
			continue;

		rv = CKR_OK;
		if (own->list[i].id.size && json_array_size(renewal->import->notes) < NOTES_MAX)
			report_stored(
				renewal->import->notes,
				"Java may take another certificate with the key's id, which stays:",
				&own->list[i]);
	}
	return rv;
}

static bool has_step(const struct import *import, const X509 *certificate)
{
	for (size_t i = 0; i < import->step_count; i++)
		if (import->steps[i].certificate &&
		    X509_cmp(import->steps[i].certificate, certificate) == 0)
			return true;
	return false;
}

/* A certificate that has a step already was moved from another token, with its own attributes. */
static CK_RV complete_chain(struct certificate_replacement *renewal)
{
	struct import *import = renewal->import;
	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < import->chain.count; i++) {
		X509 *certificate = import->chain.certificates[i];
		bool is_created = false;
		if (!has_step(import, certificate)) {
			rv = import_create_certificate(import, renewal->session, certificate,
			                               i ? NULL : &renewal->label, &is_created);
			import_add_step(import, i ? "authority" : "certificate", is_created,
			                certificate);
		}
		if (!pki_is_valid_now(certificate))
			import_say(import->notes,
			           "the certificate of %s has expired, or is not valid yet",
			           import_format_subject(certificate).text);
	}
	X509 *below = import->chain.certificates[0];
	for (size_t i = 0;
	     rv == CKR_OK && i < import->chain.count && below && !chain_is_root(below);
	     i++, below = chain_find_issuer(&import->chain, below))
		rv = place_authority(renewal, below);
	return rv;
}

/* The predecessor goes last, so that the key always has a certificate. */
static CK_RV store_chain(struct certificate_replacement *renewal)
{
	struct import_step *own = &renewal->import->steps[renewal->import->step_count];
	own->certificate = renewal->import->chain.certificates[0];

	CK_RV rv = complete_chain(renewal);
	return rv == CKR_OK ? remove_predecessors(renewal, own) : rv;
}

static enum err explain_chain(const struct import *import, CK_RV rv, struct complaint *complaint)
{
	return key_explain(rv, complaint,
	                   "%s: the certificates are not all in place yet, and the same command "
	                   "will complete them",
	                   import->source);
}

enum err import_store_authorities(struct import *import, const struct key_session *session,
                                  struct complaint *complaint)
{
	struct certificate_replacement renewal = { .import = import, .session = session };
	CK_RV rv = complete_chain(&renewal);

	neighbours_finish(&renewal.rivals);
	return explain_chain(import, rv, complaint);
}

enum err import_store_certificates(struct import *import, const struct key_session *session,
                                   struct bytes key_label, struct complaint *complaint)
{
	struct bytes label = import->label, id = import->id;
	struct certificate_replacement renewal = { .import = import,
		                                   .session = session,
		                                   .label = label };
	CK_RV rv = search_certificates(&renewal, &import->certificates,
	                               id.size ? CKA_ID : CKA_LABEL, id.size ? id : label);
	enum err err = key_explain(rv, complaint, "the slot cannot be searched");
	choose_predecessor(&renewal, key_label);
	if (err == ERR_OK && import->name.is_label_given &&
	    !bytes_equal(import->name.label, label) &&
	    !bytes_equal(import->name.label, renewal.label))
		err = complain(complaint, ERR_NOT_FOUND,
		               "%s: the certificate fits no key in the slot that has this label; "
		               "leave out --label",
		               import->source);
	if (err == ERR_OK && !import->may_go_back && renewal.predecessor &&
	    is_step_back(renewal.predecessor->certificate, import->chain.certificates[0])) {
		report_stored(import->notes, "in the slot is", renewal.predecessor);
		err = complain(complaint, ERR_REFUSED, "%s: %s; --force replaces it",
		               import->source,
		               pki_is_valid_now(import->chain.certificates[0])
		                       ? "the slot has a newer certificate for this key"
		                       : "the certificate has expired or is not valid yet, and the "
		                         "slot has a valid one");
	}
	if (err == ERR_OK)
		err = explain_chain(import, store_chain(&renewal), complaint);
	if (!key_label.size) /* the result names such a key by its certificate */
		import->label = renewal.label;
	neighbours_finish(&renewal.rivals);
	return err;
}
