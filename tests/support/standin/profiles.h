/* Named sets of settings: the rules that the makers' documents and users' reports give for their
 * tokens, or that were seen on them. No hardware was run. Where a source names a refusal but not
 * its code, the code is a guess. Included by switches.c only. */
#pragma once
#include "tests/support/standin/switches.h"

/* clang-format off */
/* Thales Luna 7 with partition policy 1 on. "Samples" are github.com/ThalesGroup/luna-samples. */
#define LUNA \
	/* samples, CKM_AES_KWP_demo.c */ \
	"rfc5649=0x80000171,exact-length," \
	/* samples, C_CopyObjects_demo.c: a copy can have uses that the original lacks */ \
	"lax-copy," \
	/* assumed: no document names trusted wrapping keys */ \
	"refuses=trusted+wrap-with-trusted+wrap-template,hides=trusted+wrap-with-trusted," \
	"no-so-keys," \
	/* node-webcrypto-p11 issue 63, python-pkcs11 issue 127 */ \
	"only-true=sensitive," \
	/* OpenTitan pull request 26453: reading CKA_VALUE fails, but not as sensitive */ \
	"sensitive-with=0x12," \
	/* openCryptoki issue 897, with the code; Thales, "Using CKM_AES_KW with and without \
	 * VALUE_LEN" */ \
	"unwrap-wants-length=0x12," \
	/* users' reports */ \
	"unwrap-refuses=ec-params," \
	/* samples, CreateKnownKeys.c; pycryptoki issue 23, with the code */ \
	"no-clear-secrets=0xd1,"

/* AWS CloudHSM, Client SDK 5. Titles are pages on the PKCS #11 library in the AWS CloudHSM User
 * Guide. Its OAEP takes no label (README of github.com/ThalesGroup/crypto11), and neither does
 * SoftHSM's. */
#define CLOUDHSM \
	/* "AES key wrapping in AWS CloudHSM", and pkcs11t.h for the numbers */ \
	"rfc5649=0x8000216F,pkcs7=0x8000210A,exact-length," \
	/* "Supported API operations" */ \
	"no-copy,no-set," \
	/* "Modifying attributes": the crypto officer sets CKA_TRUSTED, with the vendor's \
	 * command */ \
	"no-so-login," \
	/* "Supported key attributes", note 1; OpenSC issue 2747 */ \
	"only-true=private+modifiable," \
	/* "Modifying attributes" */ \
	"public-only-false=derive," \
	/* "Supported key attributes"; crypto11, symmetric.go: no CKA_ENCRYPT on a generic \
	 * secret */ \
	"strict-uses," \
	/* manual of github.com/Mastercard/pkcs11-tools; README of crypto11, with the code */ \
	"refuses=sign-recover+verify-recover,unique-ids," \
	/* "Supported key types" */ \
	"rsa-bits=2048+4096,secret-max=800," \
	/* "Supported mechanisms", note 1 */ \
	"own-iv," \
	/* "Known issues": AES-GCM, with the code */ \
	"single-part=0x1087," \
	/* "Known issues": 16 KB for AES-GCM; "Supported mechanisms", note 2: a limit for HMAC \
	 * too */ \
	"short-data=0x1087+0x221+0x256+0x251+0x261+0x271," \
	/* "Known issues", with the code */ \
	"no-read-only," \
	/* users' reports */ \
	"no-pin-flag,"

/* "Supported mechanisms", as far as SoftHSM has them. */
static const CK_MECHANISM_TYPE cloudhsm_mechanisms[] = {
	CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_EC_KEY_PAIR_GEN, CKM_GENERIC_SECRET_KEY_GEN,
	  CKM_AES_KEY_GEN, CKM_DES3_KEY_GEN, CKM_RSA_X_509, CKM_RSA_PKCS,
	CKM_RSA_PKCS_PSS, CKM_RSA_PKCS_OAEP, CKM_SHA1_RSA_PKCS, CKM_SHA224_RSA_PKCS,
	  CKM_SHA256_RSA_PKCS, CKM_SHA384_RSA_PKCS, CKM_SHA512_RSA_PKCS,
	CKM_SHA1_RSA_PKCS_PSS, CKM_SHA224_RSA_PKCS_PSS, CKM_SHA256_RSA_PKCS_PSS,
	  CKM_SHA384_RSA_PKCS_PSS, CKM_SHA512_RSA_PKCS_PSS, CKM_ECDSA,
	CKM_SHA_1_HMAC, CKM_SHA224_HMAC, CKM_SHA256_HMAC, CKM_SHA384_HMAC, CKM_SHA512_HMAC,
	  CKM_AES_CMAC, CKM_SHA_1, CKM_SHA224, CKM_SHA256, CKM_SHA384,
	CKM_SHA512, CKM_AES_ECB, CKM_AES_CTR, CKM_AES_CBC, CKM_AES_CBC_PAD, CKM_AES_GCM,
	  CKM_DES3_CBC, CKM_DES3_CBC_PAD,
};

/* Entrust nShield, Security World 13, with an operator card set or a softcard, and with the
 * security assurances overridden (docs/tokens.md). */
#define NSHIELD \
	/* "PKCS #11 Mechanisms"; both are RFC 5649 (pkcs11-tools pull request 77, tried with \
	 * an nShield) */ \
	"rfc5649=0x210B+0x210A,exact-length," \
	/* "PKCS#11 Security Officer": that role's softcard can't be used to create keys */ \
	"no-so-keys," \
	/* Entrust's PKCS #11 guide 12.80, as quoted in Krill issue 1019 */ \
	"public-only-false=private,"

/* Securosys Primus, provider 2, with session objects, key import, key export and key extract
 * allowed. Titles are pages of its PKCS#11 documentation. */
#define SECUROSYS \
	/* "Specifications" lists CKM_AES_KEY_WRAP_PAD and no KWP; assumed: its padding is that \
	 * of RFC 5649 */ \
	"exact-length," \
	/* "Overview": the API has only public and user access; "Roles": security officers use \
	 * cards */ \
	"no-so-login," \
	/* "Specifications" */ \
	"rsa-bits=1024+8192," \
	/* "Specifications": no CKM_DSA without a hash, no single DES */ \
	"lacks=0x11+0x120+0x121+0x122+0x125+0x1100+0x1101,"

/* clang-format on */

static const struct profile {
	const char *name, *settings;
	const CK_MECHANISM_TYPE *mechanisms; /* for has-only; NULL: all of SoftHSM's */
	size_t mechanism_count;
} profiles[] = {
	/* "Keys In Hardware vs. Private Key Export": policy 1 is off by default, and then no
	 * private key is wrapped. */
	{ .name = "luna", LUNA "no-wrap=rsa+dsa+dh+ec" },
	{ .name = "luna-export", LUNA },
	{ .name = "cloudhsm",
	  CLOUDHSM,
	  cloudhsm_mechanisms,
	  sizeof cloudhsm_mechanisms / sizeof *cloudhsm_mechanisms },
	{ .name = "nshield", NSHIELD },
	{ .name = "securosys", SECUROSYS },

	/* No maker's: the rules for templates of Luna and CloudHSM together, and some that no
	 * source confirms, with all of SoftHSM's mechanisms. */
	{ .name = "strictest",
	  "rfc5649=0x210B,exact-length,only-true=sensitive+private+modifiable,public-only-false="
	  "derive,sensitive-with=0x12,"
	  "unwrap-wants-length,unwrap-refuses=ec-params,no-clear-secrets,no-data,no-copy,no-set,no-"
	  "so-login,no-pin-flag,strict-uses,"
	  "unique-ids,secret-max=800,refuses=trusted+wrap-with-trusted+wrap-template+unwrap-"
	  "template+copyable+destroyable+"
	  "allowed-mechanisms+sign-recover+verify-recover" },

	/* No maker's: the ways to a key's value that the standard leaves open to a token. */
	{ .name = "permissive", "copying,kdfs,unwrap-shortens,exact-length,tells-length" },

	/* Kryoptic of August 2026. src/object/key.rs: CKA_TRUSTED can't be set, the templates are
	 * kept as bytes; src/fns/keymgmt.rs: wrapping does not look at them; src/object/factory.rs:
	 * a copy can have other uses; src/ossl/aes.rs: 0x210B and no 0x210A. */
	{ .name = "kryoptic",
	  "rfc5649=0x210B,exact-length,refuses=trusted,ignores=wrap-template+unwrap-template,lax-"
	  "copy" },

	/* NSS softokn 3.87 of Debian 12, as tried */
	{ .name = "nss",
	  "no-so-login,rfc5649=0x210B,pkcs7=0x210A,exact-length,ignores=trusted+wrap-with-trusted+"
	  "wrap-template+unwrap-template,"
	  "hides=trusted,lax-copy,ec-unwrap-wants=0xD5A0DB00,crashes=0x103,no-data,init-"
	  "arguments" },

	/* openCryptoki 3.27, soft token, as tried */
	{ .name = "opencryptoki",
	  "rfc5649=0x210B,pkcs7=0x210A,pkcs7-block=16,exact-length,lax-copy,readable-keys,unwrap-"
	  "refuses=extractable,"
	  "unwrap-refuses-false=wrap-with-trusted" },

	/* The post-quantum habits of three tokens, for use alone or after a profile above: NSS
	 * 3.132, openCryptoki 3.27 and Kryoptic */
	{ .name = "pq-nss", "post-quantum,wraps-form=seed" },
	{ .name = "pq-opencryptoki",
	  "post-quantum,kem-wants-length,unwrap-refuses=extractable+parameter-set" },
	{ .name = "pq-kryoptic", "post-quantum,no-wrap=ml-dsa+ml-kem+slh-dsa" },

	/* wolfPKCS11, as tried */
	{ .name = "wolfpkcs11",
	  "refuses=wrap-template+unwrap-template,refuses-with=0x13,no-wrap=ec,no-oaep-wrap,own-"
	  "objects,lax-copy,exact-length" },
};
