package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.machines.SeparateMachines;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks handed-over jobs that use files which alpha, the laptop, has not copied to beta. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class HandoverMissesIT {
  private static final String SLURM =
      "PATH=" + SeparateMachines.DISTRIBUTION + "/share/slurm/bin:$PATH; ";

  private static TestMachines mosey;
  private static int projectCount;
  private String project;

  @BeforeAll
  static void start() {
    mosey = TestMachines.sharedForFiles();
  }

  /** Jobs run in {@code work}, and compute the paths beside it, so that no scan finds those. */
  @BeforeEach
  void createProject() {
    project = "misses-" + ++projectCount;
    mosey.runOn("alpha", "mkdir -p " + project + "/work").ok();
  }

  private CommandResult onLaptop(String script) {
    return mosey.runOn(
        "alpha",
        SLURM + "set -e; export MOSEY_SUBMIT_HOME=beta; cd " + project + "/work; " + script);
  }

  private CommandResult onServer(String script) {
    return mosey.runOn("beta", SLURM + script);
  }

  @Test
  void jobListsRenamesAndRemovesDirectoriesThatWereNotCopied() {
    String script =
        """
        cat >job.sh <<'END'
        cd "$1"; cat survey/*.txt; ls -R link/; rmdir full 2>/dev/null || echo not empty
        mv big moved; cat moved/deep/x; gzip <work/data >old/data.gz && rm work/data
        END
        for copy in ../local ..; do (mkdir -p $copy; cd $copy
          mkdir -p work survey full target big/deep old; touch full/x target/y big/z
          ln -s target link; ln -s ../big/deep/x work/prefetched
          echo 10 >survey/a.txt; echo 50 >survey/b.txt; echo x >big/deep/x; echo data >work/data
          touch -d 2020-01-01 work/data # gzip stores the modification time
        ); done
        sh job.sh ../local >expected
        mosq submit --follow -- sh -c 'sh job.sh $(dirname $PWD)' >actual
        diff expected actual; diff -r -x local -x work ../local ..
        test ! -e data; mosq trash; mosq trash --restore data; cat data
        """;
    CommandResult result = onLaptop(script).ok();
    assertThat(result.out())
        .contains(project + "/work", "/data")
        .endsWith("restored 1 file\ndata\n");
    assertThat(result.err()).doesNotContain("not copied");
  }

  @Test
  void taskWaitsForAVisiblePathAndGoesWithoutAHiddenOne() {
    String script =
        """
        echo 60 >../input; echo 1 >~/.misses.ini; touch obsolete
        mosq submit --hold -a 1-2 --on gamma -- sh -c 'cd ..; [ {} = 2 ] || cat input >work/total'
        first=$(sbatch --parsable -H -o log --wrap 'cat ~/.misses.ini; rm obsolete'); echo $first
        mosq submit --after $(mosq submit --after $first true) true
        mosq submit --hold --missing skip -- sh -c 'cd ..; test ! -e input'
        """;
    List<String> ids = onLaptop(script).ok().out().lines().toList();
    String path = "/home/user/" + project + "/input";
    mosey.powerOff("alpha");
    try {
      onServer("mosq release %s %s %s".formatted(ids.get(0), ids.get(1), ids.get(3))).ok();
      mosey.await(
          "the wait",
          () -> onServer("mosq why " + ids.get(0) + ".1").out(),
          text -> text.contains(path));
      assertThat(onServer("squeue").out()).contains("(waiting for alpha:" + path + ")");
      onServer("mosq wait " + ids.get(0) + ".2").ok();
      assertThat(onServer("mosq wait " + ids.get(2)).ok().err())
          .contains("on which the job depends, went without /home/user/.misses.ini");
      assertThat(onServer("mosq wait %s; mosq logs %1$s".formatted(ids.get(3))).ok().err())
          .contains("going on without " + path);
    } finally {
      mosey.powerOn("alpha");
    }
    assertThat(
            onLaptop(
                    "mosq wait %s %s >&2; cat total log obsolete".formatted(ids.get(0), ids.get(1)))
                .ok()
                .out())
        .startsWith("60\n")
        .contains("going on without /home/user/.misses.ini");
  }

  @Test
  void pathThatIsExcludedLaterWarnsAndCanBeWritten() {
    String script =
        """
        mkdir __pycache__; echo 1 >a.h5; touch obsolete
        other=$(mosq submit sleep 600)
        printf '%s\\n' '*.h5' __pycache__/ >.moseyignore
        mosq submit --follow -- sh -ec 'test -e __pycache__/x || echo 2 >>a.h5; rm obsolete'
        mosq cancel $other >&2; cat a.h5 obsolete
        """;

    CommandResult result = onLaptop(script).ok();

    assertThat(result.out()).isEqualTo("1\n2\n");
    assertThat(result.err())
        .containsPattern("going on without \\S+/a.h5")
        .doesNotContainPattern("going on without \\S+/__pycache__");
  }

  @Test
  void renameOfADirectoryWarnsOfItsExcludedFiles() {
    String script =
        """
        mkdir data; touch data/a.h5 data/b
        mosq submit --follow --no-copy '*.h5' mv data renamed; find * -type f | sort
        """;

    CommandResult result = onLaptop(script).ok();

    assertThat(result.out()).isEqualTo("data/a.h5\ndata/b\nrenamed/b\n");
    assertThat(result.err()).containsPattern("going on without \\S+/data/a.h5");
  }

  @Test
  void cacheOnTheHomeDoesNotOutliveItsJob() {
    String script =
        """
        other=$(mosq submit -- sh -c 'until [ -e /tmp/end-$MOSEY_JOB ]; do sleep 1; done')
        for value in 42 63; do
          mosq submit --follow -- sh -c \\
            'f=~/.cache/misses; [ -e $f ] || { mkdir -p ~/.cache; echo $0 >$f; }; cat $f' $value
        done
        mosq cancel $other >&2
        """;
    assertThat(onLaptop(script).ok().out()).isEqualTo("42\n63\n");
  }

  @Test
  void slurmCommandsShowAJobUntilItsResultsAreHere() {
    String script =
        """
        other=$(mosq submit sleep 600)
        for round in 1 2 3; do
          id=$(sbatch --parsable --wrap "echo $round >answer")
          case $round in
            1) while [ -n "$(squeue -h -o %i | grep -x $id)" ]; do sleep 0.1; done ;;
            2) while [ -n "$(squeue -h -j $id)" ]; do sleep 0.1; done ;;
            3) until sacct -nX -j $id -o state | grep -q COMPLETED; do sleep 0.1; done ;;
          esac
          cat answer
        done
        for round in 4 5 6 7 8 9; do
          id=$(sbatch --parsable -a 1-2 \\
            --wrap "[ \\$SLURM_ARRAY_TASK_ID = 1 ] || sleep 600; sleep 0.3; echo $round >answer")
          until sacct -nX -j ${id}_1 -o state | grep -q COMPLETED; do :; done
          cat answer; mosq cancel $id >&2
        done
        mosq cancel $other >&2
        """;
    assertThat(onLaptop(script).ok().out()).isEqualTo("1\n2\n3\n4\n5\n6\n7\n8\n9\n");
  }

  @Test
  void retryRunsTheCorrectedScriptAndFindsANewInput() {
    String script =
        """
        echo 'exit 1' >job.sh; mosq submit --wait sh job.sh >&2 || true
        echo 'cd ..; cat added >work/result' >job.sh; echo new >../added
        mosq retry last >&2; mosq wait last >&2; cat result
        """;
    assertThat(onLaptop(script).ok().out()).isEqualTo("new\n");
  }

  @Test
  void driverKeepsItsCommandsAfterAMigration() {
    mosey.assumeLiveMigration();
    String id =
        onLaptop(
                "mosq submit --move transparent -- bash -ec 'PATH=$(echo $PATH | tr : \"\\n"
                    + "\" | grep ^/home/ | tr \"\\n"
                    + "\" :)/usr/bin; mosq --version; until [ -e go ]; do sleep"
                    + " 0.1; done; mosq submit --wait touch step'")
            .ok()
            .line();
    mosey.await("the start", () -> onLaptop("mosq logs " + id).out(), text -> !text.isEmpty());
    String target = mosey.host(id).equals("beta") ? "gamma" : "beta";
    onLaptop("migrate " + id + " " + target).ok();
    onLaptop("mosq exec " + id + " touch go").ok();
    onLaptop("mosq wait " + id + "; test -e step").ok();
  }

  @Test
  void dryRunListsWhatTheIgnoreFileAndPatternsLeave() {
    String script =
        """
        mkdir logs src; touch logs/old src/a.py src/a.h5 keep.tmp other.tmp
        printf '%s\\n' logs/ '*.tmp' '!keep.tmp' >.moseyignore
        mosq submit --dry-run --no-copy '*.h5' true |
          awk '$3 ~ "work" { sub(".*/", "", $3); print $2, $3 }'
        mosq submit --follow --no-copy '*.h5' -- sh -c 'find * -type f'
        """;
    assertThat(onLaptop(script).ok().out())
        .isEqualTo("1 .moseyignore\n1 keep.tmp\n1 src\nkeep.tmp\nsrc/a.py\n");
  }
}
