#include "common/cryptoki/arithmetic/mgf.h"
#include "common/base/array.h"

static const CK_MECHANISM_TYPE hashes[] = {
	[CKG_MGF1_SHA1] = CKM_SHA_1,        [CKG_MGF1_SHA224] = CKM_SHA224,
	[CKG_MGF1_SHA256] = CKM_SHA256,     [CKG_MGF1_SHA384] = CKM_SHA384,
	[CKG_MGF1_SHA512] = CKM_SHA512,     [CKG_MGF1_SHA3_224] = CKM_SHA3_224,
	[CKG_MGF1_SHA3_256] = CKM_SHA3_256, [CKG_MGF1_SHA3_384] = CKM_SHA3_384,
	[CKG_MGF1_SHA3_512] = CKM_SHA3_512,
};

CK_ULONG mgf_of_hash(CK_MECHANISM_TYPE hash)
{
	for (CK_ULONG mgf = 0; mgf < COUNT(hashes); mgf++)
		if (hashes[mgf] == hash)
			return mgf;
	return 0;
}

CK_MECHANISM_TYPE mgf_get_hash(CK_ULONG mgf)
{
	return mgf < COUNT(hashes) ? hashes[mgf] : 0;
}
