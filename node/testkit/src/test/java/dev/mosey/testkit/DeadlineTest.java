package dev.mosey.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceLoader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.Extension;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.io.TempDir;
import org.opentest4j.TestAbortedException;

class DeadlineTest {
  private static final class Inner {}

  private final Deadline deadline = new Deadline();
  @TempDir Path directory;

  private ExtensionContext contextWithDeadlineIn(long millis) {
    Map<String, Object> parameters =
        Map.of(
            "mosey.deadline",
            System.currentTimeMillis() + millis,
            "mosey.deadline.log",
            directory.resolve("log"));
    InvocationHandler handler =
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "getTestClass" -> Optional.of(Inner.class);
              case "getConfigurationParameter" ->
                  Optional.of(parameters.get((String) arguments[0]));
              default -> InvocationHandler.invokeDefault(proxy, method, arguments);
            };
    return (ExtensionContext)
        Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {ExtensionContext.class}, handler);
  }

  @Test
  void testsStartBeforeDeadline() {
    ExtensionContext context = contextWithDeadlineIn(3_600_000);
    assertThat(deadline.evaluateExecutionCondition(context).isDisabled()).isFalse();
    deadline.beforeAll(context);
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void laterTestsAreLeftOutAndLoggedUnderOuterClass() {
    ExtensionContext context = contextWithDeadlineIn(-1);
    assertThat(deadline.evaluateExecutionCondition(context).isDisabled()).isTrue();
    assertThat(directory.resolve("log")).hasContent(DeadlineTest.class.getName());
    assertThatThrownBy(() -> deadline.beforeAll(context)).isInstanceOf(TestAbortedException.class);
  }

  @Test
  void isRegisteredAfterClassLimit() {
    assertThat(ServiceLoader.load(Extension.class))
        .map(extension -> extension.getClass().getSimpleName())
        .containsSubsequence("ClassLimit", "Deadline");
  }
}
