package dev.mosey.node.keeper;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Starts a keeper for each test. */
@Timeout(value = 90, unit = TimeUnit.SECONDS)
abstract class KeeperFixture {
  @TempDir Path directory;

  NativeKeeper keeper;

  @BeforeEach
  void startKeeper() {
    keeper = start(KeeperTestSupport.settings(Duration.ofMinutes(2)));
  }

  @AfterEach
  void closeKeeper() {
    keeper.close();
  }

  Recorder run(WorkloadSpec spec) {
    Recorder recorder = new Recorder();
    keeper.spawn(spec, recorder);
    return recorder;
  }

  Recorder run(String script) {
    return run(KeeperTestSupport.shell(script).build());
  }

  static NativeKeeper start(KeeperSettings settings) {
    return KeeperTestSupport.startNativeKeeper(settings, KeeperTestSupport.newMarker());
  }

  static void awaitState(String description, long pid, char state) {
    KeeperTestSupport.await(
        description,
        () -> {
          ProcessTable.Entry entry = ProcessTable.read().withDescendants(Set.of(pid)).get(pid);
          return entry != null && entry.state() == state;
        });
  }
}
