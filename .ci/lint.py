"""Lints shell, JavaScript and Python files, and type-checks Python source.

Usage: python3 .ci/lint.py

Checks every file that git tracks or would track, except those in lint-exempt.txt.
"""

import re
import subprocess
import sys
from pathlib import Path

CI = Path(__file__).resolve().parent
CACHE = CI.parent / "target" / "ci"
ESLINT_PACKAGES = ["eslint@10.17.0", "@eslint/js@10.0.1", "globals@17.16.0"]

LANGUAGE_BY_SUFFIX = {
    ".sh": "shell",
    ".bash": "shell",
    ".js": "javascript",
    ".mjs": "javascript",
    ".cjs": "javascript",
    ".py": "python",
}
LANGUAGE_BY_SHEBANG = {
    rb"#!.*\b(ba|da)?sh\b": "shell",
    rb"#!.*\bnode\b": "javascript",
    rb"#!.*\bpython": "python",
}


def language_of(file: Path) -> str | None:
    if file.suffix in LANGUAGE_BY_SUFFIX:
        return LANGUAGE_BY_SUFFIX[file.suffix]
    with file.open("rb") as stream:
        first_line = stream.readline(200)
    for pattern, language in LANGUAGE_BY_SHEBANG.items():
        if re.match(pattern, first_line):
            return language
    return None


def is_test(name: str) -> bool:
    return "/src/test/" in name or name.endswith("_test.py")


def list_files(root: Path) -> list[str]:
    listing = subprocess.check_output(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root, text=True
    )
    exempt = (CI / "lint-exempt.txt").read_text().splitlines()
    return [name for name in listing.split("\0") if name not in exempt and (root / name).is_file()]


def install_eslint() -> Path:
    """Installs ESLint from npm, because Debian's version cannot parse current JavaScript."""
    directory = CACHE / "eslint"
    stamp = directory / "installed"
    if not stamp.exists() or stamp.read_text().split() != ESLINT_PACKAGES:
        options = ["--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]
        subprocess.check_call(
            ["npm", "install", f"--prefix={directory}", *options, *ESLINT_PACKAGES]
        )
        stamp.write_text(" ".join(ESLINT_PACKAGES))
    return directory / "node_modules" / ".bin" / "eslint"


def lint(root: Path) -> dict[str, str]:
    """Checks a git work tree, and returns the output of each tool that found a problem."""
    files: dict[str | None, list[str]] = {"shell": [], "javascript": [], "python": [], None: []}
    for name in list_files(root):
        files[language_of(root / name)].append(f"./{name}")
    checks = [
        (["shellcheck", "--format=gcc"], files["shell"]),
        (
            [str(install_eslint()), f"--config={CI / 'eslint.config.mjs'}", "--max-warnings=0"],
            files["javascript"],
        ),
        (["flake8", "--max-line-length=100"], files["python"]),
        (
            ["mypy", "--strict", "--scripts-are-modules", f"--cache-dir={CACHE / 'mypy'}"],
            [name for name in files["python"] if not is_test(name)],
        ),
    ]
    findings = {}
    for command, names in checks:
        if names:
            result = subprocess.run(command + names, cwd=root, capture_output=True, text=True)
            if result.returncode != 0:
                findings[Path(command[0]).name] = result.stdout + result.stderr
    return findings


def main() -> None:
    if len(sys.argv) > 1:
        sys.exit("usage: python3 .ci/lint.py")
    try:
        findings = lint(CI.parent)
    except FileNotFoundError as error:
        sys.exit(f"lint: cannot find {error.filename}; .ci/run installs the linters on Debian")
    except subprocess.CalledProcessError as error:
        sys.exit(f"lint: {error.cmd[0]} failed with exit code {error.returncode}")
    if findings:
        sys.exit("\n".join(f"{tool}:\n{output}" for tool, output in findings.items()))
    print("lint: no findings")


if __name__ == "__main__":
    main()
