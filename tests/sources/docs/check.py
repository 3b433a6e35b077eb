#!/usr/bin/env python3
"""tests/sources/docs/check.py: checks the manual's links, index, release numbers and rendered man pages, and the references to it. Needs no build."""
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.parse

SKIPPED_FOLDERS = re.compile(r"\.git|\.cache|build[^/]*|debian/[^/]+/usr|tests/sources/docs|tests/fuzz/corpus|(.*/)?(__pycache__|node_modules)")
MADE_BY_TESTS = {"page.md", "docs/draft.md", "docs/.install.md"}
# The pages and man pages that describe only the present release. docs/man/ is checked through its sources.
PRESENT_PAGES = re.compile(r"README\.md|docs/(?!upgrade\.md|man/).*\.md|(packaging|tools)/.*\.[158]")

CODE = re.compile(r"^ *(```+).*?^ *\1|<!--.*?-->", re.M | re.S)
CODE_SPAN = re.compile(r"(`+)[^`\n].*?\1")
LINK = re.compile(r"""\]\(<?([^\s)>]*)>?(?: "[^"]*")?\)|^\[[^\]\n]+\]: +(\S+)|\b(?:src|href)="([^"]*)\"""", re.M)
# A page, perhaps with a section: PAGE.md#anchor, "Heading" in PAGE.md, or PAGE.md, "Heading".
PAGE_REFERENCE = re.compile(r'(?:"(?P<before>[A-Z][^"\\]*)\\?" in )?(?<![\w./*$}-])(?P<page>[\w./-]*\w\.md)\b'
                            r'(?:#(?P<anchor>[\w-]+)|"?[,:] \\?"(?P<after>[A-Z][^"\\]*)\\?")?')
# A man page, perhaps with a section: SECTION in NAME(8), or NAME(8), SECTION.
SECTION = r"(?:A )?[A-Z]{2,}(?: [A-Z']+)*"
MAN_REFERENCE = re.compile(rf"(?:\b(?P<before>{SECTION}) (?:in|of) \[?)?\b(?P<name>cratond?(?:\.conf)?)\((?P<number>\d)\)(?:, (?P<after>{SECTION})\b)?")


def make_anchor(heading):
    """The anchor that GitHub, GitLab and Forgejo give a heading of words."""
    text = re.sub(r"\]\([^)]*\)", "", heading)
    return re.sub(r"[^\w -]", "", text.strip().lower()).replace(" ", "-")


def remove_code(text):
    """Keeps the line numbers."""
    return CODE.sub(lambda match: "\n" * match[0].count("\n"), text)


def locate_match(name, match):
    return f"{name}:{match.string.count(chr(10), 0, match.start()) + 1}"


def split_lines(name, text):
    """The number and the text of each line. In a C file, the lines of one comment or one string literal count as one."""
    if name.endswith((".c", ".h")):
        text = re.sub(r'"(?: \\)?\n\s*"', "\0", re.sub(r"\n\s*\* ", " \0", text))
    number = 1
    for line in text.split("\n"):
        yield number, line.replace("\0", "")
        number += 1 + line.count("\0")


class Tree:
    """The project's text files, by their paths from the top."""

    def __init__(self, top):
        self.top = top
        self.texts = {}
        for folder, folders, files in os.walk(top):
            prefix = pathlib.Path(folder).relative_to(top)
            folders[:] = sorted(name for name in folders
                                if not SKIPPED_FOLDERS.fullmatch(str(prefix / name)) and not (top / prefix / name / "meson-private").exists())
            for path in (prefix / name for name in sorted(files)):
                if (top / path).is_file() and b"\0" not in (data := (top / path).read_bytes()):
                    self.texts[str(path)] = data.decode(errors="replace")
        self.pages = [name for name in self.texts if name.endswith(".md")]

    @functools.cache
    def find_anchors(self, page):
        anchors = set()
        for heading in re.findall(r"^#{1,6} (.*)", remove_code(self.texts[page]), re.M):
            anchor, repeats = make_anchor(heading), 0
            while (numbered := f"{anchor}-{repeats}" if repeats else anchor) in anchors:
                repeats += 1
            anchors.add(numbered)
        return anchors

    def find_links(self, page):
        """Place, target file and anchor of each relative link."""
        for match in LINK.finditer(CODE_SPAN.sub("code", remove_code(self.texts[page]))):
            url = urllib.parse.urlsplit(match[match.lastindex])
            if not url.scheme:
                target = os.path.normpath(os.path.join(os.path.dirname(page), urllib.parse.unquote(url.path))) if url.path else page
                yield locate_match(page, match), target, url.fragment

    def find_references(self, pattern, hint):
        """File, place and match of each reference. The hint spares most lines the slow pattern."""
        for name, text in self.texts.items():
            for number, line in split_lines(name, text) if hint in text else ():
                for match in pattern.finditer(line) if hint in line else ():
                    yield name, f"{name}:{number}", match


def check_links(tree):
    for page in tree.pages:
        for place, target, anchor in tree.find_links(page):
            if target.startswith(("/", "..")) or not (tree.top / target).exists():
                yield f"{place}: {target} is not in the project"
            elif re.search(r"\.[1-9]$", target):
                yield f"{place}: {target} is raw mdoc; link to a page in docs/man/"
            elif anchor and target in tree.pages and anchor not in tree.find_anchors(target):
                yield f"{place}: {target} has no heading for #{anchor}"


def check_page_references(tree):
    for name, place, match in tree.find_references(PAGE_REFERENCE, ".md"):
        path = re.sub(r"^.*\bdoc/[\w-]+/|^.*\.\./|^/", "", match["page"])  # as installed, or from a script's folder
        if name in tree.pages or path in MADE_BY_TESTS:
            continue
        candidates = [os.path.join(folder, path) for folder in ("", "docs", "docs/results", os.path.dirname(name))]
        pages = [page for page in candidates if page in tree.pages]
        section = match["anchor"] or match["before"] or match["after"]
        if not pages:
            yield f"{place}: there is no page {match['page']}"
        elif section and not any(make_anchor(section) in tree.find_anchors(page) for page in pages):
            yield f"{place}: {pages[0]} has no heading for \"{section}\""


def check_man_references(tree):
    for _, place, match in tree.find_references(MAN_REFERENCE, "craton"):
        page, section = f"docs/man/{match['name']}.{match['number']}.md", match["before"] or match["after"]
        if page not in tree.pages:
            yield f"{place}: there is no man page {match['name']}({match['number']})"
        elif section and make_anchor(section) not in tree.find_anchors(page):
            yield f"{place}: {match['name']}({match['number']}) has no section {section}"


def check_index(tree):
    listed = ["docs/README.md"] + [target for _, target, _ in tree.find_links("docs/README.md")]
    for page in tree.pages:
        if page.startswith("docs/") and page not in listed:
            yield f"docs/README.md: {page} is not listed"
        elif listed.count(page) > 1:
            yield f"docs/README.md: {page} is listed more than once"


def check_earlier_releases(tree):
    """The releases are the headings of CHANGELOG.md. Other programs' versions, and IP addresses, may contain their numbers."""
    present = re.search(r"\bversion: '([\d.]+)'", tree.texts["meson.build"])[1]
    earlier = set(re.findall(r"^## (\d+\.\d+\.\d+)", tree.texts["CHANGELOG.md"], re.M)) - {present}
    if not earlier:
        yield "CHANGELOG.md: no heading names an earlier release"

    for name in filter(PRESENT_PAGES.fullmatch, tree.texts):
        for match in re.finditer(r"\d+(?:\.\d+)+", tree.texts[name]):
            if match[0] in earlier:
                yield f"{locate_match(name, match)}: only docs/upgrade.md may name release {match[0]}"


def check_rendered_pages(tree):
    if not shutil.which("mandoc"):
        print("skipped: docs: the rendered man pages: mandoc is not installed")
        return
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([sys.executable, tree.top / "scripts/render-man-pages", folder], check=True)
        rendered = {f"docs/man/{path.name}": path.read_text(encoding="utf-8") for path in pathlib.Path(folder).iterdir()}
    for page in sorted({*rendered, *(page for page in tree.pages if page.startswith("docs/man/"))}):
        if page not in rendered:
            yield f"{page}: it has no source in packaging/man/"
        elif tree.texts.get(page) != rendered[page]:
            yield f"{page}: it differs from its source; run scripts/render-man-pages"


def find_problems(tree):
    checks = (check_links, check_page_references, check_man_references, check_index, check_earlier_releases, check_rendered_pages)
    return [problem for check in checks for problem in check(tree)]


def main():
    tree = Tree(pathlib.Path(__file__).resolve().parents[3])
    problems = find_problems(tree)
    print(*problems, f"{len(tree.pages)} pages, {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
