"""Finds the test classes, and orders them by their relevance to recent changes."""

import hashlib
import re
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from areas import Areas

RECENT_COMMITS = 20
TEST_PATH = re.compile(r"(?P<module>.+)/src/test/java/(?P<name>.+(Test|IT))\.java")


@dataclass(frozen=True)
class TestClass:
    path: str
    module: str
    name: str
    # False if `mvn verify` runs all of the class's tests, apart from long ones.
    is_extended: bool

    @property
    def is_integration(self) -> bool:
        return self.name.endswith("IT")

    @property
    def simple_name(self) -> str:
        return self.name.rpartition(".")[2]


def git(root: Path, *arguments: str) -> str:
    result = subprocess.run(["git", *arguments], cwd=root, text=True, capture_output=True)
    if result.returncode != 0:
        raise ValueError(f"cannot read the git repository: {result.stderr.strip()}")
    return result.stdout


def list_files(root: Path) -> list[str]:
    """Lists the files that git tracks or would track."""
    names = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    return [name for name in names if (root / name).is_file()]


def find_test_classes(root: Path, files: list[str]) -> list[TestClass]:
    """Lists the classes that are not tagged long. Only a class's own annotations are unindented."""
    classes = []
    for path in files:
        if "/src/test/java/" not in path:
            continue
        source = (root / path).read_text(encoding="utf-8")
        match = TEST_PATH.fullmatch(path)
        has_extended_tag = bool(re.search(r'^ *@Tag\("extended"\)', source, re.MULTILINE))
        if not match or re.search(r"^(public )?(abstract class|interface) ", source, re.MULTILINE):
            if has_extended_tag:
                raise ValueError(f"{path} is not a test class; tag its subclasses instead")
            continue
        class_tags = re.findall(r'^@Tag\("(\w+)"\)', source, re.MULTILINE)
        if "long" not in class_tags:
            name = match["name"].replace("/", ".")
            is_extended = "core" not in class_tags if name.endswith("IT") else has_extended_tag
            classes.append(TestClass(path, match["module"], name, is_extended))
    return classes


def read_recent_changes(root: Path) -> list[set[str]]:
    """Returns the paths that each recent commit changed, newest first, after uncommitted ones."""
    paths = ["--name-only", "--no-renames", "-z"]
    listings = [
        git(root, "diff", *paths, "HEAD")
        + git(root, "ls-files", "-z", "--others", "--exclude-standard")
    ]
    for commit in git(root, "rev-list", "--no-merges", f"-{RECENT_COMMITS}", "HEAD").split():
        listings.append(git(root, "show", "--format=", *paths, commit))
    return [set(listing.split("\0")) - {""} for listing in listings if listing]


def order_by_relevance(
    classes: list[TestClass], changes: list[set[str]], areas: Areas, seed: str
) -> list[TestClass]:
    """The classes of the newest change's areas come first, then those of older changes. Among
    equals, recently edited classes lead, then those whose areas had the most changed files. The
    seed breaks ties, so that successive commits leave out different classes.
    """
    changed_areas = [[areas.of(path) for path in paths] for paths in changes]

    def rank(test: TestClass) -> tuple[int, int, int, bytes]:
        own_areas = areas.of(test.path)
        file_counts = [sum(bool(own_areas & other) for other in files) for files in changed_areas]
        return (
            index_of_first(count > 0 for count in file_counts),
            index_of_first(test.path in paths for paths in changes),
            -sum(file_counts),
            hashlib.sha256((seed + test.name).encode()).digest(),
        )

    return sorted(classes, key=rank)


def index_of_first(conditions: Iterable[bool]) -> int:
    return next((index for index, holds in enumerate(conditions) if holds), sys.maxsize)
