#include "common/base/state/state_record.h"
#include "common/base/crypto/digest.h"
#include "common/base/text/format.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Tells clusters apart and reveals nothing of the secret. */
static void cluster_text(const struct secret *secret, char text[ID_TEXT_SIZE])
{
	struct id cluster;
	hkdf_sha256(secret->data, secret->size, NULL, 0, "craton cluster id", cluster.bytes,
	            ID_SIZE);
	id_text(&cluster, text);
}

size_t state_record_seal(const struct secret *secret, const char *purpose,
                         char text[STATE_RECORD_SIZE_MAX])
{
	uint8_t mac[SHA256_SIZE];
	size_t size = strlen(text);
	struct bytes parts[] = { { purpose, strlen(purpose) + 1 }, { text, size } };
	hmac_sha256(secret->data, secret->size, parts, 2, mac);
	return size + (size_t)snprintf(text + size, STATE_RECORD_SIZE_MAX - size, "seal %s\n",
	                               hex_format(mac, ID_SIZE).text);
}

void state_record_encode(const struct state_record *record, const struct secret *secret,
                         char text[STATE_RECORD_SIZE_MAX])
{
	char cluster[ID_TEXT_SIZE], incarnation[ID_TEXT_SIZE];
	cluster_text(secret, cluster);
	id_text(&record->incarnation, incarnation);
	snprintf(text, STATE_RECORD_SIZE_MAX,
	         "craton 1\nphase %s\nnode %" PRIu64 "\ncluster %s\nincarnation %s\n",
	         record->is_complete ? "ready" : "making", record->node, cluster, incarnation);
	state_record_seal(secret, "craton state", text);
}

/* There is one way to write a record, so the text is right if the record gives it again. */
enum err state_record_decode(struct buf *text, const struct secret *secret,
                             struct state_record *out)
{
	char phase[16], node[21], cluster[ID_TEXT_SIZE], incarnation[ID_TEXT_SIZE],
		expected[STATE_RECORD_SIZE_MAX];
	buf_add_u8(text, 0);
	if (text->failed ||
	    sscanf((const char *)text->data,
	           "craton 1 phase %15s node %20[0-9] cluster %32s incarnation %32s", phase, node,
	           cluster, incarnation) != 4)
		return ERR_MALFORMED;
	out->is_complete = strcmp(phase, "making") != 0;
	out->node = strtoull(node, NULL, 10);
	if (!id_parse(&out->incarnation, incarnation))
		return ERR_MALFORMED;
	state_record_encode(out, secret, expected);

	/* If the seal is this secret's, only the line `cluster` was altered. */
	const char *seal = strstr(expected, "\nseal ");
	if (!strstr(expected, cluster) && seal && !strstr((const char *)text->data, seal))
		return ERR_REFUSED;
	return text->size == strlen(expected) + 1 && memcmp(text->data, expected, text->size) == 0
	               ? ERR_OK
	               : ERR_MALFORMED;
}
