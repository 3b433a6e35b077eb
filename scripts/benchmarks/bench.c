/* bench: how fast a PKCS#11 module is, through its public API, and what a round trip and a sync
 * cost on this machine. */
#include "scripts/benchmarks/floor.h"
#include "scripts/benchmarks/keys.h"
#include "scripts/benchmarks/samples.h"
#include "scripts/benchmarks/task.h"
#include <getopt.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define THREADS_MAX 64
#define REPEATED_MAX 16
#define STALLS_PAUSE_MS 2
#define SIZE_MAX_BYTES (1L << 30)

static const char help[] =
	"usage: bench latency WHAT [SECONDS] | cpu WHAT THREADS SECONDS | floor [SECONDS [FOLDER]] "
	"| WHAT [THREADS [SECONDS [OBJECTS]]] | fill OBJECTS | list\n"
	"       bench keys PAIRS | try-keys COUNT PAIRS | stalls WHAT | repeat WHAT... | "
	"verification [SECONDS]\n"
	"  latency  one thread: p50_us, p99_us\n"
	"  cpu      cpu_us: processor time of this process a call, in microseconds, without that "
	"of the daemons; system_us: the kernel's part of it\n"
	"  floor    round trip of two processes over a Unix socket and over TCP, fdatasync in "
	"FOLDER, in microseconds\n"
	"  verification  OpenSSL's own time to verify a P-256 signature: p50_us\n"
	"  fill     makes the data objects among which `find` looks\n"
	"  keys     makes the RSA pairs of which craton-objects makes copies; try-keys signs and "
	"decrypts with COUNT of PAIRS of them\n"
	"  list     one search that returns all data objects: microseconds and bytes of this "
	"process's memory for each\n"
	"  stalls   repeats WHAT until its input ends; answers each line with longest_us, the "
	"longest call since the line before\n"
	"  repeat   prepares each WHAT; for each line `WHAT COUNT` of its input, makes the calls "
	"and answers with an empty line\n"
	"WHAT: random (32 bytes), hmac (64 bytes), gcm (1 KiB), ecdsa (P-256), session-key (an AES "
	"key made, used once, destroyed),\n"
	"      unwrapped-key (the same, but unwrapped), unused-key (an AES key made and "
	"destroyed),\n"
	"      create (an EC pair), create-aes (an AES key), seal (an EC pair made, wrapped and\n"
	"      authenticated), cbc, parts (HMAC in three parts), find (an object by its label),\n"
	"      decrypt (1 KiB by AES-CBC), wrap (an AES key by AES key wrap),\n"
	"      rsa (a signature with a persistent RSA-2048 key),\n"
	"      ml-dsa (ML-DSA-65), ml-kem (an AES key decapsulated with ML-KEM-768 and destroyed)\n"
	"options: --session: session keys instead of persistent ones; --size BYTES of data a call\n"
	"CRATON_MODULE, CRATON_SLOT_LABEL and CRATON_PIN name module, token and PIN, as after `. "
	"~/.local/share/craton-dev/env`.\n";

struct worker {
	pthread_t thread;
	const struct task *task;
	struct task_context context;
	struct samples samples;
	double until;
};

static void *work(void *argument)
{
	struct worker *worker = argument;
	double start = time_now(), end;
	int more;
	do {
		worker->task->run(&worker->context);
		end = time_now();
		more = samples_add(&worker->samples, end - start);
		start = end;
	} while (more && end < worker->until);
	return NULL;
}

/* Processor time of this process, in seconds: all, and what the kernel used for it. */
struct used {
	double all, system;
};

static struct used time_used(void)
{
	struct rusage usage;
	getrusage(RUSAGE_SELF, &usage);
	double system = (double)usage.ru_stime.tv_sec + (double)usage.ru_stime.tv_usec * 1e-6;
	return (struct used){ (double)usage.ru_utime.tv_sec +
		                      (double)usage.ru_utime.tv_usec * 1e-6 + system,
		              system };
}

static void report(const struct task *task, struct worker *workers, size_t threads, double seconds,
                   const struct used *before)
{
	struct used used = time_used();
	struct samples all;
	size_t count = 0;
	samples_init(&all);
	for (size_t i = 0; i < threads; i++) {
		count += workers[i].samples.count;
		samples_join(&all, &workers[i].samples);
		samples_free(&workers[i].samples);
		task_release(&workers[i].context);
	}
	samples_sort(&all);
	printf("what=%s threads=%zu per_second=%.1f p50_us=%.1f p99_us=%.1f cpu_us=%.1f "
	       "system_us=%.1f calls=%zu\n",
	       task->name, threads, (double)count / seconds, samples_percentile(&all, 50),
	       samples_percentile(&all, 99), (used.all - before->all) * 1e6 / (double)count,
	       (used.system - before->system) * 1e6 / (double)count, count);
	samples_free(&all);
}

static void measure(struct module *module, const struct task *task,
                    const struct task_options *options, size_t threads, double seconds)
{
	static struct worker workers[THREADS_MAX];
	for (size_t i = 0; i < threads; i++) {
		workers[i] = (struct worker){
			.task = task,
			.context = { .module = module, .options = options, .seed = (unsigned)i + 1 }
		};
		samples_init(&workers[i].samples);
		task_prepare(task, &workers[i].context);
		task->run(&workers[i].context); /* the first call may load the key */
	}
	struct used before = time_used();
	double start = time_now();
	for (size_t i = 0; i < threads; i++) {
		workers[i].until = start + seconds;
		if (pthread_create(&workers[i].thread, NULL, work, &workers[i]) != 0)
			exit(1);
	}
	for (size_t i = 0; i < threads; i++)
		pthread_join(workers[i].thread, NULL);
	report(task, workers, threads, time_now() - start, &before);
}

static int run_task(const char *name, struct task_options options, long threads, double seconds)
{
	const struct task *task = task_find(name);
	struct module module;
	if (!task || threads < 1 || threads > THREADS_MAX || seconds <= 0 || options.objects < 1 ||
	    options.size > SIZE_MAX_BYTES) {
		fputs(help, stderr);
		return 2;
	}
	if (!options.size)
		options.size = task->size;
	module_open(&module);
	measure(&module, task, &options, (size_t)threads, seconds);
	module_close(&module);
	return 0;
}

/* A line is answered after one more call, so that the answer covers all that happened before the
 * line. */
static void report_stalls(const struct task *task, struct task_context *context)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
	char line[64];
	for (double longest = 0;;) {
		int is_asked = poll(&input, 1, STALLS_PAUSE_MS) > 0;
		if (is_asked && read(STDIN_FILENO, line, sizeof line) <= 0)
			return;
		double start = time_now();
		task->run(context);
		double took = time_now() - start;
		longest = took > longest ? took : longest;
		if (is_asked) {
			printf("longest_us=%.1f\n", longest * 1e6);
			fflush(stdout);
			longest = 0;
		}
	}
}

static int run_stalls(const char *name, struct task_options options)
{
	const struct task *task = task_find(name);
	struct module module;
	struct task_context context = { .module = &module, .options = &options };
	if (!task) {
		fputs(help, stderr);
		return 2;
	}
	options.size = task->size;
	module_open(&module);
	task_prepare(task, &context);
	report_stalls(task, &context);
	task_release(&context);
	module_close(&module);
	return 0;
}

struct prepared_task {
	const struct task *task;
	struct task_options options;
	struct task_context context;
};

static void repeat_calls(struct prepared_task *prepared, int count, char *line)
{
	const char *name = strsep(&line, " ");
	for (int i = 0; i < count && line; i++)
		for (long calls = prepared[i].task == task_find(name) ? strtol(line, NULL, 10) : 0;
		     calls > 0; calls--)
			prepared[i].task->run(&prepared[i].context);
	putchar('\n');
	fflush(stdout);
}

static int run_repeat(char **names, int count, struct task_options options)
{
	static struct prepared_task prepared[REPEATED_MAX];
	struct module module;
	char line[64];
	for (int i = 0; i < count; i++)
		if (i == REPEATED_MAX || !(prepared[i].task = task_find(names[i]))) {
			fputs(help, stderr);
			return 2;
		}
	module_open(&module);
	for (struct prepared_task *each = prepared; each < prepared + count; each++) {
		each->options = options;
		each->options.size = each->task->size;
		each->context = (struct task_context){ .module = &module,
			                               .options = &each->options };
		task_prepare(each->task, &each->context);
	}
	while (fgets(line, sizeof line, stdin))
		repeat_calls(prepared, count, line);
	for (int i = 0; i < count; i++)
		task_release(&prepared[i].context);
	module_close(&module);
	return 0;
}

static int run_fill(long objects)
{
	struct module module;
	module_open(&module);
	task_fill(&module, objects);
	module_close(&module);
	return 0;
}

static int run_keys(long count, long pairs)
{
	struct module module;
	module_open(&module);
	if (pairs)
		keys_try(&module, count, pairs);
	else
		keys_make(&module, count);
	module_close(&module);
	return 0;
}

static int run_list(void)
{
	struct module module;
	module_open(&module);
	struct mallinfo2 before = mallinfo2();
	double start = time_now();
	CK_ULONG objects = task_list(&module);
	double seconds = time_now() - start;
	struct mallinfo2 after = mallinfo2();
	double bytes = (double)(after.uordblks + after.hblkhd) -
	               (double)(before.uordblks + before.hblkhd);
	if (objects)
		printf("objects=%lu object_us=%.2f object_bytes=%.0f\n", objects,
		       seconds * 1e6 / (double)objects, bytes / (double)objects);
	module_close(&module);
	return objects ? 0 : 1;
}

static int run_floor(double seconds, const char *folder)
{
	struct floor floor = floor_measure(seconds);
	printf("floor_us=%.1f unix_us=%.1f tcp_us=%.1f",
	       floor.unix_us < floor.tcp_us ? floor.unix_us : floor.tcp_us, floor.unix_us,
	       floor.tcp_us);
	if (folder)
		printf(" fdatasync_us=%.1f", floor_measure_disk(folder, seconds / 2));
	printf("\n");
	return 0;
}

/* Where arguments end, `otherwise`. */
static double number(char **words, int count, int at, double otherwise)
{
	return at < count ? strtod(words[at], NULL) : otherwise;
}

static int run(char **words, int count, struct task_options options)
{
	const char *command = count ? words[0] : "";
	if (strcmp(command, "floor") == 0)
		return run_floor(number(words, count, 1, 1), count > 2 ? words[2] : NULL);
	if (strcmp(command, "verification") == 0)
		return printf("p50_us=%.1f\n",
		              floor_measure_verification(number(words, count, 1, 1))) < 0;
	if (strcmp(command, "fill") == 0)
		return run_fill((long)number(words, count, 1, 0));
	if (strcmp(command, "keys") == 0 && count == 2)
		return run_keys((long)number(words, count, 1, 0), 0);
	if (strcmp(command, "try-keys") == 0 && count == 3)
		return run_keys((long)number(words, count, 1, 0), (long)number(words, count, 2, 1));
	if (strcmp(command, "list") == 0)
		return run_list();
	if (strcmp(command, "stalls") == 0 && count == 2)
		return run_stalls(words[1], options);
	if (strcmp(command, "repeat") == 0)
		return run_repeat(words + 1, count - 1, options);
	if (strcmp(command, "latency") == 0 && count > 1)
		return run_task(words[1], options, 1, number(words, count, 2, 3));
	if (strcmp(command, "cpu") == 0 && count > 1)
		return run_task(words[1], options, (long)number(words, count, 2, 1),
		                number(words, count, 3, 3));
	options.objects = (long)number(words, count, 3, (double)options.objects);
	return run_task(command, options, (long)number(words, count, 1, 1),
	                number(words, count, 2, 3));
}

int main(int argc, char **argv)
{
	static const struct option known[] = { { "help", no_argument, NULL, 'h' },
		                               { "session", no_argument, NULL, 's' },
		                               { "size", required_argument, NULL, 'b' },
		                               { 0 } };
	struct task_options options = { .persistent = CK_TRUE, .objects = 10000 };
	for (int option; (option = getopt_long(argc, argv, "h", known, NULL)) != -1;)
		switch (option) {
		case 's':
			options.persistent = CK_FALSE;
			break;
		case 'b':
			options.size = strtoul(optarg, NULL, 10);
			break;
		case 'h':
			fputs(help, stdout);
			return 0;
		default:
			fputs(help, stderr);
			return 2;
		}
	return run(argv + optind, argc - optind, options);
}
