/* What bench can measure: one call of a PKCS#11 module, or the few that belong together, as an
 * application makes them. */
#pragma once
#include "scripts/benchmarks/module.h"

struct task_options {
	/* the keys are token objects; else each thread makes session objects */
	CK_BBOOL persistent;
	CK_ULONG size; /* bytes of data a call, where that may be chosen; 0: as the task has it */
	long objects;  /* how many `find` looks among */
};

/* Of one thread. */
struct task_context {
	struct module *module;
	const struct task_options *options;
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key, wrapping_key;
	CK_BYTE *data, *output; /* options->size bytes, and as many and a tag */
	CK_BYTE wrapped[1088];  /* a data key under wrapping_key, or a ciphertext of ML-KEM-768 */
	CK_ULONG wrapped_size;
	unsigned seed;
};

struct task {
	const char *name;
	CK_ULONG size; /* of the data, if options say nothing else */
	void (*prepare)(struct task_context *context); /* finds or makes the key */
	void (*run)(struct task_context *context); /* what is measured; an error ends the process */
};

/* NULL: no such task. */
const struct task *task_find(const char *name);
/* A session of its own, buffers and the key. */
void task_prepare(const struct task *task, struct task_context *context);
void task_release(struct task_context *context);
/* The data objects that the task `find` looks for. */
void task_fill(struct module *module, long objects);
/* Has one search return all data objects, to none of which the process had a handle; how many there
 * were. */
CK_ULONG task_list(struct module *module);
