/* A small reader and writer for the parts of DER (X.690) that keys need: tags of one byte, and
 * lengths below 16 MiB. These functions allocate no memory. They also leave nothing in OpenSSL's
 * error queue, which belongs to the application when the library runs in its process. */
#pragma once
#include "common/base/buf.h"
#include "common/cryptoki/key/parameter_set.h"

/* The tag bytes that occur in keys. DER_SEED is the tag [0] of the seed in an ML-DSA or ML-KEM
 * private key. DER_PUBLIC_KEY is the tag [1] of the public key in an ECPrivateKey (RFC 5915). */
enum {
	DER_INTEGER = 0x02,
	DER_BITS = 0x03,
	DER_OCTETS = 0x04,
	DER_SEQUENCE = 0x30,
	DER_SEED = 0x80,
	DER_PUBLIC_KEY = 0xa1
};

/* The object identifier id-ecPublicKey in DER (RFC 5480, 2.1.1). */
#define DER_EC_ALGORITHM ((struct bytes){ "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01", 9 })

/* The size in bytes of the largest SubjectPublicKeyInfo that these functions write. */
#define DER_KEY_INFO_SIZE_MAX (PARAMETER_SET_PUBLIC_SIZE_MAX + 32)

/* ---- Writing */

/* A writer that fills the caller's buffer from its end towards its start. The contents of a value
 * are written before its header, so the length is known in time. A key is therefore never copied
 * outside the caller's buffer, which may be locked memory. */
struct der_writer {
	uint8_t *data;

	/* The offset in `data` at which the written bytes begin. The caller initialises it to the
	 * size of `data`. */
	size_t at;

	/* True once a part was empty or did not fit. All later writes then do nothing. */
	bool has_failed;
};

/* Writes `bytes` in front of the bytes written so far. The writer fails if `bytes` is empty or does
 * not fit. */
void der_prepend_bytes(struct der_writer *writer, struct bytes bytes);

/* Writes the lowest byte of `value` in front of the bytes written so far. */
void der_prepend_byte(struct der_writer *writer, size_t value);

/* Writes the tag and the length in front of contents that have just been written. `end` is the
 * value that `writer->at` had before the contents were written. */
void der_prepend_header(struct der_writer *writer, uint8_t tag, size_t end);

/* Writes a whole value: the tag, the length and `contents`, which may be empty. For a BIT STRING,
 * the function adds the byte that says that no bits are unused. */
void der_prepend_value(struct der_writer *writer, uint8_t tag, struct bytes contents);

/* Writes the positive big-endian `number` as an INTEGER. The writer fails if the number is 0. */
void der_prepend_integer(struct der_writer *writer, const uint8_t *number, size_t size);

/* Returns the written bytes, from the offset `writer->at` up to the offset `end`. The result is
 * empty if the writer has failed. */
struct bytes der_get_written(const struct der_writer *writer, size_t end);

/* Writes a SubjectPublicKeyInfo (RFC 5280, 4.1) into `space`, and returns the part of `space` that
 * holds it. `algorithm` and `parameters` are in DER, and `parameters` may be empty. The result is
 * empty if it does not fit. */
struct bytes der_write_key_info(uint8_t space[DER_KEY_INFO_SIZE_MAX], struct bytes algorithm,
                                struct bytes parameters, struct bytes key);

/* Writes the SubjectPublicKeyInfo of an ML-DSA, ML-KEM or SLH-DSA key (RFC 9881, 4) into `space`,
 * and returns the part of `space` that holds it. `value` is the public key, and has
 * `set->public_size` bytes. */
struct bytes der_write_set_info(uint8_t space[DER_KEY_INFO_SIZE_MAX],
                                const struct parameter_set *set, const void *value);

/* ---- Reading. The reader also accepts lengths that are not in their shortest form. */

/* Returns true if the next value at `cursor` has this `tag`. */
bool der_is_next(const struct cursor *cursor, uint8_t tag);

/* Returns a cursor over the contents of the next value, and moves `cursor` past that value. If the
 * value has another tag or is cut short, both `cursor` and the result are marked as failed. */
struct cursor der_take(struct cursor *cursor, uint8_t tag);

/* The parts of an ML-DSA, ML-KEM or SLH-DSA private key in PKCS #8. */
struct der_set_key {
	/* The seed and the expanded private key, which both point into the input. A part is empty
	 * if it is missing, or does not have the size that the parameter set requires. */
	struct bytes seed, value;

	/* True if the input consists of `seed` and `value` and nothing else, with all lengths in
	 * their shortest form. */
	bool is_exact;
};

/* Splits `key`, the contents of the privateKey field of PKCS #8, into the seed and the expanded
 * private key. For ML-DSA and ML-KEM, the field may hold either part or both (RFC 9881, 6). For
 * SLH-DSA, it holds the private key without a header. */
struct der_set_key der_read_set_key(const struct parameter_set *set, struct cursor key);
