"""Maps the repository's files to the areas of areas.txt."""

import re
from collections.abc import Iterable

WILDCARDS = {"**": ".+", "*": "[^/]*"}


def expand_braces(pattern: str) -> list[str]:
    group = re.search(r"\{([^{}]*)\}", pattern)
    if not group:
        return [pattern]
    before, after = pattern[:group.start()], pattern[group.end():]
    return [text for part in group[1].split(",") for text in expand_braces(before + part + after)]


def to_regex(pattern: str) -> str:
    """Returns an expression that finds the pattern in a path with a leading slash."""
    parts = re.split(r"(\*\*|\*)", pattern)
    start = "^" if pattern.startswith("/") else "/"
    return start + "".join(WILDCARDS.get(part, re.escape(part)) for part in parts) + "$"


class Areas:
    def __init__(self, text: str) -> None:
        self.patterns: dict[str, list[str]] = {}
        current = None
        for line in map(str.strip, text.splitlines()):
            if line.startswith("["):
                current = self.patterns.setdefault(line.strip("[]"), [])
            elif line and not line.startswith("#"):
                if current is None:
                    raise ValueError(f"the pattern {line} precedes the first area")
                current.extend(expand_braces(line))
        self.expressions = {
            area: re.compile("|".join(map(to_regex, patterns)))
            for area, patterns in self.patterns.items()
            if patterns
        }

    def of(self, path: str) -> set[str]:
        return {area for area, regex in self.expressions.items() if regex.search("/" + path)}

    def find_problems(self, paths: Iterable[str]) -> list[str]:
        """Reports the files that are in no area, and the patterns that match no file."""
        problems = []
        paths_by_area: dict[str, list[str]] = {area: [] for area in self.patterns}
        for path in paths:
            areas = self.of(path)
            if not areas:
                problems.append(f"{path} is in no area")
            for area in areas:
                paths_by_area[area].append("/" + path)
        for area, patterns in self.patterns.items():
            for pattern in patterns:
                if not any(map(re.compile(to_regex(pattern)).search, paths_by_area[area])):
                    problems.append(f"the pattern {pattern} of [{area}] matches no file")
        return problems
