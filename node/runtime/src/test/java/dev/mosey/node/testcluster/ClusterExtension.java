package dev.mosey.node.testcluster;

import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A JUnit extension for tests that use a {@link TestCluster}. When a test fails, prints the node
 * logs and resets the shared clusters for the next test. Closes all remaining clusters after the
 * last test.
 */
public final class ClusterExtension
    implements BeforeAllCallback, AfterTestExecutionCallback, AfterAllCallback {
  @Override
  public void beforeAll(ExtensionContext context) {
    TestCluster.setOwner(context.getRequiredTestClass());
  }

  @Override
  public void afterTestExecution(ExtensionContext context) {
    if (context.getExecutionException().isPresent()) {
      System.err.println(context.getDisplayName() + " failed; node logs:");
      System.err.println(TestCluster.logs());
      try {
        TestCluster.resetAll();
      } catch (RuntimeException | AssertionError e) {
        System.err.println("cannot reset the cluster for the next tests: " + e.getMessage());
      }
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    TestCluster.closeAll();
    TestCluster.setOwner(null);
  }
}
