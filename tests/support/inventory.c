#include "tests/support/inventory.h"
#include "tests/support/await.h"
#include <dirent.h>
#include <stdio.h>

/* One more than there are, for opendir's own; the same each time. */
static size_t entries(const char *folder)
{
	size_t count = 0;
	DIR *directory = opendir(folder);
	while (directory && readdir(directory))
		count++;
	closedir(directory);
	return count;
}

size_t files_open(void)
{
	return entries("/proc/self/fd");
}

size_t threads_alive(void)
{
	return entries("/proc/self/task");
}

bool threads_settle_at(size_t count)
{
	AWAIT("threads to end", threads_alive() <= count);
	return threads_alive() <= count;
}

size_t threads_beside(void)
{
	return entries("/proc/self/task") - 3; /* ".", ".." and ours */
}

char task_state(const char *path)
{
	char state = 0;
	FILE *file = fopen(path, "r");
	if (file && fscanf(file, "%*d (%*[^)]) %c", &state) != 1)
		state = 0;
	if (file)
		fclose(file);
	return state;
}
