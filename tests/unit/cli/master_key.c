/* Escrow keys and escrow files, without a cluster. */
#include "tools/cli/key/escrow.h"
#include "tests/check.h"
#include <stdlib.h>
#include <unistd.h>

/* RSAPublicKey (RFC 8017, A.1.1) with a modulus of `bits` ones; `bits` is 2040 or more, and a
 * multiple of 8. */
static enum err parse_rsa(size_t bits, uint8_t exponent_low, struct key_recipient *out)
{
	static uint8_t der[4096];
	size_t size = bits / 8 + 1, all = size + 9;
	memcpy(der,
	       (uint8_t[]){ 0x30, 0x82, (uint8_t)(all >> 8), (uint8_t)all, 0x02, 0x82,
	                    (uint8_t)(size >> 8), (uint8_t)size, 0 },
	       9);
	memset(der + 9, 0xff, size - 1);
	memcpy(der + 8 + size, (uint8_t[]){ 0x02, 3, 1, 0, exponent_low }, 5);
	return recipient_parse_file((struct bytes){ der, all + 4 }, "key", out, NULL);
}

static void weak_escrow_key_is_refused(void)
{
	struct key_recipient recipient = { .modulus_size = 0 };
	CHECK_EQUAL(parse_rsa(2048, 1, &recipient), ERR_OK);
	CHECK_EQUAL(recipient.modulus_size, 256);
	CHECK_EQUAL(parse_rsa(2040, 1, &recipient), ERR_CONFIG);
	CHECK_EQUAL(parse_rsa(2048, 0, &recipient), ERR_CONFIG);
	CHECK_EQUAL(parse_rsa(2048, 2, &recipient), ERR_CONFIG);
	CHECK_EQUAL(parse_rsa(RECIPIENT_BITS_MAX + 8, 1, &recipient), ERR_CONFIG);
}

static CK_RV accept_object(CK_SESSION_HANDLE session, CK_ATTRIBUTE *template, CK_ULONG count,
                           CK_OBJECT_HANDLE *out)
{
	(void)template;
	*out = session + count;
	return CKR_OK;
}

static CK_RV accept_destruction(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	(void)session;
	(void)object;
	return CKR_OK;
}

static CK_RV wrap_only_with_sha256(CK_SESSION_HANDLE session, CK_MECHANISM *mechanism,
                                   CK_OBJECT_HANDLE recipient, CK_OBJECT_HANDLE key, CK_BYTE *out,
                                   CK_ULONG *size)
{
	const CK_RSA_PKCS_OAEP_PARAMS *oaep = mechanism->pParameter;
	(void)session;
	(void)recipient;
	(void)key;
	memset(out, 1, *size = 256);
	return oaep->hashAlg == CKM_SHA256 && oaep->mgf == CKG_MGF1_SHA256
	               ? CKR_OK
	               : CKR_MECHANISM_PARAM_INVALID;
}

static CK_RV accept_record(CK_SESSION_HANDLE, CK_OBJECT_HANDLE, const char *)
{
	return CKR_OK;
}

static CK_RV report_no_exposure(CK_SESSION_HANDLE, CK_ULONG *exposure)
{
	*exposure = CK_CRATON_EXPOSURE_NONE;
	return CKR_OK;
}

static void escrow_file_names_sha256_if_the_token_refuses_sha1(void)
{
	static CK_FUNCTION_LIST token = { .C_CreateObject = accept_object,
		                          .C_DestroyObject = accept_destruction,
		                          .C_WrapKey = wrap_only_with_sha256 };
	static struct escrow escrow = { .folder = "/tmp/craton-escrow-XXXXXX" };
	static const struct craton_functions craton = { .record_export = accept_record,
		                                        .get_exposure = report_no_exposure };
	static const struct key_session session = { .p11 = &token, .craton = &craton };
	struct escrow_file file = { .hash = "" };
	struct key_id id = version_id_create(1);
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(escrow.folder));
	CHECK_EQUAL(parse_rsa(2048, 1, &escrow.recipient), ERR_OK);
	CHECK_EQUAL(escrow_write_file(&escrow, &session, 1, "../master", &id, NULL), ERR_OK);
	CU_ASSERT_TRUE(escrow_find_file(&escrow, "../master", &id, &file));
	CU_ASSERT_STRING_EQUAL(file.hash, "sha256");
	CU_ASSERT_PTR_NOT_NULL(strstr(file.path, "/___master-636b00000001"));
	CU_ASSERT_PTR_NOT_NULL(strstr(file.path, ".sha256.escrow"));
	escrow_remove_file(&escrow, "../master", &id);
	CHECK_EQUAL(rmdir(escrow.folder), 0);
}

TESTS("cli master key", SAY(weak_escrow_key_is_refused),
      SAY(escrow_file_names_sha256_if_the_token_refuses_sha1))
