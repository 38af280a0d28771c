"""Checks which test classes the gate selects, in which order, and how it reads their results."""

import subprocess
import tempfile
import unittest
from pathlib import Path

import gate
import maven
import selection
from areas import Areas

AREAS = Areas("""
[live]
/keeper/live/*
tests/Live*IT.java
[page]
page/**
tests/{Page,Mon}IT.java
[other]
tests/Other*IT.java
""")


def integration_test(name):
    return selection.TestClass(f"m/src/test/java/tests/{name}.java", "m", f"tests.{name}", True)


def names_of(classes):
    return [test.simple_name for test in classes]


class AreasTest(unittest.TestCase):
    def test_patterns_match_whole_names_from_the_end(self):
        for path, expected in [
            ("keeper/live/a.c", {"live"}),
            ("x/keeper/live/a.c", set()),
            ("keeper/live/new/a.c", set()),
            ("x/page/deep/a.js", {"page"}),
            ("x/webpage/a.js", set()),
            ("x/tests/MonIT.java", {"page"}),
            ("x/tests/MonITxjava", set()),
            ("page/tests/LiveIT.java", {"live", "page"}),
        ]:
            with self.subTest(path):
                self.assertEqual(AREAS.of(path), expected)

    def test_reports_unmapped_file_and_unused_alternative(self):
        self.assertEqual(
            Areas("[a]\nsrc/{old,new}/*\n[empty]").find_problems(["src/new/A", "src/added/B"]),
            ["src/added/B is in no area", "the pattern src/old/* of [a] matches no file"],
        )


class OrderTest(unittest.TestCase):
    CLASSES = [
        integration_test(name)
        for name in "LiveAIT LiveBIT MonIT PageIT OtherAIT OtherBIT OtherCIT OtherDIT".split()
    ]

    def order(self, changes, seed="1"):
        return names_of(selection.order_by_relevance(self.CLASSES, changes, AREAS, seed))

    def test_edited_class_precedes_its_area_and_older_changes(self):
        order = self.order([{integration_test("PageIT").path, "gone/a"}, {"keeper/live/a.c"}])
        self.assertEqual(order[:2], ["PageIT", "MonIT"])
        self.assertCountEqual(order[2:4], ["LiveAIT", "LiveBIT"])

    def test_newest_change_precedes_many_older_ones(self):
        older = {integration_test("LiveAIT").path, "keeper/live/a.c"}
        order = self.order([{"page/a.js"}, *[older] * 19])
        self.assertCountEqual(order[:2], ["PageIT", "MonIT"])
        self.assertEqual(order[2:4], ["LiveAIT", "LiveBIT"])

    def test_area_with_more_changed_files_comes_first(self):
        for seed in "1234":
            order = self.order([{"page/a.js", "keeper/live/a.c"}, {"keeper/live/b.c"}], seed)
            self.assertCountEqual(order[:2], ["LiveAIT", "LiveBIT"])

    def test_each_unrelated_class_comes_first_for_some_commit(self):
        firsts = {self.order([{"page/a.js"}], seed=str(seed))[2] for seed in range(60)}
        self.assertEqual(firsts, set(names_of(self.CLASSES)) - {"MonIT", "PageIT"})


class RepositoryTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.git("init", "-q")

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        subprocess.check_call(["git", *identity, *arguments], cwd=self.root)

    def write(self, path, text=""):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def find_classes(self, **sources):
        for name, source in sources.items():
            self.write(f"a/b/src/test/java/p/{name}.java", source)
        return selection.find_test_classes(self.root, selection.list_files(self.root))

    def test_tags_decide_which_classes_follow_the_default_tests(self):
        classes = self.find_classes(
            PlainTest="class PlainTest {}",
            MixedTest='class MixedTest {\n  @Tag("extended")\n  @Tag("long")\n}',
            CoreIT='@Tag("core")\nclass CoreIT {}',
            MixedIT='class MixedIT {\n  @Tag("core")\n  @Tag("long")\n}',
            LongIT='@Tag("long")\nclass LongIT {}',
            Fixture="class Fixture {}",
        )
        self.assertEqual(
            {test.name: test.is_extended for test in classes},
            {"p.PlainTest": False, "p.MixedTest": True, "p.CoreIT": False, "p.MixedIT": True},
        )
        self.assertEqual({test.module for test in classes}, {"a/b"})

    def test_rejects_tag_that_subclasses_would_inherit(self):
        with self.assertRaisesRegex(ValueError, "BaseTest"):
            self.find_classes(BaseTest='@Tag("extended")\nabstract class BaseTest {}')

    def test_uncommitted_changes_are_the_newest(self):
        for name in ("first", "sécond file"):
            self.write(name)
            self.git("add", ".")
            self.git("commit", "-qm", name)
        self.write("first", "edited")
        self.write("new")
        self.assertEqual(
            selection.read_recent_changes(self.root),
            [{"first", "new"}, {"sécond file"}, {"first"}],
        )

    def test_reads_each_outcome_from_report(self):
        self.write(
            "TEST-p.OuterTest$Inner.xml",
            """<testsuite><testcase name="a" time="1,200.5"><system-out/></testcase>
            <testcase name="b"><failure/></testcase><testcase name="c"><error/></testcase>
            <testcase name="d"><skipped/></testcase></testsuite>""",
        )
        cases = maven.read_report(self.root / "TEST-p.OuterTest$Inner.xml")
        self.assertEqual(
            [case.outcome.name for case in cases], ["PASSED", "FAILED", "FAILED", "SKIPPED"]
        )
        self.assertEqual(cases[0], maven.TestCase("p.OuterTest", "a", maven.Outcome.PASSED, 1200.5))


class BatchesTest(unittest.TestCase):
    CLASSES = [integration_test(f"N{i}IT") for i in range(100)]

    def run_for(self, seconds, failing=None):
        """Each class takes a second. Returns the classes that ran, and those left out."""
        ran = []

        def run(batch, seconds_left):
            cases = []
            for test in batch[:seconds_left]:
                ran.append(test)
                cases.append(maven.TestCase(test.name, "a", maven.Outcome.PASSED, 1))
                if test == failing:
                    return maven.Build(False, cases, set())
            return maven.Build(True, cases, {test.name for test in batch[seconds_left:]})

        return ran, gate.run_batches(self.CLASSES, run, lambda: seconds - len(ran))

    def test_each_class_runs_in_order_or_is_listed(self):
        for seconds in range(-1, 110):
            ran, left_out = self.run_for(seconds)
            self.assertEqual(ran + left_out, self.CLASSES)
            self.assertEqual(len(ran), min(max(seconds, 0), 100))

    def test_failure_ends_the_run(self):
        ran, left_out = self.run_for(1000, failing=self.CLASSES[20])
        self.assertEqual((ran, left_out), (self.CLASSES[:21], self.CLASSES[21:]))


if __name__ == "__main__":
    unittest.main()
