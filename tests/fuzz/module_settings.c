/* The files in which cratond init looks for modules and tokens: p11-kit's module files, and
 * softhsm2.conf. */
#include "tools/setup/setup_private.h"
#include "tests/fuzz/fuzz.h"
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct setup setup = { .module = { "/libsofthsm2.so" } };
	static struct module_list list;
	int fd = memfd_create("settings", MFD_CLOEXEC);
	struct path file = path_format("/proc/self/fd/%d", fd);
	if (fd < 0 || write(fd, data, size) != (ssize_t)size ||
	    setup_add_variable(&setup, "SOFTHSM2_CONF", strlen("SOFTHSM2_CONF"), file.text) !=
	            ERR_OK)
		abort();
	list.count = 0;
	module_list_add_file(&list, file.text);
	if (strchr(setup_find_softhsm_tokens(&setup).text, '\n'))
		abort();
	setup_clear_variables(&setup);
	close(fd);
	return 0;
}
