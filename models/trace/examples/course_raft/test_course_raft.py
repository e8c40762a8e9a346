"""Audits runs of this Raft with the command that QUORATE names.

SEEDS=N runs each combination of designs with N seeds, and counts how often N seeds find each bug.
A failure names the arguments of run.py for its run.
"""

import itertools
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from types import SimpleNamespace

import run
from bugs import BUGS
from designs import DESIGNS
from tracer import Tracer

FOLDER = Path(__file__).resolve().parent
ROOT = FOLDER.parents[3]
PAGE = ROOT / "src/guide/check_your_own_raft.md"
README = ROOT / "models/trace/README.md"
QUORATE = Path(os.environ["QUORATE"]).resolve()
SEEDS = int(os.environ.get("SEEDS", "1"))

# The number of runs within which a bug or a design must show.
ATTEMPTS = 50

EXIT_CODES = {"holds": 0, "violated": 1, "incomplete": 2}

# The name of each design in a report.
DEVIATIONS = {
    "separate-vote": "split-vote",
    "early-requests": "early-request",
    "separate-truncation": "lone-truncation",
    "leader-as-vote": "leader-as-vote",
    "commit-on-all": "older-commit",
}

# The rules that lead a reader to each bug.
RULES = {
    "vote-before-sync": {"VoteIsDurable"},
    "ack-before-sync": {"AckIsDurable"},
    "unsynced-candidate": {"become_leader.is_candidate"},
    "erased-vote": {"VoteIsKept"},
    "no-log-check": {"grant_vote.log_is_up_to_date"},
    "commit-old-term": {"commit.entry_is_of_term"},
    "always-truncate": {"TruncateOnConflict", "apply.holds_chosen_entry"},
    "commit-unmatched": {"apply.holds_chosen_entry"},
    "skipped-apply": {"NoEntryIsSkipped"},
}

LAYOUTS = ["", "--per-server"]


def switches(designs):
    return " ".join(f"--design {design}" for design in designs)


def audit(arguments):
    """Runs the Raft with these arguments, and returns the report on its trace."""
    with tempfile.TemporaryDirectory() as scratch:
        output = Path(scratch, "trace")
        run.main([str(output), *arguments.split()])
        files = sorted(output.iterdir()) if output.is_dir() else [output]
        command = [QUORATE, "audit", "--format", "json", "--trace", *files]
        result = subprocess.run(command, capture_output=True, text=True)

    assert not result.stderr, f"{arguments}: {result.stderr}"
    report = json.loads(result.stdout)
    assert result.returncode == EXIT_CODES[report["verdict"]], f"{arguments}: {result}"
    return report


def first_harm(arguments):
    """Returns the first line of a run with a second leader in a term, or a second committed entry
    at an index. It does not use the audit."""
    with tempfile.TemporaryDirectory() as scratch:
        output = Path(scratch, "trace")
        run.main([str(output), *arguments.split()])
        events = [json.loads(line) for line in output.read_text().splitlines()]

    leaders = {}
    committed = {}
    for number, event in enumerate(events, start=1):
        if event.get("event") != "state":
            continue
        server = event["server"]
        if event["role"] == "leader" and leaders.setdefault(event["term"], server) != server:
            return number
        for index, entry in enumerate(event["entries"][: event["commit"]]):
            if committed.setdefault(index, entry) != entry:
                return number
    return None


class SafeDesigns(unittest.TestCase):
    def deviations(self, designs, arguments):
        """Asserts that a run holds, and returns the designs that the audit has met in it."""
        arguments = f"{switches(designs)} {arguments}"
        report = audit(arguments)
        self.assertEqual(report["verdict"], "holds", f"{arguments}: {report}")
        self.assertGreater(report["committed"], 0, arguments)

        names = {deviation["design"] for deviation in report["deviations"]}
        self.assertLessEqual(names, {DEVIATIONS[design] for design in designs}, arguments)
        self.assertEqual(report["method"], "direct" if names else "guards", arguments)
        return {design for design in designs if DEVIATIONS[design] in names}

    def test_every_combination_holds(self):
        combinations = [
            designs
            for size in range(len(DESIGNS) + 1)
            for designs in itertools.combinations(DESIGNS, size)
        ]
        for layout in LAYOUTS:
            enabled = Counter()
            met = Counter()
            for seed, designs in enumerate(combinations * SEEDS):
                servers = 5 if seed % 5 == 4 else 3
                arguments = f"--seed {seed} --servers {servers} {layout}"
                enabled.update(designs)
                with self.subTest(designs=designs, arguments=arguments):
                    met.update(self.deviations(designs, arguments))

            for design in DESIGNS:
                label = f"{design} {layout}".strip()
                print(f"{label}: met in {met[design]} of {enabled[design]} runs")
                self.assertGreater(met[design], 0, label)

    def test_each_design_is_met_alone(self):
        # Separate files hide an early request, unless the candidate's sync never comes.
        seeds = range(ATTEMPTS)
        for design, layout in itertools.product(DESIGNS, LAYOUTS):
            with self.subTest(design=design, layout=layout):
                runs = (self.deviations([design], f"--seed {seed} {layout}") for seed in seeds)
                self.assertTrue(any(runs))


class Bugs(unittest.TestCase):
    def is_found(self, bug, seed, arguments):
        """Returns whether a run shows the bug. Asserts that the rule fits it."""
        arguments = f"--bug {bug} --seed {seed} {arguments}"
        report = audit(arguments)
        if report["verdict"] == "holds":
            return False
        self.assertEqual(report["verdict"], "violated", f"{arguments}: {report}")
        violation = report["violation"]
        self.assertIn(violation["property"], RULES[bug], f"{arguments}: {violation}")
        return True

    def test_each_bug_is_found(self):
        seeds = range(ATTEMPTS)
        for bug, designs, layout in itertools.product(BUGS, [[], list(DESIGNS)], LAYOUTS):
            with self.subTest(bug=bug, designs=designs, layout=layout):
                arguments = f"{switches(designs)} {layout}"
                self.assertTrue(any(self.is_found(bug, seed, arguments) for seed in seeds))
                if SEEDS > 1:
                    found = sum(self.is_found(bug, seed, arguments) for seed in range(SEEDS))
                    label = f"{bug} with {len(designs)} designs {layout}".strip()
                    print(f"{label}: found in {found} of {SEEDS} runs")

    def test_harm_is_reported_at_its_first_line(self):
        bugs = ["vote-before-sync", "no-log-check", "always-truncate", "commit-unmatched"]
        outcomes = set()
        for bug, seed in itertools.product(bugs, range(3 * SEEDS)):
            arguments = f"--bug {bug} --seed {seed}"
            harm = audit(arguments)["harm"]
            expected = first_harm(arguments)
            self.assertEqual(harm and harm["line"], expected, arguments)
            outcomes.add(expected is None)
        self.assertEqual(outcomes, {True, False})


def blocks(language):
    """Returns the code blocks of the page in this language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE.read_text(), re.DOTALL | re.MULTILINE)


class Page(unittest.TestCase):
    def test_the_tracer_is_the_file(self):
        self.assertEqual(blocks("python")[0], (FOLDER / "tracer.py").read_text())

    def test_a_restarted_process_appends_to_its_file(self) -> None:
        server = SimpleNamespace(name="a", term=0, voted_for=None, commit_index=0, log=[])
        with tempfile.TemporaryDirectory(prefix="restarted process ") as scratch:
            path = Path(scratch, "a.ndjson")
            for term in (1, 2):
                with path.open("a") as file:
                    tracer = Tracer(file, ["a"])
                    server.role = "follower"
                    tracer.state(server, "restart")
                    server.role = "leader"
                    server.term = term
                    server.voted_for = "a"
                    tracer.state(server)
                    tracer.event(server, "sync")
                    if term == 2:
                        tracer.end()
            output = subprocess.check_output([QUORATE, "audit", "--format=json", "--trace", path])

        report = json.loads(output)
        self.assertEqual((report["verdict"], report["leaders"]), ("holds", 2))

    def test_the_other_code_is_in_the_sources(self):
        sources = (FOLDER / "raft.py").read_text() + (FOLDER / "bugs.py").read_text()
        excerpts = blocks("python")[1:]
        self.assertTrue(excerpts)
        for excerpt in excerpts:
            self.assertIn(re.sub(r"(?m)^ +", "", excerpt), re.sub(r"(?m)^ +", "", sources))

    def test_commands_print_what_the_page_shows(self):
        self.assertTrue(blocks("sh"))
        for commands, shown in zip(blocks("sh"), blocks("text"), strict=True):
            simulate, check = map(shlex.split, commands.splitlines())
            self.assertEqual([simulate[0], check[0]], ["python3", "quorate"])
            with tempfile.TemporaryDirectory() as scratch:
                script = ROOT / simulate[1]
                subprocess.run([sys.executable, script, *simulate[2:]], cwd=scratch, check=True)
                result = subprocess.run(
                    [QUORATE, *check[1:]], cwd=scratch, capture_output=True, text=True
                )
            shown = shown.removesuffix("...\n")
            self.assertEqual(result.stdout[: len(shown)], shown)

    def test_every_switch_is_listed(self):
        listed = re.findall(r"(?m)^\| `--(?:design|bug) ([a-z-]+)`", README.read_text())
        self.assertEqual(listed, [*DESIGNS, *BUGS])


if __name__ == "__main__":
    unittest.main()
