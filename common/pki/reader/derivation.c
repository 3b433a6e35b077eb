/* The work of deriving keys from a passphrase. The file chooses it, so a small one could keep the
 * command busy for hours. */
#include "common/pki/reader/key_file.h"
#include <openssl/provider.h>

#define TOO_MANY ((uint64_t)KEY_FILE_ITERATIONS_MAX + 1)

static uint64_t read_count(const ASN1_INTEGER *number)
{
	uint64_t count = 0;
	return ASN1_INTEGER_get_uint64(&count, number) && count < TOO_MANY ? count : TOO_MANY;
}

/* N * r * p steps, each about as long as an iteration of PBKDF2 (RFC 7914, 2). */
static uint64_t count_scrypt(const ASN1_TYPE *encoded)
{
	SCRYPT_PARAMS *parameters = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(SCRYPT_PARAMS),
	                                                      encoded);
	if (!parameters)
		return 0;
	uint64_t count = read_count(parameters->costParameter) * read_count(parameters->blockSize);
	count = count < TOO_MANY ? count * read_count(parameters->parallelizationParameter) : count;
	SCRYPT_PARAMS_free(parameters);
	return count;
}

static uint64_t count_pbkdf2(const ASN1_TYPE *encoded)
{
	PBKDF2PARAM *parameters = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBKDF2PARAM), encoded);
	uint64_t count = parameters ? read_count(parameters->iter) : 0;
	PBKDF2PARAM_free(parameters);
	return count;
}

/* PBES1 (RFC 8018, A.3), and the schemes of PKCS #12 (RFC 7292, C). */
static uint64_t count_pbe(const ASN1_TYPE *encoded)
{
	PBEPARAM *parameters = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBEPARAM), encoded);
	uint64_t count = parameters ? read_count(parameters->iter) : 0;
	PBEPARAM_free(parameters);
	return count;
}

/* 0 for parameters that OpenSSL cannot read: it derives nothing from them. */
static uint64_t count_function(const X509_ALGOR *function)
{
	int type = OBJ_obj2nid(function->algorithm);
	if (type == NID_id_scrypt)
		return count_scrypt(function->parameter);
	return type == NID_id_pbkdf2 ? count_pbkdf2(function->parameter)
	                             : count_pbe(function->parameter);
}

/* The parameters of PBES2 and PBMAC1 have the same form (RFC 8018, A.4 and A.5). */
static uint64_t count_scheme(const X509_ALGOR *scheme)
{
	int type = OBJ_obj2nid(scheme->algorithm);
	if (type != NID_pbes2 && type != NID_pbmac1)
		return count_function(scheme);
	PBE2PARAM *parameters = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBE2PARAM),
	                                                  scheme->parameter);
	uint64_t count = parameters ? count_function(parameters->keyfunc) : 0;
	PBE2PARAM_free(parameters);
	return count;
}

/* OpenSSL's legacy provider has RC2 and DES, which Windows and Java have long used for exports. */
void derivation_load_ciphers(void)
{
	static OSSL_PROVIDER *legacy;
	if (!legacy)
		legacy = OSSL_PROVIDER_try_load(digest_context(), "legacy", 1);
}

enum err derivation_charge(struct key_file *file, const X509_ALGOR *scheme,
                           const ASN1_INTEGER *iterations, struct complaint *complaint)
{
	file->iterations += count_scheme(scheme) + (iterations ? read_count(iterations) : 0);
	if (file->iterations <= KEY_FILE_ITERATIONS_MAX)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s: asks for more than %d iterations of key derivation. If you trust it, "
	                "decrypt it with `openssl pkey` or "
	                "`openssl pkcs12 -noenc`, and give the result through a pipe, with - as "
	                "the file's name",
	                file->path, KEY_FILE_ITERATIONS_MAX);
}
