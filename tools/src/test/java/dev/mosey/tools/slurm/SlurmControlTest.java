package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks which requests scancel and scontrol send. */
class SlurmControlTest extends SlurmQueueFixture {
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          --state=PENDING 102;  n1.2/cancel{waiting_only:true}
          -t PD 102_[2-4];      n1.2.2-4/cancel{waiting_only:true}
          -t PD -u ann;         n1.2/cancel{waiting_only:true} n1.3/cancel{waiting_only:true}
          -t R 102;             n1.2.1/cancel n1.2.2/cancel
          -t PD 101;            ''
          -t CD --me;           ''
          -w n2;                n1.1/cancel n1.2.2/cancel
          -w n1 102;            n1.2.1/cancel
          -A lab;               n1.1/cancel
          -q high;              n1.1/cancel
          -R res;               n1.1/cancel
          --wckey=k;            n1.1/cancel
          -p ssd;               n1.3/cancel
          -n other 101;         ''
          -u bob 101;           ''
          --user=;              ''
          --name=;              ''
          --me;                 n1.3/cancel n1.1/cancel n1.2/cancel
          102_[1-3:2];          102.1/cancel 102.3/cancel
          n1.2.3-4;             n1.2.3-4/cancel
          2804355691.3;         2804355691.3/cancel
          2804355691.3-4;       2804355691.3-4/cancel
          2804355691_3.0;       2804355691.3/signal{signal:9,target:steps,step:0}
          999999999.3;          999999999/signal{signal:9,target:steps,step:3}
          -s KILL 101;          101/cancel
          -s USR1 101;          101/signal{signal:10,target:steps}
          -b -s USR1 101;       101/signal{signal:10,target:batch}
          -s USR1 101.batch;    101/signal{signal:10,target:batch}
          -b -f -s USR1 101;    101/signal{signal:10}
          -s USR1 -n later;     ''
          102_1.0;              102.1/signal{signal:9,target:steps,step:0}
          """)
  void scancelActsOnExactlyTheSelectedTasks(String arguments, String expected) {
    words("scancel " + arguments);
    assertThat(posts()).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          scancel -t runing 101;                    Invalid job state specified: runing
          scancel -w n7;                            Invalid node name n7
          scancel 101 abc;                          Invalid job id: abc
          scancel --me ,;                           No job identification provided
          scancel -M other --me;                    jobs of this cluster
          scancel -t PD 999;                        999: Invalid job id specified
          scontrol hold 102.3;                      is a job step
          scontrol update job=103 Colour=red;       not a supported job setting
          scontrol update job=103 Priority=100;     low values first
          scontrol update job=103 NumCPUs=0;        at least 1
          scontrol update job=103 TimeLimit-=10;    leaves no time
          scontrol update job=103;                  no changes specified
          scontrol update node=n1 state=down;       not a supported node state
          sacctmgr add user bob;                    not a supported subcommand
          """)
  void changesNothingForInvalidInput(String command, String message) {
    CliResult result = cli.run(command);
    assertThat(result.status()).isNotZero();
    assertThat(result.err()).contains(message);
    assertThat(posts()).isEmpty();
  }

  @Test
  void shortNumberIsAnUnknownJob() {
    node.on("POST /jobs/12345/cancel", 400, "{\"code\":\"bad_request\"}");
    node.on("POST /jobs/12345/hold", 400, "{\"code\":\"bad_request\"}");
    assertThat(cli.run("scancel 12345").err()).contains("Invalid job id specified");
    assertThat(cli.run("scontrol hold 12345").err()).contains("Invalid job id specified");
  }

  @Test
  void scancelPassesOnWarnings() {
    node.on("POST /jobs/101/signal", "{\"warning\":\"n2 is too old\"}");
    assertThat(cli.run("scancel -s USR1 101").err()).contains("n2 is too old");
  }

  @Test
  void scancelAsksAndTakesEndOfInputAsNo() {
    cli.withStdin("n\nwhat\ny\n");
    assertThat(words("scancel -i 102"))
        .startsWith("Cancel job_id=102_[3-6%2] name=sweep partition=mosey [y/n]?");
    assertThat(posts()).isEqualTo("n1.2.1/cancel");
  }

  @Test
  void scancelSparesFrozenTasksWhenCancellingPendingOnes() {
    node.on(
        "GET /jobs?ids=105&*",
        page(job(5, "waiting", "'array':'1-3','tasks':{'frozen':1,'waiting':2}")));
    node.on(
        "GET /jobs/n1.5/elements",
        page("{'tasks':'1','state':'frozen'}", "{'tasks':'2-3','state':'waiting'}"));
    cli.withEnv("SCANCEL_STATE", "PENDING");
    words("scancel 105");
    assertThat(posts()).isEqualTo("n1.5.2-3/cancel{waiting_only:true}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          TimeLimit=1:00:00;              time_limit_seconds:3600
          timelimit+=5;                   time_limit_seconds:900
          TimeLimit=UNLIMITED;            time_limit_seconds:0
          Name=x Comment=a=b;             name:x,slurm:{comment:a=b}
          NumCPUs=4 MinMemoryCPU=1G; slurm:{mem_per_cpu_mb:1024},resources:{cores:4,memory_mb:4096}
          CPUsPerTask=2;                  slurm:{cpus_per_task:2},resources:{cores:2}
          Gres=;                          gpu_type:,resources:{gpu:0}
          Gres=gpu:a100:2;                gpu_type:a100,resources:{gpu:2}
          Partition=ssd;                  where:[ssd,avx],where_any:[],slurm:{partition:ssd}
          ExcNodeList=n[1-2] NodeList=;   not:[n1,n2],on:[]
          StartTime=now Nice=10;          begin:+0,priority:60
          ArrayTaskThrottle=3;            max_running:3
          """)
  void scontrolTranslatesUpdates(String settings, String expected) {
    words("scontrol update JobId=103 " + settings);
    assertThat(posts()).isEqualTo("103/update{" + expected + "}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          update job 103 Priority=0;             103/hold
          HOLD Name=later;                       n1.3/hold
          release JobId=102_[3-4];               102.3-4/release
          suspend 101;                           n1.1/migrate{target:freeze,wait:true}
          update NodeName=n[1-2] State=DRAIN;    n1/block n2/block
          """)
  void scontrolSendsActions(String arguments, String expected) {
    words("scontrol " + arguments);
    assertThat(posts()).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "scontrol show node %s",
    "squeue -o %%i -w %s",
    "sinfo -n %s",
    "sacct -S 2020-01-01 -N %s",
    "scancel -w %s",
    "scontrol update node=%s state=drain",
    "scontrol update job=103 NodeList=%s",
    "scontrol update job=103 ExcNodeList=%s"
  })
  void jobsNodeListNamesItsNode(String command) {
    cli.withEnv("SLURMD_NODENAME", "n2").withEnv("SLURM_JOB_NODELIST", "PC2.lab");
    String output = words(command.formatted("n2"));
    String changes = posts();
    assertThat(words(command.formatted("PC2.lab"))).isEqualTo(output);
    assertThat(posts()).isEqualTo((changes + " " + changes).strip());
  }

  @Test
  void nodeNameTakesPrecedenceOverHostName() {
    cli.withEnv("SLURMD_NODENAME", "n2").withEnv("SLURM_JOB_NODELIST", "n1");
    assertThat(words("scontrol show node n1")).startsWith("NodeName=n1 ");
  }

  @ParameterizedTest
  @CsvSource({"sinfo -n", "sacct -N"})
  void listingsReportUnknownNodes(String command) {
    CliResult result = cli.run(command + " a,n1,b");
    assertThat(result.status()).isZero();
    assertThat(result.err()).contains("no current node is named a,b;");
  }

  @Test
  void messagesNameJobsByNumber() {
    node.on("GET /jobs/n1.2", "{\"number\":102}");
    node.on("POST /jobs/103/hold", "{\"warning\":\"n1.2.3 waits for n1.2, /a/n1.2 and v1.5\"}");
    assertThat(cli.run("scontrol hold 103").err())
        .contains("102_3 waits for 102, /a/n1.2 and v1.5");
  }

  @Test
  void updatePassesOnWarnings() {
    node.on("POST /jobs/103/update", "{\"warning\":\"n2 is too old\"}");
    assertThat(cli.run("scontrol update job=103 Name=b").err()).contains("n2 is too old");
  }
}
