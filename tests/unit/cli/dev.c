/* What was planned for a dev cluster is what is found again. */
#include "tools/cli/dev/dev.h"
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/unit/cli/runner.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[64];

static void plan(struct options *options, struct dev *dev)
{
	struct complaint complaint = { "" };
	strcpy(folder, "/tmp/craton-dev-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	options->module = "/bin/sh"; /* any file that is there */
	CU_ASSERT_EQUAL_FATAL(dev_plan(options, folder, dev, &complaint), ERR_OK);
}

static void seven_nodes_have_fourteen_ports(void)
{
	struct options options = { .nodes = "7" };
	struct dev dev;
	plan(&options, &dev);
	CU_ASSERT_EQUAL(dev.node_count, 7);
	for (size_t i = 0; i < dev.node_count; i++)
		for (size_t j = 0; j < dev.node_count; j++) {
			CU_ASSERT_TRUE(i == j || dev.nodes[i].peer_port != dev.nodes[j].peer_port);
			CU_ASSERT_TRUE(dev.nodes[i].peer_port != dev.nodes[j].client_port);
		}
	CU_ASSERT_STRING_EQUAL(dev.nodes[6].name, "g");
	dev_release(&dev);
	rmdir(folder);
}

static void a_plan_survives_its_file(void)
{
	struct options options = { .transport = "tls" };
	struct complaint complaint = { "" };
	struct dev dev, again;
	plan(&options, &dev);
	dev.is_made = true;
	CU_ASSERT_EQUAL(dev_save(&dev, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(dev_load(folder, &again, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(again.node_count, 3);
	CU_ASSERT_EQUAL(again.transport, DEV_TLS);
	CU_ASSERT_TRUE(again.is_made);
	CU_ASSERT_FALSE(again.is_softhsm);
	CU_ASSERT_EQUAL(again.nodes[2].client_port, dev.nodes[2].client_port);
	unlink(dev_path(&dev, NULL, "dev.conf"));
	rmdir(folder);
	dev_release(&again);
	dev_release(&dev);
}

static void a_further_node_has_a_name_and_ports_of_its_own(void)
{
	struct options options = { .nodes = "8" };
	struct complaint complaint = { "" };
	struct dev dev, again;
	plan(&options, &dev);
	CU_ASSERT_EQUAL_FATAL(dev_plan_node(&dev, &(struct options){ 0 }, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(dev.node_count, 9);
	CU_ASSERT_STRING_EQUAL(dev.nodes[8].name, "i");
	for (size_t i = 0; i < 8; i++)
		CU_ASSERT_TRUE(dev.nodes[i].peer_port != dev.nodes[8].peer_port && dev.nodes[i].client_port != dev.nodes[8].client_port);
	CU_ASSERT_EQUAL(dev_plan_node(&dev, &(struct options){ 0 }, &complaint), ERR_TOO_BIG);
	CU_ASSERT_EQUAL(dev_save(&dev, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(dev_load(folder, &again, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(again.nodes[7].origin, DEV_FOUNDER);
	CU_ASSERT_EQUAL(again.nodes[8].origin, DEV_JOINING);
	unlink(dev_path(&dev, NULL, "dev.conf"));
	rmdir(folder);
	dev_release(&again);
	dev_release(&dev);
}

static void wrong_wishes_are_refused(void)
{
	struct complaint complaint = { "" };
	struct dev dev;
	CU_ASSERT_EQUAL(dev_plan(&(struct options){ .nodes = "0", .module = "/bin/sh" }, "/tmp/x", &dev, &complaint), ERR_CONFIG);
	CU_ASSERT_EQUAL(dev_plan(&(struct options){ .nodes = "10", .module = "/bin/sh" }, "/tmp/x", &dev, &complaint), ERR_CONFIG);
	CU_ASSERT_EQUAL(dev_plan(&(struct options){ .nodes = "33", .module = "/bin/sh" }, "/tmp/x", &dev, &complaint), ERR_CONFIG);
	CU_ASSERT_EQUAL(dev_plan(&(struct options){ .transport = "pigeon", .module = "/bin/sh" }, "/tmp/x", &dev, &complaint), ERR_CONFIG);
	CU_ASSERT_EQUAL(dev_plan(&(struct options){ .module = "/nonexistent.so" }, "/tmp/x", &dev, &complaint), ERR_CONFIG);
}

static void check_refusal(const struct options *options, const char *dir, const char *words)
{
	struct complaint complaint = { "" };
	struct dev dev;
	CHECK_EQUAL(dev_plan(options, dir, &dev, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, words));
}

static void wrong_token_lists_are_refused(void)
{
	check_refusal(&(struct options){ .token = "luna" }, "/tmp/x", "must be softhsm, nss or nss-fips");
	check_refusal(&(struct options){ .token = "nss," }, "/tmp/x", "must be softhsm, nss or nss-fips");
	check_refusal(&(struct options){ .token = "nss,nss", .nodes = "3" }, "/tmp/x", "2 tokens for 3 nodes");
	check_refusal(&(struct options){ .token = "nss,nss,nss,nss,nss,nss,nss,nss,nss,nss" }, "/tmp/x", "at most 9");
	check_refusal(&(struct options){ .token = "softhsm", .module = "/bin/sh" }, "/tmp/x", "leave out one");
	check_refusal(&(struct options){ .token = "softhsm,nss", .module = "/bin/sh" }, "/tmp/x", "must name NSS's libsoftokn3.so");
	check_refusal(&(struct options){ .token = "nss", .module = "/nonexistent/libsoftokn3.so" }, "/tmp/x", "needs the path of NSS's");
	check_refusal(&(struct options){ .token = "nss" }, "/tmp/it's", "choose another --dir");
}

static void sockets_must_fit_their_addresses(void)
{
	struct complaint complaint = { "" };
	char dir[150] = "/tmp/";
	struct dev dev;
	memset(dir + 5, 'x', sizeof dir - 6);
	CU_ASSERT_EQUAL(dev_plan(&(struct options){ .module = "/bin/sh" }, dir, &dev, &complaint), ERR_CONFIG);
}

static void impossible_second_tokens_are_refused(void)
{
	char dir[90] = "/tmp/";
	memset(dir + 5, 'x', sizeof dir - 6);

	check_refusal(&(struct options){ .resident = "card" }, "/tmp/x", "must be tpm or softhsm");
	check_refusal(&(struct options){ .resident = "tpm" }, "/tmp/a,b", "has a comma");
	check_refusal(&(struct options){ .resident = "tpm" }, dir, "too long a path for the TPM's sockets");
}

/* The cluster lies two folders deep, so that a wrong removal stays within the test's folder. */
static void begin_with_node(const char *name)
{
	runner_enter_folder();
	CU_ASSERT_TRUE(mkdir("outer", 0700) == 0 && mkdir("outer/dev", 0700) == 0);
	runner_write("outer/own", "own");
	runner_write("outer/dev/dev.conf", path_format("[node %s]\npeer_port = 1\nclient_port = 2\n", name).text);
}

static void destruction_stays_in_the_folder_of_the_cluster(void)
{
	begin_with_node("..");
	runner_check("dev destroy --dir outer/dev", 1, "must not be one or two dots");
	runner_check("dev destroy --dir outer", 1, "no dev.conf in it");
	CU_ASSERT_STRING_EQUAL(runner_list("outer/*"), "outer/dev outer/own");

	begin_with_node("a");
	runner_check("dev destroy --dir outer/dev", 0, "");
	CU_ASSERT_STRING_EQUAL(runner_list("outer/*"), "outer/own");
	runner_leave_folder();
}

static void unknown_node_is_not_killed(void)
{
	struct path longest_name = path_format("%064d", 0);
	begin_with_node(longest_name.text);
	runner_check("dev kill b --dir outer/dev", 1, "unknown node b");

	begin_with_node("b");
	runner_check("dev kill b --dir outer/dev", 1, "is not running");
	runner_leave_folder();
}

TESTS("cli dev",
      SAY(seven_nodes_have_fourteen_ports),
      SAY(a_plan_survives_its_file),
      SAY(a_further_node_has_a_name_and_ports_of_its_own),
      SAY(wrong_wishes_are_refused),
      SAY(wrong_token_lists_are_refused),
      SAY(impossible_second_tokens_are_refused),
      SAY(sockets_must_fit_their_addresses),
      SAY(destruction_stays_in_the_folder_of_the_cluster),
      SAY(unknown_node_is_not_killed))
