/* The bytes of a user's file, for `craton key import` and for one other use. */
#include "common/base/array.h"
#include "tools/cli/key/import/chain.h"
#include "tools/cli/key/import/key_parts.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>

#define ITERATIONS_LEFT 10000 /* keeps each input quick */

/* KEY_FILE_FOR_KEY is left out: it derives without a limit, and has no decoder of its own. */
static void parse_for_other_use(struct bytes content)
{
	static const enum key_file_use uses[] = { KEY_FILE_FOR_CERTIFICATES, KEY_FILE_FOR_REQUEST,
		                                  KEY_FILE_FOR_RECIPIENT };
	struct key_file file = { .path = "input",
		                 .passphrase_file = "",
		                 .use = uses[content.size % COUNT(uses)] };
	struct complaint complaint = { "" };
	file.iterations = KEY_FILE_ITERATIONS_MAX - ITERATIONS_LEFT;
	enum err err = key_file_parse(&file, content, &complaint);
	assert(err == ERR_OK ? !key_file_has_key(&file) &&
	                               (file.certificate_count || file.request || file.public_key)
	                     : complaint.text[0]);
	key_file_finish(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* no passphrase, and no question on the terminal */
	struct key_file file = { .path = "input", .passphrase_file = "" };
	struct attribute_list public_key = { 0 };
	struct complaint complaint = { "" };
	struct certificate_chain chain;
	uint8_t id[KEY_DEFAULT_ID_SIZE];
	file.iterations = KEY_FILE_ITERATIONS_MAX - ITERATIONS_LEFT;
	enum err err = key_file_parse(&file, (struct bytes){ data, size }, &complaint);
	assert(err == ERR_OK ? key_file_has_key(&file) || file.certificate_count
	                     : complaint.text[0]);
	if (err == ERR_OK &&
	    key_parts_describe_public(file.key, "input", &public_key, NULL) == ERR_OK) {
		key_parts_choose_id(&public_key, id);
		chain_select(&public_key, &file, &file, &chain);
	}
	chain_find_leaf(&file);
	attribute_list_finish(&public_key);
	key_file_finish(&file);
	parse_for_other_use((struct bytes){ data, size });
	return 0;
}
