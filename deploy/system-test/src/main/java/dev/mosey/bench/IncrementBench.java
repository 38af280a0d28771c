package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;

/** Measures periodic checkpoints of a program that changes 5% of its pages between them. */
final class IncrementBench {
  /** A Perl program that changes random pages whenever a checkpoint has stopped its child. */
  private static final String PROGRAM =
      """
      fork or exec "sleep", "infinity";
      my $pages = 256 * shift; my $m = "x"; $m x= $pages << 12; my $round = 0;
      $SIG{CHLD} = sub {
        $round++;
        for (0 .. $pages - 1) { substr($m, $_ << 12, 8) = pack("Q", $round) if rand() < 0.05 }
      };
      sleep 1 while 1;
      """;

  private IncrementBench() {}

  static BenchResult run(BenchCluster cluster, boolean quick) {
    int mebibytes = quick ? 32 : 512;
    int samples = quick ? 1 : 10;
    String id =
        cluster
            .shell
            .run(
                "mosq",
                "submit",
                "--move",
                "transparent",
                "--on",
                "beta",
                "-A",
                "3s",
                "--",
                "perl",
                "-e",
                PROGRAM,
                Integer.toString(mebibytes))
            .strip();
    JsonNode checkpoint = awaitNext(cluster, id, "");
    // The first checkpoint can precede the allocation.
    checkpoint = awaitNext(cluster, id, checkpoint.path("taken").asText());
    Measurements percentages = new Measurements();
    for (int i = 0; i < samples; i++) {
      checkpoint = awaitNext(cluster, id, checkpoint.path("taken").asText());
      percentages.add(100.0 * checkpoint.path("bytes").asLong() / ((long) mebibytes << 20));
    }
    cluster.shell.run("mosq", "cancel", id);
    return new BenchResult(
        "live",
        "checkpoint after 5% has changed / memory, p50",
        percentages.median(),
        "%",
        "< 10",
        samples);
  }

  private static JsonNode awaitNext(BenchCluster cluster, String id, String previous) {
    cluster.await(
        "a checkpoint", () -> !checkpointOf(cluster, id).path("taken").asText().equals(previous));
    return checkpointOf(cluster, id);
  }

  private static JsonNode checkpointOf(BenchCluster cluster, String id) {
    return cluster.get("alpha", "jobs/" + id).path("checkpoint");
  }
}
