package dev.mosey.tools;

import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Base class for tests that run commands against a fake node. */
public abstract class ToolTestBase {
  @TempDir protected Path directory;
  protected final FakeNode node = new FakeNode();
  protected CliRunner cli;

  @BeforeEach
  final void createCli() {
    cli = new CliRunner(directory).withNode(node);
  }

  @AfterEach
  final void stop() {
    node.close();
  }
}
