#include "tools/cli/key/import/chain.h"
#include "common/pki/certificate.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>

/* By names and key identifiers: the peers verify the signatures. */
static bool has_issued(X509 *authority, X509 *certificate)
{
	return X509_NAME_cmp(X509_get_subject_name(authority), X509_get_issuer_name(certificate)) ==
	               0 &&
	       (!X509_get0_authority_key_id(certificate) || !X509_get0_subject_key_id(authority) ||
	        ASN1_OCTET_STRING_cmp(X509_get0_authority_key_id(certificate),
	                              X509_get0_subject_key_id(authority)) == 0);
}

bool chain_has_signed(X509 *authority, X509 *certificate)
{
	return X509_get0_pubkey(authority)
	               ? X509_verify(certificate, X509_get0_pubkey(authority)) == 1
	               : has_issued(authority, certificate);
}

bool chain_is_root(const X509 *certificate)
{
	return X509_NAME_cmp(X509_get_subject_name(certificate),
	                     X509_get_issuer_name(certificate)) == 0;
}

static struct key_mark mark_key(const X509 *certificate)
{
	struct attribute_list key = { 0 };
	struct key_mark mark = { .is_known = false };
	if (key_parts_describe_certificate(certificate, "", &key, NULL) == ERR_OK)
		mark = key_parts_mark(&key);
	attribute_list_finish(&key);
	return mark;
}

static bool has_same_key(const X509 *certificate, const X509 *other)
{
	return key_mark_equal(mark_key(certificate), mark_key(other));
}

static bool is_above_another(const struct key_file *file, X509 *authority)
{
	for (size_t i = 0; i < file->certificate_count; i++)
		if (has_issued(authority, file->certificates[i]) &&
		    !has_same_key(file->certificates[i], authority))
			return true;
	return false;
}

static X509 *find_only_leaf(const struct key_file *file, bool may_be_authority)
{
	X509 *leaf = NULL;
	for (size_t i = 0; i < file->certificate_count; i++) {
		X509 *certificate = file->certificates[i];
		if (is_above_another(file, certificate) ||
		    (!may_be_authority && X509_check_ca(certificate)))
			continue;
		if (leaf && !has_same_key(certificate, leaf))
			return NULL;
		leaf = certificate;
	}
	return leaf;
}

X509 *chain_find_leaf(const struct key_file *file)
{
	X509 *leaf = find_only_leaf(file, true);
	return leaf ? leaf : find_only_leaf(file, false);
}

static bool is_better(const X509 *certificate, const X509 *other)
{
	if (pki_is_valid_now(certificate) != pki_is_valid_now(other))
		return pki_is_valid_now(certificate);
	return ASN1_TIME_compare(X509_get0_notBefore(certificate), X509_get0_notBefore(other)) > 0;
}

static X509 *find_newest(const struct key_file *file, const struct attribute_list *key)
{
	X509 *newest = NULL;
	for (size_t i = 0; i < file->certificate_count; i++) {
		X509 *certificate = file->certificates[i];
		if (key_mark_equal(mark_key(certificate), key_parts_mark(key)) &&
		    (!newest || is_better(certificate, newest)))
			newest = certificate;
	}
	return newest;
}

static bool is_in_chain(const struct certificate_chain *chain, const X509 *certificate)
{
	for (size_t i = 0; i < chain->count; i++)
		if (X509_cmp(chain->certificates[i], certificate) == 0)
			return true;
	return false;
}

X509 *chain_find_issuer(const struct certificate_chain *chain, X509 *certificate)
{
	for (size_t i = 1; i < chain->count; i++)
		if (has_issued(chain->certificates[i], certificate))
			return chain->certificates[i];
	return NULL;
}

/* A root beats its cross-certificates, which may form a circle. */
static unsigned rate_authority(X509 *authority, X509 *certificate)
{
	return (chain_has_signed(authority, certificate) ? 4U : 0U) +
	       (pki_is_valid_now(authority) ? 2U : 0U) + chain_is_root(authority);
}

/* The better of `best` and the file's best. Of two paths that are as good, the first is taken. */
static X509 *find_next_authority(const struct certificate_chain *chain, const struct key_file *file,
                                 X509 *certificate, X509 *best)
{
	for (size_t i = 0; i < file->certificate_count; i++) {
		X509 *authority = file->certificates[i];
		if (!has_issued(authority, certificate) || is_in_chain(chain, authority) ||
		    has_same_key(authority, chain->certificates[0]) ||
		    (!pki_is_valid_now(authority) && chain_find_issuer(chain, certificate)))
			continue;
		unsigned rate = rate_authority(authority, certificate),
			 best_rate = best ? rate_authority(best, certificate) : 0;
		if (!best || rate > best_rate ||
		    (rate == best_rate && X509_issuer_name_cmp(authority, best) == 0 &&
		     is_better(authority, best)))
			best = authority;
	}
	return best;
}

static size_t count_left_out(const struct certificate_chain *chain, const struct key_file *file)
{
	size_t count = 0;
	for (size_t i = 0; i < file->certificate_count; i++)
		count += !is_in_chain(chain, file->certificates[i]);
	return count;
}

void chain_select(const struct attribute_list *key, const struct key_file *file,
                  const struct key_file *extra, struct certificate_chain *out)
{
	X509 *leaf = find_newest(extra, key);
	*out = (struct certificate_chain){ .certificates = { leaf ? leaf
		                                                  : find_newest(file, key) } };
	out->count = out->certificates[0] != NULL;
	for (size_t i = 0; i < out->count && out->count < CHAIN_LENGTH_MAX;) {
		X509 *next = find_next_authority(
			out, file, out->certificates[i],
			find_next_authority(out, extra, out->certificates[i], NULL));
		if (next)
			out->certificates[out->count++] = next;
		else
			i++;
	}
	out->left_out = count_left_out(out, file) + count_left_out(out, extra);
	ERR_clear_error();
}

bool chain_fits_file(const struct certificate_chain *chain, const struct key_file *file)
{
	X509 *leaf = chain_find_leaf(file);
	for (size_t i = 0; leaf && i < chain->count; i++)
		if (has_same_key(chain->certificates[i], leaf))
			return true;
	return !leaf && count_left_out(chain, file) < file->certificate_count;
}
