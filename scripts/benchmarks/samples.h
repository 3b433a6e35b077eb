/* The times that calls took, in microseconds, and what they say together. */
#pragma once
#include <stddef.h>

#define SAMPLES_MAX 2000000

struct samples {
	float *us; /* SAMPLES_MAX of them, touched as they are filled */
	size_t count;
};

/* Seconds on the monotonic clock. */
double time_now(void);

/* Ends the process when there is no memory. */
void samples_init(struct samples *samples);
void samples_free(struct samples *samples);
/* False once no more fit. */
int samples_add(struct samples *samples, double seconds);
/* Appends as many of `from` as fit. */
void samples_join(struct samples *samples, const struct samples *from);
void samples_sort(struct samples *samples);
/* Of sorted samples, at least one: the time that `percent` of them did not exceed. */
double samples_percentile(const struct samples *samples, size_t percent);
