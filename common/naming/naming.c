/* SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only */
#include "common/naming/naming.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#define RANDOM_OFFSET 6

void naming_mix_in_time(uint8_t *bytes)
{
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);

	uint64_t stamp = (uint64_t)now.tv_sec << 32 | (uint64_t)now.tv_nsec;
	for (size_t i = 0; i < sizeof stamp; i++)
		bytes[i] ^= (uint8_t)(stamp >> (8 * i));
}

struct key_id version_id_create(uint32_t number)
{
	struct key_id id = { { 'c', 'k', (uint8_t)(number >> 24), (uint8_t)(number >> 16),
		               (uint8_t)(number >> 8), (uint8_t)number },
		             VERSION_ID_SIZE };
	if (getentropy(id.bytes + RANDOM_OFFSET, VERSION_ID_SIZE - RANDOM_OFFSET) != 0)
		abort();
	naming_mix_in_time(id.bytes + RANDOM_OFFSET);
	return id;
}

uint32_t version_id_number(const struct key_id *id)
{
	if (id->size != VERSION_ID_SIZE || memcmp(id->bytes, "ck", 2) != 0)
		return 0;
	return (uint32_t)id->bytes[2] << 24 | (uint32_t)id->bytes[3] << 16 |
	       (uint32_t)id->bytes[4] << 8 | id->bytes[5];
}

bool key_id_equal(const struct key_id *a, const struct key_id *b)
{
	return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

struct key_id_text key_id_format(const struct key_id *id)
{
	struct key_id_text out = { "" };
	for (size_t i = 0; i < id->size; i++)
		snprintf(&out.text[2 * i], 3, "%02x", id->bytes[i]);
	return out;
}

struct version_label version_label_format(const char *name, uint32_t number,
                                          const struct key_id *id)
{
	struct version_label label;
	snprintf(label.text, sizeof label.text, "%.1024s (version %" PRIu32 "%s%.32s)", name,
	         number, id ? ", id " : "", id ? key_id_format(id).text : "");
	return label;
}

size_t version_label_measure_name(const char *label, size_t size, const struct key_id *id)
{
	for (int has_id = 0; has_id <= 1; has_id++) {
		struct version_label ending = version_label_format("", version_id_number(id),
		                                                   has_id ? id : NULL);
		size_t ending_size = strlen(ending.text);
		if (size > ending_size &&
		    memcmp(label + size - ending_size, ending.text, ending_size) == 0)
			return size - ending_size;
	}
	return size;
}
