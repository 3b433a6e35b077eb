/* The application of scripts/trace-calls: two C_Sign, the second of which is recorded.
 *
 * The module is compiled with -finstrument-functions, and the compiler's two hooks are here, as are
 * the functions that send: a dynamic library takes them from the program first. The output has a
 * line for each function of the module: "call ADDRESS" for each that was entered, then "frame
 * ADDRESS" from C_Sign to the function that sends. Addresses are offsets in the module's file. */
#include "scripts/benchmarks/module.h"
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define CALLS_MAX 100000
#define FRAMES_MAX 1000

static __thread bool is_recording;
static void *calls[CALLS_MAX], *frames[FRAMES_MAX], *frames_at_send[FRAMES_MAX];
static size_t call_count, frame_count, frame_count_at_send;

void __cyg_profile_func_enter(void *function, void *call_site);
void __cyg_profile_func_exit(void *function, void *call_site);

void __cyg_profile_func_enter(void *function, void *call_site)
{
	(void)call_site;
	if (!is_recording || call_count == CALLS_MAX || frame_count == FRAMES_MAX)
		return;
	calls[call_count++] = function;
	frames[frame_count++] = function;
}

void __cyg_profile_func_exit(void *function, void *call_site)
{
	(void)function;
	(void)call_site;
	if (is_recording && frame_count)
		frame_count--;
}

static void record_send(void)
{
	if (!is_recording || frame_count_at_send)
		return;
	for (size_t i = 0; i < frame_count; i++)
		frames_at_send[i] = frames[i];
	frame_count_at_send = frame_count;
}

ssize_t send(int fd, const void *data, size_t size, int flags)
{
	record_send();
	return syscall(SYS_sendto, fd, data, size, flags, NULL, 0);
}

ssize_t sendmsg(int fd, const struct msghdr *message, int flags)
{
	record_send();
	return syscall(SYS_sendmsg, fd, message, flags);
}

ssize_t write(int fd, const void *data, size_t size)
{
	record_send();
	return syscall(SYS_write, fd, data, size);
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
	record_send();
	return syscall(SYS_writev, fd, parts, count);
}

static void print_addresses(const char *what, void *const *functions, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		Dl_info info;
		if (dladdr(functions[i], &info))
			printf("%s 0x%lx\n", what,
			       (unsigned long)((char *)functions[i] - (char *)info.dli_fbase));
	}
}

static void sign(struct module *module, CK_OBJECT_HANDLE key, bool is_recorded)
{
	CK_MECHANISM mechanism = { CKM_ECDSA, NULL, 0 };
	CK_BYTE hash[32] = { 1 }, signature[64];
	CK_ULONG size = sizeof signature;
	module_must(module->p11->C_SignInit(module->session, &mechanism, key), "C_SignInit");
	is_recording = is_recorded;
	CK_RV rv = module->p11->C_Sign(module->session, hash, sizeof hash, signature, &size);
	is_recording = false;
	module_must(rv, "C_Sign");
}

int main(void)
{
	struct module module;
	module_open(&module);
	CK_OBJECT_HANDLE key =
		module_make_ec(&module, module.session, CK_FALSE, "traced").private_key;
	sign(&module, key, false);
	sign(&module, key, true);
	module_close(&module);
	print_addresses("call", calls, call_count);
	print_addresses("frame", frames_at_send, frame_count_at_send);
	return 0;
}
