package dev.mosey.deploy;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaCodeUnitAccess;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Follows the calls that Mosey's code makes on one thread, for {@link ArchitectureTest}. A call
 * reaches every override of its target. Lambdas and method references count as calls of the method
 * that contains them, unless that method passes work to another thread.
 */
final class CallGraph {
  private static final Pattern PASSES_WORK =
      Pattern.compile(
          "java\\.util\\.concurrent\\.\\w+\\.(execute|submit|schedule\\w*|\\w+Async)\\(.*"
              + "|java\\.lang\\.Thread.*Runnable.*"
              + "|dev\\.mosey\\..*(readAfterWrites|prepareInBackground)\\(.*"
              + "|dev\\.mosey\\..*DirectorySize\\.<init>\\(.*");

  private CallGraph() {}

  /**
   * Returns a shortest call chain to each forbidden call that the roots can reach.
   *
   * @param isExempt selects the methods that are not entered
   */
  static Set<String> findChains(
      Collection<? extends JavaCodeUnit> roots,
      Predicate<JavaCodeUnit> isExempt,
      Predicate<JavaAccess<?>> isForbidden) {
    Map<JavaCodeUnit, String> chains = new HashMap<>();
    roots.forEach(root -> chains.put(root, nameOf(root)));
    Set<String> findings = new TreeSet<>();
    for (Deque<JavaCodeUnit> queue = new ArrayDeque<>(roots); !queue.isEmpty(); ) {
      JavaCodeUnit caller = queue.remove();
      if (isExempt.test(caller)) {
        continue;
      }
      for (JavaCodeUnitAccess<?> call : callsOnSameThread(caller)) {
        String chain = chains.get(caller) + " > ";
        if (isForbidden.test(call)) {
          findings.add(chain + call.getTargetOwner().getSimpleName() + "." + call.getName());
        } else if (call.getTargetOwner().getName().startsWith("dev.mosey.")) {
          for (JavaCodeUnit callee : implementations(call)) {
            if (chains.putIfAbsent(callee, chain + nameOf(callee)) == null) {
              queue.add(callee);
            }
          }
        }
      }
    }
    return findings;
  }

  /** Returns a name such as {@code Scheduler.handle}. */
  static String nameOf(JavaCodeUnit method) {
    return method.getOwner().getSimpleName() + "." + method.getName();
  }

  private static List<JavaCodeUnitAccess<?>> callsOnSameThread(JavaCodeUnit method) {
    List<JavaCodeUnitAccess<?>> calls = new ArrayList<>(method.getCallsFromSelf());
    if (calls.stream()
        .anyMatch(call -> PASSES_WORK.matcher(call.getTarget().getFullName()).matches())) {
      calls.removeIf(JavaAccess::isDeclaredInLambda);
    } else {
      calls.addAll(method.getCodeUnitReferencesFromSelf());
    }
    return calls;
  }

  private static List<JavaCodeUnit> implementations(JavaCodeUnitAccess<?> call) {
    List<JavaCodeUnit> methods = new ArrayList<>();
    call.getTarget().resolveMember().ifPresent(methods::add);
    String[] parameters =
        call.getTarget().getRawParameterTypes().stream()
            .map(JavaClass::getName)
            .toArray(String[]::new);
    for (JavaClass subclass : call.getTargetOwner().getAllSubclasses()) {
      subclass.tryGetMethod(call.getName(), parameters).ifPresent(methods::add);
    }
    return methods;
  }
}
