#include "tools/loader/installation.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool try_path(const char *folder, const char *subfolder, const char *name, char *path,
                     size_t capacity)
{
	return (size_t)snprintf(path, capacity, "%s%s/%s", folder, subfolder, name) < capacity &&
	       access(path, R_OK) == 0;
}

/* False if the path has no parent. */
static bool cut_to_parent(char *path)
{
	char *slash = strrchr(path, '/');
	if (slash)
		*slash = '\0';
	return slash != NULL;
}

static bool find_file(const char *name, const char *below_prefix, const char *configured,
                      char *path, size_t capacity)
{
	char folder[PATH_MAX];
	ssize_t size = readlink("/proc/self/exe", folder, sizeof folder - 1);
	folder[size > 0 ? size : 0] = '\0';
	if (cut_to_parent(folder) && try_path(folder, "", name, path, capacity))
		return true;
	/* From another folder, such as /tmp/copy, this would lead to folders that other users can
	 * create. */
	const char *last = strrchr(folder, '/');
	bool is_below_prefix = last && (strcmp(last, "/bin") == 0 || strcmp(last, "/sbin") == 0);
	if (is_below_prefix && cut_to_parent(folder) &&
	    try_path(folder, below_prefix, name, path, capacity))
		return true;
	return try_path(configured, "", name, path, capacity);
}

bool installation_find_cratond(char *path, size_t capacity)
{
	return find_file("cratond", "/sbin", CRATON_SBINDIR, path, capacity);
}

bool installation_find_craton(char *path, size_t capacity)
{
	return find_file("craton", "/bin", CRATON_BINDIR, path, capacity);
}

bool installation_find_kmip(char *path, size_t capacity)
{
	return find_file("craton-kmip", "/sbin", CRATON_SBINDIR, path, capacity);
}

bool installation_find_library(char *path, size_t capacity)
{
	return find_file("libcraton-pkcs11.so", "/lib/craton", CRATON_LIBDIR, path, capacity);
}
