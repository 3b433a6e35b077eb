/* Sends stdio's text functions through common/base/terminal/output.h. The build includes this file
 * before each source of `craton` and of the commands of `cratond`, so that no message can forget to
 * escape a label. Data that is not text is written with fwrite. */
#pragma once
#include "common/base/terminal/output.h"

/* _FORTIFY_SOURCE defines these two for clang. */
#undef printf
#undef fprintf

#define printf(...) output_printf(stdout, __VA_ARGS__)
#define fprintf(...) output_printf(__VA_ARGS__)
#define vprintf(format, args) output_vprintf(stdout, format, args)
#define vfprintf(out, format, args) output_vprintf(out, format, args)
#define puts(...) output_printf(stdout, "%s\n", __VA_ARGS__)
#define fputs(...) output_lines(__VA_ARGS__)
