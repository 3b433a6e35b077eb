/* A wrapped file, and the public key of --escrow. An accepted line must survive formatting and
 * parsing again. */
#include "tools/cli/key/escrow.h"
#include "tools/keys/wrapped_file.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

static void check_round_trip(const struct wrapped_file *file)
{
	struct wrapped_file again;
	char *line = wrapped_file_format(file);
	if (!line || wrapped_file_parse(line, strlen(line), &again) ||
	    !key_id_equal(&again.id, &file->id) ||
	    memcmp(again.iv, file->iv, sizeof again.iv) != 0 || again.size != file->size ||
	    memcmp(again.ciphertext, file->ciphertext, file->size) != 0)
		abort();
	free(line);
	wrapped_file_finish(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct complaint complaint;
	struct key_recipient recipient;
	struct wrapped_file file;
	if (!wrapped_file_parse(data, size, &file) && !file.is_slot_secret)
		check_round_trip(&file);
	wrapped_file_finish(&file);
	if (size && (data[0] == 0x30 || data[0] == '-')) /* OpenSSL's decoders are slow */
		(void)recipient_parse_file((struct bytes){ data, size }, "key", &recipient,
		                           &complaint);
	return 0;
}
