package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.wire.Orders;
import dev.mosey.protocol.wire.Report;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class CauseTest {

  private static <T> T read(String json, Class<T> type) {
    return Json.parse(json.replace('\'', '"').getBytes(StandardCharsets.UTF_8), type);
  }

  /** These texts are written by released versions. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          CANCELLED         | cancelled
          TIME_LIMIT        | time limit
          IDLE_LIMIT        | idle limit
          OUT_OF_MEMORY     | out of memory
          OUT_OF_MEMORY     | out of memory on beta
          MEMORY_LIMIT      | used 200 MB of 30 MB
          MEMORY_LIMIT      | used 5.2 GB of 4 GB on beta
          MEMORY_LIMIT      | used 30 MB of 30 MB and needed more
          PROCESS_LIMIT     | it was 9 processes; processes-max is 8
          NOT_SAVED         | it was asked to save itself, and ended instead
          OUTPUT_MISSING    | it left no a*, no b
          OUTPUT_FAILED     | its files can't be kept: the link out leads out of it
          INPUT_LOST        | its jar can't be read any more on the disk of alpha, its home: x
          COMMAND_NOT_FOUND | gzp: not found on any host
          COMMAND_NOT_FOUND | ./a, or the interpreter in its first line, was not found on any host
          NOT_EXECUTABLE    | ./a: not executable on any host
          DEPENDENCY_FAILED | it waited for alpha.1, which is not known any more
          FAILED            | failed with 3 on beta
          RESTART_REQUESTED | it was told to begin again
          LEASE_EXPIRED     | beta was silent for its lease
          LEASE_EXPIRED     | lease lapsed
          LEASE_EXPIRED     | its lease lapsed
          HOST_RESTARTED    | beta was restarted
          HOST_RESTARTED    | its host's daemon restarts
          HOST_SHUTDOWN     | its host is shut down
          HOST_FORGOTTEN    | beta was forgotten
          PROCESS_LOST      | its program was gone
          SUPERSEDED        | it is not to run here
          MIGRATED          | moves to beta
          CHECKPOINT_LOST   | its checkpoint can't be read: a bit has flipped; it begins again
          FROZEN            | frozen
          FROZEN            | frozen: beta had too much to do
          FROZEN            | frozen by hand: migrate continue lets it go on
          OWNER_ACTIVE      | beta is needed by its owner: it goes on afterwards
          FROM_BACKUP       | comes from a backup, and may have run since: it may run only once
          HELD              | held until released
          HOSTS_DIED        | two nodes died while it ran: beta, gamma
          RETRY_DELAY       | failed with 3 on beta; it is tried again at 2030-01-01T00:00:00Z
          BEGIN_TIME        | begins at 2030-01-01T00:00:00Z
          DEPENDENCY        | waits for alpha.1
          ARRAY_LIMIT       | 2 of at most 2 run already
          QUEUED            | 1 job is before it
          QUEUED            | next in the queue; it can't run on beta (it has failed there)
          NOT_STARTED       | beta did not take it
          NAME_TAKEN        | another node called b, with other job records, belongs to the cluster
          DUPLICATE_NODE    | a node called b with the same job records runs already, at b:1
          OTHER             | something that no version has written
          # A text from a user or from another job does not change the code.
          COMMAND_NOT_FOUND | time limit: not found on any host
          COMMAND_NOT_FOUND | frozen: not found on any host
          OUTPUT_MISSING    | it left no out of memory
          DEPENDENCY_FAILED | it waited for alpha.1, which failed (time limit)
          DEPENDENCY_FAILED | it waited for alpha.1, which failed (x: not found on any host)
          """)
  void mapsLegacyTextsToCauses(Cause cause, String text) {
    assertThat(Cause.resolve(null, text)).isEqualTo(cause);
  }

  @ParameterizedTest
  @EnumSource
  void jsonCodeOverridesText(Cause cause) {
    Exit exit = Exit.signal(9).withReason(new Reason(cause, "time limit"));
    assertThat(Json.MAPPER.valueToTree(exit).path("cause").asText()).isEqualTo(cause.word());
    assertThat(Json.parse(Json.bytes(exit), Exit.class).cause()).isEqualTo(cause);
    assertThat(Cause.of(cause.word())).isEqualTo(cause);
  }

  @Test
  void unknownCodeMapsToOther() {
    Exit exit = read("{'code':1,'why':'time limit','cause':'struck_by_lightning'}", Exit.class);
    assertThat(exit.reason()).isEqualTo(new Reason(Cause.OTHER, "time limit"));
    assertThat(Cause.of("struck_by_lightning")).isEqualTo(Cause.OTHER);
  }

  @Test
  void normalExitHasNoCause() {
    assertThat(Json.bytes(Exit.code(3))).asString(StandardCharsets.UTF_8).isEqualTo("{\"code\":3}");
    assertThat(Exit.code(3).reason()).isNull();
  }

  @Test
  void derivesCausesForLegacyJob() {
    JobView job =
        read(
            "{'id':'a.1','reason':'time limit','exit':{'signal':15,'why':'time limit'},"
                + "'attempts':[{'host':'b','incarnation':1,'reason':'b was restarted'}]}",
            JobView.class);
    assertThat(job.cause()).isEqualTo(Cause.TIME_LIMIT);
    assertThat(job.brief().cause()).isEqualTo(Cause.TIME_LIMIT);
    assertThat(job.exit().cause()).isEqualTo(Cause.TIME_LIMIT);
    assertThat(job.attempts().getFirst().cause()).isEqualTo(Cause.HOST_RESTARTED);
  }

  @Test
  void derivesCausesForLegacyMessages() {
    String leftJson = "{'s':'left','why':'lease lapsed'}";
    assertThat(((Report.GuestState.Left) read(leftJson, Report.GuestState.class)).cause())
        .isEqualTo(Cause.LEASE_EXPIRED);
    String stopJson = "{'o':'stop','why':'cancelled'}";
    assertThat(((Orders.Order.Stop) read(stopJson, Orders.Order.class)).cause())
        .isEqualTo(Cause.CANCELLED);
    String eventJson = "{'event':'job-requeued','reason':'b was forgotten'}";
    assertThat(read(eventJson, EventView.class).cause()).isEqualTo(Cause.HOST_FORGOTTEN);
    assertThat(read("{'event':'job-changed','reason':'held'}", EventView.class).cause()).isNull();
  }
}
