/* Lets a program rewrite each text that common/base/terminal/output.h prints on stdout or stderr.
 */
#pragma once

/* Returns the text to print in place of `text`, or nullptr to print `text` itself. The caller frees
 * the result. The filter must add no control character. */
typedef char *output_filter(const char *text);

/* Sets the filter, or with nullptr removes it. Call it while no other thread prints. */
void output_set_filter(output_filter *filter);
