package dev.mosey.node.host.code;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.cluster.MembershipView;
import dev.mosey.node.user.Users;
import dev.mosey.policy.eligibility.CpuFeatures;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the images of a shell that no sample has seen, on the only node with SSE4a. */
@Tag("extended")
class JobCodeTest {
  private static final Duration LONG_TIMEOUT = Duration.ofMinutes(2);

  private Process outer;
  private JobCode code;

  private static MachineCompatibility machineWith(String... flags) {
    return MachineCompatibility.of(Set.of(flags), "glibc", "a")
        .withImageVersion(MachineCompatibility.IMAGE_VERSION);
  }

  @BeforeEach
  void startJob(@TempDir Path directory) throws IOException {
    String script = "cp /bin/sh guard; (./guard -c 'echo ready; read line'; :); :";
    outer = new ProcessBuilder("sh", "-c", script).directory(directory.toFile()).start();
    assertThat(outer.inputReader().readLine()).isEqualTo("ready");

    Resources resources = Resources.NONE;
    for (Map.Entry<String, Double> entry : machineWith("avx").toResources().entrySet()) {
      resources = resources.with(entry.getKey(), entry.getValue());
    }
    MembershipView.Node peer =
        new MembershipView.Node(NodeName.of("beta"), "", true, true, 0, null, true, resources);
    code =
        new JobCode(
            new GuestCode(Users.SINGLE_USER, () -> List.of(peer)),
            ProcessId.parse("alpha.1"),
            /* user= */ null,
            InstructionUse.BASIC,
            () -> machineWith("avx", "sse4a"));
  }

  @AfterEach
  void stopJob() {
    outer.descendants().forEach(ProcessHandle::destroyForcibly);
    outer.destroyForcibly();
  }

  private boolean approvesDump(boolean isSave) {
    assertThat(code.onDumpRequested()).isTrue();
    return code.checkStopped(outer.pid(), isSave);
  }

  private boolean imageNeedsSse4a() {
    return (code.imageUse().features() & CpuFeatures.of("sse4a")) != 0;
  }

  @Test
  void storedImageWaitsForScan() {
    code.setTarget(/* node= */ null, LONG_TIMEOUT);
    assertThat(approvesDump(/* isSave= */ true)).isFalse();
    assertThat(code.refusal().mayRetry()).isTrue();

    code.prepareSave(outer.pid());
    assertThat(approvesDump(/* isSave= */ true)).isTrue();
    assertThat(imageNeedsSse4a()).isFalse();
  }

  @Test
  void storedImageNeedsEverySetAfterTimeout() {
    code.setTarget(/* node= */ null, Duration.ZERO);
    assertThat(approvesDump(/* isSave= */ true)).isTrue();
    assertThat(imageNeedsSse4a()).isTrue();
  }

  @Test
  void periodicCheckpointIsScannedAfterItsDump() {
    assertThat(approvesDump(/* isSave= */ false)).isTrue();
    assertThat(imageNeedsSse4a()).isTrue();

    code.scanDumpedCode(LONG_TIMEOUT);
    assertThat(imageNeedsSse4a()).isFalse();
  }
}
