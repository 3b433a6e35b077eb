#!/usr/bin/env python3
"""The chart's bars show the figures, and a child that has ended counts until its parent has waited for it."""
import os
import subprocess
import sys
import unittest
from xml.etree import ElementTree

sys.dont_write_bytecode = True
import chart  # noqa: E402
import layers  # noqa: E402


class Figures(unittest.TestCase):
    def test_bars_of_all_groups_share_one_scale(self) -> None:
        picture = ElementTree.fromstring(chart.draw_times("a < b", {"first": {"ours": 10, "theirs": 40}, "second": {"ours": 80}}, "ours"))
        bars = [(float(bar.attrib["width"]) / chart.BARS_WIDTH, bar.attrib["fill"]) for bar in picture.findall("{*}rect[@x]")]
        self.assertEqual(bars, [(0.125, chart.STRONG_COLOUR), (0.5, chart.PLAIN_COLOUR), (1, chart.STRONG_COLOUR)])
        self.assertEqual(picture.findtext("{*}title"), "a < b")

    def test_ended_child_counts_until_it_is_reaped(self) -> None:
        with subprocess.Popen(["true"]) as child:
            os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
            self.assertTrue(layers.has_children(os.getpid()))
        self.assertFalse(layers.has_children(os.getpid()))


if __name__ == "__main__":
    unittest.main()
