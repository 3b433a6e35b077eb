/* Replaces stdio's text functions with those of common/base/terminal/output.h, which escape control
 * characters in their arguments. The build includes this file before each source file of `craton`
 * and of the commands of `cratond`. So no message can print an untrusted value, such as a key's
 * label, to the terminal unescaped. Write data that is not text with fwrite, which is not
 * replaced. */
#pragma once
#include "common/base/terminal/output.h"

/* With clang, _FORTIFY_SOURCE has already defined printf and fprintf as macros. */
#undef printf
#undef fprintf

#define printf(...) output_printf(stdout, __VA_ARGS__)
#define fprintf(...) output_printf(__VA_ARGS__)
#define vprintf(format, args) output_vprintf(stdout, format, args)
#define vfprintf(out, format, args) output_vprintf(out, format, args)
#define puts(...) output_printf(stdout, "%s\n", __VA_ARGS__)
#define fputs(...) output_lines(__VA_ARGS__)
