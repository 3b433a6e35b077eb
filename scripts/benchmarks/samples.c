#include "scripts/benchmarks/samples.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

double time_now(void)
{
	struct timespec time;
	clock_gettime(CLOCK_MONOTONIC, &time);
	return (double)time.tv_sec + (double)time.tv_nsec * 1e-9;
}

void samples_init(struct samples *samples)
{
	samples->count = 0;
	samples->us = malloc(SAMPLES_MAX * sizeof *samples->us);
	if (!samples->us) {
		fprintf(stderr, "bench: out of memory\n");
		exit(1);
	}
}

void samples_free(struct samples *samples)
{
	free(samples->us);
}

int samples_add(struct samples *samples, double seconds)
{
	samples->us[samples->count++] = (float)(seconds * 1e6);
	return samples->count < SAMPLES_MAX;
}

void samples_join(struct samples *samples, const struct samples *from)
{
	size_t room = SAMPLES_MAX - samples->count, count = from->count < room ? from->count : room;
	memcpy(samples->us + samples->count, from->us, count * sizeof *from->us);
	samples->count += count;
}

static int by_size(const void *a, const void *b)
{
	float one = *(const float *)a, two = *(const float *)b;
	return one < two ? -1 : one > two;
}

void samples_sort(struct samples *samples)
{
	qsort(samples->us, samples->count, sizeof *samples->us, by_size);
}

double samples_percentile(const struct samples *samples, size_t percent)
{
	return (double)samples->us[(samples->count - 1) * percent / 100];
}
