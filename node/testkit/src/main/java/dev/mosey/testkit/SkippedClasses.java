package dev.mosey.testkit;

import java.lang.reflect.Method;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.opentest4j.TestAbortedException;

/**
 * Reports each test of a class as skipped if an assumption fails in {@code @BeforeAll}. Surefire
 * would report no tests at all. JUnit loads this extension for every class.
 */
public final class SkippedClasses implements InvocationInterceptor, ExecutionCondition {
  private static final String REASON = "reason";

  @Override
  public void interceptBeforeAllMethod(
      Invocation<@Nullable Void> invocation,
      ReflectiveInvocationContext<Method> method,
      ExtensionContext context)
      throws Throwable {
    if (store(context).get(REASON) != null) {
      invocation.skip();
      return;
    }
    try {
      invocation.proceed();
    } catch (TestAbortedException e) {
      store(context).put(REASON, String.valueOf(e.getMessage()));
    }
  }

  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    String reason = store(context).get(REASON, String.class);
    return reason == null
        ? ConditionEvaluationResult.enabled("no assumption has failed")
        : ConditionEvaluationResult.disabled(reason);
  }

  private static ExtensionContext.Store store(ExtensionContext context) {
    return context.getStore(ExtensionContext.Namespace.create(SkippedClasses.class));
  }
}
