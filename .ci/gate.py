"""Runs the source checks, `mvn verify` and the comparison with the latest release. Then runs the
other test classes in order of their relevance to the recent commits, until the time is up.
"""

import argparse
import os
import shutil
import subprocess
import sys
import textwrap
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

import selection
from areas import Areas
from maven import EXTENDED_TAGS, TEST_GOALS, Build, Maven, Outcome, TestCase, select
from selection import TestClass

ROOT = Path(__file__).resolve().parent.parent
MINUTES_DEFAULT = 25
# The time that the tests in progress get to finish.
MARGIN_SECONDS = 60
# Maven runs a batch module by module, so small batches follow the order of relevance more closely.
# Large ones leave the CPUs idle less often.
FIRST_BATCH_SIZE = 16
REPEATED_CLASSES_MAX = 3
SOURCE_CHECKS = """
python3 -m unittest discover -s .ci -p '*_test.py'
python3 .ci/lint.py
.ci/c-cycles
.ci/c-warnings
.ci/null-marked
mvn -q -N validate -Pchecks
"""


def run_batches(
    ordered: list[TestClass],
    run: Callable[[list[TestClass], float], Build],
    seconds_left: Callable[[], float],
) -> list[TestClass]:
    """Runs growing batches until one fails or the time is up. Returns the classes left out."""
    left_out: list[TestClass] = []
    size = FIRST_BATCH_SIZE
    while ordered and seconds_left() > 0:
        batch, ordered = ordered[:size], ordered[size:]
        build = run(batch, seconds_left())
        left_out += [test for test in batch if test.name in build.left_out]
        if not build.succeeded:
            # Maven skips the modules that depend on a failed one.
            reported = {case.class_name for case in build.cases} | build.left_out
            left_out += [test for test in batch if test.name not in reported]
            break
        size *= 2
    return left_out + ordered


class Gate:
    """One run of the checks, and its results."""

    def __init__(self, maven: Maven, classes: list[TestClass]) -> None:
        self.maven = maven
        self.classes = classes
        self.start_time = time.monotonic() - float(os.environ.pop("CI_INSTALL_SECONDS", "0"))
        self.cases: list[TestCase] = []
        self.left_out: list[TestClass] = []
        self.problems: list[str] = []

    def elapsed_seconds(self) -> float:
        return time.monotonic() - self.start_time

    def build(self, arguments: list[str], seconds_max: float | None = None) -> Build:
        build = self.maven.run(arguments, seconds_max)
        self.cases += build.cases
        if not build.succeeded:
            self.problems.append("Maven failed; its errors are above.")
        return build

    def check_and_verify(self, profiles: str) -> None:
        # Fetches the tools that both of the following builds use.
        if not self.build(["-q", "-N", "validate"]).succeeded:
            return
        log = ROOT / "target" / "source-checks.log"
        # The source checks take minutes on one core, and the first modules compile on the other.
        with log.open("w") as output, subprocess.Popen(
            ["bash", "-ec", SOURCE_CHECKS], cwd=ROOT, stdout=output, stderr=output
        ) as source_checks:
            is_built = self.build(["verify", f"-P{profiles}", "-Dtidy.skip=true"]).succeeded
        if source_checks.returncode != 0:
            self.problems.append(f"The source checks failed:\n{log.read_text(errors='replace')}")
        if is_built and subprocess.call([".ci/compare-with-release"], cwd=ROOT) != 0:
            self.problems.append("The comparison with the latest release failed; see above.")

    def run_until(self, ordered: list[TestClass], minutes: float) -> None:
        def run(batch: list[TestClass], seconds: float) -> Build:
            print(f".ci/run: {seconds / 60:.1f} min left for {join_names(batch)}", flush=True)
            return self.build([*TEST_GOALS, *EXTENDED_TAGS, *select(batch)], seconds)

        def seconds_left() -> float:
            return minutes * 60 - MARGIN_SECONDS - self.elapsed_seconds()

        self.left_out = ordered if self.problems else run_batches(ordered, run, seconds_left)

    def repeat_failed_classes(self) -> None:
        """Shows whether a failure depends on the load. The run fails either way."""
        failed = {case.class_name for case in self.cases if case.outcome == Outcome.FAILED}
        saved = ROOT / "target" / "ci" / "failed"
        for test in [test for test in self.classes if test.name in failed][:REPEATED_CLASSES_MAX]:
            saved.mkdir(parents=True, exist_ok=True)
            for report in self.maven.list_reports(f"*{test.name}[-.$]*"):
                shutil.copy(report, saved)
            print(f".ci/run: repeating {test.simple_name} alone", flush=True)
            repetition = self.maven.run([*TEST_GOALS, *select([test])])
            self.problems.append(
                f"{test.simple_name} {'passed' if repetition.succeeded else 'failed again'} when"
                f" repeated alone. Its first reports are in {saved.relative_to(ROOT)}."
            )

    def print_summary(self) -> bool:
        """Returns True if the run has succeeded."""
        seconds: dict[str, float] = defaultdict(float)
        names: dict[Outcome, list[str]] = defaultdict(list)
        for case in self.cases:
            seconds[case.class_name.rpartition(".")[2]] += case.seconds
            names[case.outcome].append(f"  {case.class_name}.{case.name}")
        print("Slowest test classes, in seconds without their set-up:")
        for name in sorted(seconds, key=lambda name: -seconds[name])[:20]:
            print(f"{seconds[name]:6.0f}  {name}")
        if self.left_out:
            print(f"Left out, wholly or in part ({len(self.left_out)}; --all runs them):")
            print(textwrap.indent(textwrap.fill(join_names(self.left_out), 98), "  "))
        if names[Outcome.FAILED]:
            self.problems.insert(0, "\n".join(["Failed tests:", *names[Outcome.FAILED]]))
        if names[Outcome.SKIPPED]:
            self.problems.append("\n".join(["No test may be skipped:", *names[Outcome.SKIPPED]]))
        for problem in self.problems:
            print(problem)
        minutes, rest = divmod(round(self.elapsed_seconds()), 60)
        print(f".ci/run: {'FAILED' if self.problems else 'passed'} after {minutes} min {rest} s")
        print(", ".join(f"{len(names[outcome])} {outcome.name.lower()}" for outcome in Outcome))
        return not self.problems


def join_names(classes: list[TestClass]) -> str:
    return ", ".join(test.simple_name for test in classes)


def parse_arguments(areas: Areas) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/run", description=__doc__, allow_abbrev=False)
    scope = parser.add_mutually_exclusive_group()
    scope.add_argument(
        "--all", action="store_true", help="run all checks, and all tests except the long ones"
    )
    scope.add_argument(
        "--area", action="append", choices=list(areas.patterns), metavar="NAME",
        help="run only the tests of an area; may be repeated (%(choices)s)",
    )
    scope.add_argument(
        "--minutes", type=int, metavar="N", default=MINUTES_DEFAULT,
        help="end after about N minutes instead of %(default)s",
    )
    parser.add_argument(
        "--list", action="store_true",
        help="run nothing, and list the classes of the area, or else those that follow mvn verify",
    )
    options = parser.parse_args()
    if options.minutes < 0:
        parser.error("--minutes must not be negative")
    return options


def main() -> int:
    areas = Areas((ROOT / ".ci" / "areas.txt").read_text())
    options = parse_arguments(areas)
    files = selection.list_files(ROOT)
    # A stray file is an error only once it is added to git.
    tracked = set(selection.git(ROOT, "ls-files", "-z").split("\0"))
    if problems := areas.find_problems(file for file in files if file in tracked or areas.of(file)):
        lines = [f".ci/run: {problem}" for problem in problems]
        sys.exit("\n".join([*lines, "hint: edit .ci/areas.txt"]))
    for file in files:
        if file not in tracked and not areas.of(file):
            print(f".ci/run: warning: the untracked file {file} is in no area", file=sys.stderr)
    classes = selection.find_test_classes(ROOT, files)
    if options.area:
        chosen = [test for test in classes if areas.of(test.path) & set(options.area)]
    else:
        chosen = selection.order_by_relevance(
            [test for test in classes if test.is_extended],
            selection.read_recent_changes(ROOT),
            areas,
            seed=selection.git(ROOT, "rev-parse", "HEAD"),
        )
    if options.list:
        for test in chosen:
            print(f"{test.simple_name:40}{' '.join(sorted(areas.of(test.path)))}")
        return 0

    gate = Gate(Maven(ROOT, files), classes)
    if options.area:
        gate.build(["verify", *select(chosen)])
    else:
        gate.maven.discard_earlier_results()
        gate.check_and_verify("checks,all" if options.all else "checks")
        if not options.all:
            gate.run_until(chosen, options.minutes)
    gate.repeat_failed_classes()
    return 0 if gate.print_summary() else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except ValueError as error:
        sys.exit(f".ci/run: {error}")
    except (KeyboardInterrupt, BrokenPipeError):
        sys.exit(1)
