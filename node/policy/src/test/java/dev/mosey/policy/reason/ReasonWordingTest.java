package dev.mosey.policy.reason;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.JobFixtures;
import dev.mosey.policy.platform.Firewall;
import dev.mosey.policy.software.CopyStatus;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MemoryCopy;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Parameter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Renders every reason with sample arguments and compares the result with {@code reasons.txt}. This
 * is the one test of their wording; other tests assert codes.
 */
class ReasonWordingTest {
  private static final Path GOLDEN = Path.of("src/test/resources/wording/reasons.txt");
  private static final NodeName BETA = NodeName.of("beta");
  private static final JobId JOB = JobId.parse("alpha.3");
  private static final long TIME = 1_900_000_000_000L;
  private static final Blob BLOB = new Blob("ab".repeat(32), 1);

  private static final List<Class<?>> CATALOGS =
      List.of(
          ExitReasons.class,
          InterruptionReasons.class,
          PendingReasons.class,
          NodeReasons.class,
          JoinReasons.class);

  /** Sample arguments by parameter name, then by type. A factory is called once per sample. */
  private static final Map<Object, List<?>> SAMPLES =
      Map.ofEntries(
          Map.entry("usedMb", List.of(5324.8, 4097.2)),
          Map.entry("limitMb", List.of(4096.0)),
          Map.entry("processes", List.of(900)),
          Map.entry("patterns", List.of(List.of("result*.csv"), List.of("a*", "b"))),
          Map.entry("command", List.of("gzp", "./run")),
          Map.entry(
              "searchedHosts",
              List.of(
                  List.of(BETA),
                  List.of(NodeName.of("gamma"), BETA),
                  Collections.nCopies(12, BETA))),
          Map.entry("leaseMillis", List.of(10_000L, 1_500L)),
          Map.entry("jobsAhead", List.of(0, 1, 2)),
          Map.entry("slots", List.of(1, 8)),
          Map.entry("version", List.of(1)),
          Map.entry("resource", List.of("memory_mb", "cores", "gpu", "licence")),
          Map.entry("needed", List.of(2.0, 1.0)),
          Map.entry("address", List.of("10.0.0.2:17355")),
          Map.entry(double.class, List.of(1.0, 0.0)),
          Map.entry(int.class, List.of(2)),
          Map.entry(long.class, List.of(TIME)),
          Map.entry(boolean.class, List.of(true, false)),
          Map.entry(NodeName.class, List.of(BETA)),
          Map.entry(List.class, List.of(List.of(BETA, NodeName.of("gamma")), List.of(BETA))),
          Map.entry(Map.class, List.of(Map.of(), Map.of(BETA, NodeReasons.TASK_FAILED_THERE))),
          Map.entry(JobId.class, List.of(JOB)),
          Map.entry("limitMillis", List.of(1_500L, 1_800_000L, 7_200_000L)),
          Map.entry("task", List.of(JOB.process(7))),
          Map.entry(ProcessId.class, List.of(JOB.process(ProcessId.SINGLE))),
          Map.entry(Set.class, List.of(Set.of(), Set.of(BETA))),
          Map.entry(
              After.class,
              List.of(
                  new After(After.Kind.OK, JOB),
                  new After(After.Kind.START, JOB, 7),
                  new After(After.Kind.NOT_OK, JOB))),
          Map.entry(JobSpec.class, List.of(JobFixtures.job().spec())),
          Map.entry(
              CopyStatus.class,
              List.of(
                  new CopyStatus("alpha", "id", CopyStatus.State.COPYING, 40),
                  new CopyStatus("alpha", "id", CopyStatus.State.FAILED, 0))),
          Map.entry(Blob.class, List.of(BLOB)),
          Map.entry(MemoryCopy.class, List.of(new MemoryCopy("beta", 2, 3 << 20, 40 << 20))),
          Map.entry(Image.class, Arrays.asList(null, new Image(BLOB, "x", BETA, 0, 0, TIME))),
          Map.entry(Reason.class, List.of(new Reason(Cause.OTHER, "<reason>"))),
          Map.entry(Firewall.class, List.of(Firewall.values())),
          Map.entry(FrozenBy.class, List.of(FrozenBy.values())),
          Map.entry(RefusalCode.class, List.of(RefusalCode.values())),
          Map.entry(
              Exit.class,
              List.of(
                  Exit.code(3),
                  Exit.signal(9),
                  Exit.signal(15).withReason(ExitReasons.TIME_LIMIT))),
          Map.entry(
              KeptRoom.class,
              List.of(
                  new KeptRoom(JobId.parse("gamma.1"), 300_000, Resources.NONE, 0, 1),
                  new KeptRoom(JOB, 1, Resources.NONE, 0, KeptRoom.UNKNOWN),
                  new KeptRoom(JOB, 1, Resources.NONE, 0, 40_000))));

  @Test
  void matchesGoldenFile() throws Exception {
    StringBuilder text = new StringBuilder();
    for (Map.Entry<String, List<Reason>> entry : render().entrySet()) {
      text.append(entry.getKey()).append('\n');
      for (Reason reason : entry.getValue()) {
        text.append("  ").append(reason.cause().word()).append(": ").append(reason.text());
        text.append('\n');
      }
    }
    if (Boolean.getBoolean("mosey.wording.write")) {
      Files.writeString(GOLDEN, text);
    }
    assertThat(text.toString())
        .as("run with -Dmosey.wording.write=true and review the diff")
        .isEqualTo(Files.readString(GOLDEN));
  }

  @Test
  void recoversHostCausesFromTextWhenOlderHomeDropsCode() {
    assertThat(
            List.of(
                ExitReasons.TIME_LIMIT,
                ExitReasons.IDLE_LIMIT,
                ExitReasons.OUT_OF_MEMORY,
                ExitReasons.NOT_SAVED,
                ExitReasons.memoryLimit(30),
                ExitReasons.memoryLimit(200, 30),
                ExitReasons.processLimit(9, 8),
                ExitReasons.resultsNotStored("disk full"),
                ExitReasons.notExported("/home/ann/.netrc"),
                InterruptionReasons.LEASE_NOT_RENEWED,
                InterruptionReasons.HOST_SHUTDOWN,
                InterruptionReasons.DAEMON_RESTART,
                InterruptionReasons.frozen(FrozenBy.LOAD, BETA)))
        .allSatisfy(reason -> assertThat(Reason.ofLegacyText(reason.text())).isEqualTo(reason));
  }

  @Test
  void everyCauseHasText() throws Exception {
    assertThat(render().values().stream().flatMap(List::stream).map(Reason::cause))
        .contains(Cause.values());
  }

  private static Map<String, List<Reason>> render() throws ReflectiveOperationException {
    Map<String, List<Reason>> reasons = new TreeMap<>();
    for (Class<?> catalog : CATALOGS) {
      for (Field field : catalog.getFields()) {
        reasons.put(name(field), List.of((Reason) field.get(null)));
      }
      for (Method method : catalog.getDeclaredMethods()) {
        if (Modifier.isPublic(method.getModifiers()) && method.getReturnType() == Reason.class) {
          reasons.put(name(method) + "/" + method.getParameterCount(), call(method));
        }
      }
    }
    return reasons;
  }

  private static String name(Member member) {
    return member.getDeclaringClass().getSimpleName() + "." + member.getName();
  }

  private static List<Reason> call(Method factory) throws ReflectiveOperationException {
    List<List<?>> samples =
        Stream.of(factory.getParameters()).<List<?>>map(ReasonWordingTest::samples).toList();
    int calls = samples.stream().mapToInt(List::size).max().orElseThrow();
    List<Reason> reasons = new ArrayList<>();
    for (int call = 0; call < calls; call++) {
      int index = call;
      Object[] arguments =
          samples.stream().map(values -> values.get(index % values.size())).toArray();
      reasons.add((Reason) factory.invoke(null, arguments));
    }
    return reasons;
  }

  private static List<?> samples(Parameter parameter) {
    List<?> sampleText = List.of("<" + parameter.getName() + ">");
    return SAMPLES.getOrDefault(
        parameter.getName(), SAMPLES.getOrDefault(parameter.getType(), sampleText));
  }
}
