package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.JobFiles;
import dev.mosey.node.software.JobSoftware;
import dev.mosey.node.stream.MemoryTransfers;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.WireMessage;
import java.util.List;
import org.junit.jupiter.api.Test;

class OutgoingMessagesTest {
  @Test
  void addsMachineIdToReport() {
    HostDependencies dependencies =
        new HostDependencies(
            new MemoryTransfers((_, _) -> null),
            () -> Long.MAX_VALUE,
            /* stepRelay= */ null,
            /* nodeAddresses= */ null,
            _ -> false,
            null,
            "this one",
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            JobFiles.LOCAL,
            JobSoftware.HOST,
            null,
            null);
    Report report = new Report(new HostId(NodeName.of("beta"), 1), 1, null, List.of());
    WireMessage message =
        new OutgoingMessages(dependencies, (id, incarnation) -> false).prepare(report);
    assertThat(message).isEqualTo(report.from("this one"));
  }
}
