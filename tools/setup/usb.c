/* --allow-usb. A device gets another path whenever it is plugged in. So the service may open the
 * whole class of USB devices, and a udev rule gives the user craton only the named ones. */
#include "common/base/child.h"
#include "common/base/file.h"
#include "tools/setup/setup_private.h"
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FILE_SIZE_MAX (1 << 16)
#define FIRST_LINE "# Written by --allow-usb of cratond init or join, which replaces this file.\n"
#define HEX_DIGITS "0123456789abcdefABCDEF"
#define ID_DIGITS 4

/* libusb does not start without a socket for udev's events. */
#define DROP_IN \
	FIRST_LINE "[Service]\nPrivateDevices=no\nDeviceAllow=char-usb_device rw\n" \
		   "RestrictAddressFamilies=AF_NETLINK\n"

/* ---- The option */

static bool is_none(const struct option_list *ids)
{
	return ids->count == 1 && strcmp(ids->values[0], "none") == 0;
}

static bool is_id(const char *text)
{
	if (strspn(text, HEX_DIGITS) != ID_DIGITS || text[ID_DIGITS] != ':')
		return false;

	const char *product = text + ID_DIGITS + 1;
	return strspn(product, HEX_DIGITS) == ID_DIGITS && !product[ID_DIGITS];
}

enum err setup_check_usb(struct setup *setup)
{
	const struct option_list *ids = &setup->options->allow_usb;

	for (size_t i = 0; i < ids->count && !is_none(ids); i++) {
		if (!is_id(ids->values[i]))
			return complain(&setup->complaint, ERR_CONFIG,
			                "--allow-usb %.100s: write VENDOR:PRODUCT as lsusb shows "
			                "them, such as 1050:0030; or only none",
			                ids->values[i]);
	}
	return ERR_OK;
}

/* ---- The files */

/* sysfs has the numbers in lower case. */
static struct path lower_id(const char *id)
{
	struct path lower = path_format("%s", id);
	for (char *next = lower.text; *next; next++)
		*next = (char)tolower((unsigned char)*next);
	return lower;
}

/* The rule sets the owner, because the group may belong to the maker's own tools. */
static void format_rules(const struct option_list *ids, struct buf *text)
{
	buf_add_format(text, FIRST_LINE);
	for (size_t i = 0; i < ids->count; i++) {
		struct path id = lower_id(ids->values[i]);
		buf_add_format(
			text,
			"SUBSYSTEM==\"usb\", ENV{DEVTYPE}==\"usb_device\", "
			"ATTR{idVendor}==\"%.4s\", ATTR{idProduct}==\"%s\", OWNER=\"craton\"\n",
			id.text, id.text + ID_DIGITS + 1);
	}
}

static bool has_content(struct path file, struct bytes content)
{
	struct buf old;
	buf_init(&old, FILE_SIZE_MAX);
	bool is_same = file_read(file.text, &old) == ERR_OK && old.size == content.size &&
	               memcmp(old.data, content.data, content.size) == 0;
	buf_finish(&old);
	return is_same;
}

/* Empty content removes the file. */
static enum err update_file(struct setup *setup, struct path file, struct bytes content)
{
	if (content.size ? has_content(file, content) : path_is_absent(file.text))
		return ERR_OK;

	setup->has_changed_usb = true;
	enum err err = content.size ? file_make_folder(path_parent(file.text).text, 0755)
	                            : file_unlink(file.text);
	if (err != ERR_OK)
		return complain(&setup->complaint, ERR_IO, "%s: cannot be changed: %s", file.text,
		                file_strerror(errno));

	fprintf(stderr, "%s %s.\n", content.size ? "Writing" : "Removed", file.text);
	if (!content.size)
		return ERR_OK;
	return setup_write(setup, file, content.data, content.size, 0644, false);
}

enum err usb_write_files(struct setup *setup, const char *folder)
{
	const struct option_list *ids = &setup->options->allow_usb;
	struct path rules_file = path_format("%s/udev/rules.d/99-cratond-%s.rules", folder,
	                                     setup->name);
	struct path drop_in_file = path_format("%s/systemd/system/cratond@%s.service.d/usb.conf",
	                                       folder, setup->name);
	struct bytes drop_in = { (const uint8_t *)DROP_IN, is_none(ids) ? 0 : strlen(DROP_IN) };
	struct buf rules;

	buf_init(&rules, FILE_SIZE_MAX);
	if (!is_none(ids))
		format_rules(ids, &rules);

	enum err err = rules.failed ? complain(&setup->complaint, ERR_NO_MEMORY, "out of memory")
	                            : ERR_OK;
	if (err == ERR_OK)
		err = update_file(setup, rules_file, (struct bytes){ rules.data, rules.size });
	if (err == ERR_OK && setup->has_systemd)
		err = update_file(setup, drop_in_file, drop_in);
	buf_finish(&rules);
	return err;
}

/* ---- udev and systemd */

static bool run_program(const char *const *argv)
{
	return child_run(&(struct child){ .argv = argv, CHILD_FDS(-1, STDERR_FILENO) }) == 0;
}

static bool trigger_device(const char *text)
{
	struct path id = lower_id(text);
	struct path vendor = path_format("--attr-match=idVendor=%.4s", id.text);
	struct path product = path_format("--attr-match=idProduct=%s", id.text + ID_DIGITS + 1);

	return run_program((const char *[]){ "udevadm", "trigger", "--settle", "--action=change",
	                                     "--subsystem-match=usb", vendor.text, product.text,
	                                     NULL });
}

/* Applies the rules to the devices that are plugged in already. */
static void apply_rules(const struct option_list *ids)
{
	bool is_applied = run_program((const char *[]){ "udevadm", "control", "--reload", NULL });
	for (size_t i = 0; is_applied && !is_none(ids) && i < ids->count; i++)
		is_applied = trigger_device(ids->values[i]);

	if (!is_applied && !is_none(ids))
		fprintf(stderr, "cratond: warning: udev has not applied the rule. Start udev, or "
		                "give the device to the user craton in another way\n");
}

enum err setup_allow_usb(struct setup *setup)
{
	const struct option_list *ids = &setup->options->allow_usb;
	if (!ids->count)
		return ERR_OK;
	if (!setup->is_system) {
		fprintf(stderr, "cratond: warning: --allow-usb does nothing with --dir: the node "
		                "runs as you, and can open the devices that you can\n");
		return ERR_OK;
	}

	enum err err = usb_write_files(setup, "/etc");
	if (err != ERR_OK)
		return err;

	/* An interrupted command may have written the files, so the rest is always done. */
	apply_rules(ids);
	if (setup->has_systemd)
		err = setup_reload_units(setup);
	if (err == ERR_OK && setup->has_changed_usb && setup->is_finished)
		fprintf(stderr, "Restart the node to apply this. A device that is no longer named "
		                "stays the user craton's until it is plugged in again.\n");
	return err;
}
