/* Prints whether libusb starts in this process's sandbox. */
#include <dlfcn.h>
#include <stdio.h>

int main(void)
{
	void *library = dlopen("libusb-1.0.so.0", RTLD_NOW), *context = NULL;
	int (*start)(void **) = NULL;

	if (library)
		*(void **)&start = dlsym(library, "libusb_init");
	if (!start) {
		puts("libusb is missing");
		return 1;
	}

	puts(start(&context) == 0 ? "libusb starts" : "libusb fails");
	return 0;
}
