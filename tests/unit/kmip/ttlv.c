/* The encoding, against the examples of KMIP 1.4, 9.1.2, and against damage. */
#include "tools/kmip/service/message/ttlv.h"
#include "tests/check.h"
#include <sys/mman.h>
#include <unistd.h>

#define BYTES(literal) ((struct bytes){ literal, sizeof(literal) - 1 })
#define EXAMPLE_TAG 0x420020

static const char structure[] = "\x42\x00\x20\x01\0\0\0\x20"
				"\x42\x00\x04\x05\0\0\0\x04\0\0\0\xfe\0\0\0\0"
				"\x42\x00\x05\x02\0\0\0\x04\0\0\0\xff\0\0\0\0";

static void check_written(struct buf *out, struct bytes expected)
{
	CU_ASSERT_EQUAL_FATAL(out->size, expected.size);
	CHECK_EQUAL(memcmp(out->data, expected.data, expected.size), 0);
	buf_finish(out);
}

static void items_are_written_as_the_standard_shows(void)
{
	struct buf out;
	buf_init(&out, 100);
	ttlv_add_text(&out, EXAMPLE_TAG, "Hello World");
	check_written(&out, BYTES("\x42\x00\x20\x07\0\0\0\x0bHello World\0\0\0\0\0"));
	ttlv_add_number(&out, EXAMPLE_TAG, TTLV_DATE, 0x47da67f8);
	check_written(&out, BYTES("\x42\x00\x20\x09\0\0\0\x08\0\0\0\0\x47\xda\x67\xf8"));
	size_t start = ttlv_begin(&out, EXAMPLE_TAG);
	ttlv_add_number(&out, 0x420004, TTLV_ENUMERATION, 254);
	ttlv_add_number(&out, 0x420005, TTLV_INTEGER, 255);
	ttlv_end(&out, start);
	check_written(&out, BYTES(structure));
}

static void structure_gives_its_children(void)
{
	struct ttlv item;
	CU_ASSERT_FATAL(ttlv_parse(BYTES(structure), &item));
	CHECK_EQUAL(ttlv_find_number(item, 0x420004, -1), 254);
	CHECK_EQUAL(ttlv_find_number(item, 0x420005, -1), 255);
	CHECK_EQUAL(ttlv_find_number(item, 0x420006, -1), -1);
	CU_ASSERT_FATAL(
		ttlv_parse(BYTES("\x42\x00\x20\x02\0\0\0\x04\xff\xff\xff\xfe\0\0\0\0"), &item));
	CHECK_EQUAL(ttlv_get_number(item, 0), -2);
}

/* A read beyond the input crashes. */
static bool parse_before_guard_page(struct bytes input)
{
	struct ttlv item;
	size_t page = (size_t)sysconf(_SC_PAGESIZE);
	uint8_t *pages = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS,
	                      -1, 0);
	CU_ASSERT_EQUAL_FATAL(mprotect(pages + page, page, PROT_NONE), 0);
	bool is_valid = ttlv_parse(
		(struct bytes){ memcpy(pages + page - input.size, input.data, input.size),
	                        input.size },
		&item);
	munmap(pages, 2 * page);
	return is_valid;
}

static void every_truncation_is_refused(void)
{
	for (size_t size = 0; size < sizeof structure - 1; size++)
		CHECK_EQUAL(parse_before_guard_page((struct bytes){ structure, size }), false);
}

static void wrong_lengths_and_types_are_refused(void)
{
	const struct bytes inputs[] = {
		BYTES("\x42\x00\x20\x02\0\0\0\x08\0\0\0\0\0\0\0\0"), /* an integer of 8 bytes */
		BYTES("\x42\x00\x20\x09\0\0\0\x04\0\0\0\0\0\0\0\0"), /* a date of 4 */
		BYTES("\x42\x00\x20\x07\0\0\0\x01x"),                /* no padding */
		/* a length that overflows with its padding */
		BYTES("\x42\x00\x20\x08\xff\xff\xff\xff\0\0\0\0\0\0\0\0"),
		/* unknown types */
		BYTES("\x42\x00\x20\x00\0\0\0\0"),
		BYTES("\x42\x00\x20\x0b\0\0\0\0"),
		BYTES("\x42\x00\x20\x07\0\0\0\0\x42\x00\x20\x07\0\0\0\0"), /* two items */
		/* a child that is longer than its parent */
		BYTES("\x42\x00\x20\x01\0\0\0\x08\x42\x00\x20\x07\0\0\0\x08........"),
	};
	for (size_t i = 0; i < sizeof inputs / sizeof *inputs; i++)
		CHECK_EQUAL(parse_before_guard_page(inputs[i]) ? i : SIZE_MAX, SIZE_MAX);
}

static bool parse_nested(size_t depth)
{
	size_t starts[TTLV_DEPTH_MAX + 1];
	struct buf out;
	struct ttlv item;
	buf_init(&out, 1000);
	for (size_t i = 0; i < depth; i++)
		starts[i] = ttlv_begin(&out, EXAMPLE_TAG);
	for (size_t i = 0; i < depth; i++)
		ttlv_end(&out, starts[i]);
	bool is_valid = ttlv_parse((struct bytes){ out.data, out.size }, &item);
	buf_finish(&out);
	return is_valid;
}

static void depth_is_limited(void)
{
	CHECK_EQUAL(parse_nested(16), true);
	CHECK_EQUAL(parse_nested(17), false);
}

static void truncating_wipes(void)
{
	struct buf out;
	buf_init(&out, 100);
	buf_add(&out, "..secret", 8);
	ttlv_truncate(&out, 2);
	CHECK_EQUAL(memcmp(out.data, "..\0\0\0\0\0\0", 8), 0);
	buf_finish(&out);
}

TESTS("ttlv", SAY(items_are_written_as_the_standard_shows), SAY(structure_gives_its_children),
      SAY(every_truncation_is_refused), SAY(wrong_lengths_and_types_are_refused),
      SAY(depth_is_limited), SAY(truncating_wipes))
