/* craton spare create. This program loads no token's module, so it checks the cluster and then
 * becomes `cratond create-spare`. */
#include "common/base/child.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "tools/loader/installation.h"
#include "tools/cli/status.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct argument_list {
	const char *words[4 * OPTION_LIST_MAX + 40];
	size_t count;
};

static void add_option(struct argument_list *list, const char *option, const char *value)
{
	if (!value)
		return;
	list->words[list->count++] = option;
	list->words[list->count++] = value;
}

/* cratond starts this program again for the cluster's side, and in an unpacked archive finds it
 * only by $PATH. */
static enum err become_cratond(const struct options *options, const char *conf, const char *domain,
                               const Craton__SpareToken *record, struct complaint *complaint)
{
	struct argument_list list = { { "cratond", "create-spare", "--softhsm" },
		                      options->softhsm ? 3 : 2 };
	const char *const forwarded[][2] = {
		{ "--name", options->operand },
		{ "--dir", options->dir ? options->dir : "." },
		{ "--domain", domain },
		{ "--from", conf },
		{ "--module", options->module },
		{ "--token", options->token },
		{ "--level", options->level },
		{ "--accept-level", options->accept_level },
		{ "--pin-file", options->pin_file },
		{ "--so-pin-file", options->so_pin_file },
		{ "--through", options->through },
		{ "--from-pin-file", options->from_pin_file },
		{ "--from-so-pin-file", options->from_so_pin_file },
		{ "--recorded-serial", record ? record->serial : NULL },
	};
	const char *folders = getenv("PATH");
	char program[PATH_MAX];
	for (size_t i = 0; i < sizeof forwarded / sizeof *forwarded; i++)
		add_option(&list, forwarded[i][0], forwarded[i][1]);
	if (options->no_copying)
		list.words[list.count++] = "--no-copying";
	if (options->new_domain)
		list.words[list.count++] = "--new-domain";
	if (record && record->needs_enrolment)
		list.words[list.count++] = "--outdated";
	if (options->json)
		list.words[list.count++] = "--json";
	for (size_t i = 0; i < options->environment.count; i++)
		add_option(&list, "--environment", options->environment.values[i]);
	for (size_t i = 0; i < options->set.count; i++)
		add_option(&list, "--set", options->set.values[i]);
	if (realpath("/proc/self/exe", program))
		setenv("PATH",
		       path_format("%s:%s", path_parent(program).text,
		                   folders ? folders : "/usr/bin")
		               .text,
		       1);
	if (installation_find_cratond(program, sizeof program))
		child_exec(&(struct child){
			.program = program, .argv = list.words, .inherits_fds = true });
	return complain(complaint, ERR_CONFIG,
	                "%s cannot be started: %s; this command needs the package cratond", program,
	                strerror(errno));
}

static enum err create_spare(struct admin *admin, const struct options *options,
                             const struct cluster_view *view, struct complaint *complaint)
{
	const ProtobufCBinaryData *domain = view_find_domain(view);
	const Craton__SpareToken *record = NULL;
	if (!domain || !view->facts)
		return complain(complaint, ERR_CLOSED,
		                "no reachable member can enrol a spare token; see `craton status`");
	if (options->through && !admin_member(admin, options->through, complaint))
		return ERR_NOT_FOUND;
	for (size_t i = 0; i < view->facts->n_spares; i++)
		if (strcmp(view->facts->spares[i]->name, options->operand) == 0)
			record = view->facts->spares[i];
	return become_cratond(options, admin->config.file,
	                      hex_format(domain->data, domain->len).text, record, complaint);
}

ADMIN_COMMAND(spare_create_run)(struct admin *admin, const struct options *options,
                                struct complaint *complaint)
{
	static struct cluster_status cluster;
	enum err err = cluster_status_fetch(admin, &cluster, complaint);
	if (err == ERR_OK)
		err = create_spare(admin, options, &cluster.view, complaint);
	cluster_status_release(&cluster);
	return err;
}
