/* A wrapped file, and the public key of --escrow. An accepted line must survive formatting and parsing again. */
#include "cli/key/escrow.h"
#include "cli/key/wrapped/wrapped_file.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

static void check_round_trip(const struct wrapped_file *file)
{
	struct wrapped_file again;
	struct buf text;
	wrapped_file_init(&again);
	buf_init(&text, WRAPPED_TEXT_SIZE_MAX);
	wrapped_file_format(file, &text);
	if (wrapped_file_parse((struct bytes){ text.data, text.size }, &again, NULL) != ERR_OK || !key_id_equal(&again.id, &file->id) ||
	    memcmp(again.iv, file->iv, sizeof again.iv) != 0 ||
	    !secret_equal(again.ciphertext.data, again.ciphertext.size, file->ciphertext.data, file->ciphertext.size))
		abort();
	buf_finish(&text);
	wrapped_file_finish(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct complaint complaint;
	struct escrow_recipient recipient;
	struct wrapped_file file;
	wrapped_file_init(&file);
	if (wrapped_file_parse((struct bytes){ data, size }, &file, &complaint) == ERR_OK && !file.is_slot_secret)
		check_round_trip(&file);
	wrapped_file_finish(&file);
	if (size && (data[0] == 0x30 || data[0] == '-')) /* OpenSSL's decoders are slow */
		escrow_parse_recipient((struct bytes){ data, size }, "key", &recipient, &complaint);
	return 0;
}
