"""Tests the lock of redis-py, the library limits, and the guide's recipes for waiting.

The arguments, the requests and the last line are as in redis_py.py.
"""

import contextlib
import pathlib
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import limits
import redis
from redis.exceptions import LockNotOwnedError, NoScriptError
from redis_py import request

KILLS = 2
PAGE = pathlib.Path(__file__).parents[3] / "src/guide/server/wait_for_a_change.md"
pool = ThreadPoolExecutor(4)


def wait_until(holds):
    while not holds():
        time.sleep(0.001)


def uses_lock(port):
    client = redis.Redis(port=port)
    first, second = (client.lock("alone", timeout=100) for _ in range(2))
    assert first.acquire() and not second.acquire(blocking=False)
    assert first.extend(100) and client.ttl("alone") > 150
    assert first.reacquire() and client.ttl("alone") <= 101
    client.pexpire("alone", 1)
    assert second.acquire()
    for late in (first.reacquire, lambda: first.extend(1), first.release):
        with contextlib.suppress(LockNotOwnedError):
            late()
            raise AssertionError("a client has used an expired lock")
    second.release()
    assert not client.exists("alone")


def limits_rate(port):
    storage = limits.storage.storage_from_string(f"redis://127.0.0.1:{port}")
    limiter, limit = limits.strategies.FixedWindowRateLimiter(storage), limits.parse("5/hour")
    assert sum(pool.map(lambda _: limiter.hit(limit, str(port)), range(8))) == 5
    assert limiter.get_window_stats(limit, str(port)).reset_time > time.time() + 3000
    limiter.clear(limit, str(port))
    assert limiter.hit(limit, str(port))


def crosses_a_window(port):
    storage = limits.storage.storage_from_string(f"redis://127.0.0.1:{port}")
    limit, name = limits.parse("1000/second"), f"window:{port}"
    fixed = limits.strategies.FixedWindowRateLimiter(storage)
    daily = limits.parse("1/day")
    assert fixed.hit(daily, name) and not fixed.hit(daily, name)
    assert fixed.hit(limit, name, cost=1000)
    wait_until(lambda: fixed.hit(limit, name))

    # At the end of a window, the script renames its counter to that of the previous window.
    sliding = limits.strategies.SlidingWindowCounterRateLimiter(storage)

    def has_previous_window():
        sliding.hit(limit, name + ":sliding")
        return storage.get_sliding_window(limit.key_for(name + ":sliding"), 1)[0] > 0

    wait_until(has_previous_window)


def follows_and_waits(port):
    client, recipes = redis.Redis(port=port), {}
    for block in PAGE.read_text().split("```python")[1:]:
        exec(block.split("```")[0], recipes)

    def once_blocked(action):
        wait_until(lambda: client.info("clients")["blocked_clients"] == 1)
        action()

    with contextlib.closing(recipes["follow"](client, f"config:{port}")) as values:
        assert next(values) is None
        pool.submit(once_blocked, lambda: client.set(f"config:{port}", "new"))
        assert next(filter(None, values)) == b"new"
    holder, waiter = (client.lock("awaited", timeout=100) for _ in range(2))
    assert holder.acquire()
    pool.submit(once_blocked, lambda: client.pexpire("awaited", 50))
    recipes["wait_for"](client, waiter)
    assert not holder.owned()
    waiter.release()


def repeat(call, *arguments):
    """Repeats an idempotent call until its server runs again."""
    while True:
        with contextlib.suppress(redis.ConnectionError):
            return call(*arguments)


def release(lock):
    """Releases a lock whose server may restart at any time."""
    # After a lost connection, the library sends the release again, and that finds no lock.
    with contextlib.suppress(LockNotOwnedError, redis.ConnectionError):
        # A restart between SCRIPT LOAD and EVALSHA empties the cache of scripts, as in Redis.
        # The library then gives up, although the release has had no effect.
        token = lock.local.token
        while True:
            with contextlib.suppress(NoScriptError):
                return lock.do_release(token)


def counter_stays_exact(ports):
    """Increments a counter with GET and SET on each server, while leaders are killed."""
    done, over = [], []

    def increment(client):
        while not over:
            lock = client.lock("lock:counter", timeout=10)
            repeat(lock.acquire)
            repeat(client.set, "counter", int(repeat(client.get, "counter") or 0) + 1)
            done.append(1)
            release(lock)

    def progress():
        goal = len(done) + 30
        wait_until(lambda: len(done) >= goal or any(worker.done() for worker in workers))

    workers = [pool.submit(increment, redis.Redis(port=port)) for port in ports]
    for _ in range(KILLS):
        progress()
        request("kill the leader")
        request("restart the killed server")
    progress()
    over.append(True)
    for worker in workers:
        worker.result()
    assert int(redis.Redis(port=ports[0]).get("counter")) == len(done)


def main(ports):
    signal.alarm(120)
    checks = [(check, port) for port in ports[:2] for check in (uses_lock, follows_and_waits)]
    checks += [(crosses_a_window, ports[0])]
    checks += [(limits_rate, port) for port in ports] + [(counter_stays_exact, ports)]
    for check, argument in checks:
        check(argument)
    print("passed", len(checks))


main([int(port) for port in sys.argv[1:]])
