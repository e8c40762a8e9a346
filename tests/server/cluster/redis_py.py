"""Tests a cluster with the library redis-py.

    python redis_py.py LEADER FOLLOWER FOLLOWER

The arguments are the ports for clients. The test that runs this script stops and kills servers on request: a line on
standard output that begins with "request: ", answered by a line on standard input. The last line contains the number of
checks.
"""

import pathlib
import sys
import threading
import time

import redis

BINARY = bytes(range(256)) + b"\r\n$-1\r\n"
UNICODE = "Grüße, 世界 🦀"
checks = 0


def check(found, expected):
    """Checks that both values are equal and have the same type."""
    global checks
    checks += 1
    assert found == expected and type(found) is type(expected), f"{found!r}; expected {expected!r}"


def error(of, *arguments, **options):
    """Returns the text of an error reply."""
    try:
        found = of(*arguments, **options)
    except redis.ResponseError as raised:
        return str(raised)
    raise AssertionError(f"{found!r}; expected an error")


def request(action):
    """Lets the test stop or start servers."""
    print("request:", action, flush=True)
    assert sys.stdin.readline().strip() == "done", "the test has ended"


def connect(port, protocol, **options):
    """Connects with the default timeouts and retries."""
    return redis.Redis(port=port, protocol=protocol, single_connection_client=True, **options)


def commands(client, prefix):
    """Runs every command."""
    key = prefix + "k"
    check(client.ping(), True)
    check(client.echo("a b"), b"a b")
    check(abs(client.time()[0] - time.time()) < 60, True)
    check(client.set(key, "1"), True)
    check(client.get(key), b"1")
    check(client.get(prefix + "none"), None)
    begun = time.monotonic()
    check(client.set(prefix + "expiring", "1", ex=100), True)
    left = client.ttl(prefix + "expiring")
    check(90 - (time.monotonic() - begun) <= left <= 100, True)
    check(client.persist(prefix + "expiring"), True)
    check(client.ttl(prefix + "expiring"), -1)
    check(client.expire(prefix + "expiring", 0), True)
    check(client.get(prefix + "expiring"), None)
    check(client.set(key, "2", nx=True), None)
    check(client.set(key, "2", xx=True), True)
    check(client.set(key, "3", get=True), b"2")
    check(client.execute_command("SET", key, "4", "IFEQ", "3"), True)
    check(client.execute_command("SET", key, "5", "IFEQ", "3"), None)
    check(client.setnx(key, "6"), False)
    check(client.getset(key, "7"), b"4")
    check(client.mset({prefix + "a": 1, prefix + "b": 2}), True)
    check(client.mget(prefix + "a", prefix + "none", prefix + "b"), [b"1", None, b"2"])
    check(client.exists(key, key, prefix + "none"), 2)
    check([client.incr(key), client.incr(key, 10), client.decr(key), client.decr(key, 5)], [8, 18, 17, 12])
    check(client.append(key, "34"), 4)
    check(client.strlen(key), 4)
    check(client.delete(key, prefix + "none"), 1)
    check(client.dbsize() >= 2, True)
    client.mset({f"{prefix}listed{number}": number for number in range(100)})
    listed = sorted(f"{prefix}listed{number}".encode() for number in range(100))
    check(sorted(client.scan_iter(match=prefix + "listed*", count=7)), listed)
    check(sorted(client.scan_iter(match=prefix + "listed*", _type="string")), listed)
    check(list(client.scan_iter(_type="hash")), [])
    check(sorted(client.keys(prefix + "listed*")), listed)
    for text in (UNICODE.encode(), BINARY, b"", b"v" * 100_000):
        check(client.set(key + UNICODE, text), True)
        check(client.get(key + UNICODE), text)
        check(client.strlen(key + UNICODE), len(text))


def about(client, leads):
    """Reads the facts about a server."""
    info = client.info()
    check(info["role"], "master" if leads else "slave")
    check(client.info("replication")["connected_slaves"], 2 if leads else 0)
    if leads:
        check(sorted(info["slave0"]), ["ip", "offset", "port", "state"])
    role = client.role()
    check(role[0], b"master" if leads else b"slave")
    check(len(role), 3 if leads else 5)
    check(client.config_get("maxclients"), {"maxclients": "10000"})
    check(client.client_setname("me"), True)
    check(client.client_getname() in ("me", b"me"), True)
    check(client.client_id() > 0, True)
    check("me" in [one["name"] for one in client.client_list()], True)
    described = client.command()
    check(client.command_count(), len(described))
    check([described["mset"][field] for field in ("arity", "last_key_pos", "step_count")], [-3, -1, 2])
    check(client.readonly(), True)
    client.get("any")
    check(client.readwrite(), True)


def refusals(client, prefix):
    """Checks error replies, after which the connection must still work."""
    key = prefix + "text"
    client.set(key, "abc")
    check(error(client.incr, key), "value is not an integer or out of range")
    check(error(client.execute_command, "NOSUCH", "a"), "unknown command 'NOSUCH', with args beginning with: 'a' ")
    check(error(client.execute_command, "GET"), "wrong number of arguments for 'get' command")
    check(error(client.set, "k" * 70_000, "v"), "a key of 70000 bytes is over the limit of 65536 bytes")
    check(error(client.set, key, "v" * 1_100_000), "a value of 1100000 bytes is over the limit of 1048576 bytes")
    check(error(client.set, key, "v" * 5_000_000), "the command is over the limit of 4194304 bytes")
    check("does not exist" in error(client.register_script("return os.time()")), True)
    check(client.get(key), b"abc")


def transactions(client, other, prefix):
    """Runs a pipeline, which is a transaction by default, and retries one after a conflict."""
    key = prefix + "doubled"
    check(client.pipeline().incr(key).expire(key, 100).get(key).execute(), [1, True, b"1"])
    seen = []

    def double(pipeline):
        seen.append(int(pipeline.get(key)))
        if len(seen) == 1:
            other.incr(key)
        pipeline.multi()
        pipeline.set(key, 2 * seen[-1])

    check(client.transaction(double, key), [True])
    check([seen[0], seen[-1], client.get(key)], [1, 2, b"4"])


def failed_watch(client):
    """Checks the next user of a connection that has returned to its pool without UNWATCH."""
    check("over the limit" in error(client.transaction, lambda _: None, "k" * 70_000), True)
    check("a WATCH on this connection has failed" in error(client.pipeline().set("pooled", 1).execute), True)
    check(client.pipeline().get("pooled").execute(), [None])


def locks(client):
    """Runs the recipe of the guide."""
    page = pathlib.Path(__file__).parents[3] / "src/guide/server/lock_a_resource.md"
    recipe = page.read_text().split("```python")[1].split("```")[0]
    recipe = recipe.replace("timeout=10,", "timeout=10000,")
    tokens = []
    names = {"client": client, "write_report": tokens.append}
    for _ in range(2):
        exec(recipe, names)
    check(tokens[1] - tokens[0], 1)
    first, second = (client.lock("lock:report", timeout=10000, lock_class=names["Lock"]) for _ in range(2))
    check([first.acquire(), second.acquire(blocking=False)], [True, False])
    check(first.do_acquire(first.local.token), True)
    check(first.extend(10000) and client.ttl("lock:report") > 15000, True)
    check(first.reacquire() and client.ttl("lock:report") <= 10000, True)
    client.pexpire("lock:report", 1)
    check(second.acquire(), True)
    check(second.local.fencing_token > first.local.fencing_token > tokens[1], True)
    for late in (first.reacquire, lambda: first.extend(1), first.release):
        try:
            late()
            raise AssertionError("a client has used an expired lock")
        except redis.exceptions.LockNotOwnedError:
            check(second.owned(), True)
    second.release()
    check(client.exists("lock:report"), 0)


def long_pipeline(client):
    """Sends more than the sockets hold before it reads. The library must not time out and resend."""
    pipeline = client.pipeline(transaction=False).incr("pipelines")
    for _ in range(200):
        pipeline.set("large", b"v" * 100_000, get=True)
    replies = pipeline.execute()
    check([replies[0], len(replies)], [1, 201])


def pipelines(client, prefix):
    """Sends more commands at once than a server executes concurrently."""
    pipeline = client.pipeline(transaction=False)
    for number in range(600):
        pipeline.set(f"{prefix}{number % 10}", number)
        pipeline.get(f"{prefix}{number % 10}")
    replies = pipeline.execute()
    check(replies[::2], [True] * 600)
    check(replies[1::2], [str(number).encode() for number in range(600)])
    # An error of one command does not affect the others.
    pipeline.set(prefix + "x", "x").incr(prefix + "x").get(prefix + "x")
    done, wrong, found = pipeline.execute(raise_on_error=False)
    check([done, type(wrong).__name__, found], [True, "ResponseError", b"x"])


def failures(leader, protocol):
    """Checks the errors without a majority: an unknown outcome, and then TRYAGAIN. The library repeats neither."""
    client = connect(leader, protocol)
    client.set(f"doubt{protocol}", 0)
    request("stop the followers")
    raised = []
    # A slow sync lengthens the time until the leader steps down.
    for attempt in range(1, 13):
        begun = time.monotonic()
        try:
            client.incr(f"doubt{protocol}")
        except redis.ResponseError as error:
            raised.append(error)
        # The error must arrive in time even on a slow network.
        check(time.monotonic() - begun < client.connection.socket_timeout - 0.5, True)
        check(len(raised), attempt)
        if isinstance(raised[-1], redis.exceptions.TryAgainError):
            break
    request("continue the followers")
    # The leader accepted the first write. The last one had no effect.
    check({str(error).split()[0] for error in raised[:-1]}, {"INDOUBT"})
    check(isinstance(raised[-1], redis.exceptions.TryAgainError), True)
    in_doubt = sum(str(error).startswith("INDOUBT") for error in raised)
    count = int(retry(client.get, f"doubt{protocol}"))
    check(0 <= count <= in_doubt, True)


def retry(command, *arguments):
    """Repeats a read, or a write in a session, until a leader answers."""
    until = time.monotonic() + 30
    while True:
        try:
            return command(*arguments)
        except (redis.ResponseError, redis.ConnectionError) as raised:
            if type(raised) is redis.ResponseError and not str(raised).startswith("INDOUBT"):
                raise
            assert time.monotonic() < until, "no leader"
            time.sleep(0.05)


def reconnects(ports, protocol):
    """Kills the leader. No acknowledged write may be lost, and each client must reconnect."""
    clients = [connect(port, protocol) for port in ports]
    key = f"kept{protocol}"
    check(clients[0].set(key, "kept"), True)
    request("kill the leader")
    for client in clients[1:]:
        check(retry(client.get, key), b"kept")
    request("restart the killed server")
    for client in clients:
        check(retry(client.get, key), b"kept")
        check(retry(client.ping), True)


def repeated_writes(port, protocol):
    """Kills the server of clients with sessions. The library repeats their writes, and each must count once."""
    writes, writers = 300, 4
    key = f"once{protocol}"

    def write():
        client = redis.Redis(port=port, protocol=protocol)
        session = retry(client.execute_command, "SESSION")
        for number in range(1, writes + 1):
            retry(client.execute_command, "ONCE", session, number, number - 1, "INCR", key)
            written[session] = number

    written = {}
    threads = [threading.Thread(target=write) for _ in range(writers)]
    for thread in threads:
        thread.start()
    for least in (writes // 4, writes // 2):
        while len(written) < writers or min(written.values()) < least:
            # One client may finish while another still waits to reconnect.
            ended = sum(not thread.is_alive() for thread in threads)
            assert ended <= list(written.values()).count(writes), "a client has failed"
            time.sleep(0.001)
        request(f"kill {port}")
        request("restart the killed server")
    for thread in threads:
        thread.join()
    client = connect(port, protocol)
    check(int(retry(client.get, key)), writes * writers)
    check("there is no such session" in error(client.execute_command, "ONCE", 99999, 1, 0, "INCR", key), True)
    check("expects a command that writes" in error(client.execute_command, "ONCE", 1, 1, 0, "GET", key), True)


def main():
    ports = [int(port) for port in sys.argv[1:]]
    print("redis-py", redis.__version__, flush=True)
    for protocol in (2, 3):
        for place, port in enumerate(ports):
            prefix = f"p{protocol}:{place}:"
            client = connect(port, protocol)
            commands(client, prefix)
            about(client, place == 0)
            refusals(client, prefix)
            pipelines(client, prefix)
            transactions(client, connect(ports[place - 1], protocol), prefix)
        # Strings instead of bytes.
        texts = connect(ports[1], protocol, decode_responses=True)
        texts.set("text", UNICODE)
        check(texts.get("text"), UNICODE)
        failed_watch(redis.Redis(port=ports[1], protocol=protocol))
        locks(texts)
        locks(redis.Redis(port=ports[2], protocol=protocol))
        ports = [int(port) for port in leader_first(ports)]
        failures(ports[0], protocol)
        ports = [int(port) for port in leader_first(ports)]
        reconnects(ports, protocol)
        repeated_writes(ports[0], protocol)
        ports = [int(port) for port in leader_first(ports)]
    long_pipeline(redis.Redis(port=ports[0]))
    print("passed", checks, flush=True)


def leader_first(ports):
    """Returns the ports. The current leader is first."""
    print("request: port of the leader", flush=True)
    leader = sys.stdin.readline().strip()
    assert leader in map(str, ports), leader
    return [leader] + [port for port in map(str, ports) if port != leader]


if __name__ == "__main__":
    main()
