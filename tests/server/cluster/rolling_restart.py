"""Counts with the defaults of redis-py while each server of a cluster restarts.

    python rolling_restart.py PORT PORT PORT

The library repeats a whole pipeline if its connection ends before the last reply. The counter must
still equal the successful replies, plus at most those in doubt. A client that only reads must get
no error from a server. The requests to the test are those of redis_py.py.
"""

import sys
import threading

import redis


def request(action):
    """Lets the test stop or start servers."""
    print("request:", action, flush=True)
    assert sys.stdin.readline().strip() == "done", "the test has ended"


class Writer(threading.Thread):
    """Sends pipelines of increments to one server, and counts the replies."""

    def __init__(self, port, length):
        super().__init__(daemon=True)
        self.client = redis.Redis(port=port)
        self.length = length
        self.succeeded = 0
        self.in_doubt = 0
        self.has_succeeded = threading.Event()
        self.must_end = threading.Event()

    def run(self):
        while not self.must_end.is_set():
            pipeline = self.client.pipeline(transaction=False)
            for _ in range(self.length):
                pipeline.incr("counted:" + "x" * 100)
            try:
                replies = pipeline.execute(raise_on_error=False)
            except redis.ConnectionError:
                continue
            succeeded = sum(isinstance(reply, int) for reply in replies)
            self.succeeded += succeeded
            self.in_doubt += sum(str(reply).count("INDOUBT") for reply in replies)
            if succeeded:
                self.has_succeeded.set()

    def await_success(self):
        """Waits for the next successful reply."""
        self.has_succeeded.clear()
        assert self.has_succeeded.wait(60), "no increment succeeds"


class Reader(threading.Thread):
    """Sends pipelines and transactions of reads to one server, and collects its errors."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client = redis.Redis(port=port)
        self.errors = []
        self.must_end = threading.Event()

    def run(self):
        is_transaction = False
        while not self.must_end.wait(0.005):
            is_transaction = not is_transaction
            pipeline = self.client.pipeline(transaction=is_transaction)
            for _ in range(40):
                pipeline.get("read:" + "x" * 100)
            try:
                pipeline.execute()
            except redis.ConnectionError:
                continue
            except redis.RedisError as error:
                self.errors.append(error)


def main():
    """Restarts each server while a long and a short pipeline keep it busy."""
    ports = [int(port) for port in sys.argv[1:]]
    succeeded = in_doubt = 0
    for port in ports:
        writers = [Writer(port, length) for length in (1, 5000)]
        for writer in writers:
            writer.start()
            writer.await_success()
        reader = Reader(port)
        reader.start()
        request(f"restart {port}")
        reader.must_end.set()
        reader.join()
        reader.client.close()
        assert not reader.errors, f"{len(reader.errors)} errors, such as {reader.errors[0]}"
        for writer in writers:
            writer.await_success()
            writer.must_end.set()
            writer.join()
            writer.client.close()
            succeeded += writer.succeeded
            in_doubt += writer.in_doubt

    counter = int(redis.Redis(port=ports[0]).get("counted:" + "x" * 100))
    report = f"{counter}; expected {succeeded}, and {in_doubt} in doubt"
    assert succeeded <= counter <= succeeded + in_doubt, report
    print("passed 2", flush=True)


if __name__ == "__main__":
    main()
