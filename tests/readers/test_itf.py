"""Informal Systems' itf-py reads the traces of the command that QUORATE names."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from itf_py import trace_from_json


def exported(*words):
    """Returns the trace that a command exports."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "run.itf.json"
        command = [os.environ["QUORATE"], *words, "--itf", file]
        result = subprocess.run(command, capture_output=True, check=False)
        assert result.returncode in (0, 1), result.stderr
        return trace_from_json(json.loads(file.read_text()))


class Traces(unittest.TestCase):
    def test_figure_8_overwrites_an_entry_on_a_majority(self):
        trace = exported("replay", "figure-8")
        self.assertEqual([state.meta["index"] for state in trace.states], list(range(120)))
        self.assertEqual(set(trace.meta["varTypes"]), set(trace.vars))
        holders = []
        for state in trace.states:
            self.assertEqual(list(state.values), trace.vars)
            logs = state.values["durableLog"].values()
            holders.append(sum(len(log) > 1 and log[1].value == "c1" for log in logs))
        self.assertEqual((max(holders), holders[-1]), (3, 1))
        first, last = trace.states[0].values, trace.states[-1].values
        self.assertEqual(first["votedFor"]["n1"], "Nil")
        self.assertEqual(first["voters"]["n1"], {"n1", "n2", "n3", "n4", "n5"})
        self.assertEqual((last["state"]["n5"], last["currentTerm"]["n5"]), ("Leader", 4))
        self.assertEqual({leader.term for leader in last["leaders"]}, {1, 2, 3, 4})

    def test_a_log_includes_its_snapshot(self):
        last = exported("replay", "snapshot_install").states[-1].values
        self.assertEqual([entry.value for entry in last["log"]["n3"]], ["NoOp", "c1", "c2"])

    def test_an_audit_ends_with_the_logs_of_its_report(self):
        trace = exported("audit", "tests/compatibility/59e9f2e/files/recordings", "--last", "3")
        last = trace.states[-1].values
        lengths = {server: len(log) for server, log in last["log"].items()}
        self.assertEqual(lengths, {"n1": 185, "n2": 168, "n3": 38, "n4": 185, "n5": 185})
        self.assertEqual(last["committed"], last["log"]["n1"][: max(last["commitIndex"].values())])


if __name__ == "__main__":
    unittest.main()
