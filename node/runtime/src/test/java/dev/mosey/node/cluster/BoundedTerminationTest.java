package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.Done;
import org.apache.pekko.actor.CoordinatedShutdown;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.AbruptStageTerminationException;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BoundedTerminationTest {
  private static final Config SHORT_TIMEOUT_CONFIG =
      ConfigFactory.parseString(
              """
              pekko.coordinated-shutdown {
                exit-jvm = off
                run-by-jvm-shutdown-hook = off
                phases.before-actor-system-terminate.timeout = 10 minutes
                phases.actor-system-terminate.timeout = 200 ms
              }
              """)
          .withFallback(ConfigFactory.load());

  private final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "ending", SHORT_TIMEOUT_CONFIG);
  private final CompletableFuture<Done> released = new CompletableFuture<>();

  @AfterEach
  void tearDown() throws Exception {
    released.complete(Done.getInstance());
    system.terminate();
    system.getWhenTerminated().toCompletableFuture().get(60, TimeUnit.SECONDS);
  }

  @Test
  void abortsStalledStreamSoSystemTerminates() throws Exception {
    CompletableFuture<Done> stream =
        Source.<Done>never().runWith(Sink.ignore(), system).toCompletableFuture();
    // Mimics the remoting of Pekko 1.7, which blocks termination until its stream completes.
    blockTerminationUntil(stream.handle((done, failure) -> Done.getInstance()));
    BoundedTermination.install(system, () -> {});
    system.terminate();
    system.getWhenTerminated().toCompletableFuture().get(60, TimeUnit.SECONDS);
    assertThatThrownBy(stream::get).hasCauseInstanceOf(AbruptStageTerminationException.class);
  }

  @Test
  void invokesCallbackWhenTerminationStaysBlocked() throws Exception {
    CountDownLatch giveUpLatch = new CountDownLatch(1);
    blockTerminationUntil(released);
    BoundedTermination.install(system, giveUpLatch::countDown);
    system.terminate();
    assertThat(giveUpLatch.await(60, TimeUnit.SECONDS)).isTrue();
  }

  private void blockTerminationUntil(CompletionStage<Done> stage) {
    CoordinatedShutdown.get(system)
        .addTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate(), "awaits", () -> stage);
  }
}
