package dev.mosey.tools.slurm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.ToolTestBase;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;

/** A fake cluster with jobs in every state, for the tests of the Slurm listings and controls. */
abstract class SlurmQueueFixture extends ToolTestBase {
  static final String RUNNING =
      job(
          1,
          "running",
          "'name':'longrunningname','host':'n2','started':'2020-01-01T10:00:00Z',"
              + "'run_seconds':63,'time_limit_seconds':5400,'resources':{'cores':2,"
              + "'memory_mb':1536},'stdout_file':'/w/out','slurm':{'account':'lab',"
              + "'qos':'high','wckey':'k','reservation':'res'}");
  static final String ARRAY =
      job(
          2,
          "running",
          "'name':'sweep','array':'1-1000000%2','tasks':{'done':999994,'running':2,'waiting':4}");
  static final String DELAYED =
      job(
          3,
          "waiting",
          "'name':'later','cause':'begin_time','begin':'2100-01-01T00:00:00Z',"
              + "'time_limit_seconds':600,'partition':'ssd,mosey','resources':{'gpu':1},"
              + "'slurm':{'constraint':'avx'},'dependencies':[{'kind':'ok','id':'n1.1'},"
              + "{'kind':'any','id':'n1.4','met':true}]");
  static final String FAILED =
      job(
          4,
          "failed",
          "'name':'old','host':'n1','started':'2020-01-01T10:00:00Z',"
              + "'ended':'2020-01-01T11:00:00Z','exit':{'code':3},'cpu_seconds':1800.5,"
              + "'rss_bytes':536870912,'resources':{'cores':2,'memory_mb':2048},"
              + "'attempts':[{'host':'n2','started':'2020-01-01T09:10:00Z',"
              + "'ended':'2020-01-01T09:20:00Z'}]");

  @BeforeEach
  final void stubCluster() {
    cli.withEnv("USER", "ann");
    for (String user : List.of("", "&user=ann", "&user=bob", "&mine=true")) {
      node.on("GET /jobs?scope=cluster" + user + "&limit*", page(RUNNING, ARRAY, DELAYED));
      node.on("GET /jobs?scope=cluster" + user + "&ended*", page(RUNNING, DELAYED, FAILED));
    }
    List<String> jobs = List.of(RUNNING, ARRAY, DELAYED, FAILED);
    for (int i = 1; i <= jobs.size(); i++) {
      node.on("GET /jobs?ids=10" + i + "&*", page(jobs.get(i - 1)));
      node.on("GET /jobs?ids=n1." + i + "&*", page(jobs.get(i - 1)));
    }
    node.on("GET /jobs?ids=9*", page());
    node.on(
        "GET /jobs/n1.2/elements",
        page(
            "{'tasks':'1-2','state':'running'}",
            "{'tasks':'3-6','state':'waiting'}",
            "{'tasks':'7-1000000','state':'done'}"));
    node.on("GET /jobs?ids=n1.2.1%2Cn1.2.2&*", page(task(1), task(2)));
    node.on(
        "GET /nodes",
        page(
            "{'name':'n1','slots':4,'running':1,'memory_total_mb':8000}",
            "{'name':'n2','slots':3,'running':2,'memory_total_mb':4000,'labels':['ssd'],"
                + "'resources':{'gpu':2},'allocated':{'cores':3,'gpu':1}}",
            "{'name':'n10','slots':4,'mode':'blocked'}",
            "{'name':'n3','slots':4,'state':'away','away':'2020-01-01T10:00:00Z'}"));
    node.on("POST /*", "{\"moved\":true}");
  }

  static String job(int number, String state, String fields) {
    return ("{'id':'n1.%1$d','job':'n1.%1$d','job_number':10%1$d,'state':'%2$s',"
            + "'user':'ann','submitted':'2020-01-01T09:00:0%1$dZ',%3$s}")
        .formatted(number, state, fields);
  }

  private static String task(int index) {
    return ("{'id':'n1.2.%1$d','job':'n1.2','task':%1$d,'job_number':102,'number':20%1$d,"
            + "'name':'sweep','user':'ann','state':'running','host':'n%1$d'}")
        .formatted(index);
  }

  /** Builds a page from items that are written with single quotes. */
  static String page(String... items) {
    return ("{'items':[" + String.join(",", items) + "]}").replace('\'', '"');
  }

  /** Runs a command that must succeed, and returns its output with all whitespace normalized. */
  String words(String command) {
    CliResult result = cli.run(command);
    assertThat(result.status()).as(result.err()).isZero();
    return result.out().strip().replaceAll("\\s+", " ");
  }

  /** Returns the changes that were requested, each as its path and its body without quotes. */
  String posts() {
    return node.requests().stream()
        .filter(request -> request.line().startsWith("POST"))
        .map(request ->
            request.line().replaceFirst("POST /\\w+/", "")
                + request.body().replace("\"", "").replace("{}", ""))
        .collect(Collectors.joining(" "));
  }
}
