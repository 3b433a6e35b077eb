/* The status page. Its style and script are part of the HTML, so that one request fetches all. */
#include "node/monitor/monitor_private.h"
#include <assert.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

constexpr size_t HASH_TEXT_SIZE = 4 * ((SHA256_DIGEST_LENGTH + 2) / 3) + 1;

/* clang-format off */
static const unsigned char page_html[] = {
#embed "page/page.html" suffix(, 0)
};
static const unsigned char page_style[] = {
#embed "page/page.css" suffix(, 0)
};
static const unsigned char page_script[] = {
#embed "page/page.js" suffix(, 0)
};
/* clang-format on */

/* Writes `html` up to `end_tag`, and then the content of that element. Returns the rest. */
static const char *fill_element(FILE *out, const char *html, const char *end_tag,
                                const unsigned char *content)
{
	const char *end = strstr(html, end_tag);
	assert(end);

	fwrite(html, 1, (size_t)(end - html), out);
	fputs((const char *)content, out);
	return end;
}

void page_write_html(FILE *out)
{
	const char *rest = fill_element(out, (const char *)page_html, "</style>", page_style);
	rest = fill_element(out, rest, "</script>", page_script);
	fputs(rest, out);
}

/* Writes the SHA-256 of `content` in base64. */
static bool hash_element(const unsigned char *content, unsigned char text[HASH_TEXT_SIZE])
{
	unsigned char hash[SHA256_DIGEST_LENGTH];
	if (!SHA256(content, strlen((const char *)content), hash))
		return false;

	EVP_EncodeBlock(text, hash, sizeof hash);
	return true;
}

bool page_format_policy(char policy[PAGE_POLICY_SIZE])
{
	unsigned char style_hash[HASH_TEXT_SIZE], script_hash[HASH_TEXT_SIZE];
	if (!hash_element(page_style, style_hash) || !hash_element(page_script, script_hash))
		return false;

	snprintf(policy, PAGE_POLICY_SIZE,
	         "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; "
	         "form-action 'none'; style-src 'sha256-%s'; script-src 'sha256-%s'",
	         style_hash, script_hash);
	return true;
}
