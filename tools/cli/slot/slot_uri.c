#include "tools/cli/slot/slot_uri.h"
#include "tools/loader/loader.h"
#include "common/wire/product.h"
#include <stdio.h>
#include <string.h>

static unsigned compare_module(const struct uri *uri, const char *path)
{
	return uri_compare(uri, &(struct uri_target){ .module_path = path });
}

/* Returns true if the URI's library-version is an earlier release. Such a URI still names the same
 * key. */
static bool names_earlier_release(const struct uri *uri)
{
	const CK_VERSION *named = &uri->library_version;
	return named->major * 256 + named->minor < CRATON_MAJOR * 256 + CRATON_MINOR;
}

static unsigned compare_product(const struct uri *uri, const struct options *options)
{
	const struct uri_target product = {
		.library = &(CK_INFO){ .manufacturerID = PRODUCT_MANUFACTURER,
		                       .libraryDescription = PRODUCT_NAME,
		                       .libraryVersion = { CRATON_MAJOR, CRATON_MINOR } },
		.slot = &(CK_SLOT_INFO){ .slotDescription = PRODUCT_SLOT,
		                         .manufacturerID = PRODUCT_MANUFACTURER },
		.token = &(CK_TOKEN_INFO){ .manufacturerID = PRODUCT_MANUFACTURER,
		                           .model = PRODUCT_NAME },
	};
	unsigned set = uri_compare(uri, &product) & ~URI_KEY_SELECTORS;

	/* The client's name comes from the settings of the program that has printed the URI, so
	 * another attribute must say which slot that is. */
	const char *description = uri->values[URI_SLOT_DESCRIPTION].data;
	if (strncmp(description, PRODUCT_CLIENT_SLOT, strlen(PRODUCT_CLIENT_SLOT)) == 0 &&
	    (uri->present & URI_KEY_SELECTORS))
		set &= ~URI_BIT(URI_SLOT_DESCRIPTION);

	if (names_earlier_release(uri))
		set &= ~URI_BIT(URI_LIBRARY_VERSION);

	/* p11-kit's proxy shows the slot too. Its file is a link to p11-kit's library. */
	char path[PATH_MAX];
	unsigned of_module = compare_module(uri, LIBRARY_NAME) &
	                     compare_module(uri, "p11-kit-proxy.so") &
	                     compare_module(uri, "libp11-kit.so");
	if (of_module)
		of_module &= compare_module(uri, key_module_find(options->module, path));
	return set | of_module;
}

void slot_uri_warn(const struct uri *uri, unsigned mismatched, unsigned unused)
{
	struct complaint why;
	if (uri_check_skipped(uri, mismatched, unused, &why) != ERR_OK)
		fprintf(stderr, "craton: warning: %s; they are ignored\n", why.text);
}

void slot_uri_warn_of_mismatch(const struct uri *uri, const struct options *options,
                               unsigned unused)
{
	if (options->pin_file)
		unused |= URI_BIT(URI_PIN_SOURCE);
	slot_uri_warn(uri, compare_product(uri, options), unused | URI_OF_LOADING);
}

enum err slot_uri_check(const struct uri *uri, const struct options *options, unsigned unused,
                        struct complaint *complaint)
{
	struct complaint why;
	if (uri_check_skipped(uri, compare_product(uri, options), URI_OF_LOADING, &why) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s. It may name a key of another token, so nothing was done; "
		                "`craton key show LABEL` prints the URI of the slot's key",
		                why.text);

	slot_uri_warn_of_mismatch(uri, options, unused);
	return ERR_OK;
}
