"""Runs a small Raft on a simulated network with faults, and writes its trace."""

import argparse
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from bugs import BUGS
from designs import DESIGNS
from raft import Server
from simulation import Simulation
from tracer import Tracer


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("output", type=Path, help="the trace file, or a folder with --per-server")
    parser.add_argument("--per-server", action="store_true", help="write one file per server")
    parser.add_argument("--seed", type=int, default=1, help="default: %(default)s")
    parser.add_argument("--ticks", type=int, default=800, help="default: %(default)s")
    parser.add_argument(
        "--servers", type=int, choices=range(2, 8), default=3, help="default: %(default)s"
    )
    parser.add_argument(
        "--design", action="append", choices=DESIGNS, default=[], help="a safe design; repeatable"
    )
    parser.add_argument("--bug", choices=BUGS)
    return parser.parse_args(arguments)


def server_class(designs: list[str], bug: str | None) -> type[Server]:
    """Combines the plain server with designs and a bug. The methods of the bug come first."""
    mixins = [mixin for name, mixin in DESIGNS.items() if name in designs]
    if bug is not None:
        mixins.insert(0, BUGS[bug])
    return type("CombinedServer", (*mixins, Server), {})


def main(arguments: Sequence[str] | None = None) -> None:
    options = parse(arguments)
    names = list("abcdefg"[: options.servers])

    with ExitStack() as stack:

        def open_trace(path: Path) -> Tracer:
            path.parent.mkdir(parents=True, exist_ok=True)
            tracer = Tracer(stack.enter_context(path.open("w", encoding="utf-8")), names)
            stack.callback(tracer.end)
            return tracer

        if options.per_server:
            tracers = {name: open_trace(options.output / f"{name}.ndjson") for name in names}
        else:
            tracers = dict.fromkeys(names, open_trace(options.output))

        simulation = Simulation(server_class(options.design, options.bug), tracers, options.seed)
        for _ in range(options.ticks):
            simulation.tick()


if __name__ == "__main__":
    main()
