package dev.mosey.node.handover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.copy.Selection;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class GrantTest {
  private static Selection selectionOf(String... roots) {
    return new Selection(
        List.of(roots),
        List.of(),
        List.of("/users/ann"),
        List.of(),
        List.of(),
        List.of(),
        List.of());
  }

  @Test
  void grantOfTheReleasedVersionAllowsNoFetch() {
    String json = "{\"user\":\"u\",\"roots\":[\"/users/ann/a\"],\"hidden\":[]}";

    Grant grant = Json.parse(json.getBytes(StandardCharsets.UTF_8), Grant.class);

    assertThat(grant.limits().exported()).isEmpty();
    assertThat(grant.plus(selectionOf("/users/ann/b")).roots())
        .containsExactly("/users/ann/a", "/users/ann/b");
  }

  @Test
  void hiddenRootsOfEarlierJobsStillAcceptResults() {
    Selection next = selectionOf("/users/ann/b");

    Grant grant =
        Grant.of("u", selectionOf("/users/ann/a", "/users/ann/.env"))
            .plus(next)
            .restartedWith(next);

    assertThat(grant.roots()).containsExactly("/users/ann/b");
    assertThat(grant.accepted()).containsExactly("/users/ann/.env");
  }

  @Test
  void fetchedPathsAreSentAgainForAWeek() {
    Need need = new Need(Need.Kind.LISTING, "/users/ann/data");
    Grant grant = Grant.of("u", selectionOf()).withNeeds(List.of(need.encode()), 0);

    assertThat(grant.recentNeeds(Duration.ofDays(6).toMillis())).containsExactly(need);
    assertThat(grant.recentNeeds(Duration.ofDays(8).toMillis())).isEmpty();
  }
}
