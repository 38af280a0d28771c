package dev.mosey.node.gateway.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.route.ApiException;
import dev.mosey.policy.home.message.BooksReply;
import java.util.List;
import org.junit.jupiter.api.Test;

class JobsApiTest {
  @Test
  void mapsRetryableRejectionsTo503() {
    assertThat(List.of("closing", "busy", "not-open"))
        .allSatisfy(code ->
            assertThat(
                    ApiException.of(new BooksReply.Refused(code, "line", "hint"))
                        .problem()
                        .status())
                .isEqualTo(503));
    assertThat(ApiException.of(new BooksReply.Refused("full", "line", "hint")).problem().status())
        .isEqualTo(422);
  }
}
