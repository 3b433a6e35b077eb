/* The parts of DER (X.690) that keys need: tags of one byte, and lengths below 16 MiB. These
 * functions take no memory and leave nothing in OpenSSL's error queue, which in an application's
 * process is the application's. */
#pragma once
#include "common/base/buf.h"
#include "common/cryptoki/parameter_set.h"

enum {
	DER_INTEGER = 0x02,
	DER_BITS = 0x03,
	DER_OCTETS = 0x04,
	DER_SEQUENCE = 0x30,
	DER_SEED = 0x80,
	DER_PUBLIC_KEY = 0xa1
};

/* id-ecPublicKey (RFC 5480, 2.1.1) */
#define DER_EC_ALGORITHM ((struct bytes){ "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01", 9 })
#define DER_KEY_INFO_SIZE_MAX (PARAMETER_SET_PUBLIC_SIZE_MAX + 32)

/* ---- writing: from the end to the start, so that each header knows its length, and a key is only
 * in the caller's memory, which may be locked */

struct der_writer {
	uint8_t *data;
	size_t at;       /* where the written bytes begin; at first the size of `data` */
	bool has_failed; /* a part was empty, or did not fit */
};

void der_prepend_bytes(struct der_writer *writer, struct bytes bytes);
void der_prepend_byte(struct der_writer *writer, size_t value);
/* Of a value that ends at `end`. */
void der_prepend_header(struct der_writer *writer, uint8_t tag, size_t end);
/* A whole value, which may be empty. A BIT STRING has no unused bits. */
void der_prepend_value(struct der_writer *writer, uint8_t tag, struct bytes contents);
/* The bytes from there to `end`; empty after a failure. */
struct bytes der_get_written(const struct der_writer *writer, size_t end);
/* A SubjectPublicKeyInfo (RFC 5280, 4.1), as a view into `space`. `parameters` may be empty. */
struct bytes der_write_key_info(uint8_t space[DER_KEY_INFO_SIZE_MAX], struct bytes algorithm,
                                struct bytes parameters, struct bytes key);
/* The same for a key with a parameter set (RFC 9881, 4); `value` has set->public_size bytes. */
struct bytes der_write_set_info(uint8_t space[DER_KEY_INFO_SIZE_MAX],
                                const struct parameter_set *set, const void *value);

/* ---- reading. A length need not have its shortest form. */

bool der_is_next(const struct cursor *cursor, uint8_t tag);
/* The contents of the next value, which must have this tag. The cursor moves behind it, or both
 * fail. */
struct cursor der_take(struct cursor *cursor, uint8_t tag);

/* Views into the privateKey of PKCS #8. A part that is missing, or has not the set's size, is
 * empty. */
struct der_set_key {
	struct bytes seed, value;
	bool is_exact; /* the input is these parts and nothing else, with the shortest lengths */
};
/* ML-DSA and ML-KEM have a choice of seed, value or both (RFC 9881, 6). The privateKey of SLH-DSA
 * is its bare value. */
struct der_set_key der_read_set_key(const struct parameter_set *set, struct cursor key);
