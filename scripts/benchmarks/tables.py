"""Figures as Markdown, on the terminal and in a page between the lines

    <!-- figures: COMMAND -->
    <!-- end of figures -->
"""
import re
import statistics


def number(value):
    """Three digits that count."""
    if abs(value) >= 100:
        return f"{value:.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"


def duration(us):
    return f"{number(us)} µs" if us < 1000 else f"{number(us / 1000)} ms" if us < 1e6 else f"{number(us / 1e6)} s"


def size(count):
    for unit in ("B", "KiB", "MiB"):
        if count < 1024 or unit == "MiB":
            return f"{count:.0f} {unit}"
        count /= 1024


def rate(per_second):
    return number(per_second) + "/s"


def ratio(value):
    return f"{value:.2f} ×"


def medians(rounds):
    """Of one dictionary for each round, one with the median of each name."""
    return {name: statistics.median(each[name] for each in rounds) for name in rounds[0]}


def table(head, rows):
    widths = [max(len(line[i]) for line in [head, *rows]) for i in range(len(head))]
    lines = [head, ["-" * width for width in widths], *rows]
    return "".join("| " + " | ".join(cell.ljust(width) for cell, width in zip(line, widths)) + " |\n" for line in lines)


def list_parts(path):
    """The parts of scripts/bench that have a table in the page."""
    with open(path, encoding="utf-8") as file:
        return re.findall(r"<!-- figures: scripts/bench (\S+) -->", file.read())


def write(path, command, figures):
    with open(path, encoding="utf-8") as file:
        before = file.read()
    block = re.compile(rf"(<!-- figures: {command} -->\n).*?(<!-- end of figures -->)", re.S)
    after, count = block.subn(lambda found: found[1] + figures + found[2], before)
    if count != 1:
        raise SystemExit(f"{path}: no place for the figures of {command} in it")
    with open(path, "w", encoding="utf-8") as file:
        file.write(after)
