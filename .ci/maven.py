"""Runs tests with Maven, and reads their reports."""

import shutil
import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from xml.etree import ElementTree

from selection import TestClass

# Uses an earlier build. With jar:jar, the modules find each other's jars, as in `mvn verify`.
TEST_GOALS = [
    "validate", "jar:jar", "jar:test-jar",
    "surefire:test", "failsafe:integration-test", "failsafe:verify",
    "--projects", "!:mosey",  # The root has no jar.
]
EXTENDED_TAGS = ["-Dtest.tags=extended & !long", "-Dit.tags=!core & !long"]


class Outcome(Enum):
    PASSED = 0
    FAILED = 1
    SKIPPED = 2


@dataclass(frozen=True)
class TestCase:
    class_name: str
    name: str
    outcome: Outcome
    seconds: float


@dataclass(frozen=True)
class Build:
    succeeded: bool
    cases: list[TestCase]
    # The classes of which the deadline left out some or all tests.
    left_out: set[str]


def select(classes: Sequence[TestClass]) -> list[str]:
    """Returns the options that restrict a build to these classes and the modules they need."""
    def names(is_integration: bool) -> str:
        chosen = [test.name for test in classes if test.is_integration == is_integration]
        return ",".join(name.replace(".", "/") for name in chosen) or "NONE"

    return [
        "--also-make", "--projects", ",".join(sorted({test.module for test in classes})),
        f"-Dtest={names(False)}", "-Dsurefire.failIfNoSpecifiedTests=false",
        f"-Dit.test={names(True)}", "-Dfailsafe.failIfNoSpecifiedTests=false",
    ]


def read_report(report: Path) -> list[TestCase]:
    try:
        suite = ElementTree.parse(report)
    except ElementTree.ParseError as error:
        raise ValueError(f"cannot read the test report {report}: {error}") from error
    cases = []
    for case in suite.iter("testcase"):
        children = {child.tag for child in case}
        outcome = Outcome.SKIPPED if "skipped" in children else Outcome.PASSED
        if children & {"failure", "error"}:
            outcome = Outcome.FAILED
        # The attribute classname may be a display name. Nested classes count as their outer class.
        class_name = report.stem.removeprefix("TEST-").partition("$")[0]
        seconds = float(case.get("time", "0").replace(",", ""))
        cases.append(TestCase(class_name, case.get("name", ""), outcome, seconds))
    return cases


class Maven:
    def __init__(self, root: Path, files: list[str]) -> None:
        self.root = root
        self.targets = [
            (root / file).parent / "target" for file in files if Path(file).name == "pom.xml"
        ]

    def discard_earlier_results(self) -> None:
        """Also makes javac run again, because an earlier build may have run without the checks."""
        for target in self.targets:
            for name in ("surefire-reports", "failsafe-reports", "maven-status"):
                shutil.rmtree(target / name, ignore_errors=True)

    def list_reports(self, pattern: str) -> list[Path]:
        return [file for target in self.targets for file in target.glob(f"*-reports/{pattern}")]

    def run(self, arguments: list[str], seconds_max: float | None = None) -> Build:
        """Runs one build. No test starts after the given time (see the class Deadline)."""
        left_out_file = self.root / "target" / "ci" / "left-out.txt"
        left_out_file.parent.mkdir(parents=True, exist_ok=True)
        left_out_file.write_text("")
        if seconds_max is not None:
            arguments = [
                *arguments,
                f"-Dmosey.deadline={round((time.time() + seconds_max) * 1000)}",
                f"-Dmosey.deadline.log={left_out_file}",
            ]
        # Failsafe would add this build's results to those of the last one.
        for summary in self.list_reports("failsafe-summary.xml"):
            summary.unlink()
        earlier = {report: report.stat().st_mtime_ns for report in self.list_reports("TEST-*.xml")}
        # A shell ignores SIGINT and SIGQUIT in background jobs, but the tests send these signals.
        status = subprocess.call(["env", "--default-signal", "mvn", *arguments], cwd=self.root)
        left_out = set(left_out_file.read_text().split())
        cases = [
            case
            for report in self.list_reports("TEST-*.xml")
            if report.stat().st_mtime_ns != earlier.get(report)
            for case in read_report(report)
            if case.outcome != Outcome.SKIPPED or case.class_name not in left_out
        ]
        return Build(status == 0, cases, left_out)
