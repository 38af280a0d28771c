package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.ALPHA;
import static dev.mosey.policy.place.PlacementFixtures.capacity;
import static dev.mosey.policy.place.PlacementFixtures.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.KeptRoom;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReservationRequestsTest {
  private final ReservationRequests requests = new ReservationRequests();

  /** Returns the host to ask while the given one appears to be reserved for another job. */
  private String hostWhileReserved(String reservedHost) {
    KeptRoom reservation = new KeptRoom(head(2, 1).id(), 0, Resources.NONE, 0, KeptRoom.UNKNOWN);
    List<OfferedCapacity> capacities =
        Stream.of("alpha", "beta")
            .map(name ->
                new OfferedCapacity(
                    capacity(name, 0, 1, 8, Resources.of(8, 1000))
                        .state()
                        .withArrival(Resources.of(8, 0)),
                    0,
                    Resources.NONE,
                    0,
                    name.equals(reservedHost) ? reservation : null))
            .toList();
    return requests
        .nextRequest(ALPHA, List.of(head(1, 1, Resources.of(4, 0))), capacities)
        .map(PlacementFixtures::onlyHost)
        .orElseThrow()
        .value();
  }

  @Test
  void returnsToAHostOnlyAfterARefresh() {
    assertThat(hostWhileReserved("beta")).isEqualTo("alpha");
    assertThat(hostWhileReserved("alpha")).isEqualTo("beta");
    assertThat(hostWhileReserved("beta")).isEqualTo("beta");

    requests.refresh();

    assertThat(hostWhileReserved("beta")).isEqualTo("alpha");
  }
}
