/* A pasted join code. One that is accepted must survive formatting and parsing again. */
#include "common/base/crypto/join_code.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct secret *code = NULL, *again = NULL;
	struct complaint complaint;
	char text[JOIN_CODE_TEXT_SIZE];
	if (join_code_parse(data, size, &code, &complaint) != ERR_OK)
		return 0;
	join_code_format(code, text);
	if (join_code_parse(text, strlen(text), &again, &complaint) != ERR_OK ||
	    !secret_equal(code->data, code->size, again->data, again->size))
		abort();
	secret_destroy(code);
	secret_destroy(again);
	return 0;
}
