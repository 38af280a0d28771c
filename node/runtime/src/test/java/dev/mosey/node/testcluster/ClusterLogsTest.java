package dev.mosey.node.testcluster;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * If the extension misses a cluster, a failing test prints no logs and also breaks the following
 * tests.
 */
@ExtendWith(ClusterLogs.class)
final class ClusterLogsTest {
  private static TestCluster shared;

  @BeforeAll
  static void open() {
    shared = TestCluster.of("alpha");
  }

  @Test
  void aClassHasTheClustersOfAllItsThreads() {
    TestCluster own = TestCluster.of("beta");
    assertThat(TestCluster.open()).containsExactly(shared, own);
  }
}
