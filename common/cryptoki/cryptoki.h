/* PKCS#11 3.2: p11-kit's header, and our own declarations of what its releases 0.24 and 0.25 lack.
 * Ours also replace those of later releases, so that every build has the same values and layouts.
 * That matters, because p11-kit 0.26 differs from the standard in CKR_PIN_TOO_WEAK,
 * CK_ECDH_AES_KEY_WRAP_PARAMS and C_DecapsulateKey. */
#pragma once

/* A function cannot be declared a second time with other parameters, so p11-kit's gets another
 * name. A file that calls it directly must therefore include this header before p11-kit's. */
#ifndef PKCS11_H
#define C_DecapsulateKey p11_kit_decapsulate_key
#include <p11-kit/pkcs11.h>
#undef C_DecapsulateKey
CK_RV C_DecapsulateKey(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                       CK_OBJECT_HANDLE private_key, CK_ATTRIBUTE_PTR attributes,
                       CK_ULONG count, CK_BYTE_PTR ciphertext, CK_ULONG ciphertext_size,
                       CK_OBJECT_HANDLE_PTR key);
#endif
#include <p11-kit/pkcs11x.h>

/* Macros that the header forgets to take back; they would rename our messages' fields. */
#undef aad_len
#undef aad_ptr
#undef attribute_count
#undef context_data_length
#undef counter_bits
#undef data_params
#undef hash_alg
#undef iv_bits
#undef iv_len
#undef iv_ptr
#undef key_ptr
#undef public_data
#undef public_data_len
#undef s_len
#undef shared_data
#undef shared_data_len
#undef source_data
#undef source_data_len
#undef string_data
#undef string_data_len
#undef tag_bits
#undef templ

#include "common/cryptoki/cryptoki3.h"
#include "common/cryptoki/cryptoki32.h"
