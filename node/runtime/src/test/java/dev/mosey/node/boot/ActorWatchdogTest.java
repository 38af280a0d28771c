package dev.mosey.node.boot;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests that a failed actor terminates the node, and that actors may stop during a shutdown. */
class ActorWatchdogTest {
  private static ActorTestKit kit;
  private final BlockingQueue<String> failures = new LinkedBlockingQueue<>();
  private final AtomicBoolean shuttingDown = new AtomicBoolean();

  @BeforeAll
  static void start() {
    kit = ActorTestKit.create();
  }

  @AfterAll
  static void stop() {
    kit.shutdownTestKit();
  }

  private static ActorRef<String> spawnActor() {
    return kit.spawn(
        Behaviors.receiveMessage(message -> {
          if (message.equals("stop")) {
            return Behaviors.stopped();
          }
          throw new IllegalStateException("injected failure");
        }));
  }

  @Test
  void reportsFailedActorByName() throws InterruptedException {
    ActorRef<String> home = spawnActor();
    kit.spawn(
        ActorWatchdog.create(
            Map.of("home", home, "scheduler", spawnActor()), shuttingDown::get, failures::add));

    home.tell("fail");

    assertThat(failures.poll(10, TimeUnit.SECONDS)).isEqualTo("the home failed: see the log");
  }

  @Test
  void ignoresActorThatStopsDuringShutdown() {
    ActorRef<String> home = spawnActor();
    ActorRef<Void> watchdog =
        kit.spawn(ActorWatchdog.create(Map.of("home", home), shuttingDown::get, failures::add));
    TestProbe<Void> watcher = kit.createTestProbe();
    shuttingDown.set(true);

    home.tell("stop");

    watcher.expectTerminated(watchdog);
    assertThat(failures).isEmpty();
  }
}
