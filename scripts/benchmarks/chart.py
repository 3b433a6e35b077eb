"""A bar chart of times as SVG: one group of bars for each operation, all on one scale that begins at zero."""
from xml.sax.saxutils import escape

import tables

WIDTH, MARGIN, BARS_LEFT, BARS_WIDTH = 720, 16, 170, 460
HEAD_HEIGHT, LINE_HEIGHT, BAR_HEIGHT, GROUP_GAP = 36, 19, 14, 10
STRONG_COLOUR, PLAIN_COLOUR = "#2563eb", "#94a3b8"


def draw_text(x: float, top: int, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{top + BAR_HEIGHT - 2}"{attributes}>{escape(text)}</text>'


def draw_bar(top: int, name: str, us: float, longest_us: float, colour: str) -> str:
    width = BARS_WIDTH * us / longest_us
    return (draw_text(BARS_LEFT - 8, top, name, ' text-anchor="end"') +
            f'<rect x="{BARS_LEFT}" y="{top}" width="{width:.1f}" height="{BAR_HEIGHT}" fill="{colour}"/>' +
            draw_text(BARS_LEFT + width + 6, top, tables.duration(us)))


def draw_times(title: str, groups: dict[str, dict[str, float]], subject: str) -> str:
    """`groups` has the microseconds of each bar by operation and name. The bars whose names begin with `subject` stand out."""
    longest_us = max(us for bars in groups.values() for us in bars.values())
    shapes, top = [draw_text(MARGIN, MARGIN, title, ' font-size="15" font-weight="bold"')], HEAD_HEIGHT
    for operation, bars in groups.items():
        top += GROUP_GAP
        shapes.append(draw_text(BARS_LEFT, top, operation, ' font-weight="bold"'))
        for name, us in bars.items():
            top += LINE_HEIGHT
            shapes.append(draw_bar(top, name, us, longest_us, STRONG_COLOUR if name.startswith(subject) else PLAIN_COLOUR))
        top += LINE_HEIGHT
    height = top + MARGIN
    head = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" role="img" '
            'font-family="sans-serif" font-size="13" fill="#0f172a">',
            f"<title>{escape(title)}</title>", f'<rect width="{WIDTH}" height="{height}" rx="8" fill="#fff"/>']
    return "\n  ".join(head + shapes) + "\n</svg>\n"
