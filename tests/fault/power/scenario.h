/* Runs product code in a child process, cuts the power (tests/fault/disk/power.h), and checks the
 * files that are left. */
#pragma once
#include "common/base/err.h"
#include "tests/fault/disk/power.h"
#include <limits.h>
#include <stddef.h>

struct scenario {
	void (*prepare)(void); /* optional; its files count as synced */
	void (*work)(void);    /* in a child, which ends without any cleaning up */
	/* optional; in a second child, after the first was killed and before the power fails */
	void (*restart)(void);
	/* after the power failure, with the last value of scenario_acknowledge, or 0 */
	void (*check)(unsigned acknowledged);
};

/* The folder that loses power. It is empty when a scenario begins. */
extern char scenario_root[];
/* The complaint that REQUIRE_OK prints. */
extern struct complaint scenario_complaint;

/* For TESTS_WITH. */
void scenario_set_up(void);
void scenario_tear_down(void);

/* The power fails before each sync of the work in turn, and after the work; each time with every
 * kind of survivors. */
void scenario_cut_everywhere(const struct scenario *scenario);
/* Only after the work. */
void scenario_cut_at_end(const struct scenario *scenario);
/* Only after the work, and with one kind of survivors: for work that is expensive. */
void scenario_cut_once(const struct scenario *scenario, enum power_survivors survivors);
/* No cut: each sync of the work fails in turn with EIO, and the power fails afterwards. The work
 * must acknowledge exactly if none has failed. */
void scenario_fail_each_sync(const struct scenario *scenario);
/* For the child: the product has reported that this step is durable. */
void scenario_acknowledge(unsigned step);

/* `name` below the root, in one of four buffers that are used in turn. */
const char *scenario_path(const char *name);
/* Creates or replaces a file below the root, without a sync. */
void scenario_write(const char *name, const char *text);
/* The first 63 bytes of a file below the root, or "(missing)"; valid until the next call. */
const char *scenario_read(const char *name);

/* For steps without which a scenario cannot go on, also in the child: they end the process. */
#define REQUIRE(condition) \
	scenario_require((condition) ? ERR_OK : ERR_IO, #condition, __FILE__, __LINE__)
#define REQUIRE_OK(call) scenario_require(call, #call, __FILE__, __LINE__)
void scenario_require(enum err err, const char *what, const char *file, int line);
