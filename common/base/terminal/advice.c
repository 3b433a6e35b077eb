#include "common/base/terminal/advice.h"
#include "common/base/path.h"
#include <glob.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The words before and after the node's name. */
static const char *const steps[RUNNER_COUNT][STEP_COUNT][2] = {
	[RUNNER_UNKNOWN] = { { "see the log of ", " on its host" },
	                     { "check that cratond runs on the host of ", "" },
	                     { "start ", " on its host" },
	                     { "restart ", " on its host" },
	                     { "stop ", " on its host for good" } },
	[RUNNER_SYSTEMD] = { { "see `journalctl -u cratond@", "` on its host" },
	                     { "see `systemctl status cratond@", "` on its host" },
	                     { "run `systemctl start cratond@", "` on its host" },
	                     { "run `systemctl restart cratond@", "` on its host" },
	                     { "run `systemctl disable --now cratond@", "` on its host" } },
	[RUNNER_POD] = { { "see `kubectl logs ", "`" },
	                 { "see `kubectl describe pod ", "`" },
	                 { "wait until the pod ", " runs again" },
	                 { "run `kubectl delete pod ", "`" },
	                 { "stop the pod ", " for good" } },
};

/* The commands find a unit or a pod only if it has the node's name. */
enum node_runner advice_find_runner(const char *node)
{
	char groups[PATH_MAX] = "", host[HOST_NAME_MAX + 1] = "";
	if (getenv("KUBERNETES_SERVICE_HOST"))
		return gethostname(host, sizeof host - 1) == 0 && strcmp(host, node) == 0
		               ? RUNNER_POD
		               : RUNNER_UNKNOWN;
	FILE *file = fopen("/proc/self/cgroup", "re");
	bool is_unit = file && fread(groups, 1, sizeof groups - 1, file) &&
	               strstr(groups, path_format("/cratond@%s.service", node).text);
	if (file)
		fclose(file);
	return is_unit ? RUNNER_SYSTEMD : RUNNER_UNKNOWN;
}

struct advice advice_format_step(long long runner, enum advised_step step, const char *node)
{
	struct advice advice;
	const char *const *words =
		steps[runner > 0 && runner < RUNNER_COUNT ? runner : RUNNER_UNKNOWN][step];
	snprintf(advice.text, sizeof advice.text, "%s%.272s%s", words[0], node, words[1]);
	return advice;
}

/* Returns true if the user who has run sudo has an authority's folder. */
static bool is_authority_with_caller(void)
{
	const char *name = secure_getenv("SUDO_USER");
	const struct passwd *caller = name ? getpwnam(name) : NULL;
	if (!caller || caller->pw_uid == geteuid())
		return false;
	return path_exists(path_format("%s/craton-authority", caller->pw_dir));
}

/* Returns the name of a node that is set up on this host, or an empty text. */
static struct path find_local_node(void)
{
	static const char folder[] = "/etc/craton/";
	struct path name = { "" };
	glob_t found = { 0 };

	if (glob(path_format("%s*/cratond.conf", folder).text, 0, NULL, &found) == 0)
		name = path_parent(found.gl_pathv[0] + strlen(folder));
	globfree(&found);
	return name;
}

const char *advice_find_settings(void)
{
	if (is_authority_with_caller())
		return "With sudo, craton looks for ~/craton-authority in another user's home, but "
		       "it is in yours: run `craton` without sudo";

	struct path node = find_local_node();
	if (!*node.text)
		return "This user has no ~/craton-authority: use the administrator's machine, or "
		       "set CRATON_AUTHORITY to that folder";

	if (geteuid() != 0)
		return "This user has no ~/craton-authority. If it was moved to the "
		       "administrator's machine, run `craton` there; until then it is root's: use "
		       "`sudo craton`";

	static struct advice advice;
	snprintf(advice.text, sizeof advice.text,
	         "This host is a node, and has no ~/craton-authority: run `craton` on the "
	         "administrator's machine, to which it was moved. Or use the node's socket: "
	         "`printf '[member %.64s]\\naddress = unix:/run/craton/%.64s/socket\\n' "
	         ">root.conf`, then add `-c root.conf`",
	         node.text, node.text);
	return advice.text;
}
