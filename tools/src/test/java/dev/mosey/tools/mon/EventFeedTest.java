package dev.mosey.tools.mon;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.json.JsonValue;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class EventFeedTest {
  @Test
  void convertsMoveEventsToLedgerEntries() throws IOException {
    String stream =
        """
        retry: 2000

        id: alpha-1-7
        event: job-submitted
        data: {"event":"job-submitted","job":"alpha.9"}

        :

        data: no JSON
        id: alpha-1-8
        event: move
        data: {"event":"move","at":"2030-01-01T12:00:00Z","node":"alpha","job":"alpha.2",\
        "state":"moved","from":"alpha","to":"beta","reason":"balance","pause_seconds":0.02}

        """;
    List<JsonValue> events = new ArrayList<>();
    EventFeed.read(new ByteArrayInputStream(stream.getBytes(StandardCharsets.UTF_8)), events::add);
    assertThat(events).hasSize(2);
    assertThat(EventFeed.toMigration(events.getFirst())).isNull();
    JsonValue move = EventFeed.toMigration(events.getLast());
    assertThat(move)
        .isEqualTo(
            MonSamples.json(
                """
                {'id':'alpha.2','at':'2030-01-01T12:00:00Z','from':'alpha','to':'beta',
                'pause_seconds':0.02,'reason':'balance','outcome':'moved'}\
                """));
    ClusterSnapshot snapshot = MonSamples.threeNodes();
    ClusterSnapshot updatedSnapshot = snapshot.withMigration(move, 100);
    assertThat(updatedSnapshot.migrations()).startsWith(move).hasSize(2);
    assertThat(updatedSnapshot.withMigration(move, 100)).isSameAs(updatedSnapshot);
    assertThat(updatedSnapshot.withMigration(MonSamples.MOVE, 100)).isSameAs(updatedSnapshot);
    assertThat(snapshot.withMigration(move, 1).migrations()).containsExactly(move);
  }
}
