#include "common/base/id.h"
#include "common/base/text/format.h"
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

static void draw_from_kernel(void *data, size_t size)
{
	uint8_t *at = data;
	while (size) {
		ssize_t got = getrandom(at, size, 0);
		if (got < 0 && errno != EINTR)
			abort(); /* without randomness nothing we promise holds */
		if (got > 0) {
			at += got;
			size -= (size_t)got;
		}
	}
}

/* A virtual machine that is restored from a snapshot, or cloned, may repeat the kernel's bytes. The
 * time, a counter and the process id then still make the first 16 bytes differ. An exclusive or
 * with them takes no randomness away. */
void random_bytes(void *data, size_t size)
{
	static atomic_uint draws;
	struct timespec now;
	uint8_t *bytes = data;
	draw_from_kernel(data, size);

	clock_gettime(CLOCK_REALTIME, &now);
	const uint32_t stamp[] = { (uint32_t)now.tv_nsec, (uint32_t)now.tv_sec, draws++, (uint32_t)getpid() };
	for (size_t i = 0; i < size && i < sizeof stamp; i++)
		bytes[i] ^= ((const uint8_t *)stamp)[i];
}

struct id id_random(void)
{
	struct id id;
	random_bytes(id.bytes, sizeof id.bytes);
	return id;
}

bool id_equal(const struct id *a, const struct id *b)
{
	return memcmp(a->bytes, b->bytes, ID_SIZE) == 0;
}

bool id_is_zero(const struct id *id)
{
	return id_equal(id, &(struct id){ 0 });
}

bool id_from_bytes(struct id *id, const void *data, size_t size)
{
	if (size != ID_SIZE || !data)
		return false;
	memcpy(id->bytes, data, ID_SIZE);
	return true;
}

void id_text(const struct id *id, char text[ID_TEXT_SIZE])
{
	hex_write(text, id->bytes, ID_SIZE);
}

bool id_parse(struct id *id, const char *text)
{
	struct id parsed;
	if (strlen(text) != 2 * ID_SIZE || !hex_parse(parsed.bytes, ID_SIZE, text))
		return false;
	*id = parsed;
	return true;
}
