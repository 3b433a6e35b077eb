#include "common/pki/host_name.h"
#include "common/base/crypto/asn1_string.h"
#include <arpa/inet.h>
#include <openssl/x509v3.h>
#include <string.h>

#define LABEL_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"
#define IDNA_PREFIX "xn--"

static bool is_idna(const char *name)
{
	return strncasecmp(name, IDNA_PREFIX, strlen(IDNA_PREFIX)) == 0;
}

/* Each label has only letters, digits, inner hyphens and wildcards, and is not empty. */
static bool has_sound_labels(const char *pattern)
{
	for (const char *label = pattern;;) {
		size_t size = strspn(label, LABEL_LETTERS "*");
		if (size == 0 || label[0] == '-' || label[size - 1] == '-')
			return false;
		if (label[size] != '.')
			return label[size] == '\0';

		label += size + 1;
	}
}

/* `star` points to the first wildcard in `pattern`. */
static bool matches_wildcard(const char *pattern, const char *star, const char *host)
{
	const char *domain = strchr(pattern, '.'), *suffix = star + 1;
	if (!domain || domain < star || !strchr(domain + 1, '.') || strchr(suffix, '*'))
		return false;
	if (!has_sound_labels(pattern) || strstr(pattern, "-*"))
		return false;

	bool begins_label = star == pattern, ends_label = suffix == domain;
	bool is_label = begins_label && ends_label;
	if ((!begins_label && !ends_label) || (!is_label && is_idna(host)))
		return false;

	size_t prefix_size = (size_t)(star - pattern), fixed_size = prefix_size + strlen(suffix);
	if (strlen(host) < fixed_size + is_label)
		return false;

	size_t free_size = strlen(host) - fixed_size;
	return strncasecmp(host, pattern, prefix_size) == 0 &&
	       strspn(host + prefix_size, LABEL_LETTERS) >= free_size &&
	       strcasecmp(host + prefix_size + free_size, suffix) == 0;
}

static bool matches_name(const ASN1_STRING *name, const char *host)
{
	unsigned char *text = nullptr;
	int size = ASN1_STRING_to_UTF8(&text, name);
	const char *pattern = (const char *)text;

	bool matches = false;
	if (size > 0 && strlen(pattern) == (size_t)size) {
		const char *star = strchr(pattern, '*');
		matches = strcasecmp(pattern, host) == 0 ||
		          (star && matches_wildcard(pattern, star, host));
	}

	OPENSSL_free(text);
	return matches;
}

static bool matches_address(const ASN1_STRING *name, const char *host)
{
	struct bytes address = asn1_string_get_bytes(name);
	uint8_t wanted[16];
	if (address.size != 4 && address.size != 16)
		return false;

	return inet_pton(address.size == 4 ? AF_INET : AF_INET6, host, wanted) == 1 &&
	       memcmp(address.data, wanted, address.size) == 0;
}

static bool matches_common_name(const X509 *certificate, const char *host)
{
	const X509_NAME *subject = X509_get_subject_name(certificate);
	for (int i = 0; i < X509_NAME_entry_count(subject); i++) {
		const X509_NAME_ENTRY *entry = X509_NAME_get_entry(subject, i);
		if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) == NID_commonName &&
		    matches_name(X509_NAME_ENTRY_get_data(entry), host))
			return true;
	}
	return false;
}

bool pki_certificate_has_host(const X509 *certificate, const char *host)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr,
	                                        nullptr);
	bool matches = false, has_dns_name = false;
	for (int i = 0; !matches && i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
		has_dns_name |= name->type == GEN_DNS;
		if (name->type == GEN_DNS)
			matches = matches_name(name->d.dNSName, host);
		else if (name->type == GEN_IPADD)
			matches = matches_address(name->d.iPAddress, host);
	}
	GENERAL_NAMES_free(names);

	return matches || (!has_dns_name && matches_common_name(certificate, host));
}
