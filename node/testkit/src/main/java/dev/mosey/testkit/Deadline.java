package dev.mosey.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/**
 * Lets no test start after the time in the parameter {@code mosey.deadline}, in milliseconds since
 * the epoch. It appends the affected classes to the file {@code mosey.deadline.log}, from which
 * {@code .ci/run} lists them. JUnit loads this extension for every class.
 */
@NullMarked
public final class Deadline implements ExecutionCondition, BeforeAllCallback {
  private static final String REASON = "left out, because the time is up";

  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    return leavesOut(context)
        ? ConditionEvaluationResult.disabled(REASON)
        : ConditionEvaluationResult.enabled("there is time left");
  }

  /** Checks again, because {@link ClassLimit}, which is registered earlier, makes classes wait. */
  @Override
  public void beforeAll(ExtensionContext context) {
    if (leavesOut(context)) {
      throw new TestAbortedException(REASON);
    }
  }

  private static boolean leavesOut(ExtensionContext context) {
    long deadlineMillis =
        context.getConfigurationParameter("mosey.deadline", Long::valueOf).orElse(Long.MAX_VALUE);
    if (System.currentTimeMillis() < deadlineMillis || context.getTestClass().isEmpty()) {
      return false;
    }
    Path log = context.getConfigurationParameter("mosey.deadline.log", Path::of).orElseThrow();
    String line = context.getRequiredTestClass().getNestHost().getName() + "\n";
    try {
      Files.writeString(log, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return true;
  }
}
