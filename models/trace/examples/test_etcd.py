"""The command that QUORATE names audits what etcd.py converts."""

import json
import os
import subprocess
import sys
import unittest
from pathlib import Path

ACK = {"type": "MsgAppResp", "term": 2, "to": "1", "index": 3, "reject": False}

# Server 1 adds server 2. The columns: server, event, role, term, vote, commit, last index, voters.
RUN = """1 InitState Follower 0 0 0 0
1 Ready Follower 1 0 1 1 1
1 Ready Candidate 2 1 1 1 1
1 Ready Leader 2 1 1 2 1
1 Commit Leader 2 1 2 2 1
1 Ready Leader 2 1 2 3 1 2
2 SendAppendEntriesResponse Follower 2 0 2 3
2 Ready Follower 2 0 2 3
1 Commit Leader 2 1 3 3 1 2"""


def line(row: str) -> str:
    server, name, role, term, vote, commit, last, *voters = row.split()
    state = {"term": int(term), "vote": vote, "commit": int(commit)}
    event = {"nid": server, "name": name, "role": f"State{role}", "state": state, "msg": ACK}
    return json.dumps({"event": event | {"log": int(last), "conf": [voters, []]}})


def audit(run: str) -> str:
    text = "\n".join(map(line, run.splitlines()))
    convert = [sys.executable, str(Path(__file__).with_name("etcd.py"))]
    for command in convert, [os.environ["QUORATE"], "audit", "--trace", "/dev/stdin"]:
        text = subprocess.run(command, input=text, capture_output=True, text=True).stdout
    return text


class Converter(unittest.TestCase):
    def test_verdicts(self) -> None:
        self.assertRegex(audit(RUN), "^HOLDS")
        self.assertRegex(audit(RUN.replace("2 Ready", "2 Commit")), "^VIOLATED DeclaredQuorum")
        self.assertRegex(audit(RUN.replace("2 Ready", "2 InitState")), "^INCOMPLETE")


if __name__ == "__main__":
    unittest.main()
