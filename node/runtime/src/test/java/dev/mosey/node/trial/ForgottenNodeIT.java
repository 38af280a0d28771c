package dev.mosey.node.trial;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.JobRequestBuilder;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestNode;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests {@code mosctl forget} for a node that is permanently gone. */
@ExtendWith(ClusterExtension.class)
final class ForgottenNodeIT {

  @Test
  void clusterStartsWithoutForgottenNodeAndAcceptsReplacement() throws IOException {
    try (TestCluster cluster = TestCluster.of("alpha", "beta", "gamma").start()) {
      cluster.awaitUp(3);
      TestNode alpha = cluster.node("alpha");
      TestNode beta = cluster.node("beta");
      TestNode gamma = cluster.node("gamma");
      assertThat(runJobOn(beta, alpha)).isEqualTo("done");
      assertThat(runJobOn(gamma, alpha)).isEqualTo("done");

      gamma.terminate();
      alpha.terminate();
      assertThat(gamma.awaitExit()).isZero();
      assertThat(alpha.awaitExit()).isZero();
      beta.awaitMembers(Set.of("beta"));
      beta.jobs().controlNode("alpha", "forget");
      beta.jobs().controlNode("gamma", "forget");
      beta.restart().awaitUp();

      // Simulate a lost disk: alpha rejoins as a new machine.
      Files.move(alpha.directory().resolve("data"), alpha.directory().resolve("lost"));
      alpha.argument("--seed", beta.address()).start();
      beta.awaitMembers(Set.of("alpha", "beta"));
      alpha.awaitUp();
      assertThat(runJobOn(beta, alpha)).isEqualTo("done");

      // gamma was down when alpha was forgotten, and learns of that from the cluster record.
      gamma.argument("--seed", beta.address()).start();
      cluster.awaitUp(3);
      assertThat(runJobOn(gamma, alpha)).isEqualTo("done");
    }
  }

  private static String runJobOn(TestNode host, TestNode home) {
    String id = home.jobs().submit(JobRequestBuilder.command("true").on(host.name()));
    return home.jobs().awaitFinished(id).path("state").asText();
  }
}
