package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Tests unmodified third-party programs that use Mosey's tools as their shell or batch queue. */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class ClientsIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(150);
  private static Installation mosey;

  @BeforeAll
  static void install() {
    mosey = Installation.shared();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static CommandResult shell(String line) {
    return mosey.run(TIMEOUT, "bash", "-c", line);
  }

  private static JsonNode finishedJobs() {
    return mosey.json("mosq", "history", "--limit", "1000").path("items");
  }

  @Test
  void makeBuildsIdenticalBinariesAcrossAllNodes() throws IOException {
    assumeTrue(shell("command -v make gcc").status() == 0, "there is no make or gcc");
    Path sources = mosey.root().resolve("target/ci/source");
    assumeTrue(
        Files.isDirectory(sources), "Debian's sources of Lua were not fetched (.ci/run does)");
    String build = "make -C lua-* -s -j8 posix";
    assertThat(Files.readString(mosey.root().resolve("docs/users/recipes.md")))
        .contains(build + " SHELL=mosrun");
    build += " MYCFLAGS=-O0";
    CommandResult result =
        shell(
            "tar xf "
                + sources
                + "/lua5.4_*.orig.tar.gz && "
                + build
                + " SHELL=mosrun && lua-*/src/lua -e 'print(6 * 7)' && mv lua-*/src/lua{,c} . && "
                + "make -C lua-* -s clean && "
                + build
                + " && cmp lua lua-*/src/lua && cmp luac lua-*/src/luac");
    assertThat(result.ok().out()).contains("42");
    // A jobserver warning would mean that the recursive make ran serially on one node.
    assertThat(result.err()).doesNotContain("jobserver");
    Set<String> hosts = new TreeSet<>();
    for (JsonNode job : finishedJobs()) {
      String line = job.path("command").toString();
      assertThat(line).doesNotContain("make ");
      if (line.contains("-std=gnu99")) {
        hosts.add(job.path("host").asText());
      }
    }
    assertThat(hosts).containsExactly("alpha", "beta", "gamma");
  }

  @Test
  void posixMakefileRecipeStopsAtFirstFailure() throws IOException {
    Files.writeString(
        mosey.folder().resolve("posix.mk"),
        ".POSIX:\nall:\n\t@echo first; false; echo second\nunset:\n\t@echo $${NONE}\n");
    CommandResult result = shell("make -f posix.mk SHELL=mosrun");
    assertThat(result.out()).isEqualTo("first\n");
    assertThat(result.status()).isEqualTo(2);
    assertThat(shell("make -f posix.mk SHELL=mosrun .SHELLFLAGS=-euc unset").err())
        .contains("NONE");
    assertThat(
            shell("make -f posix.mk SHELL=mosrun .SHELLFLAGS='bash -o pipefail -c' unset").status())
        .isZero();
  }

  @Test
  void xargsAndParallelSeeEveryExitStatus() throws IOException {
    Files.writeString(
        mosey.folder().resolve("one"),
        """
        [ $(($1 % 10)) -ne 0 ] || exit 9
        [ $1 -ne 77 ] || kill -TERM $$
        echo $1
        """);
    CommandResult result =
        shell(
            "seq 200 | xargs -P8 -n1 mosrun sh ./one >printed; echo $?;"
                + " sort -n printed | cmp - <(seq 200 | awk '$1 % 10 && $1 != 77') && echo all");
    assertThat(result.out()).as(result.err()).isEqualTo("123\nall\n");
    assertThat(shell("seq 5 | xargs -n1 mosrun sh -c 'exit 255'").status()).isEqualTo(124);
    assumeTrue(shell("command -v parallel").status() == 0, "there is no GNU parallel");
    CommandResult parallelResult =
        shell(
            "parallel -k -j8 --joblog log mosrun sh ./one ::: $(seq 70 90) | tr '\\n' ' ';"
                + " echo ${PIPESTATUS[0]}; awk 'NR > 1 && $7 {print $7}' log | sort | uniq -c");
    assertThat(parallelResult.out().replaceAll(" +", " "))
        .isEqualTo("71 72 73 74 75 76 78 79 81 82 83 84 85 86 87 88 89 4\n 1 143\n 3 9\n");
    CommandResult haltResult =
        shell("seq 50 | parallel -j4 --halt now,fail=1 --joblog log mosrun sh ./one; echo $?");
    assertThat(haltResult.out().lines().toList()).contains("9").doesNotContain("50");
  }

  @Test
  void pipesOneGigabyteUnchanged() {
    // Each block starts with its number, so lost, duplicated or reordered blocks are detected.
    CommandResult result =
        shell(
            "head -c 50000000 /dev/urandom >block; all() { for i in {1..20}; do echo $i; cat block;"
                + " done; }; all | mosrun -r beta cat | cmp - <(all) && echo same; rm block");
    assertThat(result.ok().line()).as(result.err()).isEqualTo("same");
  }

  @Test
  void writerBlocksUntilReaderReads() {
    String writer = "dd if=/dev/zero bs=65536 count=1500 status=none";
    // sleeps because there is no event that shows that the writer stays blocked
    String slowReader = "sleep 2; [ ! -e all ] || echo no backpressure; wc -c; rm all";
    assertThat(
            shell("mosrun -r beta sh -c '" + writer + "; echo >all' | (" + slowReader + ")")
                .ok()
                .line())
        .isEqualTo("98304000");
    assertThat(
            shell("(" + writer + "; echo >all) | mosrun -r beta sh -c '" + slowReader + "'")
                .ok()
                .line())
        .isEqualTo("98304000");
  }

  @Test
  void writerBlocksWhenStreamsAreRelayedThroughNodes() {
    // A detached program never inherits its client's pipes.
    String run = "mosrun --detach -r beta sh -c ";
    String writer = "seq 4000000; echo >all";
    // sleeps because there is no event that shows that the writer stays blocked
    String slowReader = "sleep 2; [ ! -e all ] || echo no backpressure; cksum; rm all";
    String checksum = shell("seq 4000000 | cksum").ok().line();
    assertThat(shell(run + "'" + writer + "' | (" + slowReader + ")").ok().line())
        .isEqualTo(checksum);
    assertThat(shell("(" + writer + ") | " + run + "'" + slowReader + "'").ok().line())
        .isEqualTo(checksum);
  }

  @Test
  void pipelineEndsWhenReaderExits() {
    assertThat(shell("mosrun -r beta yes | head -1; echo ${PIPESTATUS[@]}").out())
        .isEqualTo("y\n141 0\n");
    assertThat(shell("yes | mosrun -r beta head -1; echo ${PIPESTATUS[@]}").out())
        .isEqualTo("y\n141 0\n");
    mosey.await(
        "the 'yes' job to exit",
        () -> mosey.json("mosq", "listall").path("items").toString(),
        items -> !items.contains("\"yes\""));
  }

  @Test
  void streamClosedByCallerStaysClosed() {
    CommandResult result =
        shell("mosrun cat <&-; echo $?; mosrun sh -c 'echo no >&2; echo yes' 2>&-; echo $?");
    assertThat(result.out()).isEqualTo("0\nyes\n0\n");
    assertThat(result.err()).isEmpty();
    CommandResult noServerResult =
        shell("export MOSEY_NO_SERVER=1; mosrun cat <&-; echo $?; mosq list >&-");
    assertThat(noServerResult.out()).isEqualTo("0\n");
    for (String server : List.of("", "MOSEY_NO_SERVER=1 ")) {
      for (String redirection : List.of(">&-", ">/dev/full")) {
        CommandResult failedWrite = shell(server + "mosrun echo lost " + redirection);
        assertThat(failedWrite.status()).as(server + redirection).isNotZero();
      }
    }
  }

  @Test
  void mosrunBehavesLikeLocalCommandInShell() {
    CommandResult result =
        shell(
            """
            x=$(mosrun -r beta echo a b); echo "[$x]"
            mosrun -r gamma cat <<here
            $((1 + 1)) lines
            here
            mosrun -r beta sh -c 'sleep 0.2; exit 4' & p=$!
            mosrun -r gamma sh -c 'exit 5' & q=$!
            wait $p; echo $?; wait $q; echo $?
            set -o pipefail; mosrun sh -c 'exit 3' | cat; echo $?; set +o pipefail
            seq 3 | while read -r a; do mosrun --no-stdin echo loop $a; done
            seq 3 | while read -r a; do mosrun --move never echo left $a; done
            mosrun printf '<%s>' 'a b' '' '*' 'ü' '"' '\\'; echo
            X=$'two\\nlines' mosrun sh -c 'echo "$X"'
            seq 9999 | mosrun sort -r | mosrun -r beta sort -n | mosrun -r gamma tail -1
            mkdir found; touch found/a found/b; find found -type f -exec mosrun ls {} +
            timeout 1 mosrun sleep 60; echo $?
            nohup mosrun echo hup 2>/dev/null
            mosrun -r beta sh -c 'mosrun -r gamma sh -c "cat; echo \\$MOSEY_HOST"' <<<inner
            """);
    assertThat(result.out())
        .as(result.err())
        .isEqualTo(
            """
            [a b]
            2 lines
            4
            5
            3
            loop 1
            loop 2
            loop 3
            left 1
            left 2
            left 3
            <a b><><*><ü><"><\\>
            two
            lines
            9999
            found/a
            found/b
            124
            hup
            inner
            gamma
            """);
  }

  @Test
  void slurmScriptRunsUnchangedAndStreamsToOutputFile() throws IOException {
    Files.writeString(
        mosey.folder().resolve("slurm.sh"),
        """
        #!/bin/bash
        #SBATCH -J sweep -O -n 2 -a 3-4 -o %x-%A_%a.txt -w beta
        echo out; echo err >&2
        until [ -e go ]; do sleep 0.05; done
        srun -n 2 sh -c 'echo $SLURM_PROCID' | sort
        exit $((SLURM_ARRAY_TASK_ID == 4))
        """);
    CommandResult result =
        shell(
            """
            PATH=%s:$PATH
            id=$(sbatch --parsable slurm.sh)
            until [ $(cat sweep-*.txt 2>/dev/null | grep -c err) = 2 ]; do sleep 0.05; done
            while [ -n "$(squeue -h -t CF -j $id)" ]; do sleep 0.05; done
            squeue -h -j $id -o %%i:%%t | sed s/$id//; touch go; mosq wait $id >wait
            sacct -nP -j $id -o JobID,State,ExitCode | sed s/$id//; cat sweep-${id}_4.txt
            """
                .formatted(mosey.binDirectory().resolveSibling("share/slurm/bin")));
    assertThat(result.out())
        .as(result.err())
        .isEqualTo("_3:R\n_4:R\n_3|COMPLETED|0:0\n_4|FAILED|1:0\nout\nerr\n0\n1\n");
  }

  @Test
  void sacctReportsOutOfMemoryWhenRequestIsExceeded() throws IOException {
    Files.writeString(
        mosey.folder().resolve("greedy.sh"),
        """
        #!/bin/bash
        #SBATCH --mem=30M -o /dev/null
        exec python3 -c 'import time; data = b"x" * (200 << 20); time.sleep(100)'
        """);
    CommandResult result =
        shell(
            """
            PATH=%s:$PATH
            id=$(sbatch --parsable greedy.sh); mosq wait $id >/dev/null 2>&1
            sacct -nP -j $id -o State; mosq show --json $id | grep -o '"cause": *"[a-z_]*"'
            """
                .formatted(mosey.binDirectory().resolveSibling("share/slurm/bin")));
    assertThat(result.out().replace(" ", "").lines())
        .as(result.err())
        .containsExactly(
            "OUT_OF_MEMORY", "\"cause\":\"memory_limit\"", "\"cause\":\"memory_limit\"");
  }

  /**
   * Imitates how Nextflow runs a task: it submits a wrapper script with traps from the task's
   * directory, then polls squeue and the exit status file.
   */
  @Test
  void slurmCommandsBehaveAsNextflowExpects() throws IOException {
    Files.writeString(
        mosey.folder().resolve("wrapper"),
        """
        #!/bin/bash
        #SBATCH -J nf-align_(1)
        #SBATCH -o DIR/.command.log
        #SBATCH --no-requeue
        #SBATCH --signal B:USR2@30
        #SBATCH -t 01:00:00
        #SBATCH --mem 100M
        #SBATCH -p long
        # NEXTFLOW TASK: align (1)
        set -eu
        ended() { status=${status:-$?}; printf $status >DIR/.exitcode; exit $status; }
        trap ended EXIT
        trap 'kill $pid' TERM INT USR2
        cd DIR
        touch .command.begin
        set +e
        mkfifo out err
        tee .command.out <out & first=$!
        tee .command.err <err >&2 & second=$!
        (bash -ue .command.sh) >out 2>err & pid=$!
        wait $pid || status=$?
        wait $first $second
        """);
    CommandResult result =
        shell(
            """
            PATH=%s:$PATH
            task() {
              mkdir -p work/$1; echo "$2" >work/$1/.command.sh
              sed "s,DIR,$PWD/work/$1,g" wrapper >work/$1/.command.run
              (cd work/$1; sbatch .command.run 2>&1 |
                sed -nE 's/^Submitted batch job ([0-9]+)$/\\1/p')
            }
            all() { squeue --noheader -o '%%i %%t' -t all -p long -u $(id -un); }
            state() { all | sed -n "s/^$1 //p"; }
            until_is() { until [ "$(state $1)" = $2 ]; do sleep 0.1; done; }
            good=$(task a 'echo out; echo err >&2')
            bad=$(task b 'exit 5'); long=$(task c 'touch runs; sleep 600')
            until_is $long R; until_is $good CD; until_is $bad F
            until [ -e work/c/runs ]; do sleep 0.1; done
            scancel $long $good; until_is $long CA
            for i in a b c; do echo $i $(cat work/$i/.exitcode); done
            sort work/a/.command.log
            """
                .formatted(mosey.binDirectory().resolveSibling("share/slurm/bin")));
    assertThat(result.out()).as(result.err()).isEqualTo("a 0\nb 5\nc 143\nerr\nout\n");
  }

  @Test
  @Tag("long")
  void submititAndDaskWorkWithSlurmCommands() {
    String python = System.getProperty("mosey.python", "python3");
    assumeTrue(
        mosey.run(python, "-c", "import submitit, dask_jobqueue").status() == 0,
        "there is no submitit or dask-jobqueue");
    Path commands = mosey.binDirectory().resolveSibling("share/slurm/bin");
    Path test = mosey.root().resolve("deploy/system-test/src/test/python/slurm_clients_test.py");
    assertThat(shell("PATH=%s:$PATH %s %s".formatted(commands, python, test)).ok().err())
        .contains("\nOK\n");
  }

  private static final String SNAKEFILE =
      """
      PARTS = ["a", "b"]
      rule all:
          input: "report"
      rule source:
          output: "source.{i}"
          shell: "seq 1000 >{output}; echo {wildcards.i} >>{output}"
      rule left:
          input: "source.{i}"
          output: "left.{i}"
          threads: 2
          shell: "sort -r {input} >{output}"
      rule right:
          input: "source.{i}"
          output: "right.{i}"
          resources: mem_mb=300
          shell: "sha256sum <{input} >{output}"
      rule join:
          input: "left.{i}", "right.{i}"
          output: temp("join.{i}")
          shell: "cat {input} | wc -l >{output}; echo $MOSEY_HOME >>{output}"
      rule report:
          input: expand("join.{i}", i=PARTS)
          output: "report"
          run:
              open(output[0], "w").write("".join(open(name).read() for name in input))
      rule fails:
          output: "never"
          shell: "touch {output}; echo oops >&2; exit 3"
      rule slow:
          output: "slow.{n}"
          shell: "echo >begun.{wildcards.n}; sleep 600; touch {output}"
      """;

  /**
   * Creates a directory with the Snakefile. Returns a shell prefix that sets {@code $run} to
   * Snakemake with Mosey's profile.
   */
  private static String prepareSnakemake(Path folder) throws IOException {
    assumeTrue(shell("command -v snakemake").status() == 0, "there is no snakemake");
    Files.createDirectory(folder);
    Files.writeString(folder.resolve("Snakefile"), SNAKEFILE);
    // With CI=true, Snakemake polls its jobs every second instead of every ten.
    return "cd "
        + folder
        + "; export CI=true PYTHONDONTWRITEBYTECODE=1; run='env --default-signal=INT snakemake"
        + " --nocolor --profile "
        + mosey.binDirectory().resolveSibling("share/integrations/snakemake")
        + "'; ";
  }

  @Test
  void snakemakeRunsRulesInOrderAndReportsFailedRule() throws IOException {
    Path folder = mosey.folder().resolve("rules");
    CommandResult result = shell(prepareSnakemake(folder) + "$run --keep-going all never");
    assertThat(result.status()).as(result.err()).isEqualTo(1);
    assertThat(Files.readAllLines(folder.resolve("report")))
        .isEqualTo(List.of("1002", "alpha", "1002", "alpha"));
    try (Stream<Path> files = Files.list(folder)) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .contains("left.a", "right.b")
          .doesNotContain("never", "join.a");
    }
    assertThat(result.err()).containsOnlyOnce("Error in rule fails").contains("10 of 11 steps");
    String id = result.err().replaceAll("(?s).*cluster_jobid: (\\S+).*", "$1");
    assertThat(mosey.run("mosq", "logs", id, "--stderr").out()).contains("oops");
    assertThat(mosey.json("mosq", "show", id).path("name").asText()).isEqualTo("fails");
  }

  @Test
  void interruptedSnakemakeCancelsJobs() throws IOException {
    Path folder = mosey.folder().resolve("interrupted");
    CommandResult result =
        shell(
            "set -m; "
                + prepareSnakemake(folder)
                + "$run slow.1 slow.2 & until [ -e begun.1 ] && [ -e begun.2 ] &&"
                + " [ $(cat .snakemake/log/*.log | grep -c 'with external jobid') = 2 ];"
                + " do sleep 0.1; [ $SECONDS -lt 120 ] || { mosq list; mosq why; exit 9; } >&2;"
                + " done; echo interrupting >&2; kill -INT -- -$!; wait $!");
    assertThat(result.status()).as(result.err()).isEqualTo(1);
    assertThat(result.err()).doesNotContain("Traceback").doesNotContain("failed.");
    mosey.await(
        "both jobs to be cancelled",
        () -> {
          int cancelledCount = 0;
          for (JsonNode job : finishedJobs()) {
            boolean isSlowJob = job.path("name").asText().equals("slow");
            cancelledCount += isSlowJob && job.path("state").asText().equals("cancelled") ? 1 : 0;
          }
          return cancelledCount;
        },
        count -> count == 2);
  }
}
