/* The advice about host names. It is apart from advice.c, because the library links it too. */
#include "common/base/terminal/advice.h"
#include "common/base/text/shell_word.h"
#include <stdio.h>

struct advice advice_explain_unresolved(const char *host)
{
	struct advice advice;
	snprintf(advice.text, sizeof advice.text,
	         "the host name %.130s cannot be resolved; correct the address, DNS or /etc/hosts "
	         "until `getent hosts %.130s` shows it",
	         host, shell_word_quote(host).text);
	return advice;
}
