package dev.mosey.node.host.state;

import static dev.mosey.node.store.StoreFixtures.settings;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.host.HostSpecs;
import dev.mosey.node.host.workload.HostHandoverState;
import dev.mosey.node.keeper.DetachedKeeper;
import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.Spool;
import dev.mosey.policy.host.Guest;
import dev.mosey.policy.lease.Lease;
import dev.mosey.policy.load.CpuUsage;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a newer daemon can read the state that its predecessor hands over. Otherwise, running
 * commands would be killed and unreported exits lost.
 *
 * <p>Golden files are never rewritten, because fields are only added. To create a missing file, run
 * with {@code -Dmosey.golden.write=true}.
 */
class HandoverCompatibilityTest {
  private static final ProcessId ID = ProcessId.parse("alpha.17");
  private static final NodeName BETA = NodeName.of("beta");
  private static final OutputEnds ENDS = new OutputEnds(70, 7);
  private static final Image IMAGE =
      new Image(new Blob("ab".repeat(32), 12_345), "directory/1", BETA, 60, 6, 1_700_000_000_000L);

  @TempDir private Path directory;

  private static Guest guest(JobSpec spec, Guest.Phase phase, Lease lease, Exit exit) {
    boolean isRunning = spec != null;
    return new Guest(
        ID,
        3,
        spec,
        phase,
        isRunning,
        lease,
        isRunning ? IMAGE : null,
        true,
        isRunning ? "a line" : null,
        isRunning ? 4 : 0,
        null,
        IMAGE,
        ENDS,
        exit,
        exit != null,
        null,
        new Reason(Cause.OTHER, "why"),
        null,
        1_700_000_000_001L,
        1_700_000_000_002L,
        isRunning ? 0 : 1_700_000_000_003L,
        5_000,
        isRunning ? 6_000 : 0,
        "half way",
        isRunning ? 7_000 : 0,
        !isRunning,
        exit == null && !isRunning ? FrozenBy.MEMORY : null,
        null,
        0,
        null,
        /* forced= */ false,
        CpuUsage.NONE,
        /* lastSignal= */ null,
        /* restoreFailure= */ null,
        /* writeRate= */ null,
        /* skipped= */ 0);
  }

  private static byte[] readGolden(String name, byte[] currentBytes) throws IOException {
    String resource = "/golden/" + name + ".json";
    try (InputStream in = HandoverCompatibilityTest.class.getResourceAsStream(resource)) {
      if (in != null) {
        return in.readAllBytes();
      }
    }
    assertThat(Boolean.getBoolean("mosey.golden.write")).as(resource).isTrue();
    return Files.readAllBytes(Files.write(Path.of("src/test/resources" + resource), currentBytes));
  }

  @Test
  void readsGoldenHandoverState() throws IOException {
    JobSpec spec = HostSpecs.withGrace(2_000, HostSpecs.shell(MoveMode.CHECKPOINT, "sleep 60"));
    Guest runningGuest = guest(spec, Guest.Phase.RUNNING, new Lease(9_000), null);
    HostHandoverState state =
        new HostHandoverState(
            new DetachedKeeper(11, 12, 13, 14, 15),
            2,
            List.of(
                new HostHandoverState.GuestState(
                    runningGuest,
                    new HostHandoverState.WorkloadState(16, 17, 18),
                    new OutputEnds(60, 7),
                    List.of(new Output(ID, 3, 1, 60, new byte[] {10, 20, 30})),
                    ExitReasons.CANCELLED)),
            List.of());
    HostHandoverState parsedState =
        Json.parse(readGolden("handed-over-1", Json.bytes(state)), HostHandoverState.class);
    assertThat(parsedState).usingRecursiveComparison().isEqualTo(state);
    assertThat(Json.parse(Json.bytes(state), HostHandoverState.class))
        .usingRecursiveComparison()
        .isEqualTo(state);
  }

  @Test
  void preservesAllocatedDevices() {
    Guest runningGuest =
        guest(HostSpecs.shell(MoveMode.NEVER, "x"), Guest.Phase.RUNNING, Lease.NONE, null);
    ObjectNode json = Json.MAPPER.valueToTree(runningGuest);
    json.putObject("devices").putArray("gpu").add("cuda:GPU-1");
    Guest parsedGuest = Json.parse(Json.bytes(json), Guest.class);
    assertThat(parsedGuest.devices()).isEqualTo(Map.of("gpu", List.of("cuda:GPU-1")));
    assertThat(Json.parse(Json.bytes(parsedGuest), Guest.class)).isEqualTo(parsedGuest);
  }

  @Test
  void readsGoldenSpooledGuests() throws IOException {
    AtomicFile file = new AtomicFile(directory.resolve("guests"));
    DurableHostStateStore store = new DurableHostStateStore(null, file, (JsonMapper) Json.MAPPER);
    Guest departedGuest = guest(null, Guest.Phase.LEFT, Lease.NONE, null);
    Guest finishedGuest =
        guest(null, Guest.Phase.ENDED, Lease.NONE, Exit.signal(9).because("time limit"));
    assertThat(store.decode(readGolden("spooled-left-1", store.encode(departedGuest))))
        .isEqualTo(departedGuest);
    assertThat(store.decode(readGolden("spooled-end-1", store.encode(finishedGuest))))
        .isEqualTo(finishedGuest);
  }

  @Test
  void guestThatIsSpooledTwiceKeepsItsSpecAndEachByteOnce() {
    try (RocksStore rocks =
        RocksStore.open(
            directory.resolve("rocks"), settings().books(), DiskSpaceMonitor.unlimited(), false)) {
      DurableHostStateStore store =
          new DurableHostStateStore(
              new Spool(rocks, new StoreSettings.SpoolLimits(1 << 20)),
              new AtomicFile(directory.resolve("books")),
              (JsonMapper) Json.MAPPER);
      Guest guest = guest(HostSpecs.shell(MoveMode.NEVER, "x"), Guest.Phase.LEFT, Lease.NONE, null);
      store.spool(guest, List.of(new Output(ID, 3, 1, 60, new byte[] {1, 2})));
      store.spool(guest, List.of(new Output(ID, 3, 1, 60, new byte[] {1, 2, 3})));
      store.flush().join();
      assertThat(store.output(ID, 3))
          .extracting(Output::bytes)
          .containsExactly(new byte[] {1, 2}, new byte[] {3});
      assertThat(store.spooledGuests().getFirst().spec()).isEqualTo(guest.spec());
    }
  }
}
