/* JSON for programs that read a command's output. */
#pragma once
#include <stdint.h>
#include <stdio.h>

/* `text` as a JSON string, with its quotes. UTF-8 keeps its value, with \uNNNN for what is not plain (base/escape.h). Any other byte
 * becomes the four characters \xNN. */
void json_text(FILE *out, const char *text);
/* `"name":"value"`; `separator` comes first: "" or ",". */
void json_member(FILE *out, const char *separator, const char *name, const char *value);
void json_number(FILE *out, const char *separator, const char *name, uint64_t value);
