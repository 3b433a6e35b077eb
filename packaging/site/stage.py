"""stage.py FOLDER: writes the input of mkdocs there: mkdocs.yml, and pages/ with the manual and the files that it links to.

The manual is CommonMark, whose nested lists and code blocks mkdocs misreads. So markdown-it renders the text to HTML here.
Only the headings stay Markdown, because mkdocs builds its menus and its search index from them."""
import html
import json
import os
import re
import shutil
import sys
import urllib.parse
from pathlib import Path

from markdown_it import MarkdownIt

HERE = Path(__file__).resolve().parent
SOURCES = HERE.parents[1]
CONTENTS = "docs/README.md"
STYLE = "craton-site.css"
PICTURES = (".svg", ".png")
PARSER = MarkdownIt("commonmark").enable("table")


def make_anchor(heading: str, used: set[str]) -> str:
    """Returns the anchor that GitHub gives this heading, because the manual's links use those."""
    text = html.unescape(re.sub(r"<[^>]*>", "", heading))
    anchor = first = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
    repeats = 0
    while anchor in used:
        repeats += 1
        anchor = f"{first}-{repeats}"
    used.add(anchor)
    return anchor


def stage_target(link: str, page: Path, staged: Path) -> str | None:
    """Copies the link's target if that is no page. Returns the link for the site, or None for a folder, which has no page there."""
    url = urllib.parse.urlsplit(link)
    if url.scheme or not url.path:
        return link

    target = Path(os.path.normpath(page.parent / urllib.parse.unquote(url.path)))
    if target.parts[:1] in (("..",), ("/",)) or not (SOURCES / target).exists():
        sys.exit(f"site: {page}: the link {link} leads to no file of the project")
    if (SOURCES / target).is_dir():
        return None

    if target.suffix == ".md":
        placed = target.with_name("index.html") if target.name == "README.md" else target.with_suffix(".html")
    else:
        # A browser shows a .txt file instead of saving it. mkdocs leaves out hidden folders.
        placed = Path(str(target).lstrip(".") + ("" if target.suffix in PICTURES else ".txt"))
        (staged / placed).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(SOURCES / target, staged / placed)
    return url._replace(path=urllib.parse.quote(os.path.relpath(placed, page.parent))).geturl()


def stage_page(page: Path, staged: Path) -> None:
    def adapt_link(match: re.Match[str]) -> str:
        link = stage_target(match["link"], page, staged)
        return f'{match["tag"]} {match["attribute"]}="{link}"' if link else match["tag"]

    text = PARSER.render((SOURCES / page).read_text(encoding="utf-8-sig"))
    text = re.sub(r'(?P<tag><a|<img) (?P<attribute>href|src)="(?P<link>[^"]*)"', adapt_link, text)
    text = text.replace("<table>", '<table class="docutils">')

    anchors: set[str] = set()
    text = re.sub(r"^<h(\d)>(.*)</h\1>$", lambda match: f"\n{'#' * int(match[1])} {match[2]} {{#{make_anchor(match[2], anchors)}}}\n", text, flags=re.M)

    (staged / page).parent.mkdir(parents=True, exist_ok=True)
    (staged / page).write_text(text, encoding="utf-8")


def read_navigation() -> list[dict[str, object]]:
    """Each section of the table of contents is a menu, and the first link of each item is an entry."""
    menus: list[dict[str, object]] = [{"Overview": "README.md"}, {"Contents": CONTENTS}]
    for section in (SOURCES / CONTENTS).read_text(encoding="utf-8-sig").split("\n## ")[1:]:
        links = re.findall(r"^(?:\*|\d+\.) \[(.*?)\]\((\S+\.md)\)", section, re.M)
        menus.append({section.splitlines()[0]: [{title: os.path.normpath(f"docs/{path}")} for title, path in links]})
    return menus + [{"Releases": [{"Release notes": "CHANGELOG.md"}, {"Reporting a vulnerability": "SECURITY.md"}]}]


def complete_theme(staged: Path) -> None:
    """The theme loads two scripts that Debian's package lacks. The menus need jQuery. The other script only gives tables their class, as stage_page does."""
    (staged / "js").mkdir()
    shutil.copyfile("/usr/share/javascript/jquery/jquery.min.js", staged / "js/jquery-3.6.0.min.js")
    (staged / "js/theme_extra.js").touch()
    shutil.copyfile(HERE / STYLE, staged / STYLE)


def main(folder: Path) -> None:
    staged = folder / "pages"
    for page in (*SOURCES.glob("*.md"), *SOURCES.glob("docs/**/*.md")):
        stage_page(page.relative_to(SOURCES), staged)
    complete_theme(staged)

    settings = {
        "site_name": "Craton HA",
        "docs_dir": staged.name,
        "use_directory_urls": False,
        "theme": {"name": "readthedocs", "highlightjs": False},  # The theme would load the highlighter from another host.
        "extra_css": [STYLE],
        "markdown_extensions": ["attr_list"],
        "nav": read_navigation(),
    }
    (folder / "mkdocs.yml").write_text(json.dumps(settings), encoding="utf-8")  # JSON is valid YAML.


if __name__ == "__main__":
    main(Path(sys.argv[1]))
