package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.slurm.field.NodeFields;
import dev.mosey.tools.slurm.field.QueueFields;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the filters and formats of the Slurm listings. The layouts are those of Slurm 22.05. */
class SlurmListingsTest extends SlurmQueueFixture {
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          squeue -ho%i;                          102_[3-6%2] 101 102_1 102_2 103
          squeue -ho%i -r -tPD -j102;            102_3 102_4 102_5 102_6
          squeue -ho%i -j 102_4,102_2;           102_4 102_2
          squeue -ho%i -w n2;                    101 102_2
          squeue -ho%i -A lab;                   101
          squeue -ho%i -L gpu;                   103
          squeue -ho%i -j 998,999;               ''
          squeue -ho%i -S -i -tR;                102_2 102_1 101
          squeue -ho%l -S l -n later,longrunningname; 10:00 1:30:00
          squeue -ho%P -P -j103;                 mosey ssd
          squeue -ho%A:%r -j102;                 102:JobArrayTaskLimit 201:None 202:None
          squeue -ho%S --start;                  2100-01-01T00:00:00 N/A
          squeue -ho%r,%E,%b -j103;              BeginTime,afterok:101(unfulfilled),gres:gpu:1
          squeue -ho%M,%L,%m,%e -j101;           1:03,1:28:57,1.50G,2020-01-01T11:30:00
          squeue -o "%i","%4j"%%i -j101;         "JOBID","NAME"%i "101","long"%i
          squeue -O stdout:|,username -j101;     STDOUT|USER /w/out|ann
          sacct -no jobid;                       101 103
          sacct -no jobid -S now-2d -N n2;       101
          sacct -no jobid -S 2019-01-01 -I 2-4;  101 104
          sacct -no jobid -k 10;                 103
          sacct -no jobid -C avx;                103
          sacct -no jobid -j 101 -u bob;         ''
          sacct -no jobid -j 104.batch;          104.batch
          sacct -no state,nodelist -D -j 104;    REQUEUED n2 FAILED n1
          sacct -no jobid -S 2020-01-01 -E 2020-01-01T10:30 -s R;   101 104
          sacct -no jobid -S 2020-01-01 -E 2020-01-01T10:30 -s F;   ''
          sacct -no elapsed -j 104 -T -S 2020-01-01T10:45;          00:15:00
          sacct -P -o cputime -o totalcpu -j104;            CPUTime|TotalCPU 02:00:00|30:00.500
          sacct -nP -o maxrss,reqmem --units=G -j104;       0.50G|2G
          sacct -np -o maxrss,reqmem --noconvert -j104;     524288K|2048M|
          sinfo -ho%t:%N;                        down*:n3 drain:n10 mix:n1 alloc:n2
          sinfo -ho%N:%C:%m;                     n[1-3,10]:4/3/8/15:4000+
          sinfo -ho%N:%c -e -Sc;                 n2:3 n[1,3,10]:4
          sinfo -ho%N -d;                        n3
          sinfo -ho%N -t mixed,drained;          n[1,10]
          sinfo -ho%N:%E -R;                     n3:Not responding n10:blocked
          sinfo -hs -p mosey;                    mosey* up infinite 2/0/2/4 n[1-3,10]
          sinfo -h -O gres,gresused -p ssd;      gpu:2 gpu:1
          scontrol show hostlist n3,n1,n2,a,b09,b10;        n[3,1-2],a,b[09-10]
          """)
  void selectsAndFormatsRows(String command, String expected) {
    assertThat(words(command)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          squeue -t runing;        Invalid job state specified: runing
          squeue -o %-20i;         invalid format specification
          squeue -O nam;           did you mean Name?
          squeue -S colour;        unknown field
          squeue -j 999;           Invalid job id specified
          squeue -j 104;           Invalid job id specified
          squeue -j 102_9-1;       Invalid job id
          sacct -o JobID,Colour;   Invalid field requested: "Colour"
          sacct -s done;           Invalid job state
          sacct --units=X;         expected K, M, G, T or P
          sinfo -t idel;           invalid node state
          sinfo -o %j;             unknown field
          scontrol show node n7;   Node n7 not found
          """)
  void rejectsInvalidInputBeforePrinting(String command, String message) {
    CliResult result = cli.run(command);
    assertThat(result.status()).isNotZero();
    assertThat(result.out()).isEmpty();
    assertThat(result.err()).contains(message);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "squeue -j 500",
        "squeue -u cy",
        "sacct -j 500",
        "sacct -u cy",
        "scancel -u cy",
        "scancel -t PD 500",
        "scontrol show job 500",
        "scontrol update job=500 nice=1",
        "seff 500"
      })
  void unreachableHomeIsNeitherSuccessNorUnknownJob(String command) {
    String page = "{\"items\":[],\"incomplete\":[\"n3\"]}";
    node.on("GET /jobs?ids=500&*", page).on("GET /jobs?scope=cluster&user=cy&*", page);
    CliResult result = cli.run(command);
    assertThat(result.status()).isEqualTo(Failure.UNREACHED);
    assertThat(result.err()).contains("n3 is unreachable").doesNotContain("Invalid");
  }

  @ParameterizedTest
  @ValueSource(strings = {"squeue -u cy", "sacct -j 500", "scancel -u cy"})
  void oversizedJobIsNotReportedAsUnreachableHome(String command) {
    String page = "{\"items\":[],\"incomplete\":[\"n3\"],\"oversized\":[\"n3\"]}";
    node.on("GET /jobs?ids=500&*", page).on("GET /jobs?scope=cluster&user=cy&*", page);
    CliResult result = cli.run(command);
    assertThat(result.status()).isNotZero();
    assertThat(result.err()).contains("too large").doesNotContain("unreachable", "Invalid");
  }

  @Test
  void unreachableNodeWithoutJobsDoesNotStopWorkflows() {
    node.on(
        "GET /jobs?scope=cluster&user=cy&*",
        "{\"items\":[],\"incomplete\":[\"n3\"],\"idle\":[\"n3\"]}");
    assertThat(words("squeue -h -u cy")).isEmpty();
    assertThat(cli.run("squeue -h -u cy").err()).contains("n3 is unreachable");
  }

  @Test
  void squeueDoesNotFetchFinishedTasks() {
    words("squeue");
    assertThat(node.requests())
        .extracting(request -> request.line())
        .containsExactly(
            "GET /jobs?scope=cluster&limit=500",
            "GET /returning",
            "GET /jobs/n1.2/elements",
            "GET /jobs?ids=n1.2.1%2Cn1.2.2&limit=500");
  }

  @Test
  void tasksCancelledWhilePendingShareOneRow() {
    node.on(
        "GET /jobs?ids=105&*",
        page(job(5, "cancelled", "'array':'1-1000000','tasks':{'cancelled':1000000}")));

    for (int first : List.of(1, 101)) {
      node.on(
          "GET /jobs?ids=n1.5.*",
          page(
              IntStream.range(first, first + 100)
                  .mapToObj(SlurmListingsTest::cancelledTask)
                  .toArray(String[]::new)));
    }
    assertThat(words("sacct -nP -j 105 -o jobid,state"))
        .isEqualTo("105_1|CANCELLED 105_[2-1000000]|CANCELLED");
    assertThat(node.requests()).hasSize(3);
  }

  private static String cancelledTask(int index) {
    String start = index == 1 ? "'started':'2020-01-01T10:00:00Z'," : "";
    return job(5, "cancelled", start + "'ended':'2020-01-01T11:00:00Z','task':" + index);
  }

  @Test
  void exclusiveJobHoldsAllCoresOfItsHost() {
    node.on("GET /jobs?ids=105&*", page(job(5, "running", "'exclusive':true,'host':'n1'")));
    assertThat(words("squeue -h -j 105 -o %C")).isEqualTo("4");
  }

  @Test
  void variablesSupplyDefaults() {
    cli.withEnv("SQUEUE_FORMAT", "%j %V")
        .withEnv("SQUEUE_ACCOUNT", "lab")
        .withEnv("SLURM_TIME_FORMAT", "%d.%m. %R");
    assertThat(words("squeue -h")).isEqualTo("longrunningname 01.01. 09:00");
    assertThat(words("squeue -h -O jobid")).isEqualTo("101");
    assertThat(words("squeue -h -l")).isEqualTo("101 mosey longrunn ann RUNNING 1:03 1:30:00 1 n2");
  }

  @Test
  void everyFieldHasAValue() {
    assertThat(words("squeue -O " + String.join(",", QueueFields.TABLE.names()))).isNotEmpty();
    assertThat(words("sinfo -O " + String.join(",", NodeFields.TABLE.names()))).isNotEmpty();
    assertThat(words("sacct -o all")).startsWith("Account AdminComment");
    assertThat(words("squeue -o %all")).startsWith("ACCOUNT|TRES_PER_NODE|MIN_CPUS|");
  }

  @Test
  void sacctAlignsColumnsAsSlurmDoes() {
    assertThat(cli.run("sacct -j 101 -o jobid%6,jobname%-5,user,nodelist").out())
        .isEqualTo(
            """
             JobID JobNa      User        NodeList\s
            ------ ----- --------- ---------------\s
               101 long+       ann              n2\s
            """);
  }

  @Test
  void scontrolShowsFilesAndDependencies() {
    assertThat(words("scontrol show job=101"))
        .contains("TimeLimit=01:30:00", "StdErr=/w/out StdIn=/dev/null StdOut=/w/out");
    assertThat(words("scontrol show jobid 103"))
        .contains("Reason=BeginTime Dependency=afterok:101(unfulfilled)");
  }

  @Test
  void seffComparesUsageWithRequest() {
    assertThat(words("seff 104"))
        .contains(
            "State: FAILED (exit code 3)",
            "CPU Efficiency: 25.01% of 02:00:00 core-walltime",
            "Memory Utilized: 512.00 MB Memory Efficiency: 25.00% of 2.00 GB");
  }

  @Test
  void showsSharesAndLimits() {
    node.on(
        "GET /shares",
        page("{'user':'bob','used_seconds':90.5,'share':1,'limits':{'running':4,'cores':8}}"));
    assertThat(words("sshare -anP -o user,rawusage,fairshare"))
        .isEqualTo("ann|0|1.000000 bob|90|0.500000");
    assertThat(words("sacctmgr -nP show assoc where user=bob format=user,maxjobs,grptres"))
        .isEqualTo("bob|4|cpu=8");
  }
}
