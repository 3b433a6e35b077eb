/* The check whether the authority's key is on a node's host. No node can look for it, so there are
 * three sources: this command if it runs on that host, root's note there
 * (common/pki/authority_note.h), and the host on which the authority's timer has run. */
#include "common/base/terminal/advice.h"
#include "common/base/text/shell_word.h"
#include "tools/admin/left_so_pin.h"
#include "tools/cli/checkup/checkup_private.h"
#include <string.h>

#define CLEAR_NOTE "`install -m 644 /dev/null %s` as root"

/* Only the usual folder is known to hold nothing else, so of any other only the key is removed. */
static void report_key(struct checkup *checkup, const char *node, const char *key,
                       const Craton__Upkeep *upkeep)
{
	struct path folder = path_parent(key);
	const char *name = strrchr(folder.text, '/');
	bool is_usual = name && strcmp(name, "/craton-authority") == 0;

	/* The advised command uses both the operator's account and sudo, because root may have no
	 * SSH key, and the operator may be unable to read the folder. After a restore, the folder
	 * is an older copy, which must neither be deleted nor replace the one in use. */
	struct path remedy = path_format(
		"if that is your copy for a disaster, only detach its disk. If the administrator's "
		"machine has the authority's folder already, delete this key. Otherwise move it "
		"there, from your own account on that host: "
		"`copy=$(mktemp -d) && sudo cp -rL %s $copy && sudo chown -R $USER $copy && "
		"scp -r $copy/* HOST: && sudo rm -r $copy %s`",
		shell_word_quote(folder.text).text,
		shell_word_quote(is_usual ? folder.text : key).text);
	if (*upkeep->noted_key)
		remedy = path_format("%s. Once it is gone, run " CLEAR_NOTE, remedy.text,
		                     shell_word_quote(upkeep->note_file).text);

	checkup_add_line(checkup, CHECKUP_ERROR, remedy.text,
	                 "the authority's key was found on the host of node %s, in %s, so root "
	                 "there can issue any certificate",
	                 node, key);
}

static void report_missing_note(struct checkup *checkup, const char *node,
                                const Craton__Upkeep *upkeep)
{
	struct path remedy = path_format(
		"make sure that its host has no authority.key, then run " CLEAR_NOTE " there",
		shell_word_quote(upkeep->note_file).text);
	checkup_add_line(checkup, CHECKUP_UNKNOWN, remedy.text,
	                 "the host of node %s was never searched for the authority's key", node);
}

/* A pod starts from its image each time, so no key can have been left in it. */
static void check_host(struct checkup *checkup, const struct view_member *member,
                       const Craton__Upkeep *upkeep)
{
	const struct checkup_facts *facts = checkup->facts;
	const Craton__Upkeep *timer = checkup_find_authority_timer(checkup);
	const char *node = member->answer.name;

	if (upkeep->host == facts->host && facts->local_key)
		report_key(checkup, node, facts->local_key, upkeep);
	else if (*upkeep->noted_key)
		report_key(checkup, node, upkeep->noted_key, upkeep);
	else if (timer && timer->key_host == upkeep->host)
		checkup_add_line(checkup, CHECKUP_ERROR,
		                 "move the authority's folder and timer to another machine, and "
		                 "run `systemctl start craton-certificate-renew@USER` there",
		                 "the authority's timer last ran on the host of node %s, and had "
		                 "its key there",
		                 node);
	else if (!upkeep->has_note && member->vitals.numbers[VITAL_RUNNER] != RUNNER_POD)
		report_missing_note(checkup, node, upkeep);
}

void checkup_check_authority_key(struct checkup *checkup)
{
	if (checkup->facts->left_so_pin)
		checkup_add_line(checkup, CHECKUP_ERROR, LEFT_SO_PIN_REMEDY, LEFT_SO_PIN_TEXT,
		                 checkup->facts->left_so_pin);

	if (checkup->view->is_standalone) {
		CHECKUP_PASS(checkup,
		             "a standalone server keeps the authority's key, so root on this "
		             "host can issue any certificate");
		return;
	}

	checkup_require_upkeep(checkup);
	for (size_t i = 0; i < checkup->view->count; i++)
		if (checkup->facts->upkeep[i])
			check_host(checkup, &checkup->view->members[i], checkup->facts->upkeep[i]);

	CHECKUP_PASS(checkup, "the authority's key was found on no node's host");
}
