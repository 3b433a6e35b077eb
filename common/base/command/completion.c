/* A completion script for bash, zsh or fish, made from a program's tables. PROGRAM in the fixed
 * texts stands for its name.
 *
 * Each script has a generated function, _PROGRAM_offers, that prints the candidates for a context,
 * and a fixed part that finds the context in the command line. The contexts are:
 *
 *     "2:cluster set "   the word after these two, not counting options
 *     "-:cluster set "   an option of this command
 *     "--transport"      the value of this option
 *
 * A candidate is a line with a word, a tab and a description. The words <file>, <folder> and <text>
 * stand for any such value. */
#include "common/base/command/command.h"
#include <stdio.h>
#include <string.h>

#define PATTERN_SIZE 96

struct shell {
	const char *name;
	const char *head;
	/* before the pattern, after it, and after the candidates */
	const char *case_begin, *case_middle, *case_end;
	const char *wildcard; /* within single quotes */
	const char *tail;
};

static const char bash_tail[] =
	"\tesac\n}\n\n"
	"_PROGRAM() {\n"
	"\tlocal words=() typed= count=0 context= word current i IFS=$' \\t\\n'\n"
	"\t# bash splits words at = and :\n"
	"\tfor ((i = 1; i <= COMP_CWORD; i++)); do\n"
	"\t\tword=${COMP_WORDS[i]-}\n"
	"\t\tif [[ $i -gt 1 && ($word == [=:] || $word == :: || ${COMP_WORDS[i - 1]} == *[=:]) ]]; "
	"then\n"
	"\t\t\twords[${#words[@]} - 1]+=$word\n"
	"\t\telse\n"
	"\t\t\twords+=(\"$word\")\n"
	"\t\tfi\n"
	"\tdone\n"
	"\tcurrent=${words[${#words[@]} - 1]}\n"
	"\tfor word in \"${words[@]:0:${#words[@]} - 1}\"; do\n"
	"\t\tif [[ $context ]]; then context=\n"
	"\t\telif [[ $word != -* ]]; then typed+=\"$word \" count=$((count + 1))\n"
	"\t\telif [[ $(_PROGRAM_offers \"$word\") ]]; then context=$word\n"
	"\t\tfi\n"
	"\tdone\n"
	"\t[[ $context ]] || case $current in\n"
	"\t--*=*) context=${current%%=*} current=${current#*=} ;;\n"
	"\t-*) context=-:$typed ;;\n"
	"\t*) context=$count:$typed ;;\n"
	"\tesac\n"
	"\t[[ $context == -* || $(_PROGRAM_offers \"$context\") ]] || context=-:$typed\n"
	"\tCOMPREPLY=()\n"
	"\twhile read -r word _; do\n"
	"\t\tcase $word in\n"
	"\t\t'<file>') compopt -o default ;;\n"
	"\t\t'<folder>') compopt -o dirnames ;;\n"
	"\t\t'<text>' | '') ;;\n"
	"\t\t\"$current\"*) COMPREPLY+=(\"$word\") ;;\n"
	"\t\tesac\n"
	"\tdone <<<\"$(_PROGRAM_offers \"$context\")\"\n"
	"}\n\n"
	"complete -F _PROGRAM PROGRAM\n";

static const char zsh_tail[] =
	"\tesac\n}\n\n"
	"_PROGRAM() {\n"
	"\tlocal typed= count=0 context= word\n"
	"\tlocal -a offers\n"
	"\tfor word in \"${(@Q)words[2,CURRENT-1]}\"; do\n"
	"\t\tif [[ -n $context ]]; then context=\n"
	"\t\telif [[ $word != -* ]]; then typed+=\"$word \" count=$((count + 1))\n"
	"\t\telif [[ -n $(_PROGRAM_offers \"$word\") ]]; then context=$word\n"
	"\t\tfi\n"
	"\tdone\n"
	"\t[[ -n $context ]] || case $PREFIX in\n"
	"\t--*=*) context=${PREFIX%%=*}; compset -P 1 '*=' ;;\n"
	"\t-*) context=-:$typed ;;\n"
	"\t*) context=${count}:$typed ;;\n"
	"\tesac\n"
	"\t[[ $context == -* || -n $(_PROGRAM_offers \"$context\") ]] || context=-:$typed\n"
	"\toffers=(${(f)\"$(_PROGRAM_offers \"$context\")\"})\n"
	"\toffers=(${${offers/$'\\t'/:}%:})\n"
	"\tcase $offers[1] in\n"
	"\t'<file>') _files ;;\n"
	"\t'<folder>') _files -/ ;;\n"
	"\t'<text>') return 1 ;;\n"
	"\t*) _describe PROGRAM offers ;;\n"
	"\tesac\n"
	"}\n\n"
	"if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _PROGRAM \"$@\"; else compdef "
	"_PROGRAM PROGRAM; fi\n";

static const char fish_tail[] =
	"\tend\nend\n\n"
	"function _PROGRAM\n"
	"\tset -l typed\n"
	"\tset -l context\n"
	"\tset -l prefix ''\n"
	"\tset -l current (commandline -ct)\n"
	"\tfor word in (commandline -opc)[2..]\n"
	"\t\tif set -q context[1]\n"
	"\t\t\tset context\n"
	"\t\telse if not string match -q -- '-*' $word\n"
	"\t\t\tset -a typed $word\n"
	"\t\telse if _PROGRAM_offers $word | string length -q\n"
	"\t\t\tset context $word\n"
	"\t\tend\n"
	"\tend\n"
	"\tset -l words (string join ' ' -- $typed '')\n"
	"\tset -q context[1]; or switch \"$current\"\n"
	"\tcase '--*=*'\n"
	"\t\tset -l parts (string split -m 1 = -- $current)\n"
	"\t\tset context $parts[1]\n"
	"\t\tset prefix $parts[1]=\n"
	"\t\tset current $parts[2]\n"
	"\tcase '-*'\n"
	"\t\tset context \"-:$words\"\n"
	"\tcase '*'\n"
	"\t\tset context (count $typed)\":$words\"\n"
	"\t\t_PROGRAM_offers $context | string length -q; or set context \"-:$words\"\n"
	"\tend\n"
	"\tset -l offers (_PROGRAM_offers $context)\n"
	"\tswitch \"$offers[1]\"\n"
	"\tcase '<file>*'\n"
	"\t\tset offers (complete -C \"'' $current\")\n"
	"\tcase '<folder>*'\n"
	"\t\tset offers (__fish_complete_directories \"$current\" '')\n"
	"\tcase '<text>*'\n"
	"\t\tset offers\n"
	"\tend\n"
	"\tstring join \\n -- $prefix$offers\n"
	"end\n\n"
	"complete -c PROGRAM -f -a '(_PROGRAM)'\n";

#define ORIGIN "# Completion for PROGRAM, written by `PROGRAM completion`.\n\n"
#define SH_HEAD ORIGIN "_PROGRAM_offers() {\n\tcase $1 in\n"

static const struct shell shells[] = {
	{ "bash", SH_HEAD, "\t", ")", " ;;\n", "'*'", bash_tail },
	{ "zsh", "#compdef PROGRAM\n" SH_HEAD, "\t", ")", " ;;\n", "'*'", zsh_tail },
	{ "fish", ORIGIN "function _PROGRAM_offers\n\tswitch \"$argv[1]\"\n", "\tcase ", ";", "\n",
	  "*", fish_tail },
};

static void print_quoted(const char *text, size_t size, const char *asterisk)
{
	putchar('\'');
	for (size_t i = 0; i < size; i++) {
		if (text[i] == '\'' || text[i] == '\\')
			printf("'\\%c'", text[i]);
		else if (text[i] == '*')
			printf("%s", asterisk);
		else
			putchar(text[i]);
	}
	putchar('\'');
}

static void begin_case(const struct shell *shell, const char *pattern)
{
	fputs(shell->case_begin, stdout);
	print_quoted(pattern, strlen(pattern), shell->wildcard);
	printf("%s printf '%%s\\t%%s\\n'", shell->case_middle);
}

static void begin_case_after(const struct shell *shell, const char *words)
{
	char pattern[PATTERN_SIZE];
	int count = 1;
	for (const char *at = words; *at; at++)
		count += *at == ' ';
	snprintf(pattern, sizeof pattern, "%d:%s ", count, words);
	begin_case(shell, pattern);
}

/* Takes the first word of `words`, and the description without its details. */
static void print_candidate(const char *dashes, const char *words, const char *description)
{
	printf(" \\\n\t\t%s", dashes);
	print_quoted(words, strcspn(words, " |"), "*");
	putchar(' ');
	print_quoted(description, strcspn(description, ";"), "*");
}

/* Ends a case with the values for a placeholder of the help text: FILE, DIR, one|two, NAME. */
static void print_values(const struct shell *shell, const char *placeholder)
{
	if (strpbrk(placeholder, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
		print_candidate("",
		                strstr(placeholder, "FILE")  ? "<file>"
		                : strstr(placeholder, "DIR") ? "<folder>"
		                                             : "<text>",
		                "");
	else
		for (const char *at = placeholder; at; at = strchr(at, '|'))
			print_candidate("", at += *at == '|', "");
	fputs(shell->case_end, stdout);
}

static void print_options(const struct program *program, const struct command *command)
{
	for (const struct option *option = program->options; option->name; option++)
		if (option->summary && command_takes(command, option->name))
			print_candidate("--", option->name,
			                command_describe_option(program, command, option).summary);
}

static void print_first_words(const struct program *program, const struct shell *shell)
{
	begin_case(shell, "0:");
	for (const struct command_group *group = program->groups; group->name; group++)
		print_candidate("", group->name, group->summary);
	for (const struct command *command = program->commands; command->name; command++)
		if (!command->hidden && *command->name && !strchr(command->name, ' ') &&
		    !command_is_group(program, command->name))
			print_candidate("", command->name, command->summary);
	fputs(shell->case_end, stdout);
	begin_case(shell, "-:");
	if (program->commands->name && !*program->commands->name)
		print_options(program, program->commands);
	else
		print_candidate("--", "help", "list the commands");
	print_candidate("--", "version", "show the version");
	fputs(shell->case_end, stdout);
}

static void print_second_words(const struct program *program, const struct shell *shell,
                               const char *first)
{
	size_t size = strlen(first);
	begin_case_after(shell, first);
	for (const struct command *command = program->commands; command->name; command++)
		if (!command->hidden && strncmp(command->name, first, size) == 0 &&
		    command->name[size] == ' ')
			print_candidate("", command->name + size + 1, command->summary);
	fputs(shell->case_end, stdout);
}

static const char *find_choices(const struct program *program, const char *after)
{
	for (const struct command_choice *choice = program->choices; choice->after; choice++)
		if (strcmp(choice->after, after) == 0)
			return choice->values;
	return NULL;
}

static void print_command(const struct program *program, const struct shell *shell,
                          const struct command *command)
{
	char pattern[PATTERN_SIZE];
	snprintf(pattern, sizeof pattern, "-:%s %s", command->name,
	         command_is_group(program, command->name) ? "" : "*");
	begin_case(shell, pattern);
	print_options(program, command);
	fputs(shell->case_end, stdout);
	if (!command->operand || find_choices(program, command->name))
		return;
	if (strstr(command->operand, "...")) {
		snprintf(pattern, sizeof pattern, "*:%s *", command->name);
		begin_case(shell, pattern);
	} else {
		begin_case_after(shell, command->name);
	}
	print_values(shell, command->operand);
}

static void print_option_values(const struct program *program, const struct shell *shell)
{
	for (const struct option *option = program->options; option->name; option++) {
		char pattern[PATTERN_SIZE];
		snprintf(pattern, sizeof pattern, "--%s", option->name);
		if (!option->value || find_choices(program, pattern))
			continue;
		begin_case(shell, pattern);
		print_values(shell, option->value);
	}
}

static void print_fixed(const struct program *program, const char *text)
{
	for (const char *name; (name = strstr(text, "PROGRAM")); text = name + strlen("PROGRAM")) {
		fwrite(text, 1, (size_t)(name - text), stdout);
		fputs(program->name, stdout);
	}
	fputs(text, stdout);
}

static void print_script(const struct program *program, const struct shell *shell)
{
	print_fixed(program, shell->head);
	print_first_words(program, shell);
	for (const struct command_group *group = program->groups; group->name; group++)
		print_second_words(program, shell, group->name);
	for (const struct command *command = program->commands; command->name; command++)
		if (!command->hidden && *command->name)
			print_command(program, shell, command);
	for (const struct command_choice *choice = program->choices; choice->after; choice++) {
		(choice->after[0] == '-' ? begin_case : begin_case_after)(shell, choice->after);
		print_values(shell, choice->values);
	}
	print_option_values(program, shell);
	print_fixed(program, shell->tail);
}

enum err command_print_completion(const struct program *program, const char *shell)
{
	for (size_t i = 0; i < sizeof shells / sizeof *shells; i++) {
		if (strcmp(shells[i].name, shell) != 0)
			continue;
		print_script(program, &shells[i]);
		if (fflush(stdout) == 0 && !ferror(stdout))
			return ERR_OK;
		fprintf(stderr, "%s: completion: the script could not be written to stdout\n",
		        program->name);
		return ERR_IO;
	}
	fprintf(stderr, "%s: completion: unknown shell %s; use bash, zsh or fish\n", program->name,
	        shell);
	return ERR_USAGE;
}
