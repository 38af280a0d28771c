package dev.mosey.node.testcluster;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * If the extension misses a cluster, a failing test prints no logs and also breaks the following
 * tests.
 */
@ExtendWith(ClusterExtension.class)
final class ClusterExtensionTest {
  private static TestCluster sharedCluster;

  @BeforeAll
  static void open() {
    sharedCluster = TestCluster.of("alpha");
  }

  @Test
  void tracksClustersOpenedByAllThreadsOfTestClass() {
    TestCluster localCluster = TestCluster.of("beta");
    assertThat(TestCluster.openClusters()).containsExactly(sharedCluster, localCluster);
  }
}
