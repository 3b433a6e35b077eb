/* Runs `craton` in the test's own process and current folder. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#define RUNNER_TEXT_SIZE 16384

/* The last command's stderr, and its stdout unless that was redirected. */
extern char runner_printed[RUNNER_TEXT_SIZE];

/* Returns the exit status, or -1 if a file cannot be opened. The words are separated by blanks;
 * <FILE and >FILE redirect as in a shell. The case fails if the command leaves locked memory
 * behind: that is a secret which it has not wiped. */
int runner_run(const char *words);
/* The case also fails unless the command has this status and prints this text. */
void runner_check(const char *words, int status, const char *expected);

/* Calls `work` in a child process whose standard input is a new terminal, and types `answer` after
 * its first question. Returns true if there was a question. The case fails if an assertion of
 * `work` does; none of them may be fatal. */
bool runner_call_on_terminal(void (*work)(void), const char *answer);

/* Moves to a new, empty folder that is also $HOME, and removes the one before. The umask becomes 0,
 * so that it hides no mode. */
void runner_enter_folder(void);
void runner_leave_folder(void);

/* A new file gets mode 0600. */
void runner_write(const char *path, const char *text);
/* The text, or "(missing)", in one of four buffers that are used in turn. */
const char *runner_read(const char *path);
/* The permissions, or -1 if the file is missing. */
int runner_read_mode(const char *path);
/* The names that match, sorted and separated by blanks. */
const char *runner_list(const char *pattern);
/* A public key for --escrow, in DER: RSA with a modulus of 2048 ones. `variant` changes its last
 * but one byte. */
void runner_write_recipient(const char *path, unsigned char variant);
