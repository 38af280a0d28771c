"""Checks that each linter receives the files that it is responsible for."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from lint import lint

UNQUOTED_SHELL = "#!/bin/sh\necho $1\n"
UNTYPED_PYTHON = "#!/usr/bin/env python3\ndef double(value):\n    return 2 * value\n"


def failing_tools(name, text):
    """Lints a repository with one file, and returns the tools whose findings name that file."""
    with tempfile.TemporaryDirectory() as directory:
        subprocess.check_call(["git", "init", "-q", directory])
        file = Path(directory, name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        findings = lint(Path(directory))
        for output in findings.values():
            assert file.name in output, output
        return list(findings)


class LintTest(unittest.TestCase):
    def test_finds_shell_script_by_shebang(self):
        self.assertEqual(failing_tools("deploy/new script", UNQUOTED_SHELL), ["shellcheck"])

    def test_skips_exempt_file(self):
        self.assertEqual(failing_tools("deploy/demo", UNQUOTED_SHELL), [])

    def test_rejects_undefined_javascript_name(self):
        self.assertEqual(failing_tools("page/new.js", "documnet.title = 'a';\n"), ["eslint"])

    def test_accepts_current_javascript(self):
        self.assertEqual(failing_tools("page/new.js", "export const a = document?.title;\n"), [])

    def test_type_checks_python_source(self):
        self.assertEqual(failing_tools("deploy/tool", UNTYPED_PYTHON), ["mypy"])

    def test_lints_python_test_without_type_check(self):
        text = UNTYPED_PYTHON + "\n\nprint(undefined)\n"
        self.assertEqual(failing_tools("deploy/src/test/python/new.py", text), ["flake8"])


if __name__ == "__main__":
    unittest.main()
