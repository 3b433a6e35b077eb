/* SPDX-License-Identifier: GPL-2.0-only */
/* The MariaDB plugin's login without a server: plugin-login MODULE CRATON.CONF LABEL PIN-FILE */
#include "tools/mariadb/login.h"
#include "tools/mariadb/server.h"
#include <stdarg.h>
#include <stdio.h>

/* The plugin logs in at the start, and again at each periodic check. */
#define ATTEMPT_COUNT 3

void server_log(enum server_severity severity, const char *format, ...)
{
	(void)severity;
	va_list arguments;
	va_start(arguments, format);
	vfprintf(stderr, format, arguments);
	va_end(arguments);
	fputc('\n', stderr);
}

int main(int count, char **words)
{
	if (count != 5)
		return 2;

	struct failure failure;
	struct slot_login login = {
		.settings = { .module = words[1],
		              .conf = words[2],
		              .slot = words[3],
		              .pin_file = words[4] },
	};
	bool is_loaded = login_load_module(&login, &failure);
	for (int i = 0; is_loaded && i < ATTEMPT_COUNT; i++)
		if (login_open(&login, &failure))
			return login.slot.p11->C_Finalize(NULL) != CKR_OK;

	fprintf(stderr, "%s\n", failure.text);
	return 1;
}
