package dev.mosey.node.boot;

import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.host.HostEffect;
import dev.mosey.protocol.wire.Report;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Halts the daemon just before a chosen protocol step to simulate a power failure: nothing is
 * closed and no peer is notified. Used by fault-injection tests.
 */
final class CrashInjector implements Consumer<Object> {
  /** The exit status of a process killed by SIGKILL. */
  static final int EXIT_STATUS = 137;

  /** Effect names of earlier releases, which the {@code halt-at} setting still accepts. */
  private static final Map<String, Class<? extends HostEffect>> ALIASES =
      Map.of(
          "StartBody", HostEffect.StartWorkload.class,
          "PauseBody", HostEffect.PauseWorkload.class,
          "SaveBody", HostEffect.CheckpointWorkload.class,
          "RestBody", HostEffect.SuspendWorkload.class,
          "ResumeBody", HostEffect.ResumeWorkload.class,
          "StopBody", HostEffect.StopWorkload.class,
          "KillBody", HostEffect.KillWorkload.class,
          "SignalBody", HostEffect.SignalWorkload.class,
          "MoveOver", HostEffect.MigrationFinished.class);

  private final String effectName;
  private final AtomicInteger remaining;
  private final Runnable halt;

  /**
   * Creates an injector that halts the JVM with {@link #EXIT_STATUS}.
   *
   * @param effectName the simple class name of the effect to crash before; empty to never crash
   * @param occurrence the occurrence of that effect to crash before, starting at 1
   */
  CrashInjector(String effectName, int occurrence) {
    this(effectName, occurrence, () -> Runtime.getRuntime().halt(EXIT_STATUS));
  }

  CrashInjector(String effectName, int occurrence, Runnable halt) {
    Class<?> aliased = ALIASES.get(effectName);
    this.effectName = aliased == null ? effectName : aliased.getSimpleName();
    this.remaining = new AtomicInteger(occurrence);
    this.halt = halt;
  }

  @Override
  public void accept(Object effect) {
    if (!effectName.isEmpty()
        && names(effect).anyMatch(effectName::equals)
        && remaining.decrementAndGet() == 0) {
      halt.run();
    }
  }

  /** A step is also known by the message that it sends, and by the orders or states in that. */
  private static Stream<String> names(Object effect) {
    Stream<?> parts =
        switch (effect) {
          case HomeEffect.SendOrders send -> send.orders().orders().stream();
          case HostEffect.Send(_, Report report) ->
              report.guests().stream()
                  .flatMap(guest -> Stream.of(guest.state(), guest.copy()))
                  .filter(Objects::nonNull);
          case HostEffect.Send send -> Stream.of(send.message());
          case Object other -> Stream.empty();
        };
    Stream<String> names =
        Stream.concat(Stream.of(effect), parts).map(part -> part.getClass().getSimpleName());
    boolean resumes = effect instanceof HostEffect.StartWorkload start && start.image() != null;
    return resumes ? Stream.concat(names, Stream.of("StartFromImage")) : names;
  }
}
