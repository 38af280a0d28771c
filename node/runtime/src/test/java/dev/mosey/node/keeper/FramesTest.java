package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * Pins the encoding of the frames that a daemon sends to its keeper, which may have been inherited
 * from an older version. After changing a frame, increase {@link Frames#PROTOCOL_VERSION} and run
 * this test once with {@code -Dmosey.golden.write=true}.
 */
class FramesTest {
  private static Map<String, Consumer<Frames>> frames() {
    byte[] bytes = "two\n".getBytes(StandardCharsets.UTF_8);
    WorkloadSpec spec =
        WorkloadSpec.of("sh", "-c", "exit 3")
            .directory(Path.of("/tmp"))
            .environment(Map.of("A", "b"))
            .nice(5)
            .limit(ResourceLimit.OPEN_FILES, 64)
            .leaseBootMillis(9_000)
            .build();
    KeeperSettings settings =
        new KeeperSettings(
            Optional.empty(),
            Duration.ofSeconds(5),
            128,
            4,
            1 << 20,
            16 << 20,
            Duration.ofSeconds(1));
    Map<String, Consumer<Frames>> all = new LinkedHashMap<>();
    all.put("hello", to -> to.hello(settings));
    all.put("heartbeat", to -> to.plain(Frames.HEARTBEAT, 0));
    all.put("spawn", to -> to.spawn(7, Frames.spawnPayload(spec, "fence")));
    all.put("lease", to -> to.setLease(7, 9_001));
    all.put("credit", to -> to.credit(7, WorkloadStream.STDOUT, 65_536));
    all.put("input", to -> to.input(7, WorkloadStream.STDIN, bytes));
    all.put("stream end", to -> to.streamEnd(7, WorkloadStream.STDIN));
    all.put("resize", to -> to.resize(7, 24, 80));
    all.put("signal", to -> to.signal(7, 15, KeeperWorkload.Scope.TREE));
    all.put("freeze", to -> to.plain(Frames.FREEZE, 7));
    all.put("thaw", to -> to.plain(Frames.THAW, 7));
    all.put("kill", to -> to.plain(Frames.KILL, 7));
    all.put("stats", to -> to.plain(Frames.STATS, 7));
    all.put("hand over", to -> to.handOver(30_000));
    return all;
  }

  @Test
  void aKeeperOfTheVersionBeforeUnderstandsThem() throws IOException {
    StringBuilder now = new StringBuilder();
    frames()
        .forEach(
            (name, add) -> {
              Frames one = new Frames();
              add.accept(one);
              String hex = HexFormat.of().formatHex(one.array(), 0, one.size());
              now.append(name).append(": ").append(hex).append('\n');
            });
    String place = "/golden/keeper-frames-" + Frames.PROTOCOL_VERSION + ".txt";
    try (InputStream in = FramesTest.class.getResourceAsStream(place)) {
      if (in == null) {
        assertThat(Boolean.getBoolean("mosey.golden.write")).as(place).isTrue();
        Files.writeString(Path.of("src/test/resources" + place), now);
      } else {
        assertThat(now).hasToString(new String(in.readAllBytes(), StandardCharsets.UTF_8));
      }
    }
  }
}
