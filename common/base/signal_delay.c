#include "common/base/signal_delay.h"
#include "common/base/array.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

static const int ending_signals[] = { SIGINT, SIGQUIT, SIGTERM, SIGHUP };

/* The lock serialises signal_delay_begin and signal_delay_end. The handlers do not take it. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_uint delay_count;

/* The first signal that has arrived during a delay, or 0. */
static atomic_int delayed_signal;

/* Gives the delayed signal, if there is one, its default effect. */
static void release_signal(int ignored)
{
	(void)ignored;
	int number = atomic_exchange(&delayed_signal, 0);
	if (!number)
		return;

	sigaction(number, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
	kill(getpid(), number);
}

/* A second signal does not shorten the delay, because timeout(1) always sends two: one to the
 * command, and one to its process group. */
static void delay_signal(int number)
{
	int none = 0;
	if (!atomic_compare_exchange_strong(&delayed_signal, &none, number))
		return;

	sigaction(SIGALRM, &(struct sigaction){ .sa_handler = release_signal }, NULL);
	alarm(SIGNAL_DELAY_S);

	/* Another thread may have ended the last delay while this handler was starting. */
	if (!delay_count)
		release_signal(0);
}

static void replace_handlers(void (*former)(int), void (*handler)(int))
{
	const struct sigaction action = { .sa_handler = handler, .sa_flags = SA_RESTART };

	for (size_t i = 0; i < COUNT(ending_signals); i++) {
		struct sigaction present;
		if (sigaction(ending_signals[i], NULL, &present) == 0 &&
		    present.sa_handler == former)
			sigaction(ending_signals[i], &action, NULL);
	}
}

void signal_delay_begin(void)
{
	pthread_mutex_lock(&lock);
	if (delay_count++ == 0)
		replace_handlers(SIG_DFL, delay_signal);
	pthread_mutex_unlock(&lock);
}

void signal_delay_end(void)
{
	pthread_mutex_lock(&lock);
	if (--delay_count == 0) {
		replace_handlers(delay_signal, SIG_DFL);
		release_signal(0);
	}
	pthread_mutex_unlock(&lock);
}
