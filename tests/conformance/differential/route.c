#include "tests/conformance/differential/route.h"
#include "tests/conformance/suite.h"
#include <fcntl.h>
#include <limits.h>
#include <sys/sendfile.h>
#include <unistd.h>

/* With more input than this, a multi-part operation reaches the token in parts. */
#define REPLAY_SIZE 256

struct route routes[ROUTES_MAX];
size_t member_count;

static void copy_file(const char *from_path, const char *to_path)
{
	int from = open(from_path, O_RDONLY | O_CLOEXEC),
	    to = open(to_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);
	ssize_t size;
	CU_ASSERT_FATAL(from >= 0 && to >= 0);
	while ((size = sendfile(to, from, NULL, INT_MAX)) > 0)
		continue;
	CU_ASSERT_EQUAL_FATAL(size, 0);
	close(from);
	close(to);
}

static void write_settings(const char *path, const char *members)
{
	const char *timeout = getenv("DIFFERENTIAL_TIMEOUT");
	FILE *file = fopen(path, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fprintf(file, "%s[members]\nlearn = no\n[recovery]\nreplay = %d\n[log]\nsyslog = no\n",
	        members, REPLAY_SIZE);
	if (timeout && *timeout)
		fprintf(file, "[timeouts]\ncommand = %s\n", timeout);
	fclose(file);
}

/* The dynamic linker loads a file only once, so each route has a copy. */
static void open_route(struct route *route, const char *cluster, const char *library,
                       const char *members)
{
	char path[PATH_MAX];
	snprintf(path, sizeof path, "%s/../route-%zu.so", cluster, (size_t)(route - routes));
	copy_file(library, path);
	setenv("CRATON_MODULE", path, 1);
	snprintf(path, sizeof path, "%s/../route-%zu.conf", cluster, (size_t)(route - routes));
	write_settings(path, members);
	setenv("CRATON_CONF", path, 1);
	module_open(&route->module);
}

void routes_open(const char *cluster, const char *members)
{
	static char library[PATH_MAX], all[ROUTES_MAX * 256];
	char node[2], relay_path[128], node_path[128], section[256];
	int size;
	CU_ASSERT_PTR_NOT_NULL_FATAL(getenv("CRATON_MODULE"));
	snprintf(library, sizeof library, "%s", getenv("CRATON_MODULE"));
	for (; member_count < ROUTES_MAX - 1 &&
	       sscanf(members, " %1[a-z]=%31s%n", node, routes[member_count].name, &size) == 2;
	     members += size) {
		struct route *route = &routes[member_count++];
		snprintf(relay_path, sizeof relay_path, "%s/%s/relay", cluster, node);
		snprintf(node_path, sizeof node_path, "%s/%s/socket", cluster, node);
		relay_start(&route->relay, relay_path, node_path);
		snprintf(section, sizeof section, "[member %s]\naddress = unix:%s\n", node,
		         relay_path);
		open_route(route, cluster, library, section);
		snprintf(all + strlen(all), sizeof all - strlen(all),
		         "[member %s]\naddress = unix:%s\n", node, node_path);
	}
	CU_ASSERT_FATAL(member_count >= 2);
	snprintf(routes[member_count].name, sizeof routes[0].name, "cluster");
	open_route(&routes[member_count], cluster, library, all);
}

void routes_close(void)
{
	for (size_t i = 0; i <= member_count; i++)
		module_close(&routes[i].module);
	for (size_t i = 0; i < member_count; i++)
		relay_stop(&routes[i].relay);
}

static void read_offer(const struct module *module, struct offer *offer)
{
	CK_ULONG count = MECHANISMS_MAX;
	memset(offer, 0, sizeof *offer);
	CU_ASSERT_EQUAL_FATAL(module->p11->C_GetMechanismList(module->slot, offer->types, &count),
	                      CKR_OK);
	offer->count = count;
	for (size_t i = 0; i < count; i++) {
		CK_MECHANISM_INFO info = { 0 };
		if (module->p11->C_GetMechanismInfo(module->slot, offer->types[i], &info) == CKR_OK)
			offer->uses[i] = info.flags;
	}
}

static bool read_common_offer(struct offer *offer)
{
	static struct offer other;
	bool is_common = true;
	read_offer(&routes[member_count].module, offer);
	for (size_t i = 0; i < member_count; i++) {
		read_offer(&routes[i].module, &other);
		is_common &= memcmp(offer, &other, sizeof other) == 0;
	}
	return is_common;
}

void routes_read_offer(struct offer *offer)
{
	AWAIT("all members to list the same mechanisms", read_common_offer(offer));
}
